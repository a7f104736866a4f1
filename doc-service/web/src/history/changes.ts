// Renders the service's diff, colored by author.

import type { Changes, DiffRun, SheetChanges } from '../generated/http'
import { messages } from '../messages'
import type { Figures } from '../text/embeds/figures'
import { Preview } from '../text/preview/preview'
import { type Child, h } from '../ui/dom'
import { nameOf } from './author'

/** Returns the text, or a table per sheet. With `figures`, the text is rendered as Markdown. */
export function drawChanges({ authors, runs, sheets }: Changes, figures?: Figures): Child[] {
  const draw = ({ change, author }: DiffRun, text: Node | string): Node | string => {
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
        h(
          'tr',
          {},
          h('th', { scope: 'row' }, row.name || '–'),
          ...row.cells.map(cell => h('td', {}, ...cell.map(run => draw(run, run.text)))),
        ),
      ),
    )
  if (sheets.length > 0) return sheets.map(table)
  if (runs.length === 0) return [h('p', { class: 'quiet' }, messages.history.empty)]
  if (figures !== undefined) return [drawMarkdown(runs, draw, figures)]
  // There may be too many runs to pass as function arguments.
  const text = h('pre')
  for (const run of runs) text.append(draw(run, run.text))
  return [text]
}

/** Renders the added, removed and unchanged text as one document. */
function drawMarkdown(
  runs: DiffRun[],
  draw: (run: DiffRun, content: Node | string) => Node | string,
  figures: Figures,
): HTMLElement {
  let source = ''
  const ends = runs.map(({ text }) => {
    source += text
    return source.length
  })
  let index = 0
  const seek = (position: number): DiffRun => {
    while (index > 0 && ends[index - 1]! > position) index--
    while (index < runs.length - 1 && ends[index]! <= position) index++
    return runs[index]!
  }
  const preview = new Preview(undefined, figures, (content, from) => {
    const parts = document.createDocumentFragment()
    if (typeof content !== 'string') parts.append(draw(seek(from), content))
    else
      for (let at = from; at < Math.min(from + content.length, source.length); at = ends[index]!)
        parts.append(draw(seek(at), content.slice(at - from, ends[index]! - from)))
    return parts
  })
  preview.show(source)
  return preview.element
}
