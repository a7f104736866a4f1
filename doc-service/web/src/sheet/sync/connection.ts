// A spreadsheet connection. It retains the user's commands until they are *saved* (on disk and on a replica).

import { apiSocketUrl, documentPath } from '../../address'
import type { DocumentInfo } from '../../api'
import { reasonToClose, reasonToWait } from '../../document/close-reasons'
import { SHEET_NOTES_MAX } from '../../generated/constants'
import { messages } from '../../messages'
import { errorMessage } from '../../messages/errors'
import type { OpenCopy } from '../../offline/copies'
import { randomId } from '../../random'
import type { Session } from '../../session'
import { Socket } from '../../socket'
import { type Entry, Journal } from './journal'
import type { Command, SheetRequest, Update } from './requests'

/** Delays between connection attempts. */
const RETRY_MS_MIN = 300
const RETRY_MS_MAX = 2_000

/** Maximum number of commands queued while offline. */
const WAITING_MAX = 1_000

/** Delay before a sent command is journaled. Most are saved sooner. */
const WRITE_WAIT_MS = 1_000

/**
 * Commands that are queued offline and resent on reconnect. Commands for a range are excluded, as they could
 * wipe out rows that were added meanwhile.
 */
const REPEATABLE = new Set<Command['do']>(['type', 'enter_cells', 'resize', 'rename_sheet'])

interface Handlers {
  /** A message from the service. */
  update: (update: Update) => void
  /** Called when a new connection opens. The service has no state for this page yet. */
  onConnect: () => void
  /** Called when the connection closes. Pending requests will not receive a response. */
  onClose: () => void
  /** Called when commands were lost in a disconnect. */
  onLost: () => void
  /** Called when the offline copy has been shown, and the commands of previous browser tabs have been queued. */
  onRestored: () => void
  /** Describes a command as the user currently sees it. */
  describe: (command: Command) => string
}

/** An unsaved command. Commands that can be queued offline also have a journal entry. */
interface UnsavedCommand {
  n: number
  command: Command
  entry?: Entry
}

/** An open connection. */
export class SheetConnection {
  readonly journal: Journal
  private socket: Socket | null = null
  /** Identifies this page, so that the service can match a new connection to the one it replaces. */
  private readonly page = randomId()
  private timer: ReturnType<typeof setTimeout> | undefined
  private pause = RETRY_MS_MIN
  private made = 0
  /** Number of the last command acknowledged on this connection. */
  private done = 0
  private isClosed = false
  /** Unsaved commands, oldest first. */
  private unsaved: UnsavedCommand[] = []
  /** Resolves once the commands recovered from previous browser tabs have been queued. */
  private readonly brought: Promise<void>
  /** A new connection's first updates, buffered until the queued commands are sent. `null` after that. */
  private held: Update[] | null = []
  /** The displayed layout. */
  private layout: number | undefined
  private isOnline = true

  constructor(
    private readonly document: DocumentInfo,
    private readonly session: Session,
    { content, confirmed }: OpenCopy,
    private readonly on: Handlers,
  ) {
    this.journal = new Journal(document, () => this.report())
    addEventListener('online', this.flushNow)
    this.brought = this.journal.orphanedEdits().then(entries => {
      this.unsaved = entries.map(entry => ({ n: ++this.made, command: entry.command, entry }))
      this.report()
      if (content === undefined) return
      session.report({ reason: messages.kept.offlineSheet })
      this.receive(JSON.parse(new TextDecoder().decode(content)) as Update)
      on.onRestored()
    })
    void confirmed.then(() => this.connect())
  }

  /** True while connected. */
  get isOpen(): boolean {
    return this.socket?.readyState === WebSocket.OPEN && this.held === null
  }

  /** Number of the latest command. */
  get last(): number {
    return this.made
  }

  /** Commands whose results are not displayed yet, oldest first. */
  get pendingCommands(): Command[] {
    return this.unsaved.filter(({ n }) => n > this.done).map(({ command }) => command)
  }

  /** Sends a command, or queues it if offline. Returns false if it cannot be queued. */
  dispatch(command: Command): boolean {
    const canWait = REPEATABLE.has(command.do)
    if (!this.isOpen && (!canWait || this.unsaved.length >= WAITING_MAX)) return false
    const layout = hasPosition(command) ? this.layout : undefined
    const entry = canWait ? this.journal.entry(command, this.on.describe(command), layout) : undefined
    const unsaved = { n: ++this.made, command, entry }
    this.unsaved.push(unsaved)
    if (this.isOpen) {
      this.send(unsaved)
      if (entry !== undefined) this.writeLater(entry)
    } else this.write()
    this.report()
    return true
  }

  /** True if the latest command has never been sent. */
  get canRetract(): boolean {
    return this.unsaved.at(-1)?.entry?.isSent === false
  }

  /** Removes the latest command from the queue and returns it, unless it has been sent. */
  retract(): Command | undefined {
    if (!this.canRetract) return undefined
    const { command, entry } = this.unsaved.pop()!
    this.journal.discard([entry!])
    this.report()
    return command
  }

  /** Sends a read-only request. Dropped if offline. */
  request(question: SheetRequest): void {
    if (this.isOpen) this.socket?.send(JSON.stringify(question))
  }

  close(): void {
    this.isClosed = true
    clearTimeout(this.timer)
    removeEventListener('online', this.flushNow)
    this.socket?.close()
  }

  private readonly flushNow = (): void => {
    if (this.timer === undefined) return
    clearTimeout(this.timer)
    this.connect()
  }

  private get entries(): Entry[] {
    return this.unsaved.flatMap(({ entry }) => entry ?? [])
  }

