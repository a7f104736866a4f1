// An identity provider, driven by a test. Reads one JSON request per line on stdin, and writes one JSON reply
// per line on stdout. Signs with Node's OpenSSL, and publishes its keys over HTTP.
//
//   node issuer.mjs

import { generateKeyPairSync, sign } from 'node:crypto'
import { once } from 'node:events'
import http from 'node:http'
import readline from 'node:readline'

const kinds = { RS256: ['rsa', { modulusLength: 2048 }], ES256: ['ec', { namedCurve: 'P-256' }], EdDSA: ['ed25519'] }
const pairs = new Map()
let fetches = 0
const server = http.createServer((_, response) => {
  fetches++
  const keys = [...pairs].map(([kid, { publicKey }]) => ({ kid, ...publicKey.export({ format: 'jwk' }) }))
  response.end(JSON.stringify({ keys }))
})
await once(server.listen(0, '127.0.0.1'), 'listening')

const part = value => Buffer.from(JSON.stringify(value)).toString('base64url')
const requests = {
  url: () => `http://127.0.0.1:${server.address().port}/keys`,
  fetches: () => fetches,
  // Generates and publishes a key. Returns its PEM.
  add: ({ kid, alg }) => {
    pairs.set(kid, { alg, ...generateKeyPairSync(...kinds[alg]) })
    return pairs.get(kid).publicKey.export({ format: 'pem', type: 'spki' })
  },
  // `head` can override the token header with incorrect key information.
  sign: ({ kid, head, claims }) => {
    const { alg, privateKey: key } = pairs.get(kid)
    const message = `${part({ alg, kid, ...head })}.${part(claims)}`
    const signature = sign(alg === 'EdDSA' ? null : 'sha256', Buffer.from(message), { key, dsaEncoding: 'ieee-p1363' })
    return `${message}.${signature.toString('base64url')}`
  }
}

for await (const line of readline.createInterface({ input: process.stdin })) {
  const request = JSON.parse(line)
  process.stdout.write(JSON.stringify({ ok: requests[request.op](request) }) + '\n')
}
process.exit(0)
