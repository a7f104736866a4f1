// Toggles for bold, italic, strikethrough and inline code, as in `shared/markdown/src/inline.rs`.

import {
  EditorSelection,
  type EditorState,
  type Extension,
  type Line,
  type SelectionRange,
  StateEffect,
  type Text,
  type TransactionSpec,
} from '@codemirror/state'
import { type Command, ViewPlugin } from '@codemirror/view'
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

/** Spaces and punctuation that are not markup, so they can be left out of a format. */
const SEPARATORS = ` !"#%&'()+,-./:;=?@^{}¡¿«»–—‘’“”„…、。「」（），：；！？`

const MARKS = ['**', '*', '~~', '`']

const toggled = StateEffect.define()

/** Removes a format if it already applies to the whole selection. Otherwise, applies it. */
export const toggle =
  (mark: string): Command =>
  view => {
    const { state } = view
    const edit = state.changeByRange(range => (range.empty ? atCaret(state, range.head, mark) : inSelection(state, range, mark)))
    view.dispatch(edit, { effects: toggled.of(null), userEvent: 'input', scrollIntoView: true })
    view.focus()
    return true
  }

function inSelection(state: EditorState, range: SelectionRange, mark: string): Edit {
  const { doc } = state
  // A format cannot span two blocks or cells, nor start or end with a space.
  const parts = selectedLines(doc, range)
    .flatMap(scopes)
    .map(scope => ({
      part: trim(doc, Math.max(scope.from, range.from), Math.min(scope.to, range.to), mark),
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

/** Applies `fixTypedFormat` from the time a format is turned on or off at the caret until the caret moves away. */
export const typedFormats: Extension = ViewPlugin.define(view => {
  let typed: Part | undefined
  const fix = (): void => {
    if (typed === undefined || view.composing || view.state.readOnly) return
    const spec = fixTypedFormat(view.state, typed)
    if (!isCaretAt(view.state, typed.to)) typed = undefined
    if (spec !== undefined) view.dispatch(spec)
  }
  return {
    update({ changes, state, transactions }) {
      const { main } = state.selection
      typed &&= { from: changes.mapPos(typed.from, -1), to: changes.mapPos(typed.to, 1) }
      if (transactions.some(({ effects }) => effects.some(it => it.is(toggled)))) typed = main.empty ? main : undefined
      else if (transactions.some(it => it.isUserEvent('input') || it.isUserEvent('select'))) queueMicrotask(fix)
    },
  }
})

/**
 * Keeps a format valid after it was turned on or off at the caret, by moving spaces and punctuation out of it.
 * `typed` is the text that the user has typed since that command.
 */
export function fixTypedFormat(state: EditorState, typed: Part): TransactionSpec | undefined {
  const [{ doc }, at] = [state, typed.from]
  const delimiters = skip(doc, at, 0, '*~')
  const specs: Change[] = []
  const relocate = (from: number, to: number, target: number): number =>
    specs.push({ from: target, insert: doc.sliceString(from, to) }, { from, to })
  let content = at
  const closed = MARKS.flatMap(mark => formattedNear(doc, at, mark)).find(({ to }) => delimiters < to && to <= at)
  if (closed !== undefined) {
    // `**Note:**rest`
    const kept = skip(doc, delimiters, Math.min(closed.from, delimiters), SEPARATORS)
    const hasLink = doc.sliceString(closed.from, delimiters).includes('](')
    if (at < typed.to && isLetterAfter(doc, at) && !isBlank(doc, closed.from, kept) && !hasLink) relocate(kept, delimiters, at)
  } else if (delimiters < at && /[*~]/.test(doc.sliceString(typed.to, typed.to + 1))) {
    // `** word**` and `a**(b)**`
    content = skip(doc, at, typed.to, isLetterBefore(doc, delimiters) ? SEPARATORS : ' ')
    relocate(at, content, delimiters)
  }
  if (!isCaretAt(state, typed.to)) {
    const end = skip(doc, typed.to, doc.length, '*~`')
    const closing = (mark: string): Part | undefined =>
      formattedNear(doc, typed.to, mark).find(({ from, to }) => from < typed.to && typed.to < to && to <= end)
    if (at === typed.to) {
      // `****`
      const opened = skip(doc, at, 0, '*~`')
      const length = Math.min(MARKS.filter(mark => (closing(mark)?.from ?? -1) >= opened).join('').length, at - opened, end - at)
      specs.push({ from: at - length, to: at + length })
    } else if (doc.sliceString(content, typed.to).trim() !== '' && MARKS.some(closing)) {
      // `**word **`
      relocate(skip(doc, typed.to, content, ' '), typed.to, end)
    }
  }
  const changes = state.changes(specs)
  return changes.empty ? undefined : { changes, selection: state.selection.map(changes, 1) }
}

const isCaretAt = ({ selection: { main } }: EditorState, at: number): boolean => main.empty && main.head === at

/** Moves a caret at the end of formatted text past the closing delimiters, so that Enter does not split them off. */
export const leave: Command = view => {
  const { doc, selection } = view.state
  const { head: at, empty } = selection.main
  const end = at + /^[*~`]*/.exec(doc.sliceString(at, doc.lineAt(at).to))![0].length
  const spans = MARKS.flatMap(mark => formattedNear(doc, at, mark))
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
  isBlank(doc, from, part.from) ? { from, to: from + mark.length } : { from: trim(doc, from, part.from, mark).to, insert: mark },
  isBlank(doc, part.to, to) ? { from: to - mark.length, to } : { from: trim(doc, part.to, to, mark).from, insert: mark },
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

/**
 * Shrinks a range so that `mark` can enclose it. CommonMark ignores a delimiter that has a space on its inner
 * side, or punctuation on its inner side and a letter on its outer side, as in `**Note:**rest`.
 */
function trim(doc: Text, start: number, end: number, mark: string): Part {
  const rest = doc.sliceString(start, end).trimStart()
  const [from, to] = [end - rest.length, end - rest.length + rest.trimEnd().length]
  // In a link or an image, punctuation is markup.
  if (mark === '`' || !/[\p{Alpha}\p{N}]/u.test(rest) || rest.includes('](')) return { from, to }
  return {
    from: isLetterBefore(doc, from) ? skip(doc, from, to, SEPARATORS) : from,
    to: isLetterAfter(doc, to) ? skip(doc, to, from, SEPARATORS) : to,
  }
}

/** Moves from `at` toward `limit` past the given characters. */
function skip(doc: Text, at: number, limit: number, characters: string): number {
  const step = Math.sign(limit - at)
  const next = (): string => doc.sliceString(Math.min(at, at + step), Math.max(at, at + step))
  while (at !== limit && characters.includes(next())) at += step
  return at
}

const isLetterBefore = (doc: Text, at: number): boolean => /[\p{Alpha}\p{N}]$/u.test(doc.sliceString(Math.max(0, at - 2), at))
const isLetterAfter = (doc: Text, at: number): boolean => /^[\p{Alpha}\p{N}]/u.test(doc.sliceString(at, at + 2))
