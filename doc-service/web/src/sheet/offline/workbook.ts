// The values that the web app can show without a connection: those that it has downloaded, overlaid with the
// more recent ones that the user has viewed. It never contains unacknowledged input, which is in the journal.

import type { Merge } from '../grid/merges'
import type { ShownCell } from '../model'
import type { CellView, Index, SheetPart, ViewportData } from '../protocol'
import type { Cell, CellPosition, Update } from '../sync/requests'

/** The fields of an update that describe the workbook, and those that describe its active sheet. */
const OF_WORKBOOK = ['sheets', 'names', 'formats', 'layout_id', 'seen', 'conflicts', 'write'] as const
const OF_SHEET = ['sizes', 'used', 'rules', 'frozen', 'groups', 'filter', 'cell_notes'] as const

/** Numbers the `seen` tokens in the order in which they arrived. */
type Version = number

/** The loaded part of a row: the columns from `left` up to `right`, and the frozen ones. */
interface StoredRow {
  id: string
  left: number
  right: number
  /** The version of the row's blank cells, and of the others unless they have their own. */
  version: Version
  cells: Record<number, CellView & { version?: Version }>
}

/** All records are keyed by position. */
interface StoredSheet {
  state: Update
  rows: Record<number, StoredRow>
  cols: Record<number, string>
  merges: Merge[]
}

/** The format of an offline copy. Earlier releases stored only the update, with the last viewport. */
export type StoredUpdate = Update & { workbook?: { sheets: Record<string, StoredSheet>; tokens: Record<Version, string> } }

/** A cell whose content is known. */
export interface KnownCell {
  ids: Cell
  cell: CellView | undefined
  version: Version
}

/** A workbook's values, all in one layout. */
export class OfflineWorkbook {
  /** The latest values of the workbook's fields. */
  readonly state: Update = {}
  private sheets: Record<string, StoredSheet> = Object.create(null)
  private tokens: Record<Version, string> = {}
  private lastVersion = 0
  /** The viewport that the service keeps up to date. It is stored only when it is needed or replaced. */
  private live: { view: ViewportData; cells: Map<string, CellView> } | undefined

  applyUpdate(update: StoredUpdate): void {
    if (update.view !== undefined) this.endViewport()
    if (update.layout_id !== undefined && update.layout_id !== this.state.layout_id) this.discardCells()
    copyFields(OF_WORKBOOK, update, this.state)
    if (update.workbook !== undefined) {
      Object.assign(this.sheets, update.workbook.sheets)
      this.tokens = update.workbook.tokens
      this.lastVersion = Math.max(0, ...Object.keys(this.tokens).map(Number))
      return
    }

    if (update.view !== undefined) this.live = { view: update.view, cells: new Map() }
    if (this.live === undefined) return
    const notes = update.view === undefined ? {} : { cell_notes: [] }
    copyFields(OF_SHEET, { ...notes, ...update }, this.sheet(this.live.view.sheet).state)
    for (const cell of [...(update.view?.cells ?? []), ...(update.cells ?? [])]) this.live.cells.set(String(cell.at), cell)
  }

  /** Stores downloaded rows. Returns false if they are from another layout. */
  addPart(part: SheetPart): boolean {
    if (part.layout_id !== this.state.layout_id) return false
    const { state } = this.sheet(part.view.sheet)
    if (part.view.sheet !== this.live?.view.sheet) copyFields(OF_SHEET, part, state)
    this.store(part.view, part.seen)
    return true
  }

  /** Stores the viewport for the last time, because the service no longer updates it. */
  endViewport(): void {
    this.storeViewport()
    this.live = undefined
  }

  /** Returns the state of a sheet apart from its cells, if any of them are known. */
  sheetState(sheet: string): Update | undefined {
    const state = this.sheets[sheet]?.state
    return state?.sizes === undefined ? undefined : { rules: [], ...state }
  }

  /** Returns the known cells in and around the middle of a rectangle. Each span ends before its second index. */
  look(id: string, [top, bottom]: [number, number], [left, right]: [number, number]): ViewportData {
    const { rows, cols, merges, state } = this.sheet(id)
    const [frozenRows = 0, frozenCols = 0] = state.frozen?.map(ids => ids.length) ?? []
    const candidates = [(top + bottom) >> 1, ...indexes(top, bottom)]
    let first = candidates.find(row => row in rows) ?? top
    while (first > top && first - 1 in rows) first--
    let end = first
    while (end < bottom && end in rows) end++

    const shown = [...indexes(0, Math.min(frozenRows, first)), ...indexes(first, end)].map(row => rows[row])
    const col = Math.max(left, ...shown.map(row => row?.left ?? right))
    const endCol = Math.min(right, ...shown.map(row => row?.right ?? left))
    const cells = shown.flatMap(row =>
      Object.values(row?.cells ?? {}).map(cell => this.shown(cell, cell.version ?? row!.version)),
    )
    return {
      sheet: id,
      row: first,
      col,
      rows: indexes(first, end).map(row => rows[row]!.id),
      cols: shown.length === 0 ? [] : indexes(col, endCol).map(at => cols[at]!),
      cells: cells.filter(({ at }) => at[1] < frozenCols || (at[1] >= col && at[1] < endCol)),
      merges,
    }
  }

