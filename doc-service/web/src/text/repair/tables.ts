// Repairs a table whose rows or columns were changed concurrently with another edit, as in
// `shared/markdown/src/repair/tables.rs`.

import type { ChangeDesc, Line, Text } from '@codemirror/state'
import { blockAt } from '../commands/lists'
import { cellsOf, isDelimiterRow, isRow, NEW_CELL } from '../commands/tables'
import type { Authorship } from './authorship'
import { rearrange, type TableMemory } from './memory'
import { type DiffChar, diffRows, type Row, type Segment } from './table-diff'

/** Maximum size of a table to repair. */
const TABLE_CHARS_MAX = 200_000
const COLUMNS_MAX = 128

/** The start of a new row that holds stranded text whose author may have disconnected. */
const RESCUE_ROW = '\n|'

type Cause = 'remote' | 'reconnect' | 'undo'

export interface Splice {
  from: number
  to: number
  insert?: string
}

/**
 * A column after the repair: its index in the diff, and the index of the corresponding column before the
 * change.
 */
interface Column {
  index: number
  source: number | undefined
}

const isBlank = (text: string): boolean => !/[^\n| ]/.test(text)

/** Stranded text can precede the first pipe of a row. */
const mayBeRow = (line: string): boolean => isRow(line) || line.endsWith('|')

/** A table that may have gained a row or column with text: its old lines and its new position. */
type GrownTable = [string[], number]

/** Returns the repairs for all tables that `changes` touch. */
export function planTables(
  before: Text,
  doc: Text,
  changes: ChangeDesc,
  history: Authorship,
  cause: Cause,
  memory: TableMemory,
): [Splice[], GrownTable[]] {
  const splices: Splice[][] = []
  const grown: GrownTable[] = []
  let done = 0
  changes.iterChangedRanges((start, end, from, to) => {
    const line = before.lineAt(start)
    if (line.from < done || !mayBeRow(line.text)) return
    memory.isShared ||= cause !== 'undo'
    memory.isLive ||= cause === 'remote'
    if (!memory.isShared) return
    if (end < line.to && !(before.sliceString(start, end) + doc.sliceString(from, to)).includes('|')) return
    const block = blockAt(before, start, mayBeRow)
    done = block.at(-1)!.to
    const rows = done - block[0]!.from <= TABLE_CHARS_MAX ? diffRows(before, doc, changes, block[0]!.from, done) : []
    const lines = blockAt(doc, rows[0]?.pipe(0) ?? 0, line => line.includes('|'))
    const canRepair = isRegular(rows) && deletesWholeParts(rows)
    const repairs = canRepair ? new TableRepair(history, cause, rows, rows[0]!, memory, isDamaged(lines)).plan() : []
    const inserted = [...rows.map(row => row.text(({ fate }) => fate === 'inserted')), ...repairs.map(it => it.insert)].join('')
    if (rows.length > 0 && ((inserted.includes('|') && /[\p{Alpha}\p{N}]/u.test(inserted)) || isDamaged(block)))
      grown.push([block.map(({ text }) => text), rows[0]!.pipe(0)])
    splices.push(repairs)
  })
  return [splices.flat(), grown]
}

/** True if the rows differ in length. A stray cell after the closing pipe can mask a missing cell. */
const isDamaged = (lines: Line[]): boolean =>
  lines.some(({ text }) => text.endsWith(`|${NEW_CELL}`)) || new Set(lines.map(({ text }) => cellsOf(text).length)).size > 1

/** True if the header and delimiter row changed together, as they do when a table command is used. */
const isRegular = ([header, delimiter]: Row[]): boolean =>
  delimiter?.fate === 'kept' &&
  delimiter.cells.length > 0 &&
  delimiter.cells.every(cell => isDelimiterRow(cell.text(() => true))) &&
  header?.fates === delimiter.fates &&
  header.cells.length <= COLUMNS_MAX &&
  isBlank(header.tail.after) &&
  delimiter.cells.every(({ after, fate }) => after.includes('-') !== (fate === 'deleted'))

