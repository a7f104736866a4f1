// The dialog for removing duplicate rows.

import { messages } from '../../messages'
import { openDialog } from '../../ui/dialog'
import { fill, h } from '../../ui/dom'
import { columnName } from '../names'
import type { Columns } from '../protocol'

/** Opens the dialog. `done` receives whether each column is selected, and whether the first row is a header. */
export function promptDuplicates({ col, names, header }: Columns, done: (chosen: boolean[], header: boolean) => void): void {
  const { tables } = messages
  const hasHeader = h('input', { type: 'checkbox', checked: header, onchange: () => draw() })
  const boxes = names.map(() => h('input', { type: 'checkbox', checked: true }))
  const list = h('div', { class: 'filter-values' })
  const name = (index: number): string => (hasHeader.checked ? names[index]! : tables.column(columnName(col + index)))
  const draw = (): void => fill(list, ...boxes.map((box, index) => h('label', { class: 'check' }, box, name(index))))
  draw()
  const chosen = (): boolean[] => boxes.map(box => box.checked)
  const content = [
    h('label', { class: 'check' }, hasHeader, tables.hasHeader),
    h('p', { class: 'hint' }, tables.duplicatesHint),
    list,
  ]
  const run = async (): Promise<void> => done(chosen(), hasHeader.checked)
  const submit = openDialog(tables.duplicates, content, { label: tables.removeRows, run }).querySelector<HTMLElement>('.primary')
  submit?.focus()
  list.addEventListener('change', () => submit?.toggleAttribute('disabled', !chosen().includes(true)))
}
