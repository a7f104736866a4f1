// Keeps the visible cells in place when other users insert, delete or resize rows and columns before them.

import type { Model } from '../model'
import type { Axis } from '../protocol'

/**
 * Records the visible rows or columns before an update. The returned function measures how far they have all
 * shifted since then, in pixels. Rows or columns that were reordered or are no longer loaded are not tracked.
 */
export function anchorLines(model: Model, axis: Axis, first: number, last: number): () => number {
  const loaded = (): Map<string, number> => {
    const start = axis === 'rows' ? model.view.row : model.view.col
    return new Map(model.view[axis].map((id, index) => [id, start + index]))
  }
  const sizes = model[axis]
  const visible = [...loaded()].filter(([, line]) => line >= first && line <= last)
  return () => {
    const lines = loaded()
    const shifts: number[] = []
    let previous = -1
    for (const [id, before] of visible) {
      const line = lines.get(id)
      if (line === undefined) continue
      if (line < previous) return 0
      previous = line
      shifts.push(model[axis].offset(line) - sizes.offset(before))
    }
    return shifts.sort((a, b) => Math.abs(a) - Math.abs(b))[0] ?? 0
  }
}
