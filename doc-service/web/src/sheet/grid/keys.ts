// Keyboard navigation. `shared/sheet/src/grid/navigation.tsv` keeps it in sync with the desktop app.

import { type Model, rectangle, type Selection } from '../model'
import type { ArrowDirection } from '../protocol'
import type { CellPosition } from '../sync/requests'

const WAYS: Record<string, ArrowDirection> = { ArrowUp: 'up', ArrowDown: 'down', ArrowLeft: 'left', ArrowRight: 'right' }

/** The next cell in a direction. A merged cell counts as one step. */
export function next({ merges, rows, cols }: Model, at: CellPosition, way: ArrowDirection): CellPosition {
  const [row, col] = merges.edge(at, way)
  switch (way) {
    case 'up':
      return [rows.next(row, -1), col]
    case 'down':
      return [rows.next(row, 1), col]
    case 'left':
      return [row, cols.next(col, -1)]
    case 'right':
      return [row, cols.next(col, 1)]
  }
}

/** Maximum number of merged cells that Tab or Enter passes over. */
const MERGED_STEPS_MAX = 10_000

/**
 * The selection after Tab or Enter. Within a range, Tab goes row by row, Enter column by column, and both wrap
 * around.
 */
export function step(model: Model, selection: Selection, way: ArrowDirection): Selection {
  const within = selection.within ?? selection
  if (String(within.active) === String(within.extent)) {
    const to = next(model, selection.active, way)
    return model.displayedSelection({ active: to, extent: to })
  }

  const { top, bottom, left, right } = model.merges.expand(rectangle(within))
  const by = way === 'right' || way === 'down' ? 1 : -1
  const to: CellPosition = [...selection.active]
  /** Moves to the next visible row or column. Returns true if it wraps around. */
  const advance = (axis: 0 | 1): boolean => {
    const [lines, first, last] = axis === 0 ? [model.rows, top, bottom] : [model.cols, left, right]
    const line = lines.next(to[axis], by)
    const wraps = line === to[axis] || line < first || line > last
    const wrapped = lines.next(by === 1 ? first - 1 : last + 1, by)
    if (!wraps) to[axis] = line
    else if (wrapped >= first && wrapped <= last) to[axis] = wrapped
    return wraps
  }
  const isAcross = way === 'left' || way === 'right'
  for (let steps = 0; steps < MERGED_STEPS_MAX; steps++) {
    if (advance(isAcross ? 1 : 0)) advance(isAcross ? 0 : 1)
    if (String(model.merges.anchorCell(to)) === String(to)) return { active: to, extent: to, within }
  }
  return selection
}

/** The cell one page up or down, which is at least one visible row away. */
function nextPage(model: Model, at: CellPosition, way: 'up' | 'down', pixels: number): CellPosition {
  const { rows } = model
  const [nearest, col] = next(model, at, way)
  const offset = rows.offset(at[0]) + (way === 'up' ? -pixels : pixels)
  const row = rows.lineAt(Math.max(0, Math.min(offset, rows.offset(rows.count) - 1)))
  return [way === 'up' ? Math.min(row, nearest) : Math.max(row, nearest), col]
}

/** The selection after a navigation key, or `null`. `page` is the Page Down distance in pixels. */
export function moveSelection(event: KeyboardEvent, model: Model, page: number, selection = model.selection): Selection | null {
  const { key, shiftKey, ctrlKey, metaKey } = event
  const { rows, cols, used } = model
  const control = ctrlKey || metaKey
  if (key === 'Enter') return step(model, selection, shiftKey ? 'up' : 'down')
  if (key === 'Tab') return step(model, selection, shiftKey ? 'left' : 'right')
  const [row, col] = shiftKey ? selection.extent : selection.active
  const to = ((): [number, number] | null => {
    switch (key) {
      case 'ArrowUp':
      case 'ArrowDown':
      case 'ArrowLeft':
      case 'ArrowRight':
        return next(model, [row, col], WAYS[key]!)
      case 'PageUp':
        return control ? null : nextPage(model, [row, col], 'up', page)
      case 'PageDown':
        return control ? null : nextPage(model, [row, col], 'down', page)
      case 'Home':
        return [control ? rows.lineAt(0) : row, cols.lineAt(0)]
      case 'End':
        return [control ? Math.max(0, used[0] - 1) : row, Math.max(0, used[1] - 1)]
      default:
        return null
    }
  })()
  if (to === null) return null
  return model.displayedSelection({ active: shiftKey ? selection.active : to, extent: to })
}

/** Tracks consecutive Tab presses, so that Enter can return to the starting column. */
export class TabRun {
  private run: { col: number; at: string } | null = null

  /** The selection after a key that moves between cells. */
  after(key: string, [row, col]: CellPosition, to: Selection): Selection {
    const began = this.run?.at === String([row, col]) ? this.run.col : null
    this.run = key === 'Tab' ? { col: began ?? col, at: String(to.active) } : null
    if (key !== 'Enter' || began === null || to.within !== undefined) return to
    const at: CellPosition = [to.active[0], began]
    return { active: at, extent: at }
  }
}

/** The direction of Ctrl+arrow, or `null`. */
export function jump({ key, ctrlKey, metaKey }: KeyboardEvent): ArrowDirection | null {
  return ctrlKey || metaKey ? (WAYS[key] ?? null) : null
}

/** Returns the selection after a cell has been edited. With `staysInRange`, the active cell moves within a selected range. */
export function afterEntry(model: Model, from: CellPosition, way: ArrowDirection | null, staysInRange: boolean): Selection {
  if (way !== null && staysInRange && String(from) === String(model.selection.active)) return step(model, model.selection, way)
  const at = way === null ? from : next(model, from, way)
  return model.displayedSelection({ active: at, extent: at })
}
