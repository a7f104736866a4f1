// The conditional formatting dialog: the sheet's rules and a form for adding one.

import { messages } from '../../messages'
import { openDialog } from '../../ui/dialog'
import { h } from '../../ui/dom'
import { icon } from '../../ui/icons'
import { rangeName } from '../names'
import type { CellStyle, RuleView, Test } from '../protocol'
import { PALETTE, swatch } from '../tools/formatting'

interface Handlers {
  add: (test: Test, operands: string[], style: CellStyle) => void
  remove: (rule: string) => void
}

/** Each condition with its number of operands. */
const TESTS: Array<[Test, number]> = [
  ['greater', 1],
  ['atleast', 1],
  ['less', 1],
  ['atmost', 1],
  ['between', 2],
  ['equal', 1],
  ['other', 1],
  ['contains', 1],
  ['empty', 0],
  ['duplicate', 0],
  ['formula', 1],
  ['scale', 0],
  ['bar', 0],
]

/** Opens the dialog for these cells. */
export function openRules(cells: string, rules: RuleView[], on: Handlers): void {
  const { conditions, colors } = messages.formatting
  const item = ({ id, range: [top, left, bottom, right], test, values, fill }: RuleView): HTMLElement => {
    const place = rangeName([
      [top, left],
      [bottom, right],
    ])
    const text = `${place}: ${conditions.tests[test].toLowerCase()} ${values.join(' – ')}`
    const row = h(
      'li',
      {},
      swatch(fill ?? 'transparent'),
      h('span', {}, text),
      h(
        'button',
        {
          type: 'button',
          class: 'plain',
          'aria-label': conditions.remove(text),
          onclick: () => {
            on.remove(id)
            row.remove()
          },
        },
        icon('trash'),
      ),
    )
    return row
  }
  const test = h(
    'select',
    { 'aria-label': conditions.test, onchange: () => show() },
    ...TESTS.map(([name]) => h('option', { value: name }, conditions.tests[name])),
  )
  const values = [conditions.value, conditions.second].map(name =>
    h('input', { type: 'text', 'aria-label': name, placeholder: name, autocomplete: 'off' }),
  )
  const needed = (): HTMLInputElement[] => values.slice(0, TESTS[test.selectedIndex]![1])
  const show = (): void =>
    values.forEach(input => {
      input.hidden = !needed().includes(input)
    })
  show()
  const shades = PALETTE.map(([name], index) =>
    h(
      'label',
      { title: colors[name] ?? name },
      h('input', { type: 'radio', name: 'shade', value: name, checked: index === 0, 'aria-label': colors[name] ?? name }),
      swatch(PALETTE[index]![2]),
    ),
  )
  const run = async (): Promise<void> => {
    const texts = needed().map(input => input.value.trim())
    if (texts.includes('')) throw new Error(conditions.missing)
    const [, color, fill] = PALETTE[shades.findIndex(label => label.querySelector('input')!.checked)] ?? PALETTE[0]!
    on.add(TESTS[test.selectedIndex]![0], texts, { color, fill })
  }
  openDialog(
    conditions.title,
    [
      rules.length > 0 && h('ul', { class: 'rules' }, ...rules.map(item)),
      h('p', { class: 'hint' }, conditions.hint(cells)),
      h('div', { class: 'rule-form' }, test, ...values),
      h('div', { class: 'shades', role: 'radiogroup', 'aria-label': messages.formatting.fill }, ...shades),
    ],
    { label: conditions.add, run },
  )
}
