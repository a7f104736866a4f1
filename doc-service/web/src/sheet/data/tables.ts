// Table actions: sort, filter, fill, and freeze, move or autofit rows and columns.

import { messages } from '../../messages'
import type { Actions } from '../../ui/controls'
import { h } from '../../ui/dom'
import { lengthOf } from '../grid/cell'
import type { Grid } from '../grid/grid'
import type { LineHandlers } from '../grid/handles'
import { Outline } from '../grid/outline'
import { type Model, rectangle } from '../model'
import type { Axis, CellView, Columns, FilterChoices, SavedFilter } from '../protocol'
import type { CellPosition, Command, FilterGesture, Operation, Range, SheetRequest, Update } from '../sync/requests'
import { promptDuplicates } from './duplicates-dialog'
import { openFilter } from './filter-popover'
import { loadFilters, saveFilters } from './saved-filters'
import { promptSort } from './sort-dialog'

interface Handlers {
  dispatch: (command: Command) => boolean
  request: (question: SheetRequest) => void
  canWrite: () => boolean
}

/** Horizontal padding in an autofitted column, in pixels. */
const FIT_SPACE = 16

/** The active sheet's tables, and the bar with the filtered row count. */
export class Tables implements LineHandlers {
  readonly bar = h('div', { class: 'filter-bar', role: 'status', hidden: true })
  /** Callback for the service's response. */
  private columns: ((columns: Columns) => void) | null = null
  private choices: ((choices: FilterChoices) => void) | null = null
  private readonly outline: Outline
  private kept: SavedFilter[]

  constructor(
    private readonly document: string,
    private readonly model: Model,
    private readonly grid: Grid,
    private readonly on: Handlers,
  ) {
    this.kept = loadFilters(document)
    this.outline = new Outline(model, grid, (change, axis, range) => this.send({ do: change, axis, range }))
  }

  /** Handles responses from the service. */
  applyUpdate({ filter, own_filters: kept, columns, choices, longest }: Update): void {
    this.kept = kept ?? this.kept
    if (kept !== undefined) saveFilters(this.document, kept)
    if (filter !== undefined) this.showBar()
    if (columns !== undefined) this.columns?.(columns)
    if (choices !== undefined) this.choices?.(choices)
    if (columns !== undefined) this.columns = null
    if (choices !== undefined) this.choices = null
    if (longest === undefined) return
    const maxWidth = (cells: CellView[]): number =>
      Math.max(0, ...cells.map(({ text = '', bold }) => lengthOf(text, bold === true, true) + FIT_SPACE))
    this.send({ do: 'fit', widths: longest.map(([col, cells]) => [this.model.name([0, col])[1], maxWidth(cells)]) })
  }

  /**
   * Resends the user's personal filters on a new connection. This must not block user input, because the
   * connection may fail again.
   */
  restore(request: Handlers['request']): void {
    for (const filter of this.kept) request({ ...filter, do: 'restore_filter' })
  }

  /** Handles a key. Returns false if it is not a row or column shortcut. */
  onKeyDown(event: KeyboardEvent): boolean {
    if (this.outline.onKeyDown(event)) return true
    const { key, altKey, shiftKey, ctrlKey, metaKey } = event
    const {
      filter,
      selection: {
        active: [row, col],
      },
    } = this.model
    const isControl = ctrlKey || metaKey
    const hasButton = filter !== null && filter.row === row && col >= filter.cols[0] && col <= filter.cols[1]
    const alone = altKey && !isControl
    // Only entire rows and columns can be moved. In a cell, these keys open the dropdown list, and users may
    // press them even if the cell has no list.
    if (alone && (key === 'ArrowUp' || key === 'ArrowDown') && this.model.isWhole('rows')) this.step('rows', key === 'ArrowUp')
    else if (alone && (key === 'ArrowLeft' || key === 'ArrowRight') && this.model.isWhole('cols'))
      this.step('cols', key === 'ArrowLeft')
    else if (alone && key === 'ArrowDown' && hasButton) this.filter(col)
    else if (isControl && shiftKey && key.toLowerCase() === 'l') this.toggleFilter()
    else return false
    return true
  }

  /** Handlers for the toolbar and the cell menu. */
  actions(): Actions {
    return {
      ...this.outline.actions(),
      sortUp: () => this.sort(false),
      sortDown: () => this.sort(true),
      sort: () => this.promptSort(),
      removeDuplicates: () => this.promptDuplicates(),
      filter: () => this.toggleFilter(),
      insertRowsBelow: () => this.insertAfter('rows'),
      insertColsRight: () => this.insertAfter('cols'),
      moveUp: () => this.step('rows', true),
      moveDown: () => this.step('rows', false),
      moveLeft: () => this.step('cols', true),
      moveRight: () => this.step('cols', false),
      freezeRows: () => this.freeze('rows'),
      freezeCols: () => this.freeze('cols'),
      unfreeze: () => this.send({ do: 'freeze', rows: 0, cols: 0 }),
      fit: () => this.fit('cols', rectangle(this.model.selection).left, rectangle(this.model.selection).right),
    }
  }