/** False if a deletion starts or ends inside a cell or row, as it can in a script's diff. */
function deletesWholeParts(rows: Row[]): boolean {
  const columns = rows[0]!.cells.filter(({ fate }) => fate !== 'inserted').length
  const isClean = (left: Segment | undefined, cell: Segment): boolean =>
    cell.fate !== 'deleted' || (cell.isDeletedWhole && (left?.fate !== 'kept' || left.chars.at(-1)!.fate !== 'deleted'))
  return rows.every(({ fate, fates, cells }, index) => {
    const above = rows[index - 1]
    if (fate === 'deleted')
      return above?.fate !== 'kept' || above.after === RESCUE_ROW || above.fates === rows[0]!.fates || above.keepsCells(columns)
    return fate !== 'kept' || fates !== rows[0]!.fates || cells.every((cell, column) => isClean(cells[column - 1], cell))
  })
}

class TableRepair {
  private readonly splices: Splice[] = []
  private columns: Column[] = []

  constructor(
    private readonly history: Authorship,
    private readonly cause: Cause,
    private readonly rows: Row[],
    private readonly header: Row,
    private readonly memory: TableMemory,
    /** False if all rows are well formed now, so that none can have been stranded. */
    private readonly isDamaged: boolean,
  ) {}

  plan(): Splice[] {
    this.matchColumns()
    this.removeDuplicates()
    // Two users deleted the last two columns.
    if (this.columns.length === 0) return this.rows.filter(({ after }) => after.trim() === '|').map(({ tail }) => tail)
    this.rows.forEach((row, index) => {
      if (this.isDeleted(row)) this.rescueRow(row, index)
      else if (this.isInSync(row)) this.rescueCells(row)
      else if (this.missedColumns(row)) this.catchUp(row)
      this.clearTail(row)
    })
    this.updateDeleted()
    return this.splices
  }

  /** Finds the moved columns, and the deleted ones that must be restored. */
  private matchColumns(): void {
    const [inStep, missed] = [this.rows.filter(this.isInSync), this.rows.filter(this.missedColumns)]
    const isEdited = (row: Row, column: number): boolean => !isBlank(row.cells[column]!.text(this.isStranded))
    let deleted = this.header.cells.flatMap(({ fate }, index) => (fate === 'deleted' ? index : []))
    this.header.cells.forEach(({ fate, after }, index) => {
      if (fate === 'deleted') return
      const isSource = (source: number): boolean => {
        const matches = ({ cells }: Row): boolean => cells[source]!.matches(cells[index]!)
        const isNamed = !isBlank(after) && matches(this.header)
        return inStep.every(row => matches(row) || (isNamed && !isEdited(row, source)))
      }
      const source = fate === 'kept' ? index : deleted.find(isSource)
      deleted = deleted.filter(other => other !== source)
      this.columns.push({ index, source })
    })
    for (const index of deleted)
      if (
        inStep.some(row => isEdited(row, index)) ||
        this.rows.some(row => this.isDeleted(row) && isEdited(row, this.oldIndex(index))) ||
        missed.some(({ cells }) => !isBlank(cells[this.oldIndex(index)]!.after))
      )
        this.columns.push({ index, source: index })
    this.columns.sort((one, other) => one.index - other.index)
  }

  /** Recovers a row's stranded text from deleted columns. */
  private rescueCells({ cells }: Row): void {
    cells.forEach((cell, index) => {
      if (!cell.isDeletedWhole) return
      const target = this.columns.find(({ source }) => source === index)?.index
      if (target === index) this.insert(cell.to, this.ownText(cell))
      else if (target !== undefined) this.carry(cell, cells[target]!)
      this.removeStranded(cell)
    })
  }

  /** Applies column changes to a row that the user who changed the columns had not yet received. */
  private catchUp(row: Row): void {
    const cell = (index: number): Segment => row.cells[this.oldIndex(index)]!
    this.header.cells.forEach(({ fate }, index) => {
      const column = this.columns.find(column => column.index === index)
      if (column === undefined && fate === 'deleted') this.splices.push(cell(index))
      else if (column !== undefined && fate === 'inserted')
        this.insert(row.pipe(this.oldIndex(index)), column.source === undefined ? NEW_CELL : cell(column.source).after)
    })
  }