  /** Returns a cell, unless its content is unknown. */
  cell(sheet: string, [row, col]: CellPosition): KnownCell | undefined {
    const { rows, cols, state } = this.sheet(sheet)
    const stored = rows[row]
    const isFrozen = col < (state.frozen?.[1].length ?? 0)
    if (stored === undefined || (!isFrozen && (col < stored.left || col >= stored.right))) return undefined
    const cell = stored.cells[col]
    return { ids: [stored.id, cols[col]!], cell, version: cell?.version ?? stored.version }
  }

  /** Returns the positions of the cells with these ids, as far as they are known. */
  positions(sheet: string, cells: Cell[]): CellPosition[] {
    const { rows, cols } = this.sheet(sheet)
    const rowOf = new Map<Index, number>(Object.entries(rows).map(([at, { id }]) => [id, Number(at)]))
    const colOf = new Map<Index, number>(Object.entries(cols).map(([at, id]) => [id, Number(at)]))
    return cells.filter(([row, col]) => rowOf.has(row) && colOf.has(col)).map(([row, col]) => [rowOf.get(row)!, colOf.get(col)!])
  }

  /** Returns the token for a command that overwrites these cells. Anything newer becomes a conflict. */
  seen(cells: KnownCell[]): string | undefined {
    return this.tokens[cells.reduce((oldest, { version }) => Math.min(oldest, version), this.lastVersion)]
  }

  /** Brings the stored cells up to date with the viewport. */
  storeViewport(): void {
    if (this.live !== undefined) this.store({ ...this.live.view, cells: [...this.live.cells.values()] }, this.state.seen ?? '')
  }

  /** Returns everything that is needed to open the workbook offline, with this cell selected. */
  toStored(sheet: string, at: CellPosition): StoredUpdate {
    this.storeViewport()
    this.discardUnusedTokens()
    const view = this.look(sheet, [Math.max(0, at[0] - 40), at[0] + 40], [Math.max(0, at[1] - 15), at[1] + 15])
    const workbook = { sheets: this.sheets, tokens: this.tokens }
    return { ...this.state, ...this.sheetState(sheet), view, select: [at, at], workbook }
  }

  /** Every edit by any user adds a token. */
  discardUnusedTokens(): void {
    const used = new Set<Version | undefined>([this.lastVersion])
    for (const row of Object.values(this.sheets).flatMap(sheet => Object.values(sheet.rows))) {
      used.add(row.version)
      for (const cell of Object.values(row.cells)) used.add(cell.version)
    }
    this.tokens = Object.fromEntries(Object.entries(this.tokens).filter(([version]) => used.has(Number(version))))
  }

  /** Positions mean nothing once rows, columns or sheets have moved. The viewport is sent again if it is affected. */
  private discardCells(): void {
    const active = this.live?.view.sheet
    const state = active === undefined ? undefined : this.sheets[active]?.state
    this.sheets = Object.create(null)
    if (active !== undefined && state !== undefined) this.sheet(active).state = state
  }

  private sheet(id: string): StoredSheet {
    this.sheets[id] ??= { state: {}, rows: {}, cols: {}, merges: [] }
    return this.sheets[id]
  }

  private shown(cell: CellView, version: Version): ShownCell {
    return this.tokens[version] === this.state.seen ? cell : { ...cell, isOld: true }
  }

  private store(view: ViewportData, seen: string): void {
    if (this.tokens[this.lastVersion] !== seen) this.tokens[++this.lastVersion] = seen
    const version = this.lastVersion
    const sheet = this.sheet(view.sheet)
    const [frozenRows = [], frozenCols = []] = sheet.state.frozen ?? []
    const [left, right] = [view.col, view.col + view.cols.length]
    Object.assign(sheet.cols, frozenCols)
    for (const [offset, id] of view.cols.entries()) sheet.cols[left + offset] = id

    // Only a viewport includes the frozen rows above it.
    const above = view.sheet === this.live?.view.sheet && view.rows === this.live.view.rows ? frozenRows : []
    const ids = new Map([...above.entries(), ...view.rows.map((id, offset) => [view.row + offset, id] as const)])
    const isIncluded = (col: number): boolean => col < frozenCols.length || (col >= left && col < right)
    for (const [row, id] of ids) {
      const old = sheet.rows[row]
      const keepsColumns = old !== undefined && old.left <= right && old.right >= left && (old.left < left || old.right > right)
      if (!keepsColumns) {
        sheet.rows[row] = { id, left, right, version, cells: {} }
        continue
      }
      old.cells = Object.fromEntries(Object.entries(old.cells).filter(([col]) => !isIncluded(Number(col))))
      old.left = Math.min(old.left, left)
      old.right = Math.max(old.right, right)
    }
    for (const cell of view.cells.filter(({ at }) => ids.has(at[0]) && isIncluded(at[1]))) {
      const row = sheet.rows[cell.at[0]]!
      row.cells[cell.at[1]] = row.version === version ? cell : { ...cell, version }
    }

    const isReplaced = ([top, first, bottom, last]: Merge): boolean =>
      (ids.has(top) || (top < view.row && bottom >= view.row)) && (first < frozenCols.length || (first < right && last >= left))
    sheet.merges = [...sheet.merges.filter(merge => !isReplaced(merge)), ...(view.merges ?? []).filter(isReplaced)]
  }
}

const indexes = (from: number, to: number): number[] => Array.from({ length: Math.max(0, to - from) }, (_, index) => from + index)

function copyFields(names: ReadonlyArray<keyof Update>, from: Update, to: Update): void {
  for (const name of names) if (from[name] !== undefined) Object.assign(to, { [name]: from[name] })
}
