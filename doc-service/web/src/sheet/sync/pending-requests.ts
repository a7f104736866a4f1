// Waits for the service's responses, buffering user input whose meaning depends on them.

import { messages } from '../../messages'
import { dropHeld, heldText, hold } from '../../ui/type-ahead'
import type { Command, SheetRequest, Update } from './requests'

/** Delay before showing a waiting notice, in milliseconds. */
const NOTICE_DELAY_MS = 1_000

/** Commands that affect keyboard navigation or the names available to formulas. */
const MOVING = new Set<Command['do']>([
  'insert',
  'delete',
  'hide',
  'show',
  'merge',
  'unmerge',
  'sort',
  'quick_sort',
  'remove_duplicates',
  'toggle_filter',
  'filter_column',
  'reapply_filter',
  'show_all',
  'autofill',
  'autofill_down',
  'auto_sum',
  'type_into',
  'resolve_conflicts',
  'insert_after',
  'move',
  'step',
  'freeze',
  'group',
  'ungroup',
  'collapse',
  'expand',
  'fit',
  'undo',
  'redo',
  'add_sheet',
  'duplicate_sheet',
  'move_sheet',
  'delete_sheet',
  'rename_sheet',
  'name_cells',
  'define_name',
  'make_table',
  'insert_chart',
  'insert_pivot_table',
  'resolve_conflicts',
])

/** True if input must wait for the outcome of a command. */
export const isMoving = (command: Command): boolean => MOVING.has(command.do)

interface Page {
  isOpen: () => boolean
  request: (question: SheetRequest) => void
  notify: (text: string) => void
  /** Dismisses a notice if it is still shown. */
  dismissNotice: (text: string) => void
}

/** A page's pending requests. */
export class PendingRequests {
  private marks = 0
  private waiting: Array<{ mark: number; resolve: (isAnswered: boolean) => void }> = []

  constructor(private readonly page: Page) {}

  /** True until the awaited result is displayed. */
  get isWaiting(): boolean {
    return this.waiting.length > 0
  }

  /** Waits until the results of all sent requests and commands are displayed. Returns false if offline. */
  async all(): Promise<boolean> {
    if (!this.page.isOpen()) return false
    const mark = ++this.marks
    this.page.request({ do: 'sync', mark })
    const timer = setTimeout(() => this.page.notify(messages.grid.waiting), NOTICE_DELAY_MS)
    const isAnswered = await new Promise<boolean>(resolve => this.waiting.push({ mark, resolve }))
    clearTimeout(timer)
    this.page.dismissNotice(messages.grid.waiting)
    return isAnswered
  }

  /**
   * Buffers input until all pending results are displayed. `first` runs before the buffered input is
   * replayed, or immediately if offline. `typed` is the input that `first` handles, if any.
   */
  wait(first?: () => void, typed = ''): void {
    if (!this.page.isOpen()) return first?.()
    const release = hold()
    void this.all().then(isAnswered => {
      if (isAnswered) return release(first)
      // The target cells of these keystrokes are now unknown.
      const lost = heldText(typed)
      if (lost !== '') this.page.notify(`${messages.grid.lost} ${messages.grid.youTyped(lost)}`)
      dropHeld()
      release()
    })
  }

  receive({ synced = 0 }: Update): void {
    this.waiting.filter(({ mark }) => mark <= synced).forEach(({ resolve }) => resolve(true))
    this.waiting = this.waiting.filter(({ mark }) => mark > synced)
  }

  /** Handles a closed connection. */
  onClose(): void {
    this.waiting.splice(0).forEach(({ resolve }) => resolve(false))
  }
}
