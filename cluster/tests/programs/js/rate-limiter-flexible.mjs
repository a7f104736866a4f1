// rate-limiter-flexible: three of ten concurrent requests are allowed per user.

import assert from 'node:assert/strict'
import limiters from 'rate-limiter-flexible'
import { finish, ioredis } from './common.mjs'

const limiter = new limiters.RateLimiterRedis({ storeClient: await ioredis(), points: 3, duration: 600 })
for (const person of ['ada', 'bob', 'cyd', 'dan']) {
  const tries = await Promise.allSettled(Array.from({ length: 10 }, () => limiter.consume(person)))
  const refusals = tries.filter(({ status }) => status === 'rejected').map(({ reason }) => reason)
  assert.equal(refusals.length, 7)
  for (const refusal of refusals) assert.ok(refusal.msBeforeNext > 0 && refusal.msBeforeNext <= 600_000, refusal)
  assert.equal((await limiter.get(person)).consumedPoints, 10)
  assert.ok(await limiter.delete(person))
  assert.equal((await limiter.consume(person)).remainingPoints, 2)
}
finish()
