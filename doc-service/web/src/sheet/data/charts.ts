// Charts overlaid on the grid and rendered by the service. Users move, resize and edit them by mouse or
// keyboard.

import { CHART_PIXELS_MAX, CHART_PIXELS_MIN } from '../../generated/constants'
import { messages } from '../../messages'
import { errorMessage } from '../../messages/errors'
import { h, setAttribute, setText } from '../../ui/dom'
import { type MenuItem, menuButton, openMenu } from '../../ui/menu'
import type { Axis } from '../grid/axis'
import { type Grid, HEAD } from '../grid/grid'
import type { Model } from '../model'
import type { ChartDescriptor } from '../protocol'
import type { CellPosition, ChartChange, Command } from '../sync/requests'

/** Minimum drag distance to move a chart, in pixels. */
const DRAG_MIN = 4

/** Resize step for arrow keys, in pixels. */
const SIZE_STEP = 20

const WAYS: Record<string, CellPosition> = { ArrowUp: [-1, 0], ArrowDown: [1, 0], ArrowLeft: [0, -1], ArrowRight: [0, 1] }

/** True for images and text boxes, which plot no cells and can be small. */
export const isBare = (kind: string): boolean => kind === 'picture' || kind === 'text'
const minSize = ({ chart }: RenderedChart): number => (isBare(chart.kind) ? 8 : CHART_PIXELS_MIN)

interface Handlers {
  /** Sends a command. Returns false if that is not possible. */
  dispatch: (command: Command) => boolean
  /** Called when focus moves from the cells to a chart. */
  onEnter: () => void
  /** Opens a chart's settings. */
  edit: (chart: ChartDescriptor, element: HTMLElement) => void
}

interface RenderedChart {
  chart: ChartDescriptor
  element: HTMLElement
  picture: HTMLImageElement
  problem: HTMLElement
}

/** Matches while the user prefers dark mode. */
export const darkness = matchMedia('(prefers-color-scheme: dark)')

/** The active sheet's charts. */
export class Charts {
  readonly element = h('div', { class: 'grid-charts' })
  private readonly drawn = new Map<string, RenderedChart>()
  /** The charts as reported by the service. */
  private reported: ChartDescriptor[] = []
  private canWrite = false
  /** True while waiting for a newly inserted chart. */
  private awaitsNew = false
  /** The chart being dragged. */
  private held: string | null = null

  constructor(
    private readonly grid: Grid,
    private readonly model: Model,
    private readonly on: Handlers,
  ) {
    grid.sheet.append(this.element)
  }

  setCanWrite(canWrite: boolean): void {
    this.canWrite = canWrite
    this.element.classList.toggle('is-fixed', !canWrite)
  }

  /** Shows these charts. A chart that is sent without an image keeps its previous image. */
  applyUpdate(charts: ChartDescriptor[]): void {
    this.reported = charts
    const ids = new Set(charts.map(({ id }) => id))
    for (const [id, { element, picture }] of this.drawn) {
      if (ids.has(id)) continue
      const hadFocus = element.contains(document.activeElement)
      URL.revokeObjectURL(picture.src)
      element.remove()
      this.drawn.delete(id)
      if (hadFocus) this.grid.focus()
    }
    for (const chart of charts) {
      const known = this.drawn.get(chart.id)
      const drawn = known ?? this.create(chart)
      drawn.chart = chart
      this.show(drawn)
      if (known !== undefined) continue
      this.drawn.set(chart.id, drawn)
      this.element.append(drawn.element)
      if (!this.awaitsNew) continue
      this.awaitsNew = false
      this.place()
      drawn.element.focus()
      drawn.element.scrollIntoView({ block: 'nearest', inline: 'nearest' })
    }
    this.place()
  }

  /** Reverts changes that the service rejected. */
  reset(): void {
    this.awaitsNew = false
    this.applyUpdate(this.reported)
  }

  /** Positions the charts at their cells. They scroll with the sheet, under headers and frozen panes. */
  place(): void {
    if (this.drawn.size === 0) return
    const {
      element: { scrollLeft, scrollTop },
      side,
      fixed,
    } = this.grid
    const above = scrollTop > 0 ? scrollTop + HEAD + fixed.height : 0
    const before = scrollLeft > 0 ? scrollLeft + side + fixed.width : 0
    // Charts can extend past the last cells.
    this.element.style.clipPath = `inset(${above}px -${CHART_PIXELS_MAX}px -${CHART_PIXELS_MAX}px ${before}px)`
    for (const [
      id,
      {
        chart: {
          at: [row, col],
          size: [width, height],
          offset: [across, down],
        },
        element,
      },
    ] of this.drawn) {
      if (id === this.held) continue
      const { left, top } = this.grid.place({ top: row, bottom: row, left: col, right: col })
      element.style.transform = `translate(${left + across}px, ${top + down}px)`
      element.style.width = `${width}px`
      element.style.height = `${height}px`
    }
  }

