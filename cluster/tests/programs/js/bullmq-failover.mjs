// Runs BullMQ while the primary node is killed. `tests/node/programs/failover.rs` injects the faults and
// documents the expected behavior.

import { existsSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { Queue, Worker } from 'bullmq'
import { finish, ioredis, until } from './common.mjs'

const ignore = () => {}
const connection = (await ioredis({ maxRetriesPerRequest: null })).on('error', ignore)
const queue = new Queue('{b}', { connection }).on('error', ignore)
const [accepted, done] = [new Set(), new Set()]
let [next, runs, isAdding] = [0, 0, true]

const work = async ({ data }) => {
  if (isAdding) await sleep(50)
  done.add(data.number)
  runs++
}
// With the default settings, an interrupted job would not be reassigned to another worker for a minute.
const options = { connection, concurrency: 4, lockDuration: 10_000, stalledInterval: 2_000 }
new Worker('{b}', work, options).on('error', ignore)

const producers = Array.from({ length: 8 }, async () => {
  while (isAdding) {
    const number = next++
    const added = queue.add('job', { number, text: 'x'.repeat(10_000) }, { removeOnComplete: true })
    await Promise.all([added.then(() => accepted.add(number), ignore), sleep(8)])
  }
})
await until('jobs are accepted and done', () => accepted.size >= 200 && done.size > 0)
console.log('under load')
await until('the shard has a primary again', () => existsSync('recovered'))
const before = accepted.size
await until('jobs are accepted again', () => accepted.size >= before + 100)
isAdding = false
await Promise.all(producers)
await until('the queue is empty', async () => (await queue.getJobCountByTypes('waiting', 'active')) === 0, 120)

const lost = [...accepted].filter((number) => !done.has(number)).length
console.log(`counts: ${accepted.size} ${lost} ${runs - done.size}`)
finish()
