// socket.io: two servers share their rooms through an adapter. Variants: `pubsub`, `sharded`, `streams`.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { createAdapter, createShardedAdapter } from '@socket.io/redis-adapter'
import { createAdapter as createStreamsAdapter } from '@socket.io/redis-streams-adapter'
import { Server } from 'socket.io'
import { io as connect } from 'socket.io-client'
import { finish, host, ioredis, nodeRedis, until, variant } from './common.mjs'

const adapters = {
  pubsub: async () => createAdapter(await ioredis(), await ioredis()),
  sharded: async () => createShardedAdapter(await nodeRedis(), await nodeRedis()),
  streams: async () => createStreamsAdapter(await nodeRedis()),
}

/** Starts a server with one client in a room. */
async function serve(room) {
  const http = createServer().listen(0, host)
  await once(http, 'listening')
  const server = new Server(http, { adapter: await adapters[variant]() })
  server.on('connection', (socket) => socket.join(room))
  const heard = []
  const visitor = connect(`http://${host}:${http.address().port}`, { transports: ['websocket'] })
  visitor.onAny((_, what) => heard.push(what))
  await once(visitor, 'connect')
  return { server, heard }
}

const [kitchen, garden] = [await serve('kitchen'), await serve('garden')]
// Adapters do not signal when they have subscribed.
await until('a message reaches the room on the other server', () => {
  kitchen.server.to('garden').emit('news', 'hello')
  return garden.heard.includes('hello')
})
assert.deepEqual(kitchen.heard, [])

const bytes = Buffer.from([0, 255, 13, 10])
garden.server.emit('news', bytes)
for (const { heard } of [kitchen, garden]) {
  assert.deepEqual(await until('all hear a broadcast', () => heard.find(Buffer.isBuffer)), bytes)
}
const visitors = () => kitchen.server.fetchSockets().catch(() => [])
await until('a server knows the visitors of both', async () => (await visitors()).length === 2)
finish()