  /** The sheet's first chart, if it has any. */
  get first(): HTMLElement | undefined {
    const [first] = this.drawn.values()
    return first?.element
  }

  /** Inserts a chart of the selected cells. */
  insert(): void {
    const { model } = this
    this.awaitsNew = this.on.dispatch({
      do: 'insert_chart',
      sheet: model.view.sheet,
      range: model.range(),
      more: model.moreRanges(),
    })
  }

  private create(chart: ChartDescriptor): RenderedChart {
    const { id } = chart
    const picture = h('img', { alt: '', draggable: 'false' })
    const problem = h('p', { class: 'quiet' })
    const corner = h('div', { class: 'chart-corner', onpointerdown: event => this.drag(id, event, true) })
    const more = menuButton(messages.chart.actions, () => this.actions(id))
    const element = h(
      'div',
      {
        class: 'grid-chart',
        role: 'group',
        tabindex: 0,
        onfocusin: () => {
          this.on.onEnter()
          // Refocus the chart if ending a cell edit moved focus back to the grid.
          if (!element.contains(document.activeElement)) element.focus({ preventScroll: true })
        },
        onpointerdown: event => {
          event.stopPropagation()
          if (!more.contains(event.target as Node)) this.drag(id, event, false)
        },
        onclick: event => event.stopPropagation(),
        ondblclick: event => {
          event.stopPropagation()
          this.edit(id)
        },
        oncontextmenu: event => {
          event.preventDefault()
          event.stopPropagation()
          this.openMenu(id, event.clientX, event.clientY)
        },
        onkeydown: event => this.onKeyDown(id, event),
      },
      picture,
      problem,
      more,
      corner,
    )
    return { chart, element, picture, problem }
  }

  private show({ chart, element, picture, problem }: RenderedChart): void {
    const { kind, caption, series, svg } = chart
    const name = messages.chart.kinds[kind]
    element.classList.toggle('is-bare', isBare(kind))
    setAttribute(element, 'aria-label', isBare(kind) ? `${name} ${caption}` : messages.chart.described(caption, name, series))
    if (this.canWrite) setAttribute(element, 'aria-description', messages.chart.keys)
    const reason = chart.problem === undefined ? '' : errorMessage({ code: chart.problem, detail: chart.problem })
    setText(problem, [chart.title, reason].filter(Boolean).join(': '))
    problem.hidden = reason === ''
    picture.hidden = reason !== ''
    if (svg === undefined) return
    const before = picture.src
    picture.onload = () => URL.revokeObjectURL(before)
    picture.src = URL.createObjectURL(new Blob([svg], { type: 'image/svg+xml' }))
  }

  private actions(id: string): MenuItem[] {
    if (!this.canWrite) return []
    return [
      { label: messages.chart.edit, run: () => this.edit(id) },
      { label: messages.chart.remove, isDangerous: true, run: () => this.remove(id) },
    ]
  }

  private openMenu(id: string, x: number, y: number): void {
    const items = this.actions(id)
    const focus = (): void => this.drawn.get(id)?.element.focus()
    if (items.length > 0) openMenu(messages.chart.actions, items, { left: x, right: x, top: y, bottom: y }, { focus })
  }

  private remove(id: string): void {
    this.on.dispatch({ do: 'delete_chart', sheet: this.model.view.sheet, chart: id })
  }

  private change(id: string, change: ChartChange): void {
    const drawn = this.drawn.get(id)
    if (drawn === undefined || Object.keys(change).length === 0) return
    this.on.dispatch({ do: 'change_chart', sheet: this.model.view.sheet, chart: id, ...change })
  }

  /** Optimistically moves a chart to a cell. */
  private move(id: string, to: CellPosition): void {
    const drawn = this.drawn.get(id)
    if (drawn === undefined) return
    const { rows, cols } = this.model
    const at: CellPosition = [Math.min(Math.max(0, to[0]), rows.count - 1), Math.min(Math.max(0, to[1]), cols.count - 1)]
    if (String(at) !== String(drawn.chart.at)) this.change(id, { cell: this.model.name(at) })
    drawn.chart = { ...drawn.chart, at, offset: String(at) === String(drawn.chart.at) ? drawn.chart.offset : [0, 0] }
    this.place()
  }

