// An identity provider that sends whichever claims the test asks for, and a browser that signs in through it.
//
//   node token-shapes.mjs PORT

import { generateKeyPairSync, sign } from 'node:crypto'
import { once } from 'node:events'
import http from 'node:http'
import readline from 'node:readline'

const issuer = `http://127.0.0.1:${process.argv[2]}`
const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
const replies = {
  '/.well-known/openid-configuration': {
    issuer,
    authorization_endpoint: `${issuer}/authorize`,
    token_endpoint: `${issuer}/token`,
    userinfo_endpoint: `${issuer}/userinfo`,
    jwks_uri: `${issuer}/keys`,
    response_types_supported: ['code'],
    subject_types_supported: ['public'],
    id_token_signing_alg_values_supported: ['RS256']
  },
  '/keys': { keys: [publicKey.export({ format: 'jwk' })] }
}
const server = http.createServer(({ url }, response) => response.setHeader('content-type', 'application/json').end(JSON.stringify(replies[url])))
await once(server.listen(process.argv[2], '127.0.0.1'), 'listening')

const part = value => Buffer.from(JSON.stringify(value)).toString('base64url')

/** Returns the session token, or else the rejection message. */
async function signIn ({ service, user, token, userinfo }) {
  const start = await fetch(`http://${service}/oidc`, { redirect: 'manual' })
  const { state, nonce } = Object.fromEntries(new URL(start.headers.get('location')).searchParams)
  const iat = Math.floor(Date.now() / 1000)
  const message = `${part({ alg: 'RS256' })}.${part({ iss: issuer, aud: 'docs', iat, exp: iat + 600, nonce, ...user, ...token })}`
  const signature = sign('sha256', Buffer.from(message), privateKey).toString('base64url')
  replies['/token'] = { access_token: 'any', token_type: 'Bearer', id_token: `${message}.${signature}` }
  replies['/userinfo'] = { ...user, ...userinfo }
  const headers = { cookie: start.headers.getSetCookie()[0].split(';')[0] }
  const end = await fetch(`http://${service}/oidc?${new URLSearchParams({ state, code: 'any' })}`, { redirect: 'manual', headers })
  return end.status === 303 ? { token: end.headers.getSetCookie()[0].split(/[=;]/)[1] } : await end.text()
}

for await (const line of readline.createInterface({ input: process.stdin })) {
  console.log(JSON.stringify(await signIn(JSON.parse(line)).then(ok => ({ ok }), error => ({ error: error.stack }))))
}
process.exit(0)
