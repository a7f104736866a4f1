// Merged cells: ranges that are shown as their first cell.

import type { Rectangle } from '../model'
import type { ArrowDirection } from '../protocol'
import type { CellPosition } from '../sync/requests'

/** First row and column, last row and column. */
export type Merge = [number, number, number, number]

/** The loaded merged ranges. They never overlap. */
export class Merges {
  constructor(private readonly ranges: Merge[] = []) {}

  /** The merged range containing a cell. */
  at([row, col]: CellPosition): Rectangle | undefined {
    return this.intersecting({ top: row, bottom: row, left: col, right: col })[0]
  }

  /** The ranges that intersect these cells. */
  intersecting({ top, bottom, left, right }: Rectangle): Rectangle[] {
    return this.ranges
      .filter(([first, from, last, to]) => first <= bottom && last >= top && from <= right && to >= left)
      .map(([top, left, bottom, right]) => ({ top, bottom, left, right }))
  }

  /** The cell displayed at a position. */
  anchorCell(at: CellPosition): CellPosition {
    const range = this.at(at)
    return range === undefined ? at : [range.top, range.left]
  }

  /** Expands a rectangle just enough to fully cover its merged cells. */
  expand(cells: Rectangle): Rectangle {
    const touching = this.intersecting(cells)
    const whole = {
      top: Math.min(cells.top, ...touching.map(range => range.top)),
      bottom: Math.max(cells.bottom, ...touching.map(range => range.bottom)),
      left: Math.min(cells.left, ...touching.map(range => range.left)),
      right: Math.max(cells.right, ...touching.map(range => range.right)),
    }
    const isSame =
      whole.top === cells.top && whole.bottom === cells.bottom && whole.left === cells.left && whole.right === cells.right
    return isSame ? cells : this.expand(whole)
  }

  /** Returns the cell at the edge of a merged range in the direction of an arrow key. */
  edge(at: CellPosition, way: ArrowDirection): CellPosition {
    const range = this.at(at)
    if (range === undefined) return at
    switch (way) {
      case 'up':
        return [range.top, at[1]]
      case 'down':
        return [range.bottom, at[1]]
      case 'left':
        return [at[0], range.left]
      case 'right':
        return [at[0], range.right]
    }
  }
}
