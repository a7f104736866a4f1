// An unmodified y-websocket client, driven by a test. Reads one JSON request per line on stdin, and writes
// one JSON reply per line on stdout.
//
//   node client.mjs SERVER_URL ROOM

import readline from 'node:readline'
import WebSocket from 'ws'
import * as Y from 'yjs'
import { WebsocketProvider } from 'y-websocket'
import { documents } from './documents.mjs'

const [server, room] = process.argv.slice(2)
const doc = new Y.Doc()
const provider = new WebsocketProvider(server, room, doc, { WebSocketPolyfill: WebSocket, disableBc: true, connect: false })
// `root` selects a text root other than the one that the tests edit.
const text = root => doc.getText(root ?? 'content')
let closed = null
let closings = 0
provider.on('connection-close', event => {
  closings++
  if (event) closed = { code: event.code, reason: event.reason }
})

const requests = {
  connect: () => provider.connect(),
  disconnect: () => provider.disconnect(),
  // True if the provider is connected and has received the server's step 2.
  synced: () => provider.wsconnected && provider.synced,
  closed: () => closed,
  // Number of disconnects.
  closings: () => closings,
  stopped: () => !provider.shouldConnect,
  clientId: () => doc.clientID,
  insert: ({ index, text: words }) => text().insert(index, words),
  append: ({ root, text: words }) => text(root).insert(text(root).length, words),
  // Appends a long generated string with a recognizable ending.
  paste: ({ bytes, end }) => text().insert(text().length, 'lorem ipsum '.repeat(Math.ceil(bytes / 12)) + end),
  // A value nested deeply enough to be rejected.
  deep: ({ levels }) => { doc.getMap('files').set('deep', JSON.parse('['.repeat(levels) + ']'.repeat(levels))) },
  // Mimics y-websocket versions before 3.1, which reconnect after every close code.
  returnAlways: () => { provider.shouldReconnect = () => true },
  endsWith: ({ text: words }) => text().toString().endsWith(words),
  remove: ({ index, length }) => text().delete(index, length),
  text: ({ root }) => text(root).toString(),
  write: ({ document }) => { documents[document](doc) },
  length: () => text().length,
  // Sets a cell to a number, a string, or a formula object {f}.
  cell: ({ sheet, key, value }) => { doc.getMap('sheets').get(sheet).get('cells').set(key, value) },
  sheets: () => doc.getMap('sheets').toJSON(),
  presence: ({ state }) => provider.awareness.setLocalState(state),
  picture: ({ bytes }) => provider.awareness.setLocalStateField('picture', 'x'.repeat(bytes)),
  states: () => Object.fromEntries(provider.awareness.getStates()),
  stateVector: () => Buffer.from(Y.encodeStateVector(doc)).toString('hex'),
  exit: () => process.exit(0)
}

for await (const line of readline.createInterface({ input: process.stdin })) {
  const request = JSON.parse(line)
  let answer
  try {
    answer = { ok: requests[request.op](request) ?? null }
  } catch (error) {
    answer = { error: String(error) }
  }
  process.stdout.write(JSON.stringify(answer) + '\n')
}
process.exit(0)
