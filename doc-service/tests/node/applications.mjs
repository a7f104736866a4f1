// Third-party applications, driven by a test. Reads one JSON request per line on stdin, and writes one JSON
// reply per line on stdout.
//
//   node applications.mjs HOST:PORT

import { once } from 'node:events'
import http from 'node:http'
import readline from 'node:readline'
import { text } from 'node:stream/consumers'
import { Webhook } from 'standardwebhooks'
import WebSocket from 'ws'
import { WebsocketProvider } from 'y-websocket'
import * as Y from 'yjs'

let secret
let status = 200
const attempts = []
const receiver = http.createServer(async (request, response) => {
  // The reference library verifies the signature and timestamp. If it throws, this process exits.
  const { type, data } = new Webhook(secret).verify(await text(request), request.headers)
  attempts.push({ id: request.headers['webhook-id'], type, document: data.id, author: data.author?.name, status })
  response.writeHead(status).end()
})
await once(receiver.listen(0, '127.0.0.1'), 'listening')

async function open (name) {
  const doc = new Y.Doc({ gc: false })
  const provider = new WebsocketProvider(`ws://${process.argv[2]}/ws`, name, doc, { WebSocketPolyfill: WebSocket, disableBc: true })
  await new Promise(resolve => provider.once('sync', resolve))
  return { doc, provider }
}

const snapshots = new Map()
const requests = {
  url: () => `http://127.0.0.1:${receiver.address().port}/hook`,
  answer: request => { ({ secret = secret, status } = request) },
  attempts: () => attempts,

  // Takes a snapshot and discards the document.
  async snapshot ({ name }) {
    const { doc, provider } = await open(name)
    snapshots.set(name, Y.snapshot(doc))
    provider.destroy()
  },

  // Refetches the document and returns its text at that snapshot.
  async earlier ({ name }) {
    const { doc, provider } = await open(name)
    provider.destroy()
    return Y.createDocFromSnapshot(doc, snapshots.get(name)).getText('content').toString()
  }
}

for await (const line of readline.createInterface({ input: process.stdin })) {
  const request = JSON.parse(line)
  process.stdout.write(JSON.stringify({ ok: await requests[request.op](request) ?? null }) + '\n')
}
process.exit(0)
