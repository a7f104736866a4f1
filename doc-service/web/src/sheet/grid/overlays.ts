// Grid overlays: the local selection, labeled remote selections, handles and filter buttons.

import { h } from '../../ui/dom'
import { type Model, type Rectangle, rectangle, type Selection } from '../model'
import { type Grid, HEAD } from './grid'

/** A grid's overlays. Screen readers get the selection from the cells instead. */
export class Marks {
  /** One layer for the scrolling cells, and one per frozen pane. */
  private readonly layers: Layer[]
  readonly elements: HTMLElement[]

  constructor(grid: Grid) {
    this.layers = [
      new Layer(grid, false, false),
      new Layer(grid, false, true),
      new Layer(grid, true, false),
      new Layer(grid, true, true),
    ]
    this.elements = this.layers.map(({ element }) => element)
  }

  draw(model: Model): void {
    this.layers.forEach(layer => layer.draw(model))
  }

  /** Shows the names of the users whose selections are under the pointer. */
  readonly hover = ({ clientX: x, clientY: y, type }: PointerEvent): void => {
    for (const outline of this.layers.flatMap(layer => [...layer.others.values()])) {
      const { left, right, top, bottom } = outline.getBoundingClientRect()
      outline.classList.toggle('is-hovered', type === 'pointermove' && x >= left && x < right && y >= top && y < bottom)
    }
  }
}

/** The overlays in one pane, clipped to it. */
class Layer {
  readonly element: HTMLElement
  private readonly pane: HTMLElement
  private readonly references = h('div')
  private readonly range = h('div', { class: 'grid-area' })
  private readonly active = h('div', { class: 'grid-active' })
  private readonly handle = h('div', { class: 'grid-handle' })
  private readonly filling = h('div', { class: 'grid-filling' })
  private readonly dropping = h('div', { class: 'grid-dropping' })
  private readonly copied = h('div', { class: 'grid-copied' })
  private buttons: HTMLElement[] = []
  /** The outlines of remote selections. */
  others = new Map<string, HTMLElement>()

  constructor(
    private readonly grid: Grid,
    private readonly inRows: boolean,
    private readonly inCols: boolean,
  ) {
    this.pane = h(
      'div',
      { class: 'grid-pane' },
      this.references,
      this.range,
      this.active,
      this.handle,
      this.filling,
      this.dropping,
      this.copied,
    )
    const kind = `${inRows ? ' in-rows' : ''}${inCols ? ' in-cols' : ''}`
    this.element = h('div', { class: `grid-marks${kind}`, role: 'presentation', 'aria-hidden': 'true' }, this.pane)
  }

  draw(model: Model): void {
    const { fixed, side } = this.grid
    this.element.hidden = (this.inRows && fixed.rows === 0) || (this.inCols && fixed.cols === 0)
    if (this.element.hidden) return
    this.pane.style.left = this.inCols ? `${side}px` : ''
    this.pane.style.width = this.inCols ? `${fixed.width}px` : ''
    this.pane.style.height = this.inRows ? `${fixed.height}px` : ''
    // In frozen rows, nothing may cover the headers or frozen columns.
    const hidden = side + fixed.width + this.grid.element.scrollLeft
    this.pane.style.clipPath = this.inRows && !this.inCols ? `inset(0 0 0 ${hidden}px)` : ''
    const { selection, selectedCells, people, preview, merges, referred, copied } = model
    const whole = (selection: Selection): Rectangle => merges.expand(rectangle(selection))
    this.references.replaceChildren(
      ...referred.map(({ cells, color }) => {
        const update = h('div', { class: `grid-reference reference-${color}` })
        this.place(update, rectangle(cells))
        return update
      }),
      ...model.more.map(other => {
        const area = h('div', { class: 'grid-area' })
        this.place(area, whole(other))
        return area
      }),
    )
    const isSingle = String(selectedCells.active) === String(selectedCells.extent)
    this.place(this.range, whole(selectedCells))
    this.range.hidden = isSingle
    this.place(this.active, whole({ active: selection.active, extent: selection.active }))
    this.placeHandles(model, whole(selectedCells))
    this.copied.hidden = copied?.sheet !== model.view.sheet
    if (copied !== undefined) this.place(this.copied, whole(copied.cells))
    this.filling.hidden = preview.filling === undefined
    if (preview.filling !== undefined)
      this.place(this.filling, rectangle({ active: preview.filling[0], extent: preview.filling[1] }))
    this.placeButtons(model)
    const known = this.others
    this.others = new Map()
    people.forEach(({ name, color, range }, index) => {
      if (range === undefined) return
      const [active, extent] = range
      // A new outline briefly shows the user's name, so an outline that moves counts as new.
      const key = [index, name, color, active, extent].join()
      const update = known.get(key) ?? h('div', { class: 'grid-other' }, h('span', {}, name))
      update.style.setProperty('--person', color)
      this.place(update, whole({ active, extent }))
      this.others.set(key, update)
      if (!update.isConnected) this.pane.append(update)
    })
    for (const [key, update] of known) if (!this.others.has(key)) update.remove()
  }

  private placeHandles(model: Model, cells: Rectangle): void {
    const {
      rows,
      cols,
      preview: { dropping },
    } = model
    this.handle.hidden = model.isWhole('rows') || model.isWhole('cols')
    const { left, top, width, height } = this.boxOf(cells)
    this.handle.style.transform = `translate(${left + width - 5}px, ${top + height - 5}px)`
    this.dropping.hidden = dropping === undefined
    if (dropping === undefined) return
    const [across, down] = [this.grid.side - (this.inCols ? this.grid.side : 0), HEAD - (this.inRows ? HEAD : 0)]
    this.dropping.className = `grid-dropping of-${dropping.axis}`
    this.dropping.style.transform =
      dropping.axis === 'cols'
        ? `translateX(${across + cols.offset(dropping.to) - 2}px)`
        : `translateY(${down + rows.offset(dropping.to) - 2}px)`
  }

  private placeButtons({ filter, cols }: Model): void {
    const places =
      filter === null ? [] : Array.from({ length: filter.cols[1] - filter.cols[0] + 1 }, (_, index) => filter.cols[0] + index)
    const { left, right } = this.grid.visible()
    const seen = places.filter(col => cols.size(col) > 18 && (this.inCols || (col >= left && col <= right)))
    while (this.buttons.length > seen.length) this.buttons.pop()!.remove()
    seen.forEach((col, index) => {
      const button = this.buttons[index] ?? h('div', { class: 'filter-button' }, '▾')
      if (this.buttons[index] === undefined) {
        this.buttons.push(button)
        this.pane.prepend(button)
      }
      const { left, top, width, height } = this.boxOf({ top: filter!.row, bottom: filter!.row, left: col, right: col })
      button.classList.toggle('is-set', filter!.set.includes(col))
      button.style.transform = `translate(${left + width - 19}px, ${top + Math.max(1, (height - 20) / 2)}px)`
    })
  }

  private boxOf(cells: Rectangle): { left: number; top: number; width: number; height: number } {
    const box = this.grid.place(cells)
    return { ...box, left: box.left - (this.inCols ? this.grid.side : 0), top: box.top - (this.inRows ? HEAD : 0) }
  }

  private place(update: HTMLElement, cells: Rectangle): void {
    const { left, top, width, height } = this.boxOf(cells)
    update.style.transform = `translate(${left}px, ${top}px)`
    update.style.width = `${width}px`
    update.style.height = `${height}px`
  }
}
