// Decides which cells to load. The web app holds only one rectangle of one sheet, plus its frozen panes.

import type { Grid } from '../grid/grid'
import { contains, type Model, type Rectangle } from '../model'
import type { SheetRequest, Update } from './requests'

/** Rows and columns to prefetch beyond the viewport. */
const MARGIN = { rows: 40, cols: 8 }

/** Requests the cells in and around the viewport. */
export class CellLoader {
  private requested: Rectangle | null = null
  /** The sheet that was shown before the connection was lost. */
  private awaited: string | null = null

  constructor(
    private readonly model: Model,
    private readonly grid: Grid,
    private readonly request: (request: SheetRequest) => void,
  ) {}

  /** Requests the visible cells plus a margin, unless they are already loaded or requested. */
  load(): void {
    const visible = this.grid.visible()
    const isRequested = this.requested !== null && contains(this.requested, visible)
    if (!isRequested && !this.model.covers(visible)) this.reload()
  }

  /** Requests the visible cells plus a margin, even if they are loaded. */
  reload(): void {
    const { view, rows, cols } = this.model
    if (view.sheet === '') return
    const visible = this.grid.visible()
    const around = {
      top: Math.max(0, visible.top - MARGIN.rows),
      bottom: Math.min(rows.count, visible.bottom + 1 + MARGIN.rows),
      left: Math.max(0, visible.left - MARGIN.cols),
      right: Math.min(cols.count, visible.right + 1 + MARGIN.cols),
    }
    this.requested = { ...around, bottom: around.bottom - 1, right: around.right - 1 }
    this.request({ do: 'look', sheet: view.sheet, rows: [around.top, around.bottom], cols: [around.left, around.right] })
  }

  /** Forgets the last request, because it was for another sheet. */
  reset(): void {
    this.requested = null
  }

  /** Returns to the active sheet on a new connection. The service always starts on the first sheet. */
  resume(): void {
    const { sheet } = this.model.view
    if (sheet === '') return
    this.awaited = sheet
    this.reload()
  }

  /** After a reconnect, ignores data for other sheets until the previously active sheet arrives. */
  withoutOtherSheets(update: Update): Update {
    if (this.awaited === null) return update
    if (update.sheets?.some(({ id, properties }) => id === this.awaited && !properties?.hidden) === false) this.awaited = null
    if (update.view?.sheet === this.awaited) this.awaited = null
    if (this.awaited === null) return update
    const {
      view: _1,
      sizes: _2,
      used: _3,
      cells: _4,
      charts: _5,
      cell_notes: _6,
      rules: _7,
      frozen: _8,
      filter: _9,
      groups: _10,
      ...rest
    } = update
    return rest
  }
}