  /** Recovers stranded text from a deleted row. */
  private rescueRow(row: Row, index: number): void {
    this.removeStranded(row)
    const cells = this.columns.map(({ source }) => (source === undefined ? undefined : row.cells[this.oldIndex(source)]))
    // Extra cells are text stranded after this row.
    const tail = row.cells.length === this.oldIndex() ? this.ownText(row.tail) : '|'
    const whole = `${row.before.split('|')[0]}${cells.map(cell => (cell ? this.ownText(cell) : NEW_CELL)).join('')}${tail}`
    const copies = this.rows.filter(({ fate }) => fate === 'inserted')
    // Nothing was stranded, or the user who performed the undo has already repaired it.
    if (copies.some(({ after }) => after === whole)) return
    const restored = this.cause === 'undo' && this.rows.filter(({ fate }) => fate !== 'kept').length === 2 && copies[0]
    if (
      restored &&
      Math.abs(this.rows.indexOf(restored) - index) > 1 &&
      this.deletedRows().some(({ original }) => original === restored.after)
    ) {
      // Undo has restored the row as it was before the move.
      this.splices.push({ from: restored.from, to: restored.to, insert: whole })
      return
    }
    if (!isBlank(row.text(this.isStranded)) && !copies.some(copy => this.mergeRow(cells, whole, copy))) this.insert(row.to, whole)
  }

  /**
   * Merges a deleted row's stranded text into `copy`. Returns false if `copy` is a different row or its
   * content does not match.
   */
  private mergeRow(cells: Array<Segment | undefined>, whole: string, copy: Row): boolean {
    const [others, pairs] = [[...copy.cells], new Map<Segment, Segment>()]
    let next = 0
    for (const cell of cells) {
      if (cell?.fate !== 'deleted') continue
      next = others.findIndex((other, index) => index >= next && cell.matches(other))
      if (next < 0) return false
      pairs.set(cell, others.splice(next, 1)[0]!)
    }
    // The client that copied the row adds the cells for new and moved columns, but not the text typed into
    // those cells.
    const isKnown = (text: string): boolean => isBlank(text) || others.some(({ after }) => after === text)
    if (cells.every(cell => cell?.fate !== 'kept' || isKnown(cell.text(this.isStranded))))
      for (const pair of pairs) this.carry(...pair)
    else if (others.every(({ after }) => isBlank(after))) this.splices.push({ from: copy.from, to: copy.to, insert: whole })
    else return false
    return true
  }

  /** Keeps locally deleted rows in sync with column changes, and corrects a row when it is restored. */
  private updateDeleted(): void {
    const deleted = this.deletedRows()
    const [restored, other] = this.rows.filter(({ fate }) => fate !== 'kept')
    const insert = deleted.find(({ original }) => original === restored?.after)?.current
    const sources = this.columns.map(({ source }) => source && this.oldIndex(source))
    if (this.cause !== 'undo') for (const row of deleted) rearrange(row, this.oldIndex(), sources)
    else if (restored && !other && insert && insert !== restored.after)
      this.splices.push({ from: restored.from, to: restored.to, insert })
  }

  /**
   * Handles text typed into a row that had already been deleted. The text ends up after a closing pipe, where
   * it would be hidden.
   */
  private clearTail(row: Row): void {
    const { from, to, chars } = row.tail
    const isStranded = this.isInSync(row) && this.hasStrandedTail(row)
    if (isStranded && this.cause === 'undo') this.splices.push({ from: from + 1, to })
    if (isStranded && this.cause === 'reconnect') this.insert(from + 1, RESCUE_ROW)
    // The text's author has already moved it to the correct position.
    if (this.cause === 'remote' && row.after === RESCUE_ROW && chars.length > 1 && this.history.isOwn(from))
      this.splices.push(row)
  }

