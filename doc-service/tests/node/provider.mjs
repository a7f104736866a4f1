// An identity provider (`oidc-provider`), and a browser that signs in to a service through it.
//
//   node provider.mjs PORT SERVICE...

import { once } from 'node:events'
import readline from 'node:readline'
import Provider from 'oidc-provider'

// Reserve stdout for replies to the test.
console.info = console.error

const [port, ...services] = process.argv.slice(2)

/** Claims that replace the defaults, by login. `null` means that the account was deleted. */
const accounts = new Map()

const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: [{
    client_id: 'docs',
    client_secret: 'a secret',
    grant_types: ['authorization_code', 'refresh_token'],
    redirect_uris: services.map(service => `http://${service}/oidc`)
  }],
  claims: { email: ['email', 'email_verified'], profile: ['name'], groups: ['groups'] },
  // Using a refresh token twice then revokes its successor, too.
  rotateRefreshToken: true,
  findAccount (_, id) {
    if (accounts.get(id) === null) return undefined
    const claims = { sub: id, email: id, email_verified: true, name: id.split('@')[0], ...accounts.get(id) }
    return { accountId: id, claims: () => claims }
  }
})
await once(provider.listen(port, '127.0.0.1'), 'listening')

/** Returns the user's landing page, session token and the provider's prompts, or else the rejection message. */
async function signIn ({ email, service = services[0] }) {
  const cookies = new Map()
  async function visit (address, options = {}) {
    const cookie = [...cookies].map(pair => pair.join('=')).join('; ')
    const answer = await fetch(address, { ...options, redirect: 'manual', headers: { cookie } })
    for (const line of answer.headers.getSetCookie()) cookies.set(...line.match(/^([^=]+)=([^;]*)/).slice(1))
    const next = answer.headers.get('location')
    return next === null ? answer : await visit(new URL(next, address))
  }
  const prompts = []
  let page = await visit(`http://${service}/oidc?next=/d/plan`)
  while (page.ok && page.url.includes('/interaction/') && prompts.length < 5) {
    const prompt = prompts.length === 0 ? 'login' : 'consent'
    prompts.push(prompt)
    page = await visit(page.url, { method: 'POST', body: new URLSearchParams({ prompt, login: email, password: 'any' }) })
  }
  if (!page.ok) return await page.text()
  return { page: new URL(page.url).pathname, token: cookies.get('rustidocs_session'), prompts }
}

/** Changes an account if the request has `claims`, and signs in otherwise. */
async function handle (request) {
  if (!('claims' in request)) return await signIn(request)
  accounts.set(request.email, request.claims)
  return true
}

for await (const line of readline.createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await handle(JSON.parse(line)).then(ok => ({ ok }), error => ({ error: error.stack }))))
}
