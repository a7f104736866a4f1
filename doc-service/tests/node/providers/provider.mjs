// An unmodified Yjs provider that adds its own URL parameters, driven by a test. Reads one JSON request per
// line on stdin, and writes one JSON reply per line on stdout. The providers are set up as in
// docs/building/yjs.md.
//
//   node providers/provider.mjs y-websocket|hocuspocus|partykit|y-sweet HOST DOCUMENT TOKEN

import readline from 'node:readline'
import { HocuspocusProvider } from '@hocuspocus/provider'
import { createYjsProvider } from '@y-sweet/client'
import WebSocket from 'ws'
import { WebsocketProvider } from 'y-websocket'
import * as Y from 'yjs'

const SYNC_STATUS = 102
let statuses = 0

// PartyKit's provider looks for this when it is imported.
globalThis.WebSocket = class extends WebSocket {
  send (message) {
    if (message[0] === SYNC_STATUS) statuses++
    super.send(message)
  }
}
const { default: YPartyKitProvider } = await import('y-partykit/provider')

const [kind, host, name, token] = process.argv.slice(2)
const doc = new Y.Doc()
const text = doc.getText('content')

const providers = {
  'y-websocket': () =>
    new WebsocketProvider(`ws://${host}/ws`, name, doc, { params: { token, app: 'notes' }, disableBc: true }),
  hocuspocus: () => new HocuspocusProvider({ url: `ws://${host}/hocuspocus?app=notes`, name, token, document: doc }),
  partykit: () => new YPartyKitProvider(host, name, doc, { prefix: `/ws/${name}`, params: { token } }),
  'y-sweet': () =>
    createYjsProvider(doc, name, async () => ({ url: `ws://${host}/ws`, docId: name, token }), { showDebuggerLink: false })
}

let provider
let closings = 0
// Another user's document. Its edits reach this client outside the provider.
const other = new Y.Doc()
const edits = []
other.on('update', update => edits.push(update))

const requests = {
  connect () {
    provider = providers[kind]()
    provider.on(kind === 'hocuspocus' ? 'close' : 'connection-close', () => closings++)
  },
  // True if the client has the document, and reports no unsaved edits.
  synced: () => provider.synced && !provider.hasUnsyncedChanges && !provider.hasLocalChanges,
  closings: () => closings,
  // Number of sync status messages that y-sweet has sent.
  statuses: () => statuses,
  text: () => text.toString(),
  // Makes one edit per character.
  append: ({ text: letters }) => [...letters].forEach(letter => text.insert(text.length, letter)),
  paste: ({ bytes }) => text.insert(text.length, 'x'.repeat(bytes)),
  // Receives an insertion and a deletion, but not the edit that they depend on. Returns that edit.
  receiveOutOfOrder () {
    const theirs = other.getText('other')
    theirs.insert(0, 'late ')
    theirs.insert(5, 'early')
    theirs.delete(0, 1)
    edits.slice(1).forEach(update => Y.applyUpdate(doc, update))
    return [...edits[0]]
  }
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