  /** Removes the second copy of a row or column that two users have moved. */
  private removeDuplicates(): void {
    const isDuplicate = (first: Segment | undefined, { fate, after, from }: Segment): boolean =>
      first?.after === after &&
      [first.fate, fate].includes('inserted') &&
      !isBlank(after) &&
      this.history.collision(from) !== undefined
    this.splices.push(...this.rows.filter((row, index) => isDuplicate(this.rows[index - 1], row)))
    const inStep = this.rows.filter(this.isInSync)
    for (let index = 1; index < this.header.cells.length; index++) {
      const pairs = inStep.map(({ cells }) => [cells[index - 1]!, cells[index]!] as const)
      if (pairs.some(([first, second]) => first.after !== second.after)) continue
      if (!pairs.some(([first, second]) => !isDelimiterRow(first.after) && isDuplicate(first, second))) continue
      this.splices.push(...pairs.map(([, second]) => second))
      this.columns = this.columns.filter(column => column.source !== undefined || ![index - 1, index].includes(column.index))
    }
  }

  /** Inserts a cell's stranded text into the copy of that cell. */
  private carry(cell: Segment, copy: Segment): void {
    if (!cell.matches(copy) || cell.before === copy.after) return
    let at = copy.from
    for (const character of cell.chars) {
      if (character.fate === 'deleted') at++
      else if (this.isStranded(character)) this.insert(at, character.value)
    }
  }

  private removeStranded({ chars }: Segment): void {
    for (const { at } of chars.filter(this.isStranded)) this.append({ from: at, to: at + 1 })
  }

  /** Returns the text of a deleted cell, excluding text that other clients are responsible for recovering. */
  private ownText(cell: Segment): string {
    return cell.text((character, index) => index === 0 || character.fate === 'deleted' || this.isStranded(character))
  }

  /** True if this editor is responsible for recovering a character in a deleted cell. */
  private readonly isStranded = ({ fate, at }: DiffChar): boolean =>
    fate === 'kept' && (this.cause === 'undo' || !this.memory.isLive || this.history.isOwn(at))

  /** True if a row has the same column changes as the header. */
  private readonly isInSync = ({ fate, fates }: Row): boolean => fate === 'kept' && fates === this.header.fates

  private deletedRows(): ReturnType<TableMemory['within']> {
    return this.memory.within(this.header.pipe(0), this.rows.at(-1)!.to)
  }

  /** True if text typed into a deleted row has arrived after this row's closing pipe. */
  private hasStrandedTail({ tail }: Row): boolean {
    return this.isDamaged && tail.before === '|' && tail.after.trim() !== '|' && this.history.followsDeleted(tail.from + 1)
  }

  private isDeleted(row: Row): boolean {
    return row.isDeletedWhole && row.cells.length >= this.oldIndex() && (this.isDamaged || row.after === '')
  }

  /** True if a row lacks the column changes and this editor must apply them. */
  private readonly missedColumns = (row: Row): boolean =>
    !this.isInSync(row) &&
    row.keepsCells(this.oldIndex()) &&
    this.isStranded(row.tail.chars[0]!) &&
    (row.tail.before.startsWith(row.tail.after) || this.hasStrandedTail(row))

  /**
   * Converts a column's index in the diff to its index before the change. If no index is given, returns the
   * previous number of columns.
   */
  private oldIndex(index?: number): number {
    return this.header.cells.slice(0, index).filter(({ fate }) => fate !== 'inserted').length
  }

  private insert(at: number, insert: string): void {
    this.append({ from: at, to: at, insert })
  }

  /**
   * Joins adjacent splices of the same kind, because Yjs corrupts a surrogate pair whose halves are changed
   * separately.
   */
  private append({ from, to, insert = '' }: Splice): void {
    const last = this.splices.at(-1)
    const joined = last?.to === from && !last.insert === !insert ? this.splices.pop() : undefined
    this.splices.push({ from: joined?.from ?? from, to, insert: (joined?.insert ?? '') + insert })
  }
}
