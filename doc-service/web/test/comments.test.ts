// Comment anchoring, tested against the same cases as the service and the desktop app.

import './globals'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import cases from '../../../shared/editor/src/comments/anchors.tsv'
import { locate, quotation, type Range } from '../src/comments/anchor'
import { stack } from '../src/comments/margin'
import { completions } from '../src/comments/mentions'
import { label } from '../src/document/status'

const plain = (written: string): string => written.replace(/[«»]/g, '')

const marked = (written: string): Range | undefined =>
  written.includes('«') ? [written.indexOf('«'), written.indexOf('»') - 1] : undefined

test('a quote anchors only to its original text', () => {
  for (const line of cases.trimEnd().split('\n').slice(1)) {
    const [name, first = '', later = '', due = ''] = line.split('\t')
    assert.deepEqual(locate(plain(later), quotation(plain(first), marked(first)!), marked(later)), marked(due), name)
  }
})

test('the status is not saved while a comment is pending', () => {
  const online = { connection: 'online' as const, unsaved: 0, kept: true, reason: '', notice: '', people: [], summary: '' }
  assert.deepEqual(
    [2, 0].map(unsent => label({ ...online, unsent }, 'settled')[0]),
    ['2 comments not sent', 'All changes saved'],
  )
})

test('cards make room for the active one without overlapping', () => {
  const slots = [10, 20, 30, 400, undefined].map(line => ({ line, height: 100 }))
  assert.deepEqual(stack(slots, -1), [10, 110, 210, 400, 500])
  assert.deepEqual(stack(slots, 1), [-80, 20, 120, 400, 500])
})

test('@ completes any word of a name, but not email addresses', () => {
  const found = ['@', 'Hi @sou', '@ana s', 'me@b', '@Ben '].map(text => completions(text, ['Ana Souza', 'Ben']).join())
  assert.deepEqual(found, ['Ana Souza,Ben', 'Ana Souza', 'Ana Souza', '', ''])
})
