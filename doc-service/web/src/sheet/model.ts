// What the page knows of a sheet: the visible cells, the sizes of lines, the selection.

import { SHEET_COLS_MAX, SHEET_ROWS_MAX } from '../generated/constants'
import { Axis } from './grid/axis'
import { Merges } from './grid/merges'
import { type Group, placed } from './grid/outline'
import type { CellRef, Index, ShownCell, ShownFilter, ShownName, ShownPerson, ShownRule, Tab, View } from './protocol'
import type { At, Cell, Command, Range, Update } from './sync/requests'

/** Selected cells: the active one, and the opposite corner. */
export interface Selection {
  active: At
  extent: At
}

/** First and last row, first and last column. */
export interface Rectangle {
  top: number
  bottom: number
  left: number
  right: number
}

/** Cells that will be filled, or the row or column before which others will go. */
export interface Preview {
  filling?: [At, At]
  dropping?: { axis: 'rows' | 'cols'; to: number }
}

const NO_VIEW: View = { sheet: '', row: 0, col: 0, rows: [], cols: [], cells: [] }

/** Commands that leave the content of all cells as it is. */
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
  used: At = [0, 0]
  /** Names the order of all rows, columns and sheets. */
  layout: number | undefined
  people: ShownPerson[] = []
  /** The colour of the person at this page, as the others see it. */
  color: string | null = null
  selection: Selection = { active: [0, 0], extent: [0, 0] }
  /** The ranges that were selected with Ctrl before it. */
  more: Selection[] = []
  merges = new Merges()
  rules: ShownRule[] = []
  /** The cells to which the open formula refers. */
  referred: Array<{ cells: Selection; color: number }> = []
  /** Names for cells and formulas. */
  names: ShownName[] = []
  /** Ids of the frozen rows and columns. */
  frozen: [string[], string[]] = [[], []]
  /** Groups of rows and columns. */
  groups: Record<'rows' | 'cols', Group[]> = { rows: [], cols: [] }
  filter: ShownFilter | null = null
  /** What a drag is about to do. */
  preview: Preview = {}
  /** What the service last said about the active cell. */
  private content: Update['content']
  /** Keyed by `row * SHEET_COLS_MAX + column`. */
  private cells = new Map<number, ShownCell>()

  /** Takes the news about cells, lines and people. */
  take(update: Update): void {
    this.tabs = update.sheets ?? this.tabs
    this.names = update.names ?? this.names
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
      this.groups = { rows: placed(update.groups[0], this.rows), cols: placed(update.groups[1], this.cols) }
    if (update.view !== undefined) {
      this.view = update.view
      this.merges = new Merges(update.view.merges)
      // If the active cell was merged with others, the next text goes into the first one.
      this.selection = this.shown(this.selection)
      this.cells = new Map()
    }
    for (const cell of [...(update.view?.cells ?? []), ...(update.cells ?? [])]) this.put(cell)
  }

  /** Shows a cell until the service says what it shows. */
  put(cell: ShownCell): void {
    const key = cell.at[0] * SHEET_COLS_MAX + cell.at[1]
    if ([cell.text, cell.typed, cell.long, cell.fill, cell.borders].every(part => part === undefined)) this.cells.delete(key)
    else this.cells.set(key, cell)
  }

  /** What a visible cell shows. */
  cell(row: number, col: number): ShownCell | undefined {
    return this.cells.get(row * SHEET_COLS_MAX + col)
  }

  /** Selects cells. The service has not told about them yet. */
  select(selection: Selection): void {
    if (String(selection.active) !== String(this.selection.active)) this.more = []
    this.selection = this.shown(selection)
    this.content = undefined
  }

  /** The settings of the shown sheet, unless they are the usual ones. */
  get properties(): Tab['properties'] {
    return this.tabs.find(({ id }) => id === this.view.sheet)?.properties
  }

  /** The names of the ranges that are selected beside the last one. */
  moreRanges(): Range[] {
    return this.more.map(({ active, extent }) => [this.name(active), this.name(extent)])
  }

  /** What the service said about the active cell, if it is still that one. */
  get known(): Update['content'] {
    const { content } = this
    return content?.sheet === this.view.sheet && String(content.at) === String(this.selection.active) ? content : undefined
  }

  /** The content of the active cell as it is typed, after some commands. `null` if only the service knows it. */
  typed(unanswered: Command[]): string | null {
    const { active } = this.selection
    for (const command of unanswered.toReversed()) {
      if (command.do !== 'type' && !KEEPING.has(command.do)) return null
      if (command.do === 'type' && command.sheet === this.view.sheet && String(this.position(command.at)) === String(active))
        return command.text
    }
    const { text = '', typed = text, long = false } = this.cell(...active) ?? {}
    const isSeen = this.name(active).every(line => typeof line === 'string')
    return isSeen && !long ? typed : (this.known?.text ?? null)
  }

  /** The current position of a cell. `null` if it is out of view, or gone. */
  position(cell: CellRef): At | null {
    if (typeof cell === 'string') return null
    const { view, frozen, content } = this
    if (content !== undefined && String(content.cell) === String(cell)) return content.at
    const find = (line: Index, first: number, seen: string[], fixed: string[]): number =>
      typeof line === 'number' ? line : seen.includes(line) ? first + seen.indexOf(line) : fixed.indexOf(line)
    const at: At = [find(cell[0], view.row, view.rows, frozen[0]), find(cell[1], view.col, view.cols, frozen[1])]
    return at.includes(-1) ? null : at
  }

  /** The selection after others have moved its cells, which had these ids. Whole rows and columns stay whole. */
  followed([one, other]: Range): Selection {
    const follow = (cell: Cell, [row, col]: At): At => {
      const now = this.position(cell) ?? [row, col]
      return [this.isWhole('cols') ? row : now[0], this.isWhole('rows') ? col : now[1]]
    }
    return { active: follow(one, this.selection.active), extent: follow(other, this.selection.extent) }
  }

  /** The selected cells. No merged cell is among them only in part. */
  selected(): Rectangle {
    return this.merges.around(rectangle(this.selection))
  }

  /** The selection. If it is inside a merged range, the first cell of that stands for it. */
  shown(selection: Selection): Selection {
    const {
      active,
      extent: [row, col],
    } = selection
    const range = this.merges.at(active)
    const isInside = range !== undefined && row >= range.top && row <= range.bottom && col >= range.left && col <= range.right
    return isInside ? { active: [range.top, range.left], extent: [range.top, range.left] } : selection
  }

  /** True if the service has told about these cells. */
  covers({ top, bottom, left, right }: Rectangle): boolean {
    const { row, col, rows, cols } = this.view
    return row <= top && bottom < row + rows.length && col <= left && right < col + cols.length
  }

  /** The ids of a cell, so that a row that somebody inserts meanwhile does no harm. */
  name([row, col]: At): Cell {
    const { view, frozen } = this
    return [view.rows[row - view.row] ?? frozen[0][row] ?? row, view.cols[col - view.col] ?? frozen[1][col] ?? col]
  }

  /** The selected cells by their ids. */
  range(): Range {
    return [this.name(this.selection.active), this.name(this.selection.extent)]
  }

  /** The same for whole rows or columns. */
  isWhole(axis: 'rows' | 'cols'): boolean {
    const { top, bottom, left, right } = rectangle(this.selection)
    return axis === 'rows' ? right - left + 1 === this.cols.count : bottom - top + 1 === this.rows.count
  }
}

/** True if all cells of `part` are in `whole`. */
export function holds(whole: Rectangle, part: Rectangle): boolean {
  return whole.top <= part.top && whole.bottom >= part.bottom && whole.left <= part.left && whole.right >= part.right
}
