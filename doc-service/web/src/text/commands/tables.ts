// Table commands, as in `shared/markdown/src/tables.rs`.

import type { ChangeSpec, Line, Text } from '@codemirror/state'
import type { Command, EditorView } from '@codemirror/view'
import { blockAt, change } from './lists'

const EMPTY_TABLE = '|  |  |  |\n| --- | --- | --- |\n|  |  |  |'

/** An empty cell with its closing pipe. */
const EMPTY_CELL = '  |'

/** A new column's cell. It includes its leading pipe, so that no command touches a row's closing pipe. */
export const NEW_CELL = '|  '

/** The index of the delimiter row, which is never shown. */
const DELIMITER = 1

/** The alignment of a column. */
export type Align = 'left' | 'center' | 'right'

/** A range within a line. */
type Part = [number, number]

/** Parses a delimiter row cell. */
export const alignOf = (dashes: string): Align =>
  !dashes.trim().endsWith(':') ? 'left' : dashes.trim().startsWith(':') ? 'center' : 'right'

/**
 * Returns the cells of a row that starts with a pipe: the spans between pipes, and any text after the last.
 */
export function cellsOf(row: string): Part[] {
  const ends = [...row.matchAll(/\\\||\|/g)].filter(([found]) => found === '|').map(({ index }) => index)
  if (ends.length > 0 && row.slice(ends.at(-1)! + 1).trim() !== '') ends.push(row.length)
  return ends.slice(1).map((end, index) => [ends[index]! + 1, end])
}

/** Returns a cell's trimmed range. For an empty cell, this is the position after the first space. */
export function contentOf(row: string, [from, to]: Part): Part {
  const cell = row.slice(from, to)
  const content = cell.replace(/^ +| +$/g, '')
  const start = from + (content === '' ? Math.min(cell.length, 1) : cell.indexOf(content))
  return [start, start + content.length]
}

export const isRow = (line: string): boolean => /^ *\|/.test(line)

export const isDelimiterRow = (line: string): boolean => /^ *\|[|: ]*-[-|: ]*$/.test(line)

/** Returns the end of the line at a position, or of its whole table. */
export const endOfBlock = (doc: Text, at: number): number => Math.max(blockAt(doc, at, isRow).at(-1)?.to ?? 0, doc.lineAt(at).to)

/**
 * Inserts a table below the caret. It includes its own line breaks, so that concurrent insertions stay
 * separate.
 */
export const insert: Command = view => {
  const { doc, selection } = view.state
  if (tableAt(doc, selection.main.head) !== undefined) return false
  const end = endOfBlock(doc, selection.main.head)
  const from = doc.sliceString(end, end + 2) === '\n\n' ? end + 1 : end
  const before = from === 0 ? '' : doc.lineAt(from).length === 0 ? '\n' : '\n\n'
  const changes = { from, insert: before + EMPTY_TABLE + (before === '\n' && from < doc.length ? '\n' : '\n\n') }
  view.dispatch({ changes, selection: { anchor: from + before.length + 2 }, userEvent: 'input', scrollIntoView: true })
  view.focus()
  return true
}

/** Creates a command that applies only inside a table. */
export const inTable =
  (run: (view: EditorView, table: Table) => boolean): Command =>
  view => {
    const table = tableAt(view.state.doc, view.state.selection.main.head)
    return table !== undefined && run(view, table)
  }

/** Selects the next or the previous cell. After the last cell, adds a row. */
export const walk = (forward: boolean): Command =>
  inTable((view, table) => goTo(view, table, ...(neighbour(table, forward) ?? [0, 0])))

/** Selects the cell below. An empty last row ends the table. */
export const down = inTable((view, table) => {
  const { from, to, text } = table.rows[table.row]!
  if ([from, to].includes(view.state.selection.main.head)) return false
  if (table.row + 1 < table.rows.length || /[^| ]/.test(text))
    return goTo(view, table, Math.max(table.row, DELIMITER) + 1, table.column)
  view.dispatch({ changes: { from, to, insert: '\n' }, selection: { anchor: from + 1 }, userEvent: 'input' })
  return true
})

export const insertRow = (isBelow: boolean): Command =>
  inTable((view, table) => {
    const row = Math.max(table.row + Number(isBelow), DELIMITER + 1)
    change(view, newRow(table, row))
    return select(view, table, row, table.column)
  })

export const insertColumn = (isRight: boolean): Command =>
  inTable((view, table) => {
    const column = table.column + Number(isRight)
    changeRows(view, table, (pipes, row) => ({ from: pipes[column]!, insert: row === DELIMITER ? '| --- ' : NEW_CELL }))
    return select(view, table, table.row, column)
  })

/**
 * Swaps a row with its neighbor. The lower row is always the one copied, so that identical concurrent swaps
 * insert at the same position.
 */
export const moveRow = (isDown: boolean): Command =>
  inTable((view, table) => {
    const lower = table.row + Number(isDown)
    if (lower <= DELIMITER + 1 || lower >= table.rows.length) return false
    change(
      view,
      moveTextBack(
        view,
        table.rows.slice(lower - 2).map(({ to }) => to),
      ),
    )
    return placeCaret(view, table, lower - Number(!isDown), table.column)
  })

