// Frozen rows and columns. They stay in view while the others scroll.

import type { Model } from '../model'

/**
 * Maximum fraction of the grid that frozen panes can occupy. If the window is too small for this limit, the
 * panes scroll normally.
 */
const SHARE_MAX = 0.75

/** Count and pixel size of the frozen rows and columns that fit. */
export interface FrozenExtent {
  rows: number
  cols: number
  width: number
  height: number
}

/** Returns the frozen panes for a cell area of this size. */
export function frozenExtent({ rows, cols, frozen }: Model, width: number, height: number): FrozenExtent {
  const fits = (size: number, room: number): boolean => size <= room * SHARE_MAX
  const [row, col] = [frozen[0].length, frozen[1].length]
  const fixed = { rows: fits(rows.offset(row), height) ? row : 0, cols: fits(cols.offset(col), width) ? col : 0 }
  return { ...fixed, width: cols.offset(fixed.cols), height: rows.offset(fixed.rows) }
}

/** Returns the frozen row or column indexes, plus the indexes from `first` to `last`. */
export function withFrozen(frozen: number, first: number, last: number): number[] {
  const start = Math.max(frozen, first)
  const others = Array.from({ length: Math.max(0, last - start + 1) }, (_, index) => start + index)
  return [...Array(frozen).keys(), ...others]
}
