// The dialog for choosing sort columns.

import { SORT_KEYS_MAX } from '../../generated/constants'
import { messages } from '../../messages'
import { openDialog } from '../../ui/dialog'
import { fill, h } from '../../ui/dom'
import { icon } from '../../ui/icons'
import { columnName } from '../names'
import type { Columns } from '../protocol'

interface SortBy {
  col: number
  down: boolean
}

/** Opens the dialog. `done` receives the columns and whether the first row is a header. */
export function promptSort(
  { col: first, names, header }: Columns,
  active: number,
  done: (by: SortBy[], header: boolean) => void,
): void {
  const { tables } = messages
  const hasHeader = h('input', { type: 'checkbox', checked: header, onchange: () => rename() })
  const list = h('div', { class: 'sort-keys' })
  const options = (): HTMLElement[] =>
    names.map((name, index) => h('option', { value: index }, hasHeader.checked ? name : tables.column(columnName(first + index))))
  const rename = (): void => {
    for (const select of list.querySelectorAll<HTMLSelectElement>('.sort-col')) {
      const chosen = select.selectedIndex
      fill(select, ...options())
      select.selectedIndex = chosen
    }
  }
  const add = (chosen: number): void => {
    const isFirst = list.childElementCount === 0
    const select = h('select', { class: 'sort-col', 'aria-label': isFirst ? tables.sortBy : tables.thenBy }, ...options())
    select.selectedIndex = chosen
    const row = h(
      'div',
      {},
      h('span', { class: 'quiet' }, isFirst ? tables.by : tables.thenBy),
      select,
      h('select', { class: 'sort-way', 'aria-label': tables.order }, h('option', {}, tables.up), h('option', {}, tables.down)),
      !isFirst &&
        h('button', { type: 'button', class: 'plain', 'aria-label': tables.remove, onclick: () => row.remove() }, icon('close')),
    )
    list.append(row)
  }
  add(Math.min(names.length - 1, Math.max(0, active - first)))
  const unused = (): number => {
    const used = [...list.querySelectorAll<HTMLSelectElement>('.sort-col')].map(select => select.selectedIndex)
    return Math.max(
      0,
      names.findIndex((_, index) => !used.includes(index)),
    )
  }
  const more = h(
    'button',
    {
      type: 'button',
      class: 'plain',
      onclick: () => {
        if (list.childElementCount < SORT_KEYS_MAX) add(unused())
      },
    },
    icon('plus'),
    tables.addColumn,
  )
  const run = async (): Promise<void> => {
    const by = [...list.children].map(row => {
      const [col, way] = row.querySelectorAll('select')
      return { col: first + col!.selectedIndex, down: way!.selectedIndex === 1 }
    })
    done(by, hasHeader.checked)
  }
  openDialog(tables.sortRows, [h('label', { class: 'check' }, hasHeader, tables.hasHeader), list, more], {
    label: tables.sort,
    run,
  })
}
