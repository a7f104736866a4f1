// Helpers shared by all clients. Arguments: a node's port, `node` or `cluster`, and an optional variant.

import { setTimeout as sleep } from 'node:timers/promises'

export const host = '127.0.0.1'
export const port = Number(process.argv[2])
export const isCluster = process.argv[3] === 'cluster'
export const variant = process.argv[4]

// The clients' default timeouts of a few seconds are too short for a busy machine.
const PATIENCE_MS = 60_000

/** Creates an ioredis client. */
export async function ioredis(options = {}) {
  const { Cluster, Redis } = await import('ioredis')
  const redisOptions = { connectTimeout: PATIENCE_MS, ...options }
  if (!isCluster) return new Redis({ host, port, ...redisOptions })
  return new Cluster([{ host, port }], { redisOptions, slotsRefreshTimeout: PATIENCE_MS })
}

/** Creates a connected node-redis client. */
export async function nodeRedis(options = {}) {
  const { createClient, createCluster } = await import('redis')
  const url = `redis://${host}:${port}`
  const socket = { connectTimeout: PATIENCE_MS }
  const shared = { commandOptions: { timeout: PATIENCE_MS }, ...options }
  const client = isCluster
    ? createCluster({ rootNodes: [{ url }], defaults: { socket }, ...shared })
    : createClient({ url, socket, ...shared })
  await client.on('error', fail).connect()
  return client
}

/** Waits until `find` returns a truthy value, and returns it. */
export async function until(what, find, seconds = 60) {
  const deadline = Date.now() + seconds * 1000
  for (;;) {
    const found = await find()
    if (found) return found
    if (Date.now() > deadline) throw new Error(`not within ${seconds} s: ${what}`)
    await sleep(20)
  }
}

export function fail(error) {
  console.error(error)
  process.exit(1)
}

export function finish() {
  process.stdout.write('all well\n', () => process.exit(0))
}
