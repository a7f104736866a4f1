// Downloads a workbook's values in the background, one part at a time, and again after it has changed.

import type { SheetPart } from '../protocol'
import type { SheetRequest, Update } from '../sync/requests'
import type { OfflineWorkbook } from './workbook'

/** A download ends after this many cells that are not blank, or this many characters of JSON. */
const OFFLINE_CELLS_MAX = 100_000
const OFFLINE_CHARS_MAX = 8_000_000

/** The pause between two parts, so that the user's own requests are never far behind. */
const PART_PAUSE_MS = 30

/** The pause before a download when cells are missing, and before a part whose formulas were not calculated. */
const RETRY_PAUSE_MS = 1_000

/** Changed values are downloaded after this pause, or after this multiple of the last download's duration. */
const REFRESH_PAUSE_MS = 5_000
const REFRESH_PAUSE_FACTOR = 20

/** The service does not report edits on other sheets by itself. */
const POLL_MS = 60_000

interface Page {
  request: (request: SheetRequest) => void
  activeSheet: () => string
  /** Called when a download has ended. */
  onEnd: () => void
}

interface Progress {
  /** The sheets that remain, starting with the current one. */
  sheets: string[]
  row: number
  cells: number
  chars: number
  began: number
  /** The workbook's token when the download began. */
  seen: string | undefined
}

export class Downloader {
  private progress: Progress | undefined
  private timer: ReturnType<typeof setTimeout> | undefined
  /** When the next download is due, on the clock of `performance.now`. */
  private dueAt = Infinity
  private lastDuration = 0

  constructor(
    private readonly workbook: OfflineWorkbook,
    private readonly page: Page,
  ) {}

  /** Call this after the workbook has applied the update. Every connection starts with a layout. */
  applyUpdate({ layout_id: layout, seen, download }: Update): void {
    if (layout !== undefined) {
      this.progress = undefined
      this.schedule(RETRY_PAUSE_MS)
    } else if (download !== undefined) {
      this.receive(download)
    } else if (seen !== undefined && this.progress === undefined) {
      this.scheduleRefresh()
    }
  }

  stop(): void {
    clearTimeout(this.timer)
    this.progress = undefined
    this.dueAt = Infinity
  }

  private scheduleRefresh(): void {
    this.schedule(Math.max(REFRESH_PAUSE_MS, REFRESH_PAUSE_FACTOR * this.lastDuration))
  }

  /** Starts a download after a pause, unless one is due earlier. */
  private schedule(pause: number): void {
    if (this.dueAt <= performance.now() + pause) return
    this.dueAt = performance.now() + pause
    this.after(pause, () => this.begin())
  }

  private after(pause: number, run: () => void): void {
    clearTimeout(this.timer)
    this.timer = setTimeout(run, pause)
  }

  private begin(): void {
    const { sheets = [], seen } = this.workbook.state
    const active = this.page.activeSheet()
    const others = sheets.filter(({ id, properties }) => id !== active && !properties?.hidden).map(({ id }) => id)
    this.dueAt = Infinity
    this.progress = { sheets: [active, ...others], row: 0, cells: 0, chars: 0, began: performance.now(), seen }
    this.requestPart()
  }

  private requestPart(): void {
    if (this.progress !== undefined)
      this.page.request({ do: 'download', sheet: this.progress.sheets[0]!, row: this.progress.row })
  }

  private receive(part: SheetPart): void {
    const { progress } = this
    if (progress === undefined) return this.poll()
    if (part.view.sheet !== progress.sheets[0] || part.view.row > progress.row) return
    if (!part.is_calculated || !this.workbook.addPart(part)) return this.after(RETRY_PAUSE_MS, () => this.requestPart())

    progress.cells += part.view.cells.length
    progress.chars += JSON.stringify(part).length
    progress.row = part.next ?? 0
    if (part.next === undefined) progress.sheets.shift()
    if (progress.sheets.length > 0 && progress.cells < OFFLINE_CELLS_MAX && progress.chars < OFFLINE_CHARS_MAX)
      return this.after(PART_PAUSE_MS, () => this.requestPart())

    this.progress = undefined
    this.lastDuration = performance.now() - progress.began
    this.workbook.discardUnusedTokens()
    this.page.onEnd()
    if (progress.seen === this.workbook.state.seen) this.poll()
    else this.scheduleRefresh()
  }

  /** Any reply has the latest token. */
  private poll(): void {
    if (this.dueAt !== Infinity) return
    this.after(POLL_MS, () => {
      this.page.request({ do: 'sync', mark: 0 })
      this.poll()
    })
  }
}
