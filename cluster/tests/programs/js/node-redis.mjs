// node-redis with client-side caching: repeat reads are served locally until another client writes.

import assert from 'node:assert/strict'
import { finish, nodeRedis, until } from './common.mjs'

const reader = await nodeRedis({ RESP: 3, clientSideCache: { ttl: 0, maxEntries: 100 } })
const writer = await nodeRedis()
const hits = () => reader.clientSideCache.stats().hitCount

for (const key of ['price', 'stock', 'name', 'colour']) {
  await writer.set(key, 'old')
  assert.equal(await reader.get(key), 'old')
  const before = hits()
  assert.equal(await reader.get(key), 'old')
  assert.equal(hits(), before + 1)
  await writer.set(key, 'new')
  await until('a write reaches the cache', async () => (await reader.get(key)) === 'new')
  await writer.pExpire(key, 50)
  await until('an expiry reaches the cache', async () => (await reader.get(key)) === null)
}
finish()
