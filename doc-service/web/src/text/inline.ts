// Toggles for bold, italic, strikethrough and inline code, as in `shared/markdown/src/inline.rs`.

import { EditorSelection, type EditorState, type Line, type SelectionRange, type Text } from '@codemirror/state'
import type { Command } from '@codemirror/view'
import { markerAt, prefixOf, selectedLines } from './lists'
import { cellsOf, isDelimiterRow, isRow } from './tables'

interface Part {
  from: number
  to: number
}

interface Change {
  from: number
  to?: number
  insert?: string
}

interface Edit {
  changes: Change[]
  range: SelectionRange
}

/** Removes a format if it already applies to the whole selection. Otherwise, applies it. */
export const toggle =
  (mark: string): Command =>
  view => {
    const { state } = view
    const edit = state.changeByRange(range => (range.empty ? atCaret(state, range.head, mark) : inSelection(state, range, mark)))
    view.dispatch(edit, { userEvent: 'input', scrollIntoView: true })
    view.focus()
    return true
  }

function inSelection(state: EditorState, range: SelectionRange, mark: string): Edit {
  const { doc } = state
  // A format cannot span two blocks or cells, nor start or end with a space.
  const parts = selectedLines(doc, range)
    .flatMap(scopes)
    .map(scope => ({
      part: trim(doc, Math.max(scope.from, range.from), Math.min(scope.to, range.to)),
      spans: formatted(doc, scope, mark),
    }))
    .filter(({ part }) => !isBlank(doc, part.from, part.to))
  if (parts.length === 0) return { changes: [], range }
  const isOn = parts.every(({ part, spans }) => covering(spans, part))
  const changes = parts.flatMap(({ part, spans }) =>
    isOn ? turnOff(doc, covering(spans, part)!, part, mark) : turnOn(spans, part, mark),
  )
  const mapping = state.changes(changes)
  const [from, to] = [mapping.mapPos(parts[0]!.part.from, 1), mapping.mapPos(parts.at(-1)!.part.to, -1)]
  return { changes, range: range.anchor < range.head ? EditorSelection.range(from, to) : EditorSelection.range(to, from) }
}

const withCaret = (at: number, ...changes: Change[]): Edit => ({ changes, range: EditorSelection.cursor(at) })

function atCaret(state: EditorState, at: number, mark: string): Edit {
  const [{ doc }, { length }, caret] = [state, mark, { from: at, to: at }]
  const spans = formattedNear(doc, at, mark)
  const span = covering(spans, caret)
  if (span === undefined) return withCaret(at + length, { from: at, insert: mark + mark })
  if (span.to === at && spans.some(next => next.from === at))
    return withCaret(at - length, { from: at - length, to: at + length })
  if (span.from === at) return withCaret(at + length)
  if (span.to === at) return withCaret(at - length)
  if (isBlank(doc, at, span.to) && !isBlank(doc, span.from, at)) {
    // Formatting nested inside this span continues after the span ends.
    const inner = doc.sliceString(at, span.to - length).trim()
    return withCaret(span.to + inner.length, ...stepOut(doc, at, span.to, [...inner].reverse().join('') + inner))
  }
  const changes = turnOff(doc, span, caret, mark)
  return withCaret(state.changes(changes[0]).mapPos(at, 1), ...changes)
}

/** Moves a caret at the end of formatted text past the closing delimiters, so that Enter does not split them off. */
export const leave: Command = view => {
  const { doc, selection } = view.state
  const { head: at, empty } = selection.main
  const end = at + /^[*~`]*/.exec(doc.sliceString(at, doc.lineAt(at).to))![0].length
  const spans = ['**', '*', '~~', '`'].flatMap(mark => formattedNear(doc, at, mark))
  if (!empty || !spans.some(({ from, to }) => from < at && at < to && to <= end && !isBlank(doc, from, at))) return false
  view.dispatch({ changes: stepOut(doc, at, end, ''), selection: { anchor: end }, userEvent: 'input' })
  return true
}

/** Moves the spaces before the caret to `end`: `**word **` would not be bold. */
function stepOut(doc: Text, at: number, end: number, following: string): Change[] {
  let from = at
  while (doc.sliceString(from - 1, from) === ' ') from--
  return [
    { from, to: at },
    { from: end, insert: ' '.repeat(at - from) + following },
  ]
}

/** Formats `part`, merging it with the formatted spans that it touches. */
function turnOn(spans: Part[], part: Part, mark: string): Change[] {
  const changes: Change[] = []
  let [isOpened, isClosed] = [false, false]
  for (const { from, to } of spans) {
    if (isClosed || from > part.to || to < part.from) continue
    if (from > part.from || isOpened) changes.push({ from, to: from + mark.length })
    if (to < part.to) changes.push({ from: to - mark.length, to })
    isOpened ||= from <= part.from
    isClosed ||= to >= part.to
  }
  if (!isOpened) changes.push({ from: part.from, insert: mark })
  if (!isClosed) changes.push({ from: part.to, insert: mark })
  return changes
}

/** Removes the format from `part` of a span. The rest of the span keeps it. */
const turnOff = (doc: Text, { from, to }: Part, part: Part, mark: string): Change[] => [
  isBlank(doc, from, part.from) ? { from, to: from + mark.length } : { from: trim(doc, from, part.from).to, insert: mark },
  isBlank(doc, part.to, to) ? { from: to - mark.length, to } : { from: trim(doc, part.to, to).from, insert: mark },
]

/** Returns the parts of a line that can be formatted: its table cells, or the text after its block marker. */
function scopes({ from, to, text }: Line): Part[] {
  if (isDelimiterRow(text)) return []
  if (isRow(text)) return cellsOf(text).map(([start, end]) => ({ from: from + start, to: from + end }))
  const { length } = prefixOf(text).lead
  return [{ from: from + length + markerAt(text, length).length, to }]
}

const formattedNear = (doc: Text, caret: number, mark: string): Part[] =>
  scopes(doc.lineAt(caret)).flatMap(scope => formatted(doc, scope, mark, caret))

/**
 * Finds the spans enclosed by `mark`, including their delimiters. A span that is still being typed may be
 * empty or end with a space.
 */
function formatted(doc: Text, scope: Part, mark: string, caret?: number): Part[] {
  const spans: Part[] = []
  const text = doc.sliceString(scope.from, scope.to)
  let opened: number | undefined
  for (let start = text.indexOf(mark[0]!), end = 0; start >= 0; start = text.indexOf(mark[0]!, end)) {
    end = start + 1
    if (text[start - 1] === '\\') continue
    while (text[end] === mark[0] && scope.from + end !== caret) end++
    // Two asterisks mean bold only, and three mean bold italic.
    if (mark.length === 1 ? (end - start) % 2 === 0 : end - start < mark.length) continue
    if (opened !== undefined && (scope.from + start === caret || /\S/.test(text.charAt(start - 1)))) {
      spans.push({ from: opened, to: scope.from + start + mark.length })
      opened = undefined
    } else if (/\S/.test(text.charAt(end))) opened = scope.from + end - mark.length
  }
  return spans
}

const covering = (spans: Part[], part: Part): Part | undefined => spans.find(({ from, to }) => from <= part.from && part.to <= to)

const isBlank = (doc: Text, from: number, to: number): boolean => /^[\s*~`]*$/.test(doc.sliceString(from, to))

function trim(doc: Text, from: number, to: number): Part {
  const rest = doc.sliceString(from, to).trimStart()
  return { from: to - rest.length, to: to - rest.length + rest.trimEnd().length }
}
