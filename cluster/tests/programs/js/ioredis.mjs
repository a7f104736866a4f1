// ioredis on database 2: its keys stay isolated, including in scripts and after a reconnect.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { finish, ioredis } from './common.mjs'

const [zero, two] = [await ioredis(), await ioredis({ db: 2 })]
await zero.set('visits', 100)
assert.deepEqual(await two.multi().incr('visits').rpush('list', 'a').exec(), [[null, 1], [null, 1]])
two.defineCommand('add', { numberOfKeys: 1, lua: "return redis.call('INCRBY', KEYS[1], ARGV[1])" })
assert.deepEqual([await two.add('visits', 2), await two.add('visits', 3)], [3, 6])
assert.deepEqual((await two.scanStream().toArray()).flat().sort(), ['list', 'visits'])
assert.deepEqual(await two.blpop('list', 1), ['list', 'a'])

const id = await two.client('ID')
await Promise.all([once(two, 'ready'), zero.client('KILL', 'ID', id)])
assert.equal(await two.get('visits'), '6')
await two.flushdb()
assert.deepEqual([await two.dbsize(), await zero.get('visits')], [0, '100'])
finish()
