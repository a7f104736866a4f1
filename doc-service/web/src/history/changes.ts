// Renders the service's diff, colored by author.

import type { Author, Changes, Run, SheetChanges } from '../generated/http'
import { messages } from '../messages'
import { type Child, h } from '../ui/dom'

/** Returns an author's display name. */
export const nameOf = ({ name, link }: Author): string => name ?? (link == null ? messages.someone : messages.history.aLink)

/** Returns the text, or a table per sheet. */
export function drawChanges({ authors, runs, sheets }: Changes): Child[] {
  const draw = ({ text, change, author }: Run): Child => {
    const by = author == null ? undefined : authors[author]
    if (change === 'kept' && by === undefined) return text
    const element = h(
      ({ kept: 'mark', added: 'ins', removed: 'del' } as const)[change],
      { title: nameOf(by?.author ?? {}) },
      text,
    )
    element.style.setProperty('--person', by?.color ?? 'gray')
    return element
  }
  const table = ({ name, columns, rows, omitted }: SheetChanges): HTMLElement =>
    h(
      'table',
      {},
      h('caption', {}, name, omitted > 0 && h('span', { class: 'quiet' }, ` · ${messages.history.omitted(omitted)}`)),
      rows.length > 0 && h('tr', {}, h('td'), ...columns.map(letters => h('th', { scope: 'col' }, letters || '–'))),
      ...rows.map(row =>
        h('tr', {}, h('th', { scope: 'row' }, row.name || '–'), ...row.cells.map(cell => h('td', {}, ...cell.map(draw)))),
      ),
    )
  if (sheets.length > 0) return sheets.map(table)
  if (runs.length === 0) return [h('p', { class: 'quiet' }, messages.history.empty)]
  // The number of runs may exceed the argument limit.
  const text = h('pre')
  for (const run of runs) text.append(draw(run) as Node | string)
  return [text]
}