export const moveColumn = (isRight: boolean): Command =>
  inTable((view, table) => {
    const right = table.column + Number(isRight)
    if (right < 1 || right >= table.columns) return false
    changeRows(view, table, pipes => moveTextBack(view, pipes.slice(right - 1)))
    return placeCaret(view, table, table.row, right - Number(!isRight))
  })

/** Takes three positions, and moves the text between the last two to the first. */
const moveTextBack = ({ state }: EditorView, [at = 0, from = 0, to = 0]: number[]): ChangeSpec => [
  { from: at, insert: state.sliceDoc(from, to) },
  { from, to },
]

export const deleteRow = inTable((view, table) => {
  if (table.row <= DELIMITER) return false
  const [{ from, to }, row] = [table.rows[table.row]!, Math.min(table.row, table.rows.length - 2)]
  change(view, { from: from - 1, to })
  return placeCaret(view, table, row === DELIMITER ? 0 : row, table.column)
})

export const deleteColumn = inTable((view, table) => {
  const { rows, row, column, columns } = table
  if (columns === 1) change(view, { from: rows[0]!.from, to: rows.at(-1)!.to })
  else changeRows(view, table, pipes => ({ from: pipes[column]!, to: pipes[column + 1]! }))
  return columns === 1 || placeCaret(view, table, row, Math.min(column, columns - 2))
})

/** Pads all rows, then edits each row based on the positions of its pipes. */
function changeRows(view: EditorView, table: Table, spec: (pipes: number[], row: number) => ChangeSpec): void {
  change(
    view,
    table.rows.map(row => missingCells(table, row)),
  )
  const pipesOf = ({ from, text }: Line): number[] =>
    [text.indexOf('|'), ...cellsOf(text).map(([, end]) => end)].map(at => from + at)
  change(view, blockAt(view.state.doc, table.rows[0]!.from, isRow).map(pipesOf).map(spec))
}

/**
 * Keeps the caret in its cell after another user has moved or deleted cells. `from` is the caret's old
 * position and `to` is its new position.
 */
export function followCell(before: Text, from: number, doc: Text, to: number): number | undefined {
  const [old, table, line] = [tableAt(before, from), tableAt(doc, to), before.lineAt(from)]
  if (old === undefined || table === undefined || !isInOneCell(line, [from])) return undefined
  const textsOf = ({ text }: Line): string[] => cellsOf(text).map(cell => text.slice(...cell))
  const [known, heading, headings] = [textsOf(line), textsOf(old.rows[0]!)[old.column], textsOf(table.rows[0]!)]
  const offset = from - line.from - cellsOf(line.text)[old.column]![0]
  const carets = table.rows
    .filter(row => textsOf(row).every(text => known.includes(text)))
    .flatMap(row =>
      cellsOf(row.text)
        .filter((cell, column) => row.text.slice(...cell) === known[old.column] && headings[column] === heading)
        .map(([start]) => row.from + start + offset),
    )
  return carets.sort((one, other) => Math.abs(one - to) - Math.abs(other - to))[0] ?? caretInCell(doc, undefined, to)
}

export const align = (wanted: Align): Command =>
  inTable((view, table) => {
    const [from, to] = contentAt(table, DELIMITER, table.column)!
    const dashes = view.state.sliceDoc(from, to)
    if (!dashes.includes('-')) return false
    // The repair of concurrent alignments relies on the leading colon being inserted first.
    const colons = [
      { from, to: from + dashes.indexOf('-'), insert: wanted === 'center' ? ':' : '' },
      { from: from + dashes.lastIndexOf('-') + 1, to, insert: wanted === 'left' ? '' : ':' },
    ]
    change(
      view,
      colons.filter(({ from, to, insert }) => view.state.sliceDoc(from, to) !== insert),
    )
    return true
  })

/** Stops Backspace, or Delete if `forward`, at a cell boundary. */
export const guardBorder = (forward: boolean): Command =>
  inTable((view, table) => {
    const { head, empty } = view.state.selection.main
    const [content, row] = [contentAt(table, table.row, table.column), table.rows[table.row]!]
    if (!empty || table.row === DELIMITER || content === undefined) return false
    const [from, to] = content
    const isAtBorder = forward ? (head >= to && head < row.to) || head === row.from : head <= from || head === row.to
    if (isAtBorder) view.dispatch({ selection: { anchor: Math.max(from, Math.min(head, to)) } })
    return isAtBorder
  })

/**
 * Stops Backspace, or Delete if `forward`, from removing the blank line between a table and the text next to
 * it. The caret skips the line instead.
 */
export const guardMargin =
  (forward: boolean): Command =>
  view => {
    const { doc, selection } = view.state
    const { head, empty } = selection.main
    let [from, to] = [head, head]
    while (from > 0 && doc.sliceString(from - 1, from) === '\n') from--
    while (doc.sliceString(to, to + 1) === '\n') to++
    const far = forward ? to : from
    if (!empty || from === 0 || to === doc.length || to - from > 2 || head === far) return false
    if ((tableAt(doc, from) ?? tableAt(doc, to)) === undefined) return false
    view.dispatch({ selection: { anchor: caretInCell(doc, undefined, far) ?? far }, scrollIntoView: true })
    return true
  }

