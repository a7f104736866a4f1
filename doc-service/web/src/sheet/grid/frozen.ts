// Frozen rows and columns. They stay in view while the others scroll.

import type { Model } from '../model'

/** Largest share of the grid that frozen lines may take. In a smaller window they scroll. */
const SHARE_MAX = 0.75

/** Numbers of frozen lines that have room, and their size in pixels. */
export interface Fixed {
  rows: number
  cols: number
  width: number
  height: number
}

/** Returns the frozen lines of a grid that has this room for cells. */
export function fixedIn({ rows, cols, frozen }: Model, width: number, height: number): Fixed {
  const fits = (size: number, room: number): boolean => size <= room * SHARE_MAX
  const [row, col] = [frozen[0].length, frozen[1].length]
  const fixed = { rows: fits(rows.offset(row), height) ? row : 0, cols: fits(cols.offset(col), width) ? col : 0 }
  return { ...fixed, width: cols.offset(fixed.cols), height: rows.offset(fixed.rows) }
}

/** The frozen lines, and those from one to another. */
export function withFrozen(frozen: number, first: number, last: number): number[] {
  const start = Math.max(frozen, first)
  const others = Array.from({ length: Math.max(0, last - start + 1) }, (_, index) => start + index)
  return [...Array(frozen).keys(), ...others]
}
