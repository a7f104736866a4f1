// Tests bee-queue with job results, retries and delays.

import assert from 'node:assert/strict'
import Queue from 'bee-queue'
import { fail, finish, host, port, until } from './common.mjs'

const queue = new Queue('sums', { redis: { host, port }, activateDelayedJobs: true }).on('error', fail)
await queue.ready()
const results = []
queue.on('job succeeded', (_, result) => results.push(result))
let tries = 0
queue.process(async ({ data }) => {
  if (data.flaky && tries++ === 0) throw new Error('no luck')
  return data.x + data.y
})

await queue.createJob({ x: 1, y: 2 }).save()
await queue.createJob({ x: 2, y: 3, flaky: true }).retries(1).save()
await queue.createJob({ x: 3, y: 4 }).delayUntil(Date.now() + 200).save()
await until('all jobs are done', () => results.length === 3)
assert.deepEqual(results.sort(), [3, 5, 7])
const { succeeded, failed, waiting } = await queue.checkHealth()
assert.deepEqual([succeeded, failed, waiting], [3, 0, 0])
finish()
