// Drag handling for the fill handle and for selected row and column headers.

import { type Model, rectangle, type Selection } from '../model'
import type { Axis } from '../protocol'
import type { CellPosition } from '../sync/requests'
import { type Grid, type Part, wholeLines } from './grid'

export interface LineHandlers {
  /** Fills this range from the selection. */
  fill: (into: [CellPosition, CellPosition], copies: boolean) => void
  /** Fills down to the end of the data in the adjacent column. */
  fillDown: () => void
  /** Moves the selected rows or columns to just before the given index. */
  move: (axis: Axis, to: number) => void
  /** Opens a column's filter. */
  filter: (col: number) => void
  /** Autofits a row or column. */
  fit: (axis: Axis, at: number) => void
}

type Drag = (move: (event: PointerEvent) => void, end: (event: PointerEvent) => void) => void

/** Minimum drag distance to move rows or columns, in pixels. A shorter drag counts as a click. */
const DRAG_MIN = 5

/** Handles a press on a handle or filter button. Returns false if neither was hit. */
export function grabHandle(
  grid: Grid,
  model: Model,
  part: Part,
  event: PointerEvent,
  drag: Drag,
  on: LineHandlers,
  pick: (selection: Selection) => void,
): boolean {
  if (event.button !== 0) return false
  const at = grid.handleAt(event.clientX, event.clientY)
  if (at !== null && 'filter' in at) on.filter(at.filter)
  else if (at !== null) dragHandle(grid, model, drag, on)
  else if ((part.kind === 'rows' || part.kind === 'cols') && !event.shiftKey && isMovable(model, part.kind, part.at)) {
    // A click without a drag selects just that row or column.
    dragLines(grid, model, part.kind, event, drag, on, () => pick(wholeLines(model, part.kind, part.at, part.at)))
  } else return false
  return true
}

/** True if the entire row or column is selected, but not the entire sheet. */
function isMovable(model: Model, axis: Axis, at: number): boolean {
  const { top, bottom, left, right } = rectangle(model.selection)
  const [first, last] = axis === 'rows' ? [top, bottom] : [left, right]
  return model.isWhole(axis) && !model.isWhole(axis === 'rows' ? 'cols' : 'rows') && at >= first && at <= last
}

function show(grid: Grid, model: Model, preview: Model['preview']): void {
  model.preview = preview
  grid.drawSelection()
}

export function dragHandle(grid: Grid, model: Model, drag: Drag, on: LineHandlers): void {
  let into: [CellPosition, CellPosition] | null = null
  drag(
    event => {
      const part = grid.partAt(event.clientX, event.clientY)
      if (part.kind !== 'cell') return
      into = fillTarget(model, part.at)
      show(grid, model, into === null ? {} : { filling: into })
      grid.reveal(part.at)
    },
    event => {
      show(grid, model, {})
      if (event.type === 'pointerup' && into !== null) on.fill(into, event.ctrlKey || event.metaKey)
    },
  )
}

/** The range filled by dragging the handle to a cell. It grows in one direction only. */
function fillTarget(model: Model, [row, col]: CellPosition): [CellPosition, CellPosition] | null {
  const { top, bottom, left, right } = model.selected()
  const down = Math.max(row - bottom, top - row, 0)
  const across = Math.max(col - right, left - col, 0)
  if (down === 0 && across === 0) return null
  return down >= across
    ? [
        [Math.min(top, row), left],
        [Math.max(bottom, row), right],
      ]
    : [
        [top, Math.min(left, col)],
        [bottom, Math.max(right, col)],
      ]
}

function dragLines(
  grid: Grid,
  model: Model,
  axis: Axis,
  start: PointerEvent,
  drag: Drag,
  on: LineHandlers,
  click: () => void,
): void {
  let to: number | null = null
  drag(
    event => {
      if (Math.hypot(event.clientX - start.clientX, event.clientY - start.clientY) < DRAG_MIN) return
      to = grid.dropAt(axis, event.clientX, event.clientY)
      show(grid, model, { dropping: { axis, to } })
    },
    event => {
      show(grid, model, {})
      if (event.type !== 'pointerup') return
      if (to === null) click()
      else on.move(axis, to)
    },
  )
}
