// Unmodified HocuspocusProviders on one WebSocket, driven by a test. Reads one JSON request per line on
// stdin, and writes one JSON reply per line on stdout. Requests target the first document by default.
//
//   node hocuspocus.mjs URL DOCUMENT TOKEN [TEXT]

import readline from 'node:readline'
import { HocuspocusProvider, HocuspocusProviderWebsocket } from '@hocuspocus/provider'
import WebSocket from 'ws'
import * as Y from 'yjs'

const [url, first, token, text] = process.argv.slice(2)
const websocketProvider = new HocuspocusProviderWebsocket({ url, WebSocketPolyfill: WebSocket })
const providers = new Map()
const events = []
const stateless = []
// Received message types, in order: 0 is a sync message, 8 confirms a saved edit.
const heard = []
websocketProvider.on('message', ({ data }) => {
  // The length-prefixed document name comes first.
  const bytes = new Uint8Array(data)
  heard.push(bytes[1 + bytes[0]])
})

// `text` is written before the document is opened.
const open = (name, token, text = '', document) => {
  const provider = new HocuspocusProvider({
    name,
    token,
    document,
    websocketProvider,
    onAuthenticated: ({ scope }) => events.push(scope),
    onAuthenticationFailed: ({ reason }) => events.push(reason),
    onStateless: ({ payload }) => stateless.push(payload),
    onClose: () => events.push('closed')
  })
  providers.set(name, provider)
  content(provider).insert(0, text)
  // As in the Yjs documentation, a subdocument gets a provider under its guid.
  provider.document.on('subdocs', ({ added }) => added.forEach(subdocument => open(subdocument.guid, token, '', subdocument)))
  provider.attach()
}
const content = provider => provider.document.getText('content')
open(first, token, text)

const requests = {
  // Scopes, rejection reasons and close events, in order.
  events: () => events,
  heard: () => heard,
  // True if the client and the service have received all of each other's edits.
  synced: provider => provider.synced && !provider.hasUnsyncedChanges,
  text: provider => content(provider).toString(),
  append: (provider, { text }) => content(provider).insert(content(provider).length, text),
  forceSync: provider => provider.forceSync(),
  present: (provider, { name }) => provider.setAwarenessField('user', { name, color: '#30bced' }),
  people: provider => [...provider.awareness.getStates().values()].map(({ user }) => user?.name ?? null),
  // Presents a new token for an open document.
  renew: (provider, { token }) => {
    provider.configuration.token = token
    provider.sendToken()
  },
  // Sets `token` to a function that returns `first` on the first call and until the time `from`, and returns
  // `then` after that.
  tokens: (provider, { first, then, from, times = 1 }) => {
    let calls = 0
    provider.configuration.token = async () => (calls++ === 0 || Date.now() < from ? first : then)
    for (let sent = 0; sent < times; sent++) provider.sendToken()
  },
  stateless: () => stateless,
  sendStateless: (provider, { payloads }) => payloads.forEach(payload => provider.sendStateless(payload)),
  subdocument: (provider, { guid }) => { provider.document.getMap('pages').set(guid, new Y.Doc({ guid })) },
  destroy: provider => provider.destroy(),
  open: (_, { document, token }) => open(document, token)
}

for await (const line of readline.createInterface({ input: process.stdin })) {
  const request = JSON.parse(line)
  let answer
  try {
    answer = { ok: requests[request.op](providers.get(request.document ?? first), request) ?? null }
  } catch (error) {
    answer = { error: String(error) }
  }
  process.stdout.write(JSON.stringify(answer) + '\n')
}
process.exit(0)
