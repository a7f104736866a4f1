// A spreadsheet without a connection (`docs/decisions/offline-web-app.md`). Nothing here interprets input or
// calculates: edits are queued as text for cells, and shown as such until the service has run them.
//
// - `workbook.ts`: the stored values. `download.ts`: keeps them up to date. `tsv.ts`: the clipboard format.

import { messages } from '../../messages'
import type { OpenCopy } from '../../offline/copies'
import { isCalculated, type Model, type Rectangle, rectangle } from '../model'
import type { CellView } from '../protocol'
import type { SheetConnection } from '../sync/connection'
import { type Cell, type CellPosition, type Command, inputsOf, type SheetRequest, type Update } from '../sync/requests'
import { Downloader } from './download'
import { parseTsv, toTsv } from './tsv'
import { type KnownCell, OfflineWorkbook } from './workbook'

/** The maximum number of cells that one offline action can change or copy, and the maximum length of their text. */
const ACTION_CELLS_MAX = 10_000
const ACTION_CHARS_MAX = 1_000_000

interface Page {
  model: Model
  connection: () => SheetConnection
  /** Shows an update that did not come from the service, with the queued input on top. */
  show: (update: Update) => void
  /** Requests the visible cells. */
  reload: () => void
  notify: (text: string) => void
}

/** Copied cells. */
export interface CopiedValues {
  /** The displayed values, as tab-separated text. */
  text: string
  /** The input for each cell, unless some are results of formulas, whose exact values only the service has. */
  inputs: string[][] | undefined
}

/** Stands in for the service while there is no connection. */
export class OfflineSheet {
  private readonly workbook = new OfflineWorkbook()
  private readonly downloader: Downloader
  /** The queued commands that the user has undone, latest last. */
  private undone: Command[] = []

  constructor(
    private readonly copy: OpenCopy,
    private readonly page: Page,
  ) {
    this.downloader = new Downloader(this.workbook, {
      request: request => page.connection().request(request),
      activeSheet: () => page.model.view.sheet,
      onEnd: () => this.saveCopy(),
    })
  }

  /** Records an update from the service, or from the offline copy. */
  applyUpdate(update: Update): void {
    this.workbook.applyUpdate(update)
    if (!this.page.connection().isOpen) return
    this.undone = []
    this.downloader.applyUpdate(update)
    if (update.view ?? update.cells ?? update.seen) this.saveCopy()
  }

  onDisconnect(): void {
    this.downloader.stop()
    this.workbook.endViewport()
  }

  /** Answers a request for cells. Returns false for any other request, or if the sheet is not stored. */
  answer(request: SheetRequest): boolean {
    const state = request.do === 'look' ? this.workbook.sheetState(request.sheet) : undefined
    if (request.do !== 'look' || state === undefined) return false
    const view = this.workbook.look(request.sheet, request.rows, request.cols)
    const history = { undo: this.page.connection().canRetract, redo: this.undone.length > 0 }
    const sheet = request.sheet === this.page.model.view.sheet ? { cell_notes: state.cell_notes ?? [] } : { ...state, charts: [] }
    this.page.show({ ...sheet, ...history, view })
    return true
  }

  /** Queues a command on the selected cells. Returns false, and tells the user, if it needs a connection. */
  dispatch(command: Command, copied?: CopiedValues): boolean {
    const isTaken = command.do === 'undo' ? this.undo() : command.do === 'redo' ? this.redo() : this.queue(command, copied)
    if (isTaken) this.page.reload()
    else this.page.notify(messages.grid.notOffline)
    return isTaken
  }

  /** Returns the token that identifies the stored value of a cell on the active sheet. */
  seen(at: CellPosition): string | undefined {
    const known = this.workbook.cell(this.page.model.view.sheet, at)
    return known && this.workbook.seen([known])
  }

  /** Returns a cell of the active sheet in the form that `completeEntry` expects. */
  entry(at: CellPosition): string | undefined {
    const { model } = this.page
    const cell = model.isLoaded(at) ? model.cell(...at) : this.workbook.cell(model.view.sheet, at)?.cell
    if (cell?.text === undefined || cell.text === '') return undefined
    return cell.typed === undefined && !cell.long && !cell.number && !/^(TRUE|FALSE)$/.test(cell.text) ? cell.text : ''
  }

  /** Returns the selected cells' values, if they are all known. */
  copyValues(): CopiedValues | undefined {
    const { model } = this.page
    this.workbook.storeViewport()
    const rows = this.known(this.trimmed(model.selected()))
    if (rows === undefined) return undefined
    const queued = this.queuedByCell()
    const current = ({ ids, cell }: KnownCell): Partial<CellView> =>
      queued.has(String(ids)) ? { text: queued.get(String(ids))! } : (cell ?? {})
    const cells = rows.map(row => row.map(current))
    return {
      text: toTsv(cells.map(row => row.map(({ text = '' }) => text))),
      inputs: cells.flat().some(isCalculated) ? undefined : cells.map(row => row.map(({ text = '', typed = text }) => typed)),
    }
  }

  private undo(): boolean {
    const command = this.page.connection().retract()
    if (command !== undefined) this.undone.push(command)
    return command !== undefined
  }

  private redo(): boolean {
    const command = this.undone.pop()
    return command !== undefined && this.page.connection().dispatch(command)
  }

