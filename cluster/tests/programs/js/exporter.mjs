// Debian's Prometheus exporter for Redis: a scrape succeeds and its metrics match the node's.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { finish, host, ioredis, isCluster, port, until } from './common.mjs'

// `{b}` hashes to the first third of the slot range, which belongs to the node at `port`.
const client = await ioredis()
await client.rpush('{b}jobs', 1, 2, 3)
await client.set('{b}session', 'x', 'EX', 600)
await client.xgroup('CREATE', '{b}events', 'readers', '0', 'MKSTREAM')
await client.xadd('{b}events', '*', 'what', 'login')
await client.xreadgroup('GROUP', 'readers', 'ada', 'STREAMS', '{b}events', '>')

const probe = createServer().listen(0, host)
await once(probe, 'listening')
const address = `${host}:${probe.address().port}`
await once(probe.close(), 'close')
const options = [
  `-redis.addr=redis://${host}:${port}`,
  `-web.listen-address=${address}`,
  `-is-cluster=${isCluster}`,
  '-check-single-keys={b}jobs',
  '-check-single-streams={b}events',
  '-export-client-list',
]
const exporter = spawn('prometheus-redis-exporter', options, { stdio: ['ignore', 'inherit', 'pipe'] })
process.on('exit', () => exporter.kill())
let log = ''
exporter.stderr.on('data', (text) => (log += text))

const page = await until('it answers', () => fetch(`http://${address}/metrics`).then((r) => r.text(), () => null))
const lines = page.split('\n')
const value = (start) => Number(lines.find((line) => line.startsWith(`redis_${start}`))?.split(' ').at(-1))
const exact = {
  'up ': 1,
  'exporter_last_scrape_error{': 0,
  'cluster_enabled ': Number(isCluster),
  'db_keys{db="db0"}': 3,
  'db_keys_expiring{db="db0"}': 1,
  'commands_total{cmd="rpush"}': 1,
  'key_size{': 3,
  'stream_length{': 1,
  'stream_group_messages_pending{': 1,
  ...(isCluster && { 'cluster_known_nodes ': 6, 'connected_slaves ': 1 }),
}
assert.deepEqual(Object.fromEntries(Object.keys(exact).map((start) => [start, value(start)])), exact)
for (const start of ['memory_used_bytes ', 'connected_clients ', 'config_maxclients ', 'net_input_bytes_total ']) {
  assert.ok(value(start) > 0, start)
}
assert.doesNotMatch(log, /level=error/)
finish()
