// What the mouse drags beside cells: the fill handle, and the headers of selected rows and columns.

import { type Model, rectangle, type Selection } from '../model'
import type { Axis } from '../protocol'
import type { At } from '../sync/requests'
import { type Grid, type Part, wholeLines } from './grid'

export interface LineHandlers {
  /** Continues the selected cells in this range. */
  fill: (into: [At, At], copies: boolean) => void
  /** The same as far as the column beside goes. */
  fillDown: () => void
  /** Moves the selected lines before this one. */
  move: (axis: Axis, to: number) => void
  /** Opens the filter of a column. */
  filter: (col: number) => void
  /** Fits the size of a line to its content. */
  fit: (axis: Axis, at: number) => void
}

type Drag = (move: (event: PointerEvent) => void, end: (event: PointerEvent) => void) => void

/** Shortest way of a drag that moves lines, pixels. A shorter one is a click. */
const DRAG_MIN = 5

/** Begins what a press at a handle or a filter button means. Returns false if there is none. */
export function takeHandle(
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
    // Without a drag it is a click, and selects the one line.
    dragLines(grid, model, part.kind, event, drag, on, () => pick(wholeLines(model, part.kind, part.at, part.at)))
  } else return false
  return true
}

/** True if the whole line is selected, but not the whole sheet. */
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
  let into: [At, At] | null = null
  drag(
    event => {
      const part = grid.partAt(event.clientX, event.clientY)
      if (part.kind !== 'cell') return
      into = filledTo(model, part.at)
      show(grid, model, into === null ? {} : { filling: into })
      grid.reveal(part.at)
    },
    event => {
      show(grid, model, {})
      if (event.type === 'pointerup' && into !== null) on.fill(into, event.ctrlKey || event.metaKey)
    },
  )
}

/** The cells that are filled when the handle is dragged to a cell. They grow in one direction. */
function filledTo(model: Model, [row, col]: At): [At, At] | null {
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
