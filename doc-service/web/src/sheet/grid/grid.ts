// The grid. Only visible cells are in the DOM. It is an ARIA grid whose active cell has focus.

import { messages } from '../../messages'
import { h, isTouch, setAttribute } from '../../ui/dom'
import { setKeyTarget } from '../../ui/type-ahead'
import { type Model, type Rectangle, rectangle, type Selection } from '../model'
import { columnName } from '../names'
import type { Axis as AxisName } from '../protocol'
import type { CellPosition } from '../sync/requests'
import { markStale, markUnloaded, renderCell, withFormula } from './cell'
import { type FrozenExtent, frozenExtent, withFrozen } from './frozen'
import { drawGroups, widthOf } from './outline'
import { Marks } from './overlays'
import { anchorLines } from './viewport'

/** Column header height in pixels. */
export const HEAD = 26

/** Extra rows and columns drawn around the viewport. */
const AROUND = 3

/** Maximum rows and columns drawn before the viewport to keep a merged cell visible. */
const MERGED_MAX = 100

/** Scrollable rows and columns past the last used one. */
const ROWS_AFTER = 60
const COLS_AFTER = 10

/** Browser limit on element size. */
const LENGTH_MAX = 15_000_000

/** The grid part at a screen position. */
export type Part =
  { kind: 'cell'; at: CellPosition } | { kind: 'rows' | 'cols'; at: number; isEdge: boolean } | { kind: 'corner' }

/** A handle or button overlaid on the cells. */
export type Handle = { fill: true } | { filter: number }

interface Row {
  element: HTMLElement
  cells: HTMLElement[]
  /** Each cell's column. */
  cols: number[]
}

/** The grid of one sheet. */
export class Grid {
  readonly element: HTMLElement
  /** Holds everything that scrolls, including the editor. */
  readonly sheet: HTMLElement
  /** Contains only rows and cells, as the ARIA roles require. */
  private readonly table: HTMLElement
  private readonly head: HTMLElement
  private readonly corner: HTMLElement
  private readonly marks: Marks
  /** Loading indicator, so that a sheet that is still loading does not look empty. */
  private readonly opening = h('p', { class: 'grid-opening', role: 'status' }, messages.opening)
  /** Holds focus while the active cell is not rendered. */
  private readonly standIn = h('span', { class: 'unseen', tabindex: -1 })
  /** True if the active cell is editable. */
  canWrite = false
  /** False to suppress the on-screen keyboard: a tap only selects. */
  hasKeyboard = !isTouch
  private rows = new Map<number, Row>()
  private drawn: Rectangle = { top: 0, bottom: -1, left: 0, right: -1 }
  /** Scrollable extent in rows and columns. */
  private reach: CellPosition = [0, 0]
  private update = 0
  private isOutdated = true
  /** True if the cells were drawn while the grid was scrolled sideways. */
  private isScrolled = false
  private headers = ''

  /** `moved` is called when the visible range changes. */
  constructor(
    private readonly model: Model,
    label: string,
    private readonly onMove: () => void,
  ) {
    this.corner = h('div', { class: 'grid-corner', role: 'columnheader', 'aria-label': messages.grid.all })
    this.head = h('div', { class: 'grid-head', role: 'row', 'aria-rowindex': 1 }, this.corner)
    this.marks = new Marks(this)
    this.table = h(
      'div',
      {
        class: 'grid-table',
        role: 'grid',
        'aria-multiselectable': 'true',
        'aria-label': label,
        'aria-description': messages.grid.leaveHint,
      },
      this.head,
    )
    this.sheet = h(
      'div',
      { class: 'grid-sheet', onpointermove: this.marks.hover, onpointerleave: this.marks.hover },
      this.table,
      ...this.marks.elements,
    )
    this.element = h('div', { class: 'grid', tabindex: -1, onscroll: () => this.draw() }, this.sheet, this.opening, this.standIn)
    this.element.addEventListener(
      'pointerdown',
      event => {
        this.hasKeyboard = event.pointerType !== 'touch'
      },
      true,
    )
    this.element.addEventListener('composed', () => this.draw(true))
    new ResizeObserver(() => this.draw(true)).observe(this.element)
  }

  setLabel(label: string): void {
    this.table.setAttribute('aria-label', label)
  }

  /** Schedules a redraw. `anew` means that cells or sizes changed. */
  draw(anew = false): void {
    this.isOutdated ||= anew
    if (this.update === 0)
      this.update = requestAnimationFrame(() => {
        this.update = 0
        this.drawNow()
      })
  }

