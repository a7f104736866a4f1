// SCAN, HSCAN, SSCAN and ZSCAN with cursors stored as JavaScript numbers (floats). Takes one node's port.
// Prints the number of keys found.

import assert from 'node:assert/strict'
import { Cluster } from 'ioredis'

const KEYS = 50_000
const BATCH = 5_000

const cluster = new Cluster([{ host: '127.0.0.1', port: Number(process.argv[2]) }])
cluster.on('error', (error) => { throw error })

for (let from = 0; from < KEYS; from += BATCH) {
  // Some slots hold many keys: their tables are split.
  const key = (number) => (number % 2 ? `key:${number}` : `{${number % 16}}:${number}`)
  await Promise.all(Array.from({ length: BATCH }, (_, offset) => cluster.set(key(from + offset), 'v')))
}

// Every cursor round-trips through a number.
async function walk (scan) {
  const found = new Set()
  let cursor = 0
  do {
    const [next, items] = await scan(cursor)
    items.forEach((item) => found.add(item))
    cursor = Number(next)
    assert.ok(Number.isSafeInteger(cursor), next)
  } while (cursor !== 0)
  return found.size
}

const found = await Promise.all(cluster.nodes('master').map((node) => walk((cursor) => node.scan(cursor, 'COUNT', 100))))

const members = Array.from({ length: 3_000 }, (_, number) => `m${number}`)
await cluster.sadd('set', members)
await cluster.hset('hash', Object.fromEntries(members.map((member) => [member, 'v'])))
await cluster.zadd('zset', members.flatMap((member, score) => [score, member]))
assert.equal(await walk((cursor) => cluster.sscan('set', cursor)), members.length)
assert.equal(await walk((cursor) => cluster.hscan('hash', cursor)), members.length + 1)
assert.equal(await walk((cursor) => cluster.zscan('zset', cursor)), 2 * members.length)

cluster.disconnect()
console.log(`found ${found.reduce((sum, count) => sum + count)} keys`)
