// Conflicts in text, tested against the same cases as the desktop app.

import './globals'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as Y from 'yjs'
import cases from '../../../shared/document/src/text/conflicts/cases.tsv'
import { ANNOTATIONS, rangeAnchors } from '../src/text/annotations'
import { listConflicts, removeConflicts } from '../src/text/conflicts/records'
import { findLateConflicts, MergeWatcher } from '../src/text/conflicts/watcher'
import { CutComments, movedRange } from '../src/text/editor/cut-comments'
import { rows } from './cases'

const EDIT = /«(.*?)→(.*?)»/gs

function load(client: number, ...updates: Uint8Array[]): Y.Text {
  const doc = new Y.Doc({ gc: false })
  doc.clientID = client
  for (const update of updates) Y.applyUpdate(doc, update)
  return doc.getText('content')
}

function originalState(notation: string): Uint8Array {
  const text = load(9)
  text.insert(0, notation.replaceAll('¶', '\n').replace(EDIT, '$1'))
  return Y.encodeStateAsUpdate(text.doc!)
}

/** Makes a user's edits one keystroke at a time, and returns the updates. */
function typeEdits(client: number, state: Uint8Array, notation: string): Uint8Array[] {
  const text = load(client, state)
  const updates: Uint8Array[] = []
  text.doc!.on('update', update => updates.push(update))
  const source = notation.replaceAll('¶', '\n')
  for (const { 1: deleted, 2: typed, index } of [...source.matchAll(EDIT)].reverse()) {
    let at = source.slice(0, index).replace(EDIT, '$1').length
    text.delete(at, deleted!.length)
    for (const character of typed!) {
      text.insert(at, character)
      at += character.length
    }
  }
  return updates
}

const slicer = (text: Y.Text) => (from: number, to: number) => text.toString().slice(from, to)
const conflictsOf = (text: Y.Text) => listConflicts(text, slicer(text))

function withVersion(text: Y.Text, version: number): string {
  const kept = conflictsOf(text)[0]!.places.reduceRight(
    (whole, { from, to, versions }) => whole.slice(0, from) + versions[version] + whole.slice(to),
    text.toString(),
  )
  return kept.replaceAll('\n', '¶')
}

function merge(mine: string, theirs: string, client = 1, delivery = 'offline'): Y.Text {
  const state = originalState(mine)
  const unsaved = typeEdits(client, state, mine)
  const keystrokes = typeEdits(2, state, theirs)
  if (delivery === 'reopened') {
    const text = load(50, state, ...keystrokes)
    findLateConflicts(text.doc!, state, Y.mergeUpdates(unsaved), 'Ben')
    for (const update of unsaved) Y.applyUpdate(text.doc!, update)
    return text
  }
  const text = load(50, state, ...unsaved)
  const watcher = new MergeWatcher(text.doc!)
  const echo = Y.mergeUpdates(unsaved)
  for (const update of delivery === 'live' ? keystrokes : [Y.mergeUpdates(keystrokes), echo]) {
    watcher.observe(update, unsaved, delivery === 'live' || update === echo)
    Y.applyUpdate(text.doc!, update)
    watcher.storeConflicts('Ben')
  }
  return text
}

for (const [name, first, second, kind = '', ...expected] of rows(cases)) {
  test(`merge of ${name}`, () => {
    for (const delivery of ['offline', 'live', 'reopened']) {
      for (const [isSwapped, client] of [false, true].flatMap(it => [1, 3].map(client => [it, client] as const))) {
        const text = isSwapped ? merge(second!, first!, client, delivery) : merge(first!, second!, client, delivery)
        const title = `${delivery}, swapped: ${isSwapped}, client ${client}`
        assert.equal(String(conflictsOf(text).map(it => it.kind)), kind, title)
        if (kind === '') {
          if (expected[0]) assert.equal(text.toString().replaceAll('\n', '¶'), expected[0], title)
          continue
        }
        const versions = [0, 1].map(version => withVersion(text, version))
        // The local user's version comes first if both users have typed.
        const isReversed = isSwapped && kind === 'replaced' && !first!.includes('→»')
        assert.deepEqual(isReversed ? versions.reverse() : versions, expected, title)
      }
    }
  })
}

test('editing the marked text ends a conflict, but typing next to it does not', () => {
  const text = merge('Pay «500→600» euros.', 'Pay «500→750» euros.')
  text.insert(10, ' net')
  text.insert(4, 'only ')
  assert.equal(withVersion(text, 1), 'Pay only 750 net euros.')
  text.delete(9, 3)
  assert.deepEqual(conflictsOf(text), [])
  removeConflicts(text, slicer(text))
  assert.equal(text.doc!.getMap(ANNOTATIONS).size, 0)
})

test('malformed conflicts are ignored', () => {
  const text = merge('«500→600»', '«500→750»')
  const map = text.doc!.getMap<unknown>(ANNOTATIONS)
  const valid = JSON.parse([...map.values()][0] as string)
  const wrongFields = [{ kind: 'x' }, { places: [] }, { places: [null] }, { values: 1 }, { authors: [1, 2] }]
  const wrongAnchor = { places: [{ ...valid.places[0], start: { item: { client: 9, clock: -1 } } }] }
  const records = [...wrongFields, wrongAnchor].map(fields => JSON.stringify({ ...valid, ...fields }))
  for (const [index, record] of [...records, 'null', '{', 5].entries()) map.set(`conflict/${index}`, record)
  assert.equal(conflictsOf(text).length, 1)
})

test('a comment follows text that is cut and pasted', () => {
  const text = load(1, originalState('Tea: 5¶Milk: 5¶Jam: 5¶'))
  const anchors = rangeAnchors(text, 13, 14)
  const cut = new CutComments(text)
  text.delete(6, 8)
  cut.onDelete(6, '\nMilk: 5', [[anchors, [13, 14]]])
  for (const line of ['Milk: 6\n', 'Milk: 5\n']) {
    assert.equal(movedRange(text, anchors), undefined)
    text.insert(0, line)
    cut.onInsert(0, line)
  }
  assert.deepEqual(movedRange(text, anchors), [6, 7])
})
