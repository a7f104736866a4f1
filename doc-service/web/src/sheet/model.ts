// Client-side sheet state: visible cells, row and column sizes, and the selection.

import { SHEET_COLS_MAX, SHEET_ROWS_MAX } from '../generated/constants'
import { Axis } from './grid/axis'
import { Merges } from './grid/merges'
import { type Group, layoutGroups } from './grid/outline'
import type {
  CellRef,
  CellView,
  CollaboratorView,
  FilterView,
  Index,
  NamedRangeView,
  RuleView,
  Tab,
  ViewportData,
} from './protocol'
import { type Cell, type CellPosition, type Command, inputsOf, type Range, type Update } from './sync/requests'

/** A selection: the active cell and the opposite corner. */
export interface Selection {
  active: CellPosition
  extent: CellPosition
  /** The range that stays selected while Tab and Enter move the active cell through it. */
  within?: Selection | undefined
}

/** A cell in the grid. `isOld` is set offline, if the workbook has changed since the cell was loaded. */
export type ShownCell = CellView & { isOld?: boolean }

/** True if a cell may show the result of a formula. A spilled value has no input of its own. */
export const isCalculated = ({ text, typed, long }: Partial<CellView>): boolean =>
  typed === undefined ? long === true : typed.startsWith('=') || (typed === '' && text !== undefined)

/** First and last row, first and last column. */
export interface Rectangle {
  top: number
  bottom: number
  left: number
  right: number
}

/** A drag preview: the range to be filled, or the drop position of the dragged rows or columns. */
export interface Preview {
  filling?: [CellPosition, CellPosition]
  dropping?: { axis: 'rows' | 'cols'; to: number }
}

const NO_VIEW: ViewportData = { sheet: '', row: 0, col: 0, rows: [], cols: [], cells: [] }

/** Commands that never change cell content. */
const KEEPING = new Set<Command['do']>(['bold', 'italic', 'underline', 'strike', 'resize', 'note', 'change_chart'])

/** The rectangle between two cells. */
export function rectangle({ active, extent }: Selection): Rectangle {
  return {
    top: Math.min(active[0], extent[0]),
    bottom: Math.max(active[0], extent[0]),
    left: Math.min(active[1], extent[1]),
    right: Math.max(active[1], extent[1]),
  }
}

/** The state of one sheet. */
export class Model {
  tabs: Tab[] = []
  view = NO_VIEW
  rows = new Axis({ count: SHEET_ROWS_MAX, usual: 26, runs: [] })
  cols = new Axis({ count: SHEET_COLS_MAX, usual: 124, runs: [] })
  used: CellPosition = [0, 0]
  /** Identifies the order of all rows, columns and sheets. */
  layout: number | undefined
  people: CollaboratorView[] = []
  /** The current user's color, as collaborators see it. */
  color: string | null = null
  selection: Selection = { active: [0, 0], extent: [0, 0] }
  /** The previously selected ranges in a Ctrl+click multi-selection. */
  more: Selection[] = []
  merges = new Merges()
  rules: RuleView[] = []
  /** The cells referenced by the formula being edited. */
  referred: Array<{ cells: Selection; color: number }> = []
  /** Named ranges and formulas. */
  names: NamedRangeView[] = []
  /** Ids of the frozen rows and columns. */
  frozen: [string[], string[]] = [[], []]
  /** Row and column groups. */
  groups: Record<'rows' | 'cols', Group[]> = { rows: [], cols: [] }
  filter: FilterView | null = null
  /** Preview of the current drag. */
  preview: Preview = {}
  /** The cells that were copied or cut, while they have an outline. */
  copied: { sheet: string; cells: Selection; isCut: boolean } | undefined
  /** True if cells show their formulas instead of the results. */
  showsFormulas = false
  /** True if there are offline edits, which no formula has taken into account yet. */
  hasQueuedEdits = false
  /** The latest active cell data from the service. */
  private content: Update['content']
  /** Keyed by `row * SHEET_COLS_MAX + column`. */
  private cells = new Map<number, ShownCell>()

