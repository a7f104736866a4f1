// An application with its own login. It signs tokens with the secret that it shares with RustiDocs.

import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { buildSync } from 'esbuild'
import { SignJWT } from 'jose'

const { SECRET_FILE, RUSTIDOCS = 'ws://127.0.0.1:8080', PORT = 3000 } = process.env
const secret = new TextEncoder().encode(readFileSync(SECRET_FILE, 'utf8').trim())
// Replace these with your own users, and store password hashes instead of plaintext.
const users = new Map([
  ['ana', { name: 'Ana', password: 'tea', role: 'write' }],
  ['ben', { name: 'Ben', password: 'cake', role: 'read' }]
])
const sessions = new Map()

const page = body => `<!doctype html><html lang="en"><meta charset="utf-8"><title>Handbook</title>
<style>body { font: 18px/1.5 sans-serif; max-width: 40em; margin: 3em auto } label { display: block; margin: .5em 0 }
.tiptap { border: 1px solid #888; border-radius: 6px; padding: 0 1em; min-height: 12em }</style><h1>Handbook</h1>${body}`
const login = page(`<form method="post"><label>User <input name="user"></label>
<label>Password <input name="password" type="password"></label><button>Sign in</button></form>`)
const editor = page(`<main data-server="${RUSTIDOCS}"></main><p role="status"></p><script src="/page.js"></script>`)
const script = buildSync({ entryPoints: ['page.js'], bundle: true, write: false }).outputFiles[0].text

createServer(async (request, response) => {
  const send = (type, body) => response.setHeader('content-type', type).end(body)
  const id = sessions.get(request.headers.cookie?.match(/session=([\w-]+)/)?.[1])
  if (request.method === 'POST') {
    const form = new URLSearchParams(await text(request).catch(() => ''))
    if (users.get(form.get('user'))?.password !== form.get('password')) return send('text/html', `${login}<p>Try again.`)
    const session = randomUUID()
    sessions.set(session, form.get('user'))
    response.writeHead(303, { location: '/', 'set-cookie': `session=${session}; HttpOnly; SameSite=Lax` }).end()
  } else if (id === undefined) {
    send('text/html', login)
  } else if (request.url === '/token') {
    const { name, role } = users.get(id)
    const token = new SignJWT({ document: 'handbook', role, name, sub: id }).setExpirationTime('10m')
    send('application/json', JSON.stringify({ role, token: await token.setProtectedHeader({ alg: 'HS256' }).sign(secret) }))
  } else {
    request.url === '/page.js' ? send('text/javascript', script) : send('text/html', editor)
  }
}).listen(PORT, '127.0.0.1', () => console.log(`Open http://127.0.0.1:${PORT}`))
