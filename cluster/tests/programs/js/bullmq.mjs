// Tests BullMQ priorities, delays, retries, failures, duplicate jobs, progress and events.

import assert from 'node:assert/strict'
import { Queue, QueueEvents, Worker } from 'bullmq'
import { fail, finish, ioredis, isCluster, until } from './common.mjs'

// In a cluster, all of a queue's keys must be in the same slot. On a standalone node, they can span multiple
// slots.
const name = isCluster ? '{mail}' : 'mail'
const connection = await ioredis({ maxRetriesPerRequest: null })
const queue = new Queue(name, { connection }).on('error', fail)
const events = new QueueEvents(name, { connection, lastEventId: '0' }).on('error', fail)
const progress = []
events.on('progress', ({ data }) => progress.push(data))

await queue.add('later', { n: 1 }, { priority: 9 })
await queue.add('sooner', { n: 2 }, { priority: 1, jobId: 'once' })
await queue.add('duplicate', { n: 3 }, { jobId: 'once' })
assert.equal(await queue.getPrioritizedCount(), 2)

const order = []
const work = async (job) => {
  order.push(job.name)
  if (job.name === 'hopeless' || (job.name === 'flaky' && job.attemptsMade === 0)) throw new Error('no luck')
  if (job.name === 'delayed') await job.updateProgress(50)
  return { twice: job.data.n * 2, text: job.data.text }
}
const worker = new Worker(name, work, { connection }).on('error', fail)
await until('both jobs are done', async () => (await queue.getCompletedCount()) === 2)
assert.deepEqual(order, ['sooner', 'later'])

const delayed = await queue.add('delayed', { n: 21, text: 'ü€😀' }, { delay: 100 })
const flaky = await queue.add('flaky', { n: 4 }, { attempts: 2, backoff: 50 })
const hopeless = await queue.add('hopeless', {})
assert.deepEqual(await delayed.waitUntilFinished(events), { twice: 42, text: 'ü€😀' })
assert.deepEqual(await flaky.waitUntilFinished(events), { twice: 8 })
await assert.rejects(hopeless.waitUntilFinished(events), /no luck/)
await until('the progress is heard', () => progress.includes(50))
assert.deepEqual(await queue.getJobCounts('completed', 'failed', 'active'), { completed: 4, failed: 1, active: 0 })

await worker.close()
await queue.obliterate()
assert.equal(await queue.getJob('once'), undefined)
finish()