  /** Applies an update to cells, rows, columns and collaborators. */
  applyUpdate(update: Update): void {
    this.tabs = update.sheets ?? this.tabs
    this.names = update.names ?? this.names
    if ((update.layout_id ?? this.layout) !== this.layout) this.copied = undefined
    this.layout = update.layout_id ?? this.layout
    this.used = update.used ?? this.used
    this.people = update.people ?? this.people
    this.rules = update.rules ?? this.rules
    this.color = update.color ?? this.color
    this.content = update.content ?? this.content
    this.frozen = update.frozen ?? this.frozen
    if (update.filter !== undefined) this.filter = update.filter
    if (update.sizes !== undefined) {
      this.rows = new Axis(update.sizes.rows)
      this.cols = new Axis(update.sizes.cols)
    }
    if (update.groups !== undefined)
      this.groups = { rows: layoutGroups(update.groups[0], this.rows), cols: layoutGroups(update.groups[1], this.cols) }
    if (update.view !== undefined) {
      this.view = update.view
      this.merges = new Merges(update.view.merges)
      // If the active cell was merged, input goes to the merged range's first cell.
      this.selection = this.displayedSelection(this.selection)
      this.cells = new Map()
    }
    for (const cell of [...(update.view?.cells ?? []), ...(update.cells ?? [])]) this.put(cell)
  }

  /** Shows a cell optimistically until the service updates it. */
  put(cell: ShownCell): void {
    const key = cell.at[0] * SHEET_COLS_MAX + cell.at[1]
    if ([cell.text, cell.typed, cell.long, cell.fill, cell.borders].every(part => part === undefined)) this.cells.delete(key)
    else this.cells.set(key, cell)
  }

  /** A visible cell's displayed content. */
  cell(row: number, col: number): ShownCell | undefined {
    return this.cells.get(row * SHEET_COLS_MAX + col)
  }

  /** True if a cell shows a result that may be out of date. */
  isStale(cell: ShownCell | undefined): boolean {
    return cell !== undefined && (this.hasQueuedEdits || cell.isOld === true) && isCalculated(cell)
  }

  /** The cells that commands apply to. The active cell may be anywhere inside them. */
  get selectedCells(): Selection {
    return this.selection.within ?? this.selection
  }

  /** Selects cells. Their details have not arrived from the service yet. */
  select(selection: Selection): void {
    if (String(selection.active) !== String(this.selection.active)) this.more = []
    this.selection = this.displayedSelection(selection)
    this.content = undefined
  }

  /** The active sheet's settings, unless they are the defaults. */
  get properties(): Tab['properties'] {
    return this.tabs.find(({ id }) => id === this.view.sheet)?.properties
  }

  /** Ids of the additional selected ranges. */
  moreRanges(): Range[] {
    return this.more.map(selection => this.rangeOf(selection))
  }

  /** The active cell data from the service, unless it is stale. */
  get activeContent(): Update['content'] {
    const { content } = this
    return content?.sheet === this.view.sheet && String(content.at) === String(this.selection.active) ? content : undefined
  }

  /** The active cell's ids, or its position if it is not loaded. */
  get activeCell(): Cell {
    return this.activeContent?.cell ?? this.name(this.selection.active)
  }

  /** Drops the active cell's data unless the grid shows that cell, so that no hatched cell can be edited. */
  dropUnloadedContent(): void {
    if (!this.isLoaded(this.selection.active)) this.content = undefined
  }

