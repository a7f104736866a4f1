// Commands for headings, lists, quotes, links and code.

import type { Command } from '@codemirror/view'
import { toggle } from './inline'
import { markerAt, selectedLines } from './lists'
import { isRow } from './tables'

/** Normalizes equivalent markers, such as `1. ` and `7) `. */
const kindOf = (mark: string): string =>
  mark
    .replace(/\d+[.)]/, '1.')
    .replace(/^[*+]/, '-')
    .replace(/.*\[.\]/, '- [ ]')

/** Toggles a marker at the start of each selected line. The caret stays after the marker. */
export const before =
  (mark: string | ((line: number) => string)): Command =>
  view => {
    const markOf = (index: number): string => (typeof mark === 'string' ? mark : mark(index))
    const lines = selectedLines(view.state.doc, view.state.selection.main).filter(line => !isRow(line.text))
    const marks = lines.map(({ from, text }) => {
      const indentation = text.search(/[^ \t]|$/)
      return { from: from + indentation, old: markerAt(text, indentation) }
    })
    const hasAll = marks.every(({ old }) => kindOf(old) === kindOf(markOf(0)))
    const changes = view.state.changes(
      marks
        .map(({ from, old }, index) => ({ from, to: from + old.length, insert: hasAll ? '' : markOf(index) }))
        .filter(({ insert }, index) => insert !== marks[index]!.old),
    )
    const after = (at: number): number => {
      const inside = marks.find(({ from, old }) => at >= from && at < from + old.length)
      return changes.mapPos(inside === undefined ? at : inside.from + inside.old.length, 1)
    }
    const { anchor, head } = view.state.selection.main
    view.dispatch({ changes, selection: { anchor: after(anchor), head: after(head) }, userEvent: 'input', scrollIntoView: true })
    view.focus()
    return true
  }

/** Cycles the line through heading, smaller heading and normal text. */
export const heading: Command = view => {
  const level = /^(#{1,3}) /.exec(view.state.doc.lineAt(view.state.selection.main.head).text)?.[1]?.length ?? 0
  const next = level === 3 ? 3 : level + 1
  return before(`${'#'.repeat(next)} `)(view)
}

/** Turns the selection into a link and selects the URL placeholder. */
export const link: Command = view => {
  const { from, to } = view.state.selection.main
  const selected = view.state.sliceDoc(from, to)
  const start = from + selected.length + 3
  view.dispatch({
    changes: [
      { from, insert: '[' },
      { from: to, insert: '](https://)' },
    ],
    selection: selected === '' ? { anchor: from + 1 } : { anchor: start, head: start + 'https://'.length },
    userEvent: 'input',
    scrollIntoView: true,
  })
  view.focus()
  return true
}

/** Formats the selection as inline code or a code block. */
export const code: Command = view => {
  const { anchor, head } = view.state.selection.main
  const lines = selectedLines(view.state.doc, view.state.selection.main)
  if (lines.length === 1) return toggle('`')(view)
  const [from, to, opening] = [lines[0]!.from, lines.at(-1)!.to, '```\n']
  const inside = (at: number): number => Math.min(at, to) + opening.length
  view.dispatch({
    changes: [
      { from, insert: opening },
      { from: to, insert: '\n```' },
    ],
    selection: { anchor: inside(anchor), head: inside(head) },
    userEvent: 'input',
  })
  view.focus()
  return true
}
