// A BullMQ benchmark: 50 producers add jobs one by one, and a worker runs 50 at a time.

import { Queue, Worker } from 'bullmq'
import { fail, ioredis, variant } from './common.mjs'

const jobs = Number(variant)
const connection = await ioredis({ maxRetriesPerRequest: null })
const queue = new Queue('speed', { connection, defaultJobOptions: { removeOnComplete: true } }).on('error', fail)
const worker = new Worker('speed', async () => {}, { connection, concurrency: 50 }).on('error', fail)
await worker.waitUntilReady()

const began = performance.now()
let added = 0
let done = 0
worker.on('completed', () => {
  if (++done < jobs) return
  const perSecond = (jobs * 1000) / (performance.now() - began)
  process.stdout.write(`${JSON.stringify({ per_second: perSecond })}\n`, () => process.exit(0))
})
for (let producer = 0; producer < 50; producer++) produce().catch(fail)

async function produce() {
  while (added++ < jobs) await queue.add('mail', { to: `person${added}@example.org` })
}
