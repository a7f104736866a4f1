// The rules of the page that need no browser.

import './globals'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { cycleAbsolute, referencesOf } from '../src/sheet/formula/references'
import { Axis } from '../src/sheet/grid/axis'
import { rounded } from '../src/sheet/grid/cell'
import { Model } from '../src/sheet/model'
import { cellName, cellNamed, rangeName } from '../src/sheet/names'

/** A model that shows rows 10 and 11. A10 has a formula. */
function shown(): Model {
  const model = new Model()
  const cells = [{ at: [9, 0] as [number, number], text: '30', typed: '=A1*3' }]
  model.take({ view: { sheet: 's0', row: 9, col: 0, rows: ['r9', 'r10'], cols: ['c0'], cells } })
  model.select({ active: [9, 0], extent: [9, 0] })
  return model
}

test('addresses and positions turn into each other', () => {
  assert.deepEqual(['A1', 'z9', '$AA$10', 'XFD1048576', 'A0', '1A'].map(cellNamed), [
    [0, 0],
    [8, 25],
    [9, 26],
    [1048575, 16383],
    null,
    null,
  ])
  assert.equal(cellName([1048575, 16383]), 'XFD1048576')
  assert.equal(
    rangeName([
      [4, 0],
      [1, 2],
    ]),
    'A2:C5',
  )
})

test('hidden rows take no room, and keys pass over them', () => {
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

test('a cell is named by its ids where they are known', () => {
  const model = shown()
  assert.deepEqual(
    [model.name([10, 0]), model.name([50, 3])],
    [
      ['r10', 'c0'],
      [50, 3],
    ],
  )
  assert.deepEqual([model.position(['r10', 'c0']), model.position(['gone', 'c0'])], [[10, 0], null])
})

test('the content of a cell is never guessed from what it shows', () => {
  const model = shown()
  assert.equal(model.typed([]), '=A1*3')
  assert.equal(model.typed([{ do: 'type', sheet: 's0', at: ['r9', 'c0'], text: 'new' }]), 'new')
  assert.equal(model.typed([{ do: 'undo' }]), null)
})

test('references in an open formula have one colour for the same cells', () => {
  const formula = `=SUM(A1:B2,"C3",'Q 1'!D4,LOG10(a1:b2`
  const found = referencesOf(formula, new Model()).map(({ start, end, color }) => [formula.slice(start, end), color])
  assert.deepEqual(found, [
    ['A1:B2', 0],
    ["'Q 1'!D4", 1],
    ['a1:b2', 0],
  ])
})

test('F4 goes through the four kinds of reference', () => {
  let formula = '=A1'
  const cycle = (): string | undefined => {
    formula = cycleAbsolute(formula, formula.length, new Model())?.[0] ?? ''
    return formula
  }
  assert.deepEqual([cycle(), cycle(), cycle(), cycle()], ['=$A$1', '=A$1', '=$A1', '=A1'])
})

test('the selection stays with its cells when somebody inserts a row', () => {
  const model = shown()
  const selected = model.range()
  model.take({ view: { sheet: 's0', row: 9, col: 0, rows: ['new', 'r9'], cols: ['c0'], cells: [] } })
  assert.deepEqual(model.followed(selected), { active: [10, 0], extent: [10, 0] })
})

test('a long number is rounded to its cell, but never to zero', () => {
  const shown = ['0.003333333333', '12515.041234', '0.000000012345', '1234567.25'].map(text => rounded(text, 8))
  assert.deepEqual(shown, ['0.003333', '12515.04', null, null])
})
