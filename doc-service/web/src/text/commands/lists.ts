// Enter and Tab in lists and quotes, as in `shared/markdown/src/lists.rs`.

import type { ChangeSpec, Line, SelectionRange, Text } from '@codemirror/state'
import type { Command, EditorView } from '@codemirror/view'

/** A parsed line prefix, such as `>   1. [x] `. `lead` is the indentation including quote markers. */
export type Prefix = Record<'lead' | 'marker' | 'digits' | 'task', string> & { length: number }

/** Parses a line prefix. */
export function prefixOf(line: string): Prefix {
  const [all, lead = '', marker = '', digits = '', task = ''] = /^([ \t>]*)(?:([-*+] |(\d{1,9})[.)] )(\[[ xX]\] )?)?/.exec(line)!
  return { lead, marker, digits, task, length: all.length }
}

/**
 * Returns the heading, list or quote marker at an offset in a line, or an empty string. They are mutually
 * exclusive.
 */
export const markerAt = (line: string, at: number): string =>
  /^(?:#{1,6} |(?:[-*+]|\d{1,9}[.)]) (?:\[[ xX]\] )?|> )?/.exec(line.slice(at))![0]

/** Returns the selected lines, omitting the last if the selection ends at its start. */
export function selectedLines(doc: Text, { from, to }: SelectionRange): Line[] {
  const [first, last] = [doc.lineAt(from).number, doc.lineAt(Math.max(from, to - 1)).number]
  return Array.from({ length: last - first + 1 }, (_, index) => doc.line(first + index))
}

/** Returns the contiguous lines around a position that match a predicate. */
export function blockAt(doc: Text, at: number, test: (line: string) => boolean): Line[] {
  let { number } = doc.lineAt(at)
  while (number > 1 && test(doc.line(number - 1).text)) number--
  const lines: Line[] = []
  for (; number <= doc.lines && test(doc.line(number).text); number++) lines.push(doc.line(number))
  return lines
}

/** Applies a change. If the caret is at the changed position, it moves to the end of the inserted text. */
export function change(view: EditorView, spec: ChangeSpec): void {
  const changes = view.state.changes(spec)
  const { anchor, head } = view.state.selection.main
  const selection = { anchor: changes.mapPos(anchor, 1), head: changes.mapPos(head, 1) }
  view.dispatch({ changes, selection, userEvent: 'input', scrollIntoView: true })
}

/** Continues a list or quote on a new line. An empty item is outdented. */
export const continueList: Command = view => {
  const { doc, selection } = view.state
  const { from, empty } = selection.main
  const line = doc.lineAt(from)
  const { lead, marker, task, length } = prefixOf(line.text)
  if (!empty || from < line.from + length || (marker === '' && !lead.includes('>'))) return false
  if (line.text.slice(length).trim() !== '') {
    change(view, { from, insert: `\n${lead}${marker}${task === '' ? '' : '[ ] '}` })
    renumber(view, 1)
  } else if (marker !== '' && itemAbove(doc, line, lead.length) !== undefined) {
    indent(false)(view)
  } else {
    const kept = marker === '' ? lead.slice(0, lead.lastIndexOf('>')) : lead
    // Without a blank line, the following text would join the item above.
    const insert = line.number > 1 && doc.line(line.number - 1).length > 0 ? `\n${kept}` : ''
    const start = line.from + kept.length
    view.dispatch({
      changes: { from: start, to: line.to, insert },
      selection: { anchor: start + insert.length },
      userEvent: 'input',
    })
  }
  return true
}

/** Indents or outdents the selected items, along with their children. */
export const indent =
  (inwards: boolean): Command =>
  view => {
    const { doc, selection } = view.state
    const first = doc.lineAt(selection.main.from)
    const { lead, marker } = prefixOf(first.text)
    if (marker === '') return false
    const depth = lead.length
    const above = itemAbove(doc, first, inwards ? depth + 1 : depth)
    // A child is aligned with its parent's text. A list's first item cannot be nested.
    if (above === undefined || (inwards && above.lead.length !== depth)) return true
    const wanted = inwards ? depth + above.marker.length : above.lead.length
    const changes: ChangeSpec[] = []
    for (let { number } = first; number <= doc.lines; number++) {
      const { from, text } = doc.line(number)
      const own = prefixOf(text).lead.length
      if (from > first.from && from >= selection.main.to && own <= depth) break
      const insert = ' '.repeat(Math.max(wanted - depth, 0))
      if (own >= depth) changes.push({ from: from + Math.min(depth, wanted), to: from + depth, insert })
    }
    change(view, changes)
    renumber(view, changes.length)
    return true
  }

/** Returns the nearest item above in the same list that is indented less than `depth`. */
function itemAbove(doc: Text, line: Line, depth: number): Prefix | undefined {
  for (let number = line.number - 1; number > 0; number--) {
    const { text } = doc.line(number)
    const prefix = prefixOf(text)
    if (text !== '' && prefix.length === 0) break
    if (prefix.marker !== '' && prefix.lead.length < depth) return prefix
  }
  return undefined
}

/** Numbers `count` lines from the start of the selection. The other items are numbered when they are rendered. */
function renumber(view: EditorView, count: number): void {
  const first = view.state.doc.lineAt(view.state.selection.main.from).number
  let open: Array<{ depth: number; last: number | undefined }> = []
  const changes: ChangeSpec[] = []
  for (const line of blockAt(view.state.doc, view.state.selection.main.head, text => text.trim() !== '')) {
    const { lead, marker, digits } = prefixOf(line.text)
    const last = open.find(list => list.depth === lead.length)?.last
    open = open.filter(list => list.depth < lead.length)
    if (marker === '') continue
    const number = digits === '' ? undefined : last !== undefined ? last + 1 : open.length === 0 ? Number(digits) : 1
    open.push({ depth: lead.length, last: number })
    // The following item may have become the first of a nested list, which must start at 1.
    const isOwn = line.number >= first && line.number < first + count + (last === undefined ? 1 : 0)
    // Replace the whole marker, because two concurrently inserted markers can be told apart, whereas two
    // numbers would run together.
    const [from, insert] = [line.from + lead.length, (number ?? '') + marker.slice(digits.length)]
    if (isOwn && insert !== marker) changes.push({ from, to: from + marker.length, insert })
  }
  change(view, changes)
}
