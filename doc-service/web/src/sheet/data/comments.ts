// Highlights cells with comments.

import { review, type Subject } from '../../comments/subject'
import type { Anchor } from '../../comments/thread'
import { QUOTE_CHARS_MAX } from '../../generated/constants'
import type { CommentAnchor, Thread } from '../../generated/http'
import { h } from '../../ui/dom'
import type { Grid } from '../grid/grid'
import type { Model } from '../model'
import { cellName } from '../names'
import type { CellPosition } from '../sync/requests'

/** Adapts a spreadsheet for the comments panel. */
export class CommentedCells implements Subject {
  private readonly marks = h('div', { class: 'grid-marks note-marks', 'aria-hidden': 'true' })
  private threads: Thread[] = []

  /** `go` selects a cell by address. */
  constructor(
    private readonly grid: Grid,
    private readonly model: Model,
    private readonly goTo: (address: string) => void,
  ) {
    grid.sheet.append(this.marks)
    review.subject = this
  }

  selected(): CommentAnchor | undefined {
    const { model } = this
    const [row, col] = model.activeContent?.cell ?? model.name(model.selection.active)
    if (typeof row !== 'string' || typeof col !== 'string') return undefined
    return {
      cell: { sheet: model.view.sheet, row, col, quote: [...(model.inputText([]) ?? '')].slice(0, QUOTE_CHARS_MAX).join('') },
    }
  }

  mark(threads: Thread[]): Array<Anchor | undefined> {
    this.threads = threads
    this.draw()
    return threads.map(thread => {
      const at = this.position(thread)
      // The service has not reported a new thread yet.
      return thread.place ?? (at !== null ? { cell: cellName(at) } : thread.comments[0]?.time ? undefined : {})
    })
  }

  atCaret(): string | undefined {
    return this.threads.find(thread => String(this.position(thread)) === String(this.model.selection.active))?.id
  }

  reveal(thread: Thread): void {
    const at = this.position(thread)
    const place: Anchor = thread.place ?? {}
    const address = at === null ? place.cell : cellName(at)
    if (address !== undefined) this.goTo(address)
  }

  /** Redraws with the grid. */
  draw(): void {
    const marks = this.threads.flatMap(thread => {
      const at = this.position(thread)
      if (at === null) return []
      const box = this.grid.cellBox(at)
      if (box.width <= 0 || box.height <= 0 || this.grid.covers(at, box)) return []
      const mark = h('div', { class: 'comment-mark' })
      mark.style.transform = `translate(${box.left}px, ${box.top}px)`
      return [mark]
    })
    if (marks.length + this.marks.childElementCount > 0) this.marks.replaceChildren(...marks)
  }

  /** Returns the position of a thread's cell, if that part of the sheet is loaded. */
  private position({ anchor }: Thread): CellPosition | null {
    const cell = 'cell' in anchor ? anchor.cell : undefined
    return cell?.sheet === this.model.view.sheet ? this.model.position([cell.row, cell.col]) : null
  }
}