  /** Row header width, sized to fit the largest number. */
  get side(): number {
    return 19 + 9 * Math.max(3, String(this.reach[0]).length) + widthOf(this.model.groups.rows)
  }

  /** The frozen panes that fit in the window. */
  get fixed(): FrozenExtent {
    const { clientHeight, clientWidth } = this.element
    return frozenExtent(this.model, clientWidth - this.side, clientHeight - HEAD)
  }

  /** The visible rows and columns, excluding frozen ones. */
  visible(): Rectangle {
    const { scrollLeft, scrollTop, clientHeight, clientWidth } = this.element
    const { rows, cols } = this.model
    const { width, height } = this.fixed
    return {
      top: rows.lineAt(scrollTop + height),
      bottom: rows.lineAt(scrollTop + Math.max(0, clientHeight - HEAD)),
      left: cols.lineAt(scrollLeft + width),
      right: cols.lineAt(scrollLeft + Math.max(0, clientWidth - this.side)),
    }
  }

  /** A range's current bounds in the sheet, in pixels. Frozen cells move with the viewport. */
  box(cells: Rectangle): { left: number; top: number; width: number; height: number } {
    const [place, { rows, cols }] = [this.place(cells), this.fixed]
    return {
      ...place,
      left: place.left + (cells.left < cols ? this.element.scrollLeft : 0),
      top: place.top + (cells.top < rows ? this.element.scrollTop : 0),
    }
  }

  /** Like `box`, but for a single cell, including its merged area. */
  cellBox([row, col]: CellPosition): ReturnType<Grid['box']> {
    return this.box(this.model.merges.expand({ top: row, bottom: row, left: col, right: col }))
  }

  /** True if headers or frozen panes cover a point in a cell. */
  covers([row, col]: CellPosition, { left, top }: { left: number; top: number }): boolean {
    const {
      element: { scrollLeft, scrollTop },
      fixed,
    } = this
    return (
      (row >= fixed.rows && top < scrollTop + HEAD + fixed.height) ||
      (col >= fixed.cols && left < scrollLeft + this.side + fixed.width)
    )
  }

  /** A range's bounds in the unscrolled sheet, in pixels. */
  place({ top, bottom, left, right }: Rectangle): { left: number; top: number; width: number; height: number } {
    const { rows, cols } = this.model
    // Clip entire rows and columns to the scrollable extent.
    const end: CellPosition = [
      Math.min(bottom + 1, Math.max(this.reach[0], top + 1)),
      Math.min(right + 1, Math.max(this.reach[1], left + 1)),
    ]
    return {
      left: this.side + cols.offset(left),
      top: HEAD + rows.offset(top),
      width: cols.offset(end[1]) - cols.offset(left),
      height: rows.offset(end[0]) - rows.offset(top),
    }
  }

  /** A cell's screen position. */
  positionOf(at: CellPosition): { left: number; top: number; bottom: number } {
    const { left, top, height } = this.cellBox(at)
    const sheet = this.sheet.getBoundingClientRect()
    return { left: sheet.left + left, top: sheet.top + top, bottom: sheet.top + top + height }
  }

  /** The grid part at a screen position. */
  partAt(x: number, y: number): Part {
    const place = this.element.getBoundingClientRect()
    const [left, top] = [x - place.left, y - place.top]
    const { rows, cols } = this.model
    const [inSheetX, inSheetY] = this.inSheet(x, y)
    const [row, col] = [rows.lineAt(inSheetY), cols.lineAt(inSheetX)]
    if (left < this.side && top < HEAD) return { kind: 'corner' }
    if (top < HEAD) return edge('cols', col, inSheetX - cols.offset(col), cols.size(col))
    if (left < this.side) return edge('rows', row, inSheetY - rows.offset(row), rows.size(row))
    return { kind: 'cell', at: [row, col] }
  }

  /** The handle or filter button at a screen position. */
  handleAt(x: number, y: number): Handle | null {
    const { model } = this
    const part = this.partAt(x, y)
    const [across, down] = this.inSheet(x, y)
    const { bottom, right } = model.selected()
    const isNear =
      Math.abs(across - model.cols.offset(right + 1)) <= REACH && Math.abs(down - model.rows.offset(bottom + 1)) <= REACH
    if (isNear && part.kind === 'cell' && !model.isWhole('rows') && !model.isWhole('cols')) return { fill: true }
    if (part.kind !== 'cell' || model.filter === null || part.at[0] !== model.filter.row) return null
    const [row, col] = part.at
    const isButton =
      col >= model.filter.cols[0] && col <= model.filter.cols[1] && model.cols.offset(col + 1) - across < 20 && row >= 0
    return isButton ? { filter: col } : null
  }