  private resize(id: string, width: number, height: number): void {
    const drawn = this.drawn.get(id)
    if (drawn === undefined) return
    const size = [width, height].map(pixels => Math.round(Math.min(CHART_PIXELS_MAX, Math.max(minSize(drawn), pixels)))) as [
      number,
      number,
    ]
    if (String(size) !== String(drawn.chart.size)) this.change(id, { size })
    drawn.chart = { ...drawn.chart, size }
    this.place()
  }

  /** Drags a chart or its bottom-right corner. */
  private drag(id: string, start: PointerEvent, isCorner: boolean): void {
    start.stopPropagation()
    const drawn = this.drawn.get(id)
    if (drawn === undefined || start.button !== 0) return
    drawn.element.focus({ preventScroll: true })
    if (!this.canWrite || (start.pointerType === 'touch' && !isCorner)) return
    start.preventDefault()
    const {
      element,
      chart: {
        at: [row, col],
        size: [width, height],
      },
    } = drawn
    const { left, top } = this.grid.place({ top: row, bottom: row, left: col, right: col })
    const [across, down] = drawn.chart.offset
    const dragDelta = (event: PointerEvent): CellPosition => [event.clientX - start.clientX, event.clientY - start.clientY]
    const move = (event: PointerEvent): void => {
      const [x, y] = dragDelta(event)
      if (this.held === null && Math.abs(x) + Math.abs(y) < DRAG_MIN) return
      this.held = id
      if (isCorner) {
        element.style.width = `${Math.max(minSize(drawn), width + x)}px`
        element.style.height = `${Math.max(minSize(drawn), height + y)}px`
      } else element.style.transform = `translate(${left + across + x}px, ${top + down + y}px)`
    }
    const stop = (event: PointerEvent): void => {
      removeEventListener('pointermove', move)
      removeEventListener('pointerup', stop)
      removeEventListener('pointercancel', stop)
      const isDone = this.held === id && event.type === 'pointerup'
      this.held = null
      if (!isDone) return this.place()
      const [x, y] = dragDelta(event)
      if (isCorner) return this.resize(id, width + x, height + y)
      const { rows, cols } = this.model
      this.move(id, [nearest(rows, rows.offset(row) + down + y), nearest(cols, cols.offset(col) + across + x)])
    }
    addEventListener('pointermove', move)
    addEventListener('pointerup', stop)
    addEventListener('pointercancel', stop)
  }

  private onKeyDown(id: string, event: KeyboardEvent): void {
    const { key, shiftKey, ctrlKey, metaKey } = event
    // These shortcuts are for the whole sheet.
    if ((ctrlKey || metaKey) && /^[fgpyz]$/i.test(key)) return
    event.stopPropagation()
    const drawn = this.drawn.get(id)
    if (drawn === undefined || event.target !== drawn.element) return
    const {
      chart: {
        at: [row, col],
        size: [width, height],
      },
      element,
    } = drawn
    const way = WAYS[key]
    if (key === 'Escape') this.grid.focus()
    else if (!this.canWrite) return
    else if (way !== undefined && shiftKey) this.resize(id, width + way[1] * SIZE_STEP, height + way[0] * SIZE_STEP)
    else if (way !== undefined) {
      const { rows, cols } = this.model
      this.move(id, [
        way[0] === 0 ? row : rows.next(row, way[0] as 1 | -1),
        way[1] === 0 ? col : cols.next(col, way[1] as 1 | -1),
      ])
      element.scrollIntoView({ block: 'nearest', inline: 'nearest' })
    } else if (key === 'Enter' || key === 'F2') this.edit(id)
    else if (key === 'Delete' || key === 'Backspace') this.remove(id)
    else if (key === 'ContextMenu' || (key === 'F10' && shiftKey)) {
      const { left, top } = element.getBoundingClientRect()
      this.openMenu(id, left + 12, top + 12)
    } else return
    event.preventDefault()
  }

  private edit(id: string): void {
    const drawn = this.drawn.get(id)
    if (drawn !== undefined && this.canWrite) this.on.edit(drawn.chart, drawn.element)
  }
}

/** The row or column whose leading edge is closest. */
function nearest(axis: Axis, pixels: number): number {
  const line = axis.lineAt(pixels)
  return pixels - axis.offset(line) > axis.size(line) / 2 ? axis.next(line, 1) : line
}
