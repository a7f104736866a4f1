// State that table repair keeps between changes, as in `shared/markdown/src/repair/state.rs`.

import type { ChangeDesc, Text } from '@codemirror/state'
import * as Y from 'yjs'
import { cellsOf, NEW_CELL } from '../commands/tables'

const ROWS_MAX = 64

interface DeletedRow {
  place: Y.RelativePosition
  /** The text that undo restores. */
  original: string
  /** The same row, adjusted to the table's current columns. */
  current: string
}

/** Per-editor table repair state. */
export class TableMemory {
  /** True once another user has changed a table. Until then, undo needs no repair. */
  isShared = false
  /**
   * True once a remote table change has been received in real time. Until then, any text may come from this
   * user's previous session.
   */
  isLive = false
  /** True once the user has moved or deleted table cells. */
  hasMovedCells = false
  /**
   * The rows that the user has deleted or moved, most recent first. On undo, they are adjusted to the table's
   * current columns.
   */
  private rows: DeletedRow[] = []

  constructor(private readonly text: Y.Text) {}

  /** Records the row that a local change just deleted, if any. */
  record(before: Text, changes: ChangeDesc): void {
    changes.iterChangedRanges((from, to, at) => {
      const original = before.sliceString(from, to)
      this.hasMovedCells ||= original.includes('|')
      if (!/^\n *\|.*$/.test(original)) return
      const place = Y.createRelativePositionFromTypeIndex(this.text, at, -1)
      this.rows = [{ place, original, current: original }, ...this.rows].slice(0, ROWS_MAX)
    })
  }

  /** Returns the rows that were deleted between two positions, latest first. */
  within(from: number, to: number): DeletedRow[] {
    return this.rows.filter(({ place }) => {
      const at = Y.createAbsolutePositionFromRelativePosition(place, this.text.doc!)?.index ?? -1
      return from <= at && at <= to
    })
  }
}

/** Applies a change to `count` columns. `sources` maps each new index to its old one. */
export function rearrange(row: DeletedRow, count: number, sources: Array<number | undefined>): void {
  const cells = cellsOf(row.current).map(([start, end]) => row.current.slice(start - 1, end))
  if (cells.length === count)
    row.current = `${row.current.split('|')[0]}${sources.map(source => cells[source ?? -1] ?? NEW_CELL).join('')}|`
}
