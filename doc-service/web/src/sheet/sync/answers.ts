// Waits for the answers of the service. What the person does meanwhile is held, if its meaning depends on them.

import { messages } from '../../messages'
import { dropHeld, heldText, hold } from '../../ui/type-ahead'
import type { Command, Question, Update } from './requests'

/** Time after which the person is told that the page waits, milliseconds. */
const TELL_AFTER_MS = 1_000

/** Commands after which the keys lead to other cells than before, or formulas know other names. */
const MOVING = new Set<Command['do']>([
  'insert',
  'delete',
  'hide',
  'show',
  'merge',
  'unmerge',
  'table',
  'undo',
  'redo',
  'add_sheet',
  'delete_sheet',
  'rename_sheet',
  'name_cells',
  'define_name',
  'make_table',
  'insert_chart',
  'resolve_conflicts',
])

/** True if input must wait for the outcome of a command. */
export const isMoving = (command: Command): boolean => MOVING.has(command.do)

interface Page {
  isOpen: () => boolean
  ask: (question: Question) => void
  say: (text: string) => void
  /** Takes back a sentence, if it is still shown. */
  unsay: (text: string) => void
}

/** The open questions of one page. */
export class Answers {
  private marks = 0
  private waiting: Array<{ mark: number; resolve: (isAnswered: boolean) => void }> = []

  constructor(private readonly page: Page) {}

  /** True until the page shows the outcome of what it waits for. */
  get isWaiting(): boolean {
    return this.waiting.length > 0
  }

  /** Waits until the page shows the outcome of all that it has sent. Returns false without a connection. */
  async all(): Promise<boolean> {
    if (!this.page.isOpen()) return false
    const mark = ++this.marks
    this.page.ask({ do: 'sync', mark })
    const timer = setTimeout(() => this.page.say(messages.grid.waiting), TELL_AFTER_MS)
    const isAnswered = await new Promise<boolean>(resolve => this.waiting.push({ mark, resolve }))
    clearTimeout(timer)
    this.page.unsay(messages.grid.waiting)
    return isAnswered
  }

  /** Holds input until then. `first` runs before the held input, and at once if the page is offline. */
  wait(first?: () => void): void {
    if (!this.page.isOpen()) return first?.()
    const release = hold()
    void this.all().then(isAnswered => {
      if (isAnswered) return release(first)
      // Nobody knows now for which cells these keys were meant.
      if (heldText() !== '') this.page.say(`${messages.grid.lost} ${messages.grid.youTyped(heldText())}`)
      dropHeld()
      release()
    })
  }

  take({ synced = 0 }: Update): void {
    this.waiting.filter(({ mark }) => mark <= synced).forEach(({ resolve }) => resolve(true))
    this.waiting = this.waiting.filter(({ mark }) => mark > synced)
  }

  /** The connection has ended. */
  closed(): void {
    this.waiting.splice(0).forEach(({ resolve }) => resolve(false))
  }
}