  fill(into: [CellPosition, CellPosition], copies: boolean): void {
    this.send({ do: 'autofill', from: this.whole(), range: [this.model.name(into[0]), this.model.name(into[1])], repeat: copies })
  }

  fillDown(): void {
    this.send({ do: 'autofill_down', from: this.whole() })
  }

  move(axis: Axis, to: number): void {
    const cell = this.model.name(axis === 'rows' ? [to, 0] : [0, to])
    this.send({ do: 'move', range: this.model.range(), axis, before: [cell, cell] })
  }

  filter(col: number): void {
    const { filter, view } = this.model
    if (filter === null) return
    const line = this.model.name([0, col])[1]
    const header = this.model.name([filter.row, col])
    this.choices = choices => {
      const box = this.grid.box({ top: filter.row, bottom: filter.row, left: col, right: col })
      const place = this.grid.sheet.getBoundingClientRect()
      const at = { left: place.left + box.left, bottom: place.top + box.top + box.height }
      openFilter(
        at,
        choices,
        this.on.canWrite(),
        () => this.grid.focus(),
        descending =>
          this.send({ do: 'sort', range: [header, header], by: [{ column: { index: line }, descending }], header: true }),
        (condition, everybody) => {
          this.change({ do: 'filter_column', sheet: view.sheet, col: line, condition, everybody })
        },
      )
    }
    this.on.request({ do: 'table', sheet: view.sheet, what: 'choices', col: line })
  }

  fit(axis: Axis, at: number, last = at): void {
    const { sheet } = this.model.view
    const cell = this.model.name(axis === 'rows' ? [at, 0] : [0, at])
    if (axis === 'rows') {
      this.on.dispatch({ do: 'resize', sheet, range: [cell, cell], axis, pixels: 26 })
      return
    }
    this.on.request({ do: 'table', sheet, what: 'longest', col: cell[1], last: this.model.name([0, last])[1] })
  }

  /** The selection, expanded to fully cover merged cells. */
  private whole(): Range {
    const { top, bottom, left, right } = this.model.selected()
    return [this.model.name([top, left]), this.model.name([bottom, right])]
  }

  private insertAfter(axis: Axis): void {
    this.send({ do: 'insert_after', range: this.model.range(), axis })
  }

  private step(axis: Axis, back: boolean): void {
    this.send({ do: 'step', range: this.model.range(), axis, back })
  }

  private freeze(axis: Axis): void {
    const { bottom, right } = rectangle(this.model.selection)
    this.send(axis === 'rows' ? { do: 'freeze', rows: bottom + 1 } : { do: 'freeze', cols: right + 1 })
  }

  sort(descending: boolean): void {
    this.send({ do: 'quick_sort', range: this.model.range(), descending })
  }

  private promptSort(): void {
    const [range, { active }] = [this.model.range(), this.model.selection]
    this.columns = columns =>
      promptSort(columns, active[1], (keys, header) => {
        const by = keys.map(({ col, down }) => ({ column: { index: this.model.name([0, col])[1] }, descending: down }))
        this.send({ do: 'sort', range, by, header })
      })
    this.on.request({ do: 'table', sheet: this.model.view.sheet, what: 'columns', range })
  }

  private promptDuplicates(): void {
    const [range, { sheet }] = [this.model.range(), this.model.view]
    this.columns = columns => {
      // Ids stay valid if another user inserts a column while the dialog is open.
      const ids = columns.names.map((_, index) => this.model.name([0, columns.col + index])[1])
      promptDuplicates(columns, (chosen, header) => {
        // A wide table may have more columns than are listed.
        const compared = chosen.includes(false) ? ids.filter((_, index) => chosen[index]) : []
        this.on.dispatch({ do: 'remove_duplicates', sheet, range, columns: compared.map(index => ({ index })), header })
      })
    }
    this.on.request({ do: 'table', sheet, what: 'columns', range })
  }

  toggleFilter(): void {
    this.change({ do: 'toggle_filter', sheet: this.model.view.sheet, range: this.model.range() })
  }

  private send(operation: Operation): void {
    this.on.dispatch({ ...operation, sheet: this.model.view.sheet })
  }

  /** Changes the shared filter, or the user's personal filter if they have read-only access. */
  private change(command: FilterGesture): void {
    if (this.on.canWrite()) this.on.dispatch(command)
    else this.on.request(command)
  }

  /** Shows the filtered row count. One click shows all rows. */
  private showBar(): void {
    const {
      filter,
      view: { sheet },
    } = this.model
    this.bar.hidden = filter === null || (filter.set.length === 0 && filter.shown === filter.all)
    if (filter === null || this.bar.hidden) return
    const button = (label: string, gesture: 'reapply_filter' | 'show_all'): HTMLElement =>
      // The button disappears, so return focus to the grid.
      h(
        'button',
        {
          type: 'button',
          class: 'plain',
          onclick: () => {
            this.change({ do: gesture, sheet })
            this.grid.focus()
          },
        },
        label,
      )
    const { tables } = messages
    this.bar.replaceChildren(
      h('span', {}, tables.rowsShown(filter.shown, filter.all), ' · ', filter.own ? tables.onlyYou : tables.everybody),
      button(tables.again, 'reapply_filter'),
      button(tables.showAll, 'show_all'),
    )
  }
}
