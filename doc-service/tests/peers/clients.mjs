// JavaScript clients that the Python tests control, so that both languages run the same scenarios. Each line
// on stdin is `[method, ...arguments]`, and gets one line of JSON in reply.

import readline from 'node:readline'
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client'
import createClient from 'openapi-fetch'
import WebSocket from 'ws'
import { WebsocketProvider } from 'y-websocket'
import * as Y from 'yjs'

const [kind, token, ...options] = process.argv.slice(2)
const bearer = token => ({ Authorization: `Bearer ${token}` })

async function mcp (mode, ...urls) {
  const client = new Client({ name: 'peers', version: '1' }, { versionNegotiation: { mode } })
  let requests = 0
  await client.connect(new StreamableHTTPClientTransport(new URL(`${urls[0]}/mcp`), {
    requestInit: { headers: bearer(token) },
    fetch: (_, init) => fetch(`${urls[requests++ % urls.length]}/mcp`, init)
  }))
  return client
}

async function user (url, id) {
  const settings = { WebSocketPolyfill: WebSocket, disableBc: true, params: { token } }
  const provider = new WebsocketProvider(`${url.replace('http', 'ws')}/ws`, id, new Y.Doc(), settings)
  await new Promise(resolve => provider.once('sync', resolve))
  const text = provider.doc.getText('content')
  return {
    collaborators: () => [...provider.awareness.getStates().values()].flatMap(it => it.user?.name ?? []),
    text: () => text.toString(),
    append: words => text.insert(text.length, words)
  }
}

const openapi = baseUrl => ({
  async request (method, path, init, mediaType, caller) {
    const client = createClient({ baseUrl, headers: bearer(caller ?? token) })
    const bodySerializer = body => Buffer.from(body, 'latin1')
    const raw = mediaType && { headers: { 'Content-Type': mediaType }, bodySerializer }
    const { response, error } = await client[method](path, { ...init, ...raw, parseAs: 'stream' })
    const isJson = response.headers.get('Content-Type') === 'application/json'
    return [response.status, error ?? await (isJson ? response.json() : response.text())]
  }
})

const client = await { mcp, user, openapi }[kind](...options)
for await (const line of readline.createInterface({ input: process.stdin })) {
  const [method, ...values] = JSON.parse(line)
  console.log(JSON.stringify(await client[method](...values) ?? null))
}
process.exit()
