// Cached responses keep their storage format.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fromStoredJson, toStoredJson } from '../src/stored-json'

test('times are stored as numbers and read as RFC 3339', () => {
  const stored = '{"rights":{"expires":5},"info":[{"title":"2026","created":4001,"modified":5000}],"other":{"expires":null}}'
  const response = {
    rights: { expires: '1970-01-01T00:00:05.000Z' },
    info: [{ title: '2026', created: '1970-01-01T00:00:04.001Z', modified: '1970-01-01T00:00:05.000Z' }],
    other: { expires: null },
  }
  assert.deepEqual(fromStoredJson(stored), response)
  assert.equal(toStoredJson(response), stored)
})
