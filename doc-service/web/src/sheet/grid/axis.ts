// Row and column positions in pixels.

import type { AxisSizes } from '../protocol'

/** A sheet's rows or columns. Most have the default size. */
export class Axis {
  readonly count: number
  private readonly usual: number
  /** Runs with a non-default size. `added` is the total size difference before the run. */
  private readonly runs: Array<{ first: number; end: number; size: number; added: number }>

  constructor({ count, usual, runs }: AxisSizes) {
    this.count = count
    this.usual = usual
    let added = 0
    this.runs = runs.map(([first, lines, size]) => {
      const run = { first, end: first + lines, size, added }
      added += lines * (size - usual)
      return run
    })
  }

  /** Offset of a row or column from the start of the first. */
  offset(line: number): number {
    const run = this.lastRunBefore(line)
    const added = run === undefined ? 0 : run.added + (Math.min(line, run.end) - run.first) * (run.size - this.usual)
    return line * this.usual + added
  }

  /** Row height or column width. */
  size(line: number): number {
    return this.offset(line + 1) - this.offset(line)
  }

  /** The row or column at or nearest to this offset. */
  lineAt(pixels: number): number {
    let [low, high] = [0, this.count - 1]
    while (low < high) {
      const middle = Math.ceil((low + high) / 2)
      if (this.offset(middle) <= pixels) low = middle
      else high = middle - 1
    }
    return low
  }

  /** The next visible row or column in a direction, or the same one if there is none. */
  next(line: number, by: 1 | -1): number {
    for (let next = line + by; next >= 0 && next < this.count; next += by) {
      if (this.size(next) > 0) return next
    }
    return line
  }

  private lastRunBefore(line: number): Axis['runs'][number] | undefined {
    let [low, high] = [0, this.runs.length]
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.runs[middle]!.first < line) low = middle + 1
      else high = middle
    }
    return this.runs[low - 1]
  }
}