  /** The insertion index for rows or columns dropped at a screen position. */
  dropAt(axis: AxisName, x: number, y: number): number {
    const at = this.inSheet(x, y)[axis === 'rows' ? 1 : 0]
    const lines = this.model[axis]
    const line = lines.lineAt(at)
    return at > lines.offset(line) + lines.size(line) / 2 ? line + 1 : line
  }

  /** Converts a screen position to an offset from the first cell. */
  private inSheet(x: number, y: number): [number, number] {
    const place = this.element.getBoundingClientRect()
    const [left, top] = [x - place.left - this.side, y - place.top - HEAD]
    const { width, height } = this.fixed
    return [left < width ? left : left + this.element.scrollLeft, top < height ? top : top + this.element.scrollTop]
  }

  /**
   * Returns a function that adjusts the scroll position to keep the currently visible cells in place. A grid
   * that is scrolled to the start of the sheet is not adjusted.
   */
  anchor(): () => void {
    const { element, model } = this
    const { top, bottom, left, right } = this.visible()
    const [rows, cols] = [anchorLines(model, 'rows', top, bottom), anchorLines(model, 'cols', left, right)]
    return () => {
      const [x, y] = [element.scrollLeft > 0 ? cols() : 0, element.scrollTop > 0 ? rows() : 0]
      if (x !== 0 || y !== 0) element.scrollBy(x, y)
    }
  }

  /** Scrolls a cell into view. */
  reveal([row, col]: CellPosition): void {
    const { rows, cols } = this.model
    this.spanTo([row, col])
    const { scrollLeft, scrollTop, clientHeight, clientWidth } = this.element
    const { fixed } = this
    // Frozen panes cover the cells under them.
    const onScroll = (at: number, start: number, size: number, length: number, hidden: number): number =>
      start < at + hidden ? start - hidden : start + size > at + length ? Math.min(start - hidden, start + size - length) : at
    if (row >= fixed.rows)
      this.element.scrollTop = onScroll(scrollTop, rows.offset(row), rows.size(row), clientHeight - HEAD, fixed.height)
    if (col >= fixed.cols)
      this.element.scrollLeft = onScroll(scrollLeft, cols.offset(col), cols.size(col), clientWidth - this.side, fixed.width)
  }

  /** Focuses the active cell. */
  focus(): void {
    const cell = this.cellElement(this.model.selection.active)
    const target = cell === undefined || cell.hidden ? this.standIn : cell
    setKeyTarget(target, this.canWrite)
    setAttribute(target, 'inputmode', !this.hasKeyboard && 'none')
    target.focus({ preventScroll: true })
  }

  /** True if the grid has keyboard focus. */
  get hasFocus(): boolean {
    const active = document.activeElement
    return this.element.contains(active) && active?.matches('textarea') === false && active.closest('.grid-charts') === null
  }

  private cellElement([row, col]: CellPosition): HTMLElement | undefined {
    const found = this.rows.get(row)
    return found?.cells[found.cols.indexOf(col)]
  }

  /** Extends the scrollable area to this cell. */
  private spanTo([row, col]: CellPosition): void {
    const { rows, cols, used } = this.model
    const reach: CellPosition = [
      Math.min(rows.count, Math.max(used[0], row + 1, this.model.selection.active[0]) + ROWS_AFTER),
      Math.min(cols.count, Math.max(used[1], col + 1, this.model.selection.active[1]) + COLS_AFTER),
    ]
    const side = this.side
    this.reach = reach
    if (side !== this.side) this.isOutdated = true
    this.sheet.style.width = `${Math.min(LENGTH_MAX, this.side + cols.offset(reach[1]))}px`
    this.sheet.style.height = `${Math.min(LENGTH_MAX, HEAD + rows.offset(reach[0]))}px`
  }

