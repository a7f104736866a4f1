// Users try `examples/tiptap` in Chromium, and a page runs the JavaScript from docs/building/http-api.md. See
// `chromium.mjs` for the requests.
//
//   node examples.mjs HOST:PORT

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { person, serve, until } from './chromium.mjs'
import { NAME } from './line.mjs'

const root = new URL('../../../', import.meta.url)
const [ana, ben] = [await person('Ana'), await person('Ben')]

async function signIn (page, user, password) {
  await page.getByLabel('User').fill(user)
  await page.getByLabel('Password').fill(password)
  await page.getByRole('button', { name: 'Sign in' }).click()
}

await serve({
  async signIn ({ port, secret }) {
    const env = { ...process.env, PORT: port, SECRET_FILE: secret, RUSTIDOCS: `ws://${NAME}:8080` }
    const options = { cwd: new URL('examples/tiptap', root), env, stdio: ['ignore', 'pipe', 'inherit'] }
    await once(spawn('setpriv', ['--pdeathsig', 'TERM', 'node', 'server.mjs'], options).stdout, 'data')
    for (const page of [ana, ben]) await page.goto(`http://127.0.0.1:${port}`)
    await signIn(ana, 'ana', 'cake')
    await ana.getByText('Try again.').waitFor()
    await signIn(ana, 'ana', 'tea')
    await signIn(ben, 'ben', 'cake')
  },

  async type ({ text }) {
    await ana.locator('.tiptap[contenteditable=true]').click()
    await ana.keyboard.press('Control+End')
    await ana.keyboard.type(text)
    await ben.locator('.tiptap[contenteditable=false]').getByText(text).waitFor()
    await ana.getByText('Saved').waitFor()
  },

  async follow ({ token }) {
    const [, code] = readFileSync(new URL('docs/building/http-api.md', root), 'utf8').match(/```js\n(.*?)```/s)
    assert(code.trim().split('\n').length <= 10)
    const address = `http://${NAME}:8080/api/v1/documents/handbook/events?token=${token}`
    await ben.evaluate(`console.log = (...logged) => { globalThis.logged = logged }\n${code.replace(/http:[^']*/, address)}`)
  },

  follows: ({ logged }) => until('the follower has the text', async () => {
    const last = await ben.evaluate('globalThis.logged')
    return JSON.stringify(last) === JSON.stringify(logged) || last
  })
})
