// Delivers Yjs updates to the service out of order, for `histories.mjs`. Every batch comes from a new client,
// which leaves before the updates that its batch depends on have arrived.

import { once } from 'node:events'
import { HocuspocusProvider, HocuspocusProviderWebsocket } from '@hocuspocus/provider'
import * as encoding from 'lib0/encoding'
import WebSocket from 'ws'
import { writeUpdate } from 'y-protocols/sync'
import { WebsocketProvider } from 'y-websocket'
import * as Y from 'yjs'

const TIMEOUT_MS = 20_000

/** Resolves once the condition holds. */
async function until (what, condition) {
  const deadline = Date.now() + TIMEOUT_MS
  while (!condition()) {
    if (Date.now() > deadline) throw new Error(`timed out waiting until ${what}`)
    await new Promise(resolve => setTimeout(resolve, 2))
  }
}

/** Returns a document that has received these updates. Yjs keeps those with missing dependencies pending. */
function documentWith (updates) {
  const doc = new Y.Doc()
  for (const update of updates) Y.applyUpdate(doc, update)
  return doc
}

const transports = {
  async yWebsocket (address, name, updates) {
    const doc = documentWith(updates)
    const options = { WebSocketPolyfill: WebSocket, disableBc: true }
    const provider = new WebsocketProvider(`ws://${address}/ws`, name, doc, options)
    await until('y-websocket is synced', () => provider.synced)
    provider.destroy()
    doc.destroy()
  },

  async hocuspocus (address, name, updates) {
    const document = documentWith(updates)
    const url = `ws://${address}/hocuspocus`
    const websocketProvider = new HocuspocusProviderWebsocket({ url, WebSocketPolyfill: WebSocket })
    const provider = new HocuspocusProvider({ name, document, websocketProvider })
    provider.attach()
    await until('Hocuspocus has no unsynced changes', () => provider.synced && !provider.hasUnsyncedChanges)
    provider.destroy()
    websocketProvider.destroy()
  },

  // A client that forwards updates without applying them.
  async relay (address, name, updates) {
    const socket = new WebSocket(`ws://${address}/ws/${name}`)
    await once(socket, 'message')
    for (const update of updates) {
      socket.send(encoding.encode(encoder => {
        encoding.writeVarUint(encoder, 0)
        writeUpdate(encoder, update)
      }))
    }
    socket.close()
    await once(socket, 'close')
  },

  async put (address, name, updates) {
    const url = `http://${address}/api/v1/documents/${name}/content?as=yjs`
    const response = await fetch(url, { method: 'PUT', body: Y.mergeUpdates(updates) })
    const answer = await response.json()
    if (!response.ok && answer.code !== 'missing_edits') throw new Error(answer.detail)
  }
}

/** Sends each update once, in random order, through random transports and services. */
export async function deliver (random, addresses, name, updates) {
  const left = [...updates]
  while (left.length > 0) {
    const count = Math.min(left.length, 1 + random.below(8))
    const batch = Array.from({ length: count }, () => left.splice(random.below(left.length), 1)[0])
    await random.pick(Object.values(transports))(random.pick(addresses), name, batch)
  }
}

/** Returns a document's state as one update. */
export async function download (address, name) {
  const response = await fetch(`http://${address}/api/v1/documents/${name}/content?as=yjs`)
  if (!response.ok) throw new Error(await response.text())
  return new Uint8Array(await response.arrayBuffer())
}