  private drawNow(): void {
    if (this.model.view.sheet !== '') this.opening.remove()
    this.element.classList.toggle('hides-grid', this.model.properties?.hides_grid === true)
    this.element.classList.toggle('has-queued-edits', this.model.hasQueuedEdits)
    const hadFocus = this.hasFocus
    const seen = this.visible()
    this.spanTo([seen.bottom, seen.right])
    const { rows, cols } = this.model
    const around: Rectangle = {
      top: Math.max(0, seen.top - AROUND),
      bottom: Math.min(rows.count - 1, seen.bottom + AROUND),
      left: Math.max(0, seen.left - AROUND),
      right: Math.min(cols.count - 1, seen.right + AROUND),
    }
    const {
      fixed,
      model: { merges },
    } = this
    const [top, left] = [around.top, around.left]
    for (const merged of [...merges.intersecting(seen), ...merges.intersecting({ ...seen, left: 0, right: fixed.cols - 1 })]) {
      around.top = Math.min(around.top, Math.max(merged.top, top - MERGED_MAX))
    }
    for (const merged of [...merges.intersecting(seen), ...merges.intersecting({ ...seen, top: 0, bottom: fixed.rows - 1 })]) {
      around.left = Math.min(around.left, Math.max(merged.left, left - MERGED_MAX))
    }
    const sameCols = around.left === this.drawn.left && around.right === this.drawn.right
    const isScrolled = this.element.scrollLeft > 0
    const anew = this.isOutdated || !sameCols || isScrolled !== this.isScrolled
    this.isScrolled = isScrolled
    this.isOutdated = false
    this.drawn = around
    const places = withFrozen(fixed.rows, around.top, around.bottom)
    for (const [at, { element }] of this.rows) {
      if (at >= fixed.rows && (at < around.top || at > around.bottom)) {
        element.remove()
        this.rows.delete(at)
      }
    }
    let before: Element = this.head
    for (const at of places) {
      if (rows.size(at) === 0) {
        this.rows.get(at)?.element.remove()
        this.rows.delete(at)
        continue
      }
      const known = this.rows.get(at)
      const row = known ?? this.newRow(at)
      if (known === undefined || anew) this.fillRow(row, at)
      if (before.nextElementSibling !== row.element) before.after(row.element)
      before = row.element
    }
    if (anew) this.drawHead()
    setAttribute(this.table, 'aria-rowcount', rows.count + 1)
    setAttribute(this.table, 'aria-colcount', cols.count + 1)
    this.drawSelection()
    if (hadFocus && !this.hasFocus) this.focus()
    this.onMove()
  }

  /** Draws local and remote selections. */
  drawSelection(): void {
    const { selection } = this.model
    const { top, bottom, left, right } = this.model.selected()
    // The next keystroke may arrive before the redraw.
    if (this.hasFocus && this.element.querySelector('[data-composing]') === null) this.focus()
    for (const [row, { element, cells, cols }] of this.rows) {
      const isRow = row >= top && row <= bottom
      element.firstElementChild?.classList.toggle('is-selected', isRow)
      cells.forEach((cell, index) => {
        const col = cols[index]!
        const isActive = row === selection.active[0] && col === selection.active[1]
        setAttribute(cell, 'aria-selected', String(isRow && col >= left && col <= right))
        setAttribute(cell, 'tabindex', isActive ? 0 : -1)
        if (cell !== document.activeElement) setKeyTarget(cell, isActive && this.canWrite && this.hasKeyboard)
      })
    }
    for (const header of this.head.querySelectorAll<HTMLElement>('.grid-col')) {
      const col = Number(header.dataset.at)
      header.classList.toggle('is-selected', col >= left && col <= right)
    }
    this.marks.draw(this.model)
  }

  private newRow(at: number): Row {
    const head = h('div', { class: 'grid-side', role: 'rowheader', 'aria-colindex': 1 }, String(at + 1))
    const element = h('div', { class: 'grid-row', role: 'row', 'aria-rowindex': at + 2 }, head)
    const row = { element, cells: [], cols: [] }
    this.rows.set(at, row)
    return row
  }