  private queue(command: Command, copied: CopiedValues | undefined): boolean {
    const entered = ['clear', 'paste', 'type_into'].includes(command.do) ? this.asEnteredCells(command, copied) : command
    if (entered === undefined) return false
    const isNeedless = entered.do === 'enter_cells' && entered.cells.length === 0
    if (!isNeedless && !this.page.connection().dispatch(entered)) return false
    this.undone = []
    return true
  }

  /** A range could take in rows that others add meanwhile, so each cell is named instead. */
  private asEnteredCells(command: Command, copied: CopiedValues | undefined): Command | undefined {
    const { model } = this.page
    let inputs: Array<[KnownCell, string]> | undefined
    if (command.do === 'clear') {
      const selection = [model.selectedCells, ...model.more].find(it => String(model.rangeOf(it)) === String(command.range))
      const cells = selection && this.known(this.trimmed(model.merges.expand(rectangle(selection))))
      inputs = cells?.flat().map(known => [known, ''])
    } else if (command.do === 'type_into') {
      inputs = this.tile([[command.text]])
    } else if (command.do === 'paste' && (command.mode === 'all' || command.mode === 'values')) {
      const values = copied === undefined ? parseTsv(command.text) : copied.inputs
      inputs = values && this.tile(values)
    }
    if (inputs === undefined || inputs.some(([, text]) => text.trimStart().startsWith('='))) return undefined
    if (inputs.reduce((sum, [, text]) => sum + text.length, 0) > ACTION_CHARS_MAX) return undefined

    const queued = this.queuedByCell()
    const isFilled = ({ ids, cell }: KnownCell): boolean =>
      Boolean(queued.get(String(ids)) ?? cell?.typed ?? cell?.text ?? cell?.long)
    const changes = inputs.filter(([known, text]) => text !== '' || isFilled(known))
    const cells = changes.map(([{ ids }, text]): [Cell, string] => [ids, text])
    return { do: 'enter_cells', sheet: model.view.sheet, cells, seen: this.workbook.seen(changes.map(([known]) => known)) }
  }

  /** Places values at the selection, and repeats them if they fill it exactly. */
  private tile(values: string[][]): Array<[KnownCell, string]> | undefined {
    const { model } = this.page
    const { top, bottom, left, right } = model.selected()
    const [height, width] = [values.length, values.reduce((most, row) => Math.max(most, row.length), 1)]
    const repeats = (bottom - top + 1) % height === 0 && (right - left + 1) % width === 0
    const target = { top, left, bottom: repeats ? bottom : top + height - 1, right: repeats ? right : left + width - 1 }
    const rows = this.known(target)
    // The service has rules for merged cells and filtered rows.
    if (rows?.length !== target.bottom - top + 1 || model.merges.intersecting(target).length > 0) return undefined
    return rows.flatMap((cells, row) =>
      cells.map((known, col): [KnownCell, string] => [known, values[row % height]![col % width] ?? '']),
    )
  }

  /** Cuts entire rows and columns off after the last cell that may have content. */
  private trimmed(cells: Rectangle): Rectangle {
    const { model } = this.page
    if (cells.bottom < model.rows.count - 1 && cells.right < model.cols.count - 1) return cells
    const queued = this.workbook.positions(
      model.view.sheet,
      this.queued().map(([cell]) => cell),
    )
    const last = (axis: 0 | 1): number => queued.reduce((most, at) => Math.max(most, at[axis]), model.used[axis] - 1)
    return {
      ...cells,
      bottom: Math.max(cells.top, Math.min(cells.bottom, last(0))),
      right: Math.max(cells.left, Math.min(cells.right, last(1))),
    }
  }

  /** Returns the rows of a rectangle without those that a filter hides, unless any of their cells is unknown. */
  private known({ top, bottom, left, right }: Rectangle): KnownCell[][] | undefined {
    const { view, rows, filter } = this.page.model
    if ((bottom - top + 1) * (right - left + 1) > ACTION_CELLS_MAX) return undefined
    const known: KnownCell[][] = []
    for (let row = top; row <= bottom; row++) {
      if (filter !== null && filter.set.length > 0 && rows.size(row) === 0) continue
      const cells = Array.from({ length: right - left + 1 }, (_, offset) => this.workbook.cell(view.sheet, [row, left + offset]))
      if (cells.includes(undefined)) return undefined
      known.push(cells as KnownCell[])
    }
    return known
  }

  /** Returns the queued input for the active sheet, oldest first. */
  private queued(): Array<[Cell, string]> {
    const { pendingCommands } = this.page.connection()
    return pendingCommands.filter(({ sheet }) => sheet === this.page.model.view.sheet).flatMap(inputsOf)
  }

  private queuedByCell(): Map<string, string> {
    return new Map(this.queued().map(([cell, text]) => [String(cell), text]))
  }

  private saveCopy(): void {
    const { model } = this.page
    if (model.view.sheet === '') return
    this.copy.onChange(() => {
      const { view, selection } = model
      const at: CellPosition = model.isLoaded(selection.active)
        ? selection.active
        : [view.row + (view.rows.length >> 1), view.col]
      return new TextEncoder().encode(JSON.stringify(this.workbook.toStored(view.sheet, at)))
    })
  }
}
