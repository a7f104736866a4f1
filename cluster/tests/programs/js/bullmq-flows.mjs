// Tests BullMQ with a job scheduler and with a parent job that waits for child jobs in another queue.

import assert from 'node:assert/strict'
import { FlowProducer, Queue, Worker } from 'bullmq'
import { fail, finish, ioredis, isCluster, until } from './common.mjs'

const options = { connection: await ioredis({ maxRetriesPerRequest: null }), prefix: isCluster ? '{bull}' : 'bull' }
let total
let ticks = 0
const sum = async (job) => {
  total = Object.values(await job.getChildrenValues()).reduce((a, b) => a + b)
}
new Worker('squares', async (job) => job.data.n ** 2, options).on('error', fail)
new Worker('sums', sum, options).on('error', fail)
new Worker('clock', async () => ++ticks, options).on('error', fail)

const children = [1, 2, 3].map((n) => ({ name: 'square', queueName: 'squares', data: { n } }))
await new FlowProducer(options).add({ name: 'sum', queueName: 'sums', children })
assert.equal(await until('the parent is done', () => total), 14)

const clock = new Queue('clock', options).on('error', fail)
await clock.upsertJobScheduler('tick', { every: 200 })
await until('the job was repeated', () => ticks >= 3)
assert.deepEqual((await clock.getJobSchedulers()).map(({ key }) => key), ['tick'])
assert.ok(await clock.removeJobScheduler('tick'))
finish()