  private fillRow(row: Row, at: number): void {
    const { rows, cols } = this.model
    const { left, right } = this.drawn
    const { element } = row
    const { fixed } = this
    element.classList.toggle('is-frozen', at < fixed.rows)
    element.style.top = `${HEAD + rows.offset(at)}px`
    element.style.height = `${rows.size(at)}px`
    const head = element.firstElementChild as HTMLElement
    head.style.width = `${this.side}px`
    head.style.paddingLeft = `${widthOf(this.model.groups.rows)}px`
    drawGroups(head, 'rows', at, this.model.groups.rows)
    const places = withFrozen(fixed.cols, left, right)
    if (String(row.cols) !== String(places)) {
      const known = new Map(row.cells.map((cell, index) => [row.cols[index], cell]))
      row.cols = places
      row.cells = places.map(
        col => known.get(col) ?? h('div', { class: 'grid-cell', role: 'gridcell', 'aria-colindex': col + 2 }),
      )
      element.replaceChildren(element.firstElementChild!, ...row.cells)
    }
    const { filter } = this.model
    row.cells.forEach((cell, index) => {
      const col = places[index]!
      const merged = this.model.merges.at([at, col])
      const isFirst = merged?.top === at && merged.left === col
      const width = isFirst ? cols.offset(merged.right + 1) - cols.offset(col) : cols.size(col)
      // The service also sends the first cell of a merged range that is only partly loaded.
      markUnloaded(cell, this.model.view.sheet !== '' && !isFirst && !this.model.isLoaded([at, col]))
      setAttribute(cell, 'data-frozen', col < fixed.cols)
      setAttribute(cell, 'aria-haspopup', filter?.row === at && col >= filter.cols[0] && col <= filter.cols[1] ? 'dialog' : null)
      // A frozen cell would hide text that overflows into it.
      cell.style.zIndex = col < fixed.cols && (this.model.cell(at, col)?.text ?? '') === '' ? '2' : ''
      cell.hidden = width === 0 || (merged !== undefined && !isFirst)
      cell.style.left = `${this.side + cols.offset(col)}px`
      cell.style.width = `${width}px`
      cell.style.height = isFirst ? `${rows.offset(merged.bottom + 1) - rows.offset(at)}px` : ''
      setAttribute(cell, 'aria-colspan', isFirst && merged.right - col + 1)
      setAttribute(cell, 'aria-rowspan', isFirst && merged.bottom - at + 1)
      const content = this.model.cell(at, col)
      const shown = this.model.showsFormulas ? withFormula(content) : content
      if (!cell.hasAttribute('data-composing')) renderCell(cell, shown, width, () => this.overflowSpace(at, col))
      markStale(cell, shown === content && this.model.isStale(content))
    })
  }

  /** Width available to overflowing text: up to the next non-empty cell. */
  private overflowSpace(row: number, col: number): [number, number] {
    const { model, drawn } = this
    const isFree = (col: number): boolean =>
      (model.cell(row, col)?.text ?? '') === '' && model.merges.at([row, col]) === undefined
    // While scrolled, text in a frozen column is clipped to the frozen pane.
    const [first, last] =
      col < this.fixed.cols ? [0, this.isScrolled ? this.fixed.cols - 1 : drawn.right] : [drawn.left, drawn.right]
    let [start, end] = [col, col + 1]
    while (start > first && isFree(start - 1)) start--
    while (end <= last && isFree(end)) end++
    const { cols } = model
    return model.merges.at([row, col]) === undefined
      ? [cols.offset(col) - cols.offset(start), cols.offset(end) - cols.offset(col + 1)]
      : [0, 0]
  }

  private drawHead(): void {
    const { cols } = this.model
    const { left, right } = this.drawn
    const { fixed } = this
    this.corner.style.width = `${this.side}px`
    const places = withFrozen(fixed.cols, left, right)
    const headers = [
      this.side,
      fixed.cols,
      ...places.map(col => `${col}:${cols.offset(col)}`),
      cols.offset(right + 1),
      JSON.stringify(this.model.groups.cols),
    ].join()
    if (headers === this.headers) return
    this.headers = headers
    const header = (col: number): HTMLElement => {
      const element = h(
        'div',
        { class: 'grid-col', role: 'columnheader', 'aria-colindex': col + 2, 'data-at': col, 'data-frozen': col < fixed.cols },
        columnName(col),
      )
      element.style.left = `${this.side + cols.offset(col)}px`
      element.style.width = `${cols.size(col)}px`
      drawGroups(element, 'cols', col, this.model.groups.cols)
      return element
    }
    this.head.replaceChildren(this.corner, ...places.filter(col => cols.size(col) > 0).map(header))
  }
}

/** Width of the resize zone at the trailing edge of a header, in pixels. */
const EDGE = 6

/** Hit margin around the fill handle, in pixels. */
const REACH = 6

function edge(kind: AxisName, at: number, distance: number, size: number): Part {
  if (distance < EDGE && at > 0) return { kind, at: at - 1, isEdge: true }
  return { kind, at, isEdge: distance > size - EDGE }
}

/** Returns the selection made by clicking headers: entire rows or columns, starting at their first cell. */
export function wholeLines(model: Model, axis: AxisName, from: number, to: number): Selection {
  return axis === 'rows'
    ? { active: [from, 0], extent: [to, model.cols.count - 1] }
    : { active: [0, from], extent: [model.rows.count - 1, to] }
}

/** Expands the selection to entire rows or columns. */
export function selectedLines(model: Model, axis: AxisName): Selection {
  const { top, bottom, left, right } = rectangle(model.selection)
  return axis === 'rows' ? wholeLines(model, axis, top, bottom) : wholeLines(model, axis, left, right)
}
