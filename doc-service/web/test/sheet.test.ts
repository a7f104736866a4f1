// Spreadsheet logic that needs no browser.

import './globals'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import completions from '../../../shared/sheet/src/data/completion.tsv'
import fitting from '../../../shared/sheet/src/format/fitting.tsv'
import navigation from '../../../shared/sheet/src/grid/navigation.tsv'
import { completeEntry } from '../src/sheet/formula/completion'
import { Axis } from '../src/sheet/grid/axis'
import { fitNumber } from '../src/sheet/grid/cell'
import { moveSelection, TabRun } from '../src/sheet/grid/keys'
import { type Merge, Merges } from '../src/sheet/grid/merges'
import { anchorLines } from '../src/sheet/grid/viewport'
import { Model } from '../src/sheet/model'
import { cellName, columnName, parseCellName, rangeName } from '../src/sheet/names'
import { upgradeCommand } from '../src/sheet/sync/requests'
import { rows } from './cases'

/** A model that shows rows 10 and 11. A10 has a formula. */
function createModel(): Model {
  const model = new Model()
  const cells = [{ at: [9, 0] as [number, number], text: '30', typed: '=A1*3' }]
  model.applyUpdate({ view: { sheet: 's0', row: 9, col: 0, rows: ['r9', 'r10'], cols: ['c0'], cells } })
  model.select({ active: [9, 0], extent: [9, 0] })
  return model
}

test('a range is named from its top left corner', () => {
  assert.equal(
    rangeName([
      [4, 0],
      [1, 2],
    ]),
    'A2:C5',
  )
})

test('hidden rows have zero height and keyboard navigation skips them', () => {
  const rows = new Axis({
    count: 100,
    usual: 20,
    runs: [
      [2, 3, 0],
      [6, 1, 50],
    ],
  })
  assert.deepEqual(
    [2, 5, 6, 7].map(row => rows.offset(row)),
    [40, 40, 60, 110],
  )
  assert.deepEqual(
    [39, 40, 109, 1e6].map(pixels => rows.lineAt(pixels)),
    [1, 5, 6, 99],
  )
  assert.deepEqual([rows.next(1, 1), rows.next(5, -1), rows.next(0, -1)], [5, 1, 0])
})

test('cells are referenced by id when available', () => {
  const model = createModel()
  assert.deepEqual(
    [model.name([10, 0]), model.name([50, 3])],
    [
      ['r10', 'c0'],
      [50, 3],
    ],
  )
  assert.deepEqual([model.position(['r10', 'c0']), model.position(['gone', 'c0'])], [[10, 0], null])
})

test('cell content is never inferred from its displayed value', () => {
  const model = createModel()
  assert.equal(model.inputText([]), '=A1*3')
  assert.equal(model.inputText([{ do: 'type', sheet: 's0', cell: ['r9', 'c0'], text: 'new' }]), 'new')
  assert.equal(model.inputText([{ do: 'undo' }]), null)
})

test('the selection follows its cells when another user inserts a row', () => {
  const model = createModel()
  const selected = model.range()
  model.applyUpdate({ view: { sheet: 's0', row: 9, col: 0, rows: ['new', 'r9'], cols: ['c0'], cells: [] } })
  assert.deepEqual(model.remapSelection(selected), { active: [10, 0], extent: [10, 0] })
})

for (const [number, width, expected] of rows(fitting))
  test(`fitting: ${number} in ${width}`, () => {
    for (const decimal of '.,')
      assert.equal(fitNumber(number.replace('.', decimal), decimal, Number(width)) ?? '-', expected.replace('.', decimal))
  })

test('Page Down counts only visible rows', () => {
  const model = new Model()
  model.rows = new Axis({ count: 500, usual: 20, runs: [[2, 100, 0]] })
  assert.deepEqual(moveSelection({ key: 'PageDown' } as KeyboardEvent, model, 10 * 20)?.active, [110, 0])
})

for (const row of rows(navigation)) {
  const [merged, hidden, start, keys, expected] = row
  test(`navigation: ${row.join(' ')}`, () => {
    const [model, tabs] = [new Model(), new TabRun()]
    const axis = (count: number, name: (index: number) => string): Axis =>
      new Axis({
        count,
        usual: 20,
        runs: Array.from({ length: count }, (_, index) => [index, 1, hidden.split(' ').includes(name(index)) ? 0 : 20]),
      })
    model.rows = axis(50, index => String(index + 1))
    model.cols = axis(10, columnName)
    model.used = [20, 6]
    if (merged !== '-')
      model.merges = new Merges(merged.split(' ').map(range => range.split(':').flatMap(parseCellName) as Merge))
    model.select({ active: parseCellName(start)!, extent: parseCellName(start)! })
    for (const chord of keys.split(' ')) {
      const key = chord
        .split('+')
        .at(-1)!
        .replace(/^(Up|Down|Left|Right)$/, 'Arrow$1')
      const event = { key, shiftKey: chord.includes('Shift+'), ctrlKey: chord.includes('Ctrl+') } as KeyboardEvent
      model.select(tabs.after(key, model.selection.active, moveSelection(event, model, 0)!))
    }
    const { top, left, bottom, right } = model.selected()
    assert.equal(`${cellName(model.selection.active)} ${cellName([top, left])}:${cellName([bottom, right])}`, expected)
  })
}

test('the viewport follows rows inserted above it, but not rows inserted inside it or sorted', () => {
  const shiftAfter = (...ids: string[]): number => {
    const model = createModel()
    const shift = anchorLines(model, 'rows', 9, 10)
    model.applyUpdate({ view: { ...model.view, rows: ids } })
    return shift() / model.rows.size(0)
  }
  assert.deepEqual([shiftAfter('r7', 'r8', 'r9', 'r10'), shiftAfter('r9', 'new', 'r10'), shiftAfter('r10', 'r9')], [2, 0, 0])
})

test('commands queued by an earlier version are upgraded', () => {
  const stored = JSON.parse('{"do":"type","sheet":"s0","at":["r1","c0"],"text":"tea","seen":"x"}')
  const upgraded = upgradeCommand(stored)
  assert.deepEqual(upgraded, { do: 'type', sheet: 's0', cell: ['r1', 'c0'], text: 'tea', seen: 'x' })
  assert.deepEqual(upgradeCommand(upgraded), upgraded)
})

for (const [column, typed, expected] of rows(completions)) {
  test(`completion: ${typed} in ${column}`, () => {
    const cells = column!.split('|')
    const entryAt = (row: number): string | undefined => (/^('|\d+$)/.test(cells[row] ?? '') ? '' : cells[row] || undefined)
    assert.equal(completeEntry(typed!, cells.indexOf('?'), entryAt) ?? '-', expected)
  })
}