  /**
   * Returns the active cell's editable text after these commands are applied, or `null` if it must be fetched
   * from the service.
   */
  inputText(unanswered: Command[]): string | null {
    if (!hasIds(this.activeCell)) return null
    const { active } = this.selection
    for (const command of unanswered.toReversed()) {
      const inputs = inputsOf(command)
      if (inputs.length === 0 && !KEEPING.has(command.do)) return null
      const input = inputs.findLast(([cell]) => String(cell) === String(this.activeCell))
      if (input !== undefined && command.sheet === this.view.sheet) return input[1]
    }
    const { text = '', typed = text, long = false } = this.cell(...active) ?? {}
    return this.isLoaded(active) && !long ? typed : (this.activeContent?.text ?? null)
  }

  /** A cell's current position, or `null` if it is out of view or deleted. */
  position(cell: CellRef): CellPosition | null {
    if (typeof cell === 'string') return null
    const { view, frozen, content } = this
    if (content !== undefined && String(content.cell) === String(cell)) return content.at
    const find = (line: Index, first: number, seen: string[], fixed: string[]): number =>
      typeof line === 'number' ? line : seen.includes(line) ? first + seen.indexOf(line) : fixed.indexOf(line)
    const at: CellPosition = [find(cell[0], view.row, view.rows, frozen[0]), find(cell[1], view.col, view.cols, frozen[1])]
    return at.includes(-1) ? null : at
  }

  /**
   * Remaps the selection after remote edits have moved its cells, using the cells' ids. Entire rows and
   * columns stay fully selected.
   */
  remapSelection([one, other]: Range): Selection {
    const follow = (cell: Cell, [row, col]: CellPosition): CellPosition => {
      const now = this.position(cell) ?? [row, col]
      return [this.isWhole('cols') ? row : now[0], this.isWhole('rows') ? col : now[1]]
    }
    return { active: follow(one, this.selection.active), extent: follow(other, this.selection.extent) }
  }

  /** The selection, expanded to fully cover merged cells. */
  selected(): Rectangle {
    return this.merges.expand(rectangle(this.selectedCells))
  }

  /** The selection, or the first cell of the merged range that contains it. */
  displayedSelection(selection: Selection): Selection {
    const {
      active,
      extent: [row, col],
    } = selection
    const range = this.merges.at(active)
    const isInside = range !== undefined && row >= range.top && row <= range.bottom && col >= range.left && col <= range.right
    return isInside ? { ...selection, active: [range.top, range.left], extent: [range.top, range.left] } : selection
  }

  /** True if a cell is in the loaded rectangle or its frozen panes. Nothing is known about any other cell. */
  isLoaded(at: CellPosition): boolean {
    return hasIds(this.name(at))
  }

  /** True if these cells are in the loaded rectangle. */
  covers({ top, bottom, left, right }: Rectangle): boolean {
    const { row, col, rows, cols } = this.view
    return row <= top && bottom < row + rows.length && col <= left && right < col + cols.length
  }

  /** A cell's ids, which are stable across concurrent row inserts. */
  name([row, col]: CellPosition): Cell {
    const { view, frozen } = this
    return [view.rows[row - view.row] ?? frozen[0][row] ?? row, view.cols[col - view.col] ?? frozen[1][col] ?? col]
  }

  /** The selected range, by id. */
  range(): Range {
    return this.rangeOf(this.selectedCells)
  }

  rangeOf({ active, extent }: Selection): Range {
    return [this.name(active), this.name(extent)]
  }

  /** True if entire rows or columns are selected. */
  isWhole(axis: 'rows' | 'cols'): boolean {
    const { top, bottom, left, right } = rectangle(this.selectedCells)
    return axis === 'rows' ? right - left + 1 === this.cols.count : bottom - top + 1 === this.rows.count
  }
}

/** True if a cell is identified by ids. The service sends them together with the cell's content. */
export function hasIds(cell: Cell): boolean {
  return cell.every(line => typeof line === 'string')
}

/** True if all cells of `part` are in `whole`. */
export function contains(whole: Rectangle, part: Rectangle): boolean {
  return whole.top <= part.top && whole.bottom >= part.bottom && whole.left <= part.left && whole.right >= part.right
}