/** Moves the caret to the end of its cell. */
export const toCellEnd = inTable((view, table) => placeCaret(view, table, table.row, table.column))

/** True if all positions are in the same cell and that cell has a closing pipe. */
export const isInOneCell = ({ from, text }: Line, positions: number[]): boolean =>
  cellsOf(text).some(([start, end]) => end < text.length && positions.every(at => from + start <= at && at <= from + end))

/** Moves a caret out of a table's hidden markup. `to` is its new position, and `from` the old one if a key moved it. */
export function caretInCell(doc: Text, from: number | undefined, to: number): number | undefined {
  const table = tableAt(doc, to)
  if (table === undefined) return undefined
  // There must be a way to type before and after a table at either end of the document.
  if (to === 0 || to === doc.length) return to
  const [start, end] = [table.rows[0]!.from, table.rows.at(-1)!.to]
  const row = table.row !== DELIMITER ? table.row : from !== undefined && from < to ? DELIMITER + 1 : 0
  const clamp = (column: number): number | undefined => {
    const content = contentAt(table, row, column)
    return content && Math.max(content[0], Math.min(to, content[1]))
  }
  if (from === undefined || from <= start || from >= end) return clamp(table.column)
  const [old, below, line] = [tableAt(doc, from)!, Math.min(end + 1, doc.length), table.rows[table.row]!]
  if (old.row !== table.row) return clamp(old.column) ?? clamp(table.column) ?? below
  const content = contentAt(old, old.row, old.column)
  if (content === undefined) return undefined
  const next = (forward: boolean): Part | undefined => contentAt(old, ...(neighbour(old, forward) ?? [-1, 0]))
  if (to > from && from >= content[1] && (to === from + 1 || to < line.to)) return next(true)?.[0] ?? below
  if (to < from && from <= content[0] && (to === from - 1 || to > line.from)) return next(false)?.[1] ?? Math.max(start - 1, 0)
  return clamp(old.column)
}

/** A table, and a cell in it. */
interface Table {
  rows: Line[]
  row: number
  column: number
  columns: number
}

/** Returns the table and the cell at a position. */
function tableAt(doc: Text, at: number): Table | undefined {
  const rows = blockAt(doc, at, isRow)
  const row = rows.findIndex(({ from, to }) => from <= at && at <= to)
  const delimiter = rows[DELIMITER]?.text ?? ''
  if (row < 0 || !isDelimiterRow(delimiter)) return undefined
  const [columns, own] = [cellsOf(delimiter).length, cellsOf(rows[row]!.text)]
  const passed = own.filter(([, end]) => rows[row]!.from + end < at).length
  return { rows, row, columns, column: Math.max(Math.min(passed, columns - 1, own.length - 1), 0) }
}

function contentAt({ rows }: Table, row: number, column: number): Part | undefined {
  const { from = 0, text = '' } = rows[row] ?? {}
  const cell = cellsOf(text)[column]
  return cell && (contentOf(text, cell).map(at => from + at) as Part)
}

/** Returns the row and column of the next or previous cell. The row may not exist yet. */
function neighbour({ row, column, columns }: Table, forward: boolean): [number, number] | undefined {
  if (forward) return row !== DELIMITER && column + 1 < columns ? [row, column + 1] : [Math.max(row, DELIMITER) + 1, 0]
  if (row !== DELIMITER && column > 0) return [row, column - 1]
  return row === 0 ? undefined : [row === DELIMITER + 1 ? 0 : row - 1, columns - 1]
}

const newRow = ({ rows, columns }: Table, row: number): ChangeSpec => ({
  from: rows[row - 1]!.to,
  insert: `\n${/^ *\|/.exec(rows[0]!.text)![0]}${EMPTY_CELL.repeat(columns)}`,
})

const missingCells = ({ columns }: Table, { to, text }: Line): ChangeSpec => ({
  from: to,
  insert: EMPTY_CELL.repeat(Math.max(columns - cellsOf(text).filter(([, end]) => end < text.length).length, 0)),
})

/** Selects a cell, and creates it if necessary. */
function goTo(view: EditorView, table: Table, row: number, column: number): boolean {
  change(view, row < table.rows.length ? missingCells(table, table.rows[row]!) : newRow(table, row))
  return select(view, table, row, column)
}

function select(view: EditorView, { rows }: Table, row: number, column: number): boolean {
  const [anchor, head] = contentAt(tableAt(view.state.doc, rows[0]!.from)!, row, column)!
  view.dispatch({ selection: { anchor, head }, scrollIntoView: true })
  return true
}

/** Puts the caret at the end of a cell of the changed table, if that cell exists. */
function placeCaret(view: EditorView, { rows }: Table, row: number, column: number): boolean {
  const table = tableAt(view.state.doc, rows[0]!.from)
  const anchor = (table && contentAt(table, row, column))?.[1] ?? view.state.selection.main.head
  view.dispatch({ selection: { anchor }, scrollIntoView: true })
  return true
}
