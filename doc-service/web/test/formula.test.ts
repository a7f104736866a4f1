// Formula editing, tested against the same cases as the Rust code.

import './globals'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import cases from '../../../shared/sheet/src/formula/editing.tsv'
import { caretContext, expectsOperand, parameterAt } from '../src/sheet/formula/caret'
import { FUNCTIONS } from '../src/sheet/formula/functions'
import { cycleAbsolute, highlights } from '../src/sheet/formula/references'
import { cellName, isUsableName, parseCellName, sheetPrefix } from '../src/sheet/names'
import { rows } from './cases'

const TABS = ['Sheet1', 'Q 1', "Bob's", '2026', 'Año'].map((name, index) => ({ id: `s${index}`, name }))

const RULES: Record<string, (input: string) => string | null> = {
  references: input =>
    highlights(input, TABS, 's0')
      .map(({ start, end, color }) => `${input.slice(start, end)} ${color}`)
      .join(', '),
  f4(input) {
    const [text = '', caret] = cycleAbsolute(input.replace('|', ''), input.indexOf('|')) ?? []
    return text && `${text.slice(0, caret)}|${text.slice(caret)}`
  },
  help(input) {
    const place = caretContext(input)
    return place && (place.kind === 'name' ? `name ${place.letters} ${place.start}` : `argument ${place.name} ${place.argument}`)
  },
  parameters(input) {
    const { parameters } = FUNCTIONS.find(({ name }) => name === input)!
    return [0, 1, 2, 3, 4, 5]
      .map(argument => parameterAt(parameters, argument))
      .join(' ')
      .replaceAll('-1', '-')
  },
  operand: input => String(expectsOperand(input.split('|')[0])),
  name: input => String(isUsableName(input)),
  sheet: sheetPrefix,
  cell(input) {
    const at = parseCellName(input)
    return at && [...at, cellName(at)].join(' ')
  },
}

for (const [rule, input, expected] of rows(cases))
  test(`${rule}: ${input}`, () => assert.equal(RULES[rule](input) || '-', expected))
