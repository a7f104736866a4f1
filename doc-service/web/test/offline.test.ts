// The values that a spreadsheet keeps for offline use.

import './globals'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseTsv, toTsv } from '../src/sheet/offline/tsv'
import { OfflineWorkbook } from '../src/sheet/offline/workbook'
import type { CellView, ViewportData } from '../src/sheet/protocol'

const axis = { count: 100, usual: 20, runs: [] }
const sizes = { rows: axis, cols: axis }
const ids = (prefix: string, from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, at) => prefix + (from + at))

function view(sheet: string, [row, bottom]: number[], [col, right]: number[], ...cells: CellView[]): ViewportData {
  return { sheet, row: row!, col: col!, rows: ids('r', row!, bottom!), cols: ids('c', col!, right!), cells }
}

/** Two downloaded sheets of 20 rows and 10 columns. The user is viewing the corner of the first. */
function downloaded(): OfflineWorkbook {
  const workbook = new OfflineWorkbook()
  const cells: CellView[] = [
    { at: [0, 0], text: '1' },
    { at: [0, 8], text: '9' },
  ]
  workbook.applyUpdate({ layout_id: 1, seen: 'first', sizes, view: view('a', [0, 5], [0, 5], cells[0]!) })
  for (const sheet of ['a', 'b']) {
    const part = { view: view(sheet, [0, 20], [0, 10], ...cells), sizes, layout_id: 1, seen: 'first', is_calculated: true }
    assert.ok(workbook.addPart({ ...part, used: [1, 9] }))
  }
  return workbook
}

test('viewed cells replace downloaded ones, and each cell keeps the token that it was loaded with', () => {
  const online = downloaded()
  online.applyUpdate({ seen: 'second', cells: [{ at: [0, 0] }, { at: [1, 1], text: 'new' }] })
  const workbook = new OfflineWorkbook()
  workbook.applyUpdate(JSON.parse(JSON.stringify(online.toStored('a', [0, 0]))))

  const cells = workbook.look('a', [0, 30], [0, 30]).cells.filter(({ text }) => text)
  assert.deepEqual(
    cells.map(cell => [cell.text, 'isOld' in cell]),
    [
      ['9', true],
      ['new', false],
    ],
  )
  const [viewed, other] = [workbook.cell('a', [1, 1])!, workbook.cell('a', [0, 8])!]
  assert.deepEqual([workbook.seen([viewed]), workbook.seen([viewed, other])], ['second', 'first'])
})

test('only known cells have ids', () => {
  const workbook = downloaded()
  const { row, col, rows, cols } = workbook.look('b', [15, 60], [5, 30])
  assert.deepEqual([row, col, rows, cols], [15, 5, ids('r', 15, 20), ids('c', 5, 10)])
  assert.deepEqual(workbook.look('b', [50, 60], [0, 5]).rows, [])
  assert.deepEqual([workbook.cell('b', [20, 0]), workbook.cell('b', [0, 10])], [undefined, undefined])
})

test('a new layout discards everything but the viewport', () => {
  const workbook = downloaded()
  workbook.applyUpdate({ layout_id: 2 })
  assert.ok(
    !workbook.addPart({ view: view('b', [0, 20], [0, 10]), used: [0, 0], layout_id: 1, seen: 'first', is_calculated: true }),
  )
  workbook.endViewport()
  assert.deepEqual([workbook.sheetState('b'), workbook.cell('a', [0, 8])], [undefined, undefined])
  assert.equal(workbook.cell('a', [0, 0])?.cell?.text, '1')
})

test('tab-separated text keeps tabs, line breaks and quotes', () => {
  const rows = [
    ['a\tb', '"c"', ''],
    ['line\nbreak', '5" nail', 'end'],
  ]
  assert.deepEqual(parseTsv(`${toTsv(rows)}\n`), rows)
  assert.deepEqual(parseTsv('"open\t"a"b'), [['"open', '"a"b']])
})
