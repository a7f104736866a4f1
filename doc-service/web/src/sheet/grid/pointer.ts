// Mouse and touch input for the grid. A swipe scrolls, a tap selects, and a double tap edits. Dragging the
// active cell selects a range, and dragging the fill handle fills.

import type { Model, Selection } from '../model'
import type { Axis } from '../protocol'
import type { CellPosition } from '../sync/requests'
import { type Grid, type Part, wholeLines } from './grid'
import { dragHandle, grabHandle, type LineHandlers } from './handles'

interface Handlers {
  /**
   * Called when the user selects cells. With `isPointing`, a reference to them is inserted into the formula
   * being edited. With `adds`, the previous selection is kept.
   */
  select: (selection: Selection, isPointing: boolean, adds?: boolean) => void
  /** Called when the user has finished selecting cells. */
  picked: () => void
  follow: (link: string) => void
  expectsReference: () => boolean
  edit: () => void
  menu: (x: number, y: number) => void
  resize: (axis: Axis, at: number, pixels: number) => void
  lines: LineHandlers
}

/** Maximum interval for a double tap on a cell. */
const DOUBLE_TAP_MS = 400

/** Size limits for resizing with the mouse, in pixels. */
const SIZE_MIN = 12
const SIZE_MAX = 2_000

/** Attaches listeners to the grid. Returns a cleanup function. */
export function follow(grid: Grid, model: Model, on: Handlers): () => void {
  const { element } = grid
  let tapped = { at: '', ms: 0 }

  const selectionOf = (part: Part, from: Selection | null): Selection | null => {
    switch (part.kind) {
      case 'cell':
        return { active: from?.active ?? part.at, extent: part.at }
      case 'corner':
        return { active: [0, 0], extent: [model.rows.count - 1, model.cols.count - 1] }
      default:
        return wholeLines(model, part.kind, from === null ? part.at : from.active[part.kind === 'rows' ? 0 : 1], part.at)
    }
  }

  const drag = (move: (event: PointerEvent) => void, end: (event: PointerEvent) => void = () => {}): void => {
    const stop = (event: PointerEvent): void => {
      removeEventListener('pointermove', move)
      removeEventListener('pointerup', stop)
      removeEventListener('pointercancel', stop)
      end(event)
    }
    addEventListener('pointermove', move)
    addEventListener('pointerup', stop)
    addEventListener('pointercancel', stop)
  }

  const resize = (axis: Axis, at: number, start: PointerEvent): void => {
    const place = (event: PointerEvent): number => (axis === 'cols' ? event.clientX : event.clientY)
    const size = model[axis].size(at)
    const sizeAt = (event: PointerEvent): number =>
      Math.round(Math.min(SIZE_MAX, Math.max(SIZE_MIN, size + place(event) - place(start))))
    const line = document.createElement('div')
    line.className = `grid-resizing of-${axis}`
    grid.sheet.append(line)
    const show = (event: PointerEvent): void => {
      const cell: CellPosition = axis === 'cols' ? [0, at] : [at, 0]
      const { left, top } = grid.box({ top: cell[0], bottom: cell[0], left: cell[1], right: cell[1] })
      line.style.transform = axis === 'cols' ? `translateX(${left + sizeAt(event)}px)` : `translateY(${top + sizeAt(event)}px)`
    }
    show(start)
    drag(show, event => {
      line.remove()
      if (event.type === 'pointerup' && sizeAt(event) !== size) on.resize(axis, at, sizeAt(event))
    })
  }

  const isField = (event: Event): boolean => event.target instanceof HTMLTextAreaElement

  const onKeyDown = (event: PointerEvent): void => {
    if (isField(event) || event.button > 2) return
    if (event.pointerType === 'touch') return onTouch(event)
    const place = element.getBoundingClientRect()
    // Leave the scrollbars to the browser.
    if (event.clientX > place.left + element.clientWidth || event.clientY > place.top + element.clientHeight) return
    const part = grid.partAt(event.clientX, event.clientY)
    const isPointing = on.expectsReference()
    event.preventDefault()
    if ((part.kind === 'rows' || part.kind === 'cols') && part.isEdge) return resize(part.kind, part.at, event)
    if (!isPointing && grabHandle(grid, model, part, event, drag, on.lines, picked => on.select(picked, false))) return
    if (event.button === 2 && isInside(part, model)) return
    const selection = selectionOf(part, event.shiftKey && !isPointing ? model.selection : null)
    if (selection === null) return
    const adds = (event.ctrlKey || event.metaKey) && !isPointing
    const link = adds && part.kind === 'cell' ? model.cell(...part.at)?.link : undefined
    if (link !== undefined) return on.follow(link)
    on.select(selection, isPointing, event.shiftKey ? undefined : adds)
    extend(part, selection, isPointing)
  }

  const onTouch = ({ target }: PointerEvent): void => {
    const { active } = model.selection
    if (!(target instanceof Element) || on.expectsReference()) return
    if (target.matches('.grid-handle')) dragHandle(grid, model, drag, on.lines)
    else if (target.matches('.grid-active')) extend({ kind: 'cell', at: active }, { active, extent: active }, false)
  }

  const extend = (part: Part, first: Selection, isPointing: boolean): void => {
    let selection = first
    drag(
      later => {
        const next = grid.partAt(later.clientX, later.clientY)
        const extended = next.kind === part.kind ? selectionOf(next, selection) : null
        if (extended === null || String([extended.active, extended.extent]) === String([selection.active, selection.extent]))
          return
        selection = extended
        on.select(extended, isPointing)
        if (next.kind === 'cell') grid.reveal(next.at)
      },
      ({ type, button }) => type === 'pointerup' && button === 0 && !isPointing && on.picked(),
    )
  }

  const onClick = (event: MouseEvent): void => {
    if (isField(event) || (event as PointerEvent).pointerType !== 'touch') return
    const part = grid.partAt(event.clientX, event.clientY)
    const handle = grid.handleAt(event.clientX, event.clientY)
    if (handle !== null && 'filter' in handle && !on.expectsReference()) return on.lines.filter(handle.filter)
    const selection = selectionOf(part, null)
    if (selection === null) return
    const at = JSON.stringify(part)
    const isDouble = tapped.at === at && event.timeStamp - tapped.ms < DOUBLE_TAP_MS
    tapped = { at, ms: event.timeStamp }
    if (isDouble && part.kind === 'cell') return on.edit()
    on.select(selection, on.expectsReference())
    on.picked()
  }

  const onDoubleClick = (event: MouseEvent): void => {
    if (isField(event) || on.expectsReference()) return
    const part = grid.partAt(event.clientX, event.clientY)
    const handle = grid.handleAt(event.clientX, event.clientY)
    if (handle !== null) {
      if ('fill' in handle) on.lines.fillDown()
    } else if (part.kind === 'cell') on.edit()
    else if ('isEdge' in part && part.isEdge) on.lines.fit(part.kind, part.at)
  }

  const onContextMenu = (event: MouseEvent): void => {
    if (isField(event)) return
    event.preventDefault()
    const part = grid.partAt(event.clientX, event.clientY)
    const selection = isInside(part, model) ? null : selectionOf(part, null)
    if (selection !== null) on.select(selection, false)
    on.menu(event.clientX, event.clientY)
  }

  const onHover = (event: PointerEvent): void => {
    const part = grid.partAt(event.clientX, event.clientY)
    const handle = grid.handleAt(event.clientX, event.clientY)
    element.dataset.edge =
      handle !== null ? ('fill' in handle ? 'fill' : 'filter') : 'isEdge' in part && part.isEdge ? part.kind : ''
  }

  element.addEventListener('pointerdown', onKeyDown)
  element.addEventListener('pointermove', onHover)
  element.addEventListener('click', onClick)
  element.addEventListener('dblclick', onDoubleClick)
  element.addEventListener('contextmenu', onContextMenu)
  return () => {
    element.removeEventListener('pointerdown', onKeyDown)
    element.removeEventListener('pointermove', onHover)
    element.removeEventListener('click', onClick)
    element.removeEventListener('dblclick', onDoubleClick)
    element.removeEventListener('contextmenu', onContextMenu)
  }
}

/**
 * True if this part of the grid is already selected, in which case the context menu applies to the whole
 * selection.
 */
function isInside(part: Part, { selection: { active, extent } }: Model): boolean {
  const between = (at: number, axis: 0 | 1): boolean =>
    at >= Math.min(active[axis], extent[axis]) && at <= Math.max(active[axis], extent[axis])
  switch (part.kind) {
    case 'cell':
      return between(part.at[0], 0) && between(part.at[1], 1)
    case 'rows':
      return between(part.at, 0) && active[1] !== extent[1]
    case 'cols':
      return between(part.at, 1) && active[0] !== extent[0]
    case 'corner':
      return false
  }
}