  private write(): void {
    this.journal.write(this.entries)
  }

  /**
   * Uses a separate timer for each command, because a command is treated as delayed once it is written to the
   * journal.
   */
  private writeLater(entry: Entry): void {
    setTimeout(() => {
      if (this.entries.includes(entry)) this.journal.write([entry])
    }, WRITE_WAIT_MS)
  }

  /**
   * Reports the save status. After this tab closes, another tab can deliver only the commands that were never
   * sent.
   */
  private report(): void {
    const waits = this.journal.isKept && this.unsaved.every(({ entry }) => entry?.isSent === false)
    this.session.report({ unsaved: this.unsaved.length, kept: this.isOpen ? this.isOnline : waits })
  }

  private connect(): void {
    if (this.isClosed) return
    this.timer = undefined
    const address = apiSocketUrl(`${documentPath(this.document.id)}/view?pulse=1&page=${this.page}`)
    const socket = new Socket(address, this.session.protocols)
    this.socket = socket
    this.held = []
    let sendLayout: (layout: number) => void
    const layout = new Promise<number>(resolve => {
      sendLayout = resolve
    })
    socket.onopen = () => void this.begin(socket, layout)
    socket.onmessage = ({ data }) => {
      this.pause = RETRY_MS_MIN
      const update = JSON.parse(data as string) as Update
      if (update.layout_id !== undefined) sendLayout(update.layout_id)
      if (this.held === null) this.receive(update)
      else this.held.push(update)
    }
    socket.onclose = ({ code, reason }) => {
      if (this.isClosed) return
      this.on.onClose()
      this.write()
      this.report()
      if (code >= 4400 && code < 4500) {
        this.entries.forEach(entry => this.journal.show(entry, messages.kept.notDelivered))
        this.session.report({ connection: 'ended', reason: reasonToClose(code, reason, this.unsaved.length > 0) })
        return
      }
      this.session.report({ connection: 'offline', reason: reasonToWait(reason) })
      this.timer = setTimeout(() => this.connect(), this.pause * (0.5 + Math.random()))
      this.pause = Math.min(this.pause * 2, RETRY_MS_MAX)
    }
  }

  /** Claims the queued commands for this tab and sends them. The page stays offline until then. */
  private async begin(socket: Socket, firstLayout: Promise<number>): Promise<void> {
    await this.brought
    const isAlive = (): boolean => socket.readyState === WebSocket.OPEN
    const onWaiting = (): Entry[] => this.entries.filter(({ isSent }) => !isSent)
    // The first update confirms that the connection was accepted. The user may keep typing until then.
    const layout = this.unsaved.length > 0 ? await firstLayout : undefined
    for (let entries = onWaiting(); entries.length > 0 && isAlive(); entries = onWaiting()) {
      await this.journal.claim(entries)
      this.unsaved = this.unsaved.filter(({ entry }) => entry === undefined || entry.isSent || !entries.includes(entry))
    }
    if (!isAlive()) return
    const updates = this.held ?? []
    this.held = null
    this.on.onConnect()
    this.resend(layout)
    updates.forEach(update => this.receive(update))
  }

  /**
   * Resends the commands that are safe to repeat, since there is no way to tell which ones arrived before the
   * disconnect.
   */
  private resend(layout: number | undefined): void {
    if (this.unsaved.some(({ entry }) => entry === undefined)) this.on.onLost()
    const moved = this.entries.filter(entry => entry.layout !== undefined && entry.layout !== layout)
    moved.forEach(entry => this.journal.show(entry, messages.kept.moved))
    this.unsaved = this.unsaved.filter(({ entry }) => entry !== undefined && !moved.includes(entry))
    this.unsaved.forEach(unsaved => this.send(unsaved))
  }

  private send({ n, command, entry }: UnsavedCommand): void {
    if (entry !== undefined) entry.isSent = true
    this.socket?.send(JSON.stringify({ n, ...command }))
  }

  private receive(update: Update): void {
    this.showRejected(update)
    this.done = update.done ?? this.done
    this.layout = update.layout_id ?? this.layout
    if (update.saved !== undefined) {
      const saved = update.saved
      this.journal.discard(this.unsaved.flatMap(({ n, entry }) => (n <= saved ? (entry ?? []) : [])))
      this.unsaved = this.unsaved.filter(({ n }) => n > saved)
      this.isOnline = update.online !== false
      const calculation = messages.grid.calculation[update.calculation ?? 'done']
      this.session.report({ connection: this.isOnline ? 'online' : 'offline', reason: '', calculation })
      this.report()
    }
    this.on.update(update)
  }

  /**
   * By the time a delayed command is rejected, the user has moved on from its cell, so a transient notice is
   * not enough.
   */
  private showRejected({ notes = [], done = 0 }: Update): void {
    if (notes.length === 0) return
    const unreportedBefore = notes.length >= SHEET_NOTES_MAX ? (notes.find(({ n }) => n > 0)?.n ?? done + 1) : 0
    for (const { n, entry } of this.unsaved) {
      if (entry === undefined || !this.journal.has(entry)) continue
      const note = notes.find(note => note.n === n && note.code !== 'unlisted')
      if (note !== undefined) this.journal.show(entry, errorMessage({ code: note.code, detail: note.message }))
      else if (n > this.done && n < unreportedBefore) this.journal.show(entry, messages.kept.maybeRefused)
    }
  }
}

/** Returns true if a command refers to a row or column by position because its id is unknown. */
function hasPosition(command: Command): boolean {
  const lines = command.do === 'type' ? [command.cell].flat() : command.do === 'resize' ? [command.range].flat(2) : []
  return lines.some(line => typeof line === 'number')
}
