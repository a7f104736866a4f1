// redlock: a lock has one holder, can be extended, and is freed on release or expiry.

import assert from 'node:assert/strict'
import Redlock from 'redlock'
import { fail, finish, ioredis } from './common.mjs'

const client = await ioredis()
const redlock = new Redlock([client], { retryCount: 0 }).on('clientError', fail)
const patient = new Redlock([client], { retryCount: 600, retryDelay: 50 }).on('clientError', fail)
for (const resource of ['printer', 'door', 'budget']) {
  const lock = await redlock.lock(resource, 100_000)
  await assert.rejects(redlock.lock(resource, 100_000), { name: 'LockError' })
  await lock.extend(600_000)
  assert.ok((await client.pttl(resource)) > 100_000)
  await lock.unlock()
  await redlock.lock(resource, 100_000)
  await client.pexpire(resource, 50)
  await patient.lock(resource, 100_000)
}
finish()
