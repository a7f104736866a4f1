// Merged cells: ranges that are shown as their first cell.

import type { Rectangle } from '../model'
import type { Way } from '../protocol'
import type { At } from '../sync/requests'

/** First row and column, last row and column. */
export type Merge = [number, number, number, number]

/** The merged ranges that the page knows. No two of them have a cell in common. */
export class Merges {
  constructor(private readonly ranges: Merge[] = []) {}

  /** The merged range to which a cell belongs. */
  at([row, col]: At): Rectangle | undefined {
    return this.touching({ top: row, bottom: row, left: col, right: col })[0]
  }

  /** The ranges that have a cell in common with these cells. */
  touching({ top, bottom, left, right }: Rectangle): Rectangle[] {
    return this.ranges
      .filter(([first, from, last, to]) => first <= bottom && last >= top && from <= right && to >= left)
      .map(([top, left, bottom, right]) => ({ top, bottom, left, right }))
  }

  /** The cell that is shown at a place. */
  shown(at: At): At {
    const range = this.at(at)
    return range === undefined ? at : [range.top, range.left]
  }

  /** The smallest rectangle with these cells and no merged cell only in part. */
  around(cells: Rectangle): Rectangle {
    const touching = this.touching(cells)
    const whole = {
      top: Math.min(cells.top, ...touching.map(range => range.top)),
      bottom: Math.max(cells.bottom, ...touching.map(range => range.bottom)),
      left: Math.min(cells.left, ...touching.map(range => range.left)),
      right: Math.max(cells.right, ...touching.map(range => range.right)),
    }
    const isSame =
      whole.top === cells.top && whole.bottom === cells.bottom && whole.left === cells.left && whole.right === cells.right
    return isSame ? cells : this.around(whole)
  }

  /** The last cell that an arrow key passes before it leaves a merged cell. */
  edge(at: At, way: Way): At {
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
