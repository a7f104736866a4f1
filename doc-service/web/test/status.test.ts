// The status bar, tested against the same cases as the desktop app's.

import './globals'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Text } from '@codemirror/state'
import timeline from '../../../desktop-client/src/session/saving.tsv'
import counts from '../../../desktop-client/src/text/statistics.tsv'
import { SaveTracker } from '../src/document/saving'
import { summary } from '../src/text/editor/count'
import { proseParser } from '../src/text/syntax/markdown'
import { rows } from './cases'

test('the save status follows the shared timeline', () => {
  const saving = new SaveTracker()
  for (const [time, unsaved, ...expected] of rows(timeline)) {
    const now = Number(time)
    saving.record(Number(unsaved), now)
    const delay = saving.changesInMs(now)
    assert.deepEqual([saving.progress(now), delay === null ? '-' : String(now + delay)], expected, `at ${time} ms`)
  }
})

for (const [text, expected] of rows(counts))
  test(`word count: ${text}`, () => {
    const source: string = JSON.parse(text)
    assert.equal(summary(Text.of(source.split('\n')), proseParser.parse(source)), expected)
  })
