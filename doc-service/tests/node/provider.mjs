// An identity provider (`oidc-provider`), and a browser that signs in to the service through it.
//
//   node provider.mjs PORT SERVICE

import { once } from 'node:events'
import readline from 'node:readline'
import Provider from 'oidc-provider'

// Reserve stdout for replies to the test.
console.info = console.error

const [port, service] = [process.argv[2], `http://${process.argv[3]}`]
const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: [{ client_id: 'docs', client_secret: 'a secret', redirect_uris: [`${service}/oidc`] }],
  claims: { email: ['email', 'email_verified'], profile: ['name'] },
  findAccount: (_, id) => ({ accountId: id, claims: () => ({ sub: id, email: id, email_verified: true, name: id.split('@')[0] }) })
})
await once(provider.listen(port, '127.0.0.1'), 'listening')

/** Returns the user's landing page and access, or the rejection message. */
async function signIn ({ email }) {
  const cookies = new Map()
  async function visit (address, options = {}) {
    const cookie = [...cookies].map(pair => pair.join('=')).join('; ')
    const answer = await fetch(address, { ...options, redirect: 'manual', headers: { cookie } })
    for (const line of answer.headers.getSetCookie()) cookies.set(...line.match(/^([^=]+)=([^;]*)/).slice(1))
    const next = answer.headers.get('location')
    return next === null ? answer : await visit(new URL(next, address))
  }
  let page = await visit(`${service}/oidc?next=/d/plan`)
  for (const prompt of ['login', 'consent']) {
    page = await visit(page.url, { method: 'POST', body: new URLSearchParams({ prompt, login: email, password: 'any' }) })
  }
  if (!page.ok) return await page.text()
  const { name, role } = await (await visit(`${service}/api/v1/access`)).json()
  return { page: new URL(page.url).pathname, name, role }
}

for await (const line of readline.createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await signIn(JSON.parse(line)).then(ok => ({ ok }), error => ({ error: error.stack }))))
}
