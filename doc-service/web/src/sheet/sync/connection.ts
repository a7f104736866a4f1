// The connection of a sheet. It keeps what the person did until that is *saved* (on disk and on a replica).

import { inPath, socketAddress } from '../../address'
import type { DocumentInfo } from '../../api'
import { reasonToClose, reasonToWait } from '../../document/closing'
import { SHEET_NOTES_MAX } from '../../generated/constants'
import { messages } from '../../messages'
import type { OpenCopy } from '../../offline/copies'
import { randomId } from '../../random'
import type { Session } from '../../session'
import { Socket } from '../../socket'
import { firstUpdate } from './copy'
import { type Entry, Journal } from './journal'
import type { Command, Question, Update } from './requests'

/** Pauses between two attempts to connect. */
const RETRY_MS_MIN = 300
const RETRY_MS_MAX = 2_000

/** Most commands that wait while there is no connection. */
const WAITING_MAX = 1_000

/** Time before a command that was sent is written to the journal. Most are saved sooner. */
const WRITE_WAIT_MS = 1_000

/**
 * Commands that wait for a connection, and are sent again after a lost one. Clearing and pasting are not among
 * them: they could take away what others wrote meanwhile.
 */
const REPEATABLE = new Set<Command['do']>(['type', 'resize', 'rename_sheet'])

interface Handlers {
  /** A message of the service. */
  update: (update: Update) => void
  /** There is a new connection, which knows nothing of this page. */
  connected: () => void
  /** The connection has ended. Open questions get no answer. */
  closed: () => void
  /** Commands were lost with the old connection. */
  lost: () => void
  /** A command of an earlier tab waits for the connection. */
  waiting: (command: Command) => void
  /** Returns a command as the person sees it now. */
  describe: (command: Command) => string
}

/** A command that is not saved. One that can wait has an entry for the journal. */
interface Unsaved {
  n: number
  command: Command
  entry?: Entry
}

/** An open connection. */
export class SheetConnection {
  readonly journal: Journal
  private socket: Socket | null = null
  /** Tells the service which old connection a new one replaces. */
  private readonly page = randomId()
  private timer: ReturnType<typeof setTimeout> | undefined
  private pause = RETRY_MS_MIN
  private made = 0
  /** Number of the last command that this connection has answered. */
  private done = 0
  private isClosed = false
  /** Commands that are not saved, oldest first. */
  private unsaved: Unsaved[] = []
  /** Resolves when the commands of earlier tabs are among them. */
  private readonly brought: Promise<void>
  /** The first updates of a new connection, until the waiting commands are on their way. `null` after that. */
  private held: Update[] | null = []
  /** The layout that the page shows. */
  private layout: number | undefined
  private isOnline = true

  constructor(
    private readonly document: DocumentInfo,
    private readonly session: Session,
    { content, confirmed }: OpenCopy,
    private readonly on: Handlers,
  ) {
    this.journal = new Journal(document, () => this.report())
    addEventListener('online', this.hurry)
    this.brought = this.journal.leftovers().then(entries => {
      this.unsaved = entries.map(entry => ({ n: ++this.made, command: entry.command, entry }))
      this.report()
      if (content === undefined) return
      session.report({ reason: messages.kept.partOfSheet })
      this.take(firstUpdate(content))
      entries.forEach(({ command }) => on.waiting(command))
    })
    void confirmed.then(() => this.connect())
  }

  /** True while the service listens. */
  get isOpen(): boolean {
    return this.socket?.readyState === WebSocket.OPEN && this.held === null
  }

  /** Number of the latest command. */
  get last(): number {
    return this.made
  }

  /** Commands whose outcome the page does not show yet, oldest first. */
  get unanswered(): Command[] {
    return this.unsaved.filter(({ n }) => n > this.done).map(({ command }) => command)
  }

  /** Sends a command. Without a connection it waits, if it can. Returns false if it cannot. */
  act(command: Command): boolean {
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

  /** Sends a message that changes nothing. Without a connection it is left out. */
  ask(question: Question): void {
    if (this.isOpen) this.socket?.send(JSON.stringify(question))
  }

  close(): void {
    this.isClosed = true
    clearTimeout(this.timer)
    removeEventListener('online', this.hurry)
    this.socket?.close()
  }

  private readonly hurry = (): void => {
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

  /** Each command has its own time: one in the journal counts as one that had to wait. */
  private writeLater(entry: Entry): void {
    setTimeout(() => {
      if (this.entries.includes(entry)) this.journal.write([entry])
    }, WRITE_WAIT_MS)
  }

  /** A later tab delivers only what was never sent. */
  private report(): void {
    const waits = this.journal.isKept && this.unsaved.every(({ entry }) => entry?.isSent === false)
    this.session.report({ unsaved: this.unsaved.length, kept: this.isOpen ? this.isOnline : waits })
  }

  private connect(): void {
    if (this.isClosed) return
    this.timer = undefined
    const address = socketAddress(`/sheets/${inPath(this.document.id)}?pulse=1&page=${this.page}`)
    const socket = new Socket(address, this.session.protocols)
    this.socket = socket
    this.held = []
    let tellLayout: (layout: number) => void
    const layout = new Promise<number>(resolve => {
      tellLayout = resolve
    })
    socket.onopen = () => void this.begin(socket, layout)
    socket.onmessage = ({ data }) => {
      this.pause = RETRY_MS_MIN
      const update = JSON.parse(data as string) as Update
      if (update.layout_id !== undefined) tellLayout(update.layout_id)
      if (this.held === null) this.take(update)
      else this.held.push(update)
    }
    socket.onclose = ({ code, reason }) => {
      if (this.isClosed) return
      this.on.closed()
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

  /** Takes the waiting commands for this tab, and sends them. Until then, the page is still offline. */
  private async begin(socket: Socket, told: Promise<number>): Promise<void> {
    await this.brought
    const isAlive = (): boolean => socket.readyState === WebSocket.OPEN
    const waiting = (): Entry[] => this.entries.filter(({ isSent }) => !isSent)
    // The first update shows that the service takes this connection. The person may type on meanwhile.
    const layout = this.unsaved.length > 0 ? await told : undefined
    for (let entries = waiting(); entries.length > 0 && isAlive(); entries = waiting()) {
      await this.journal.claim(entries)
      this.unsaved = this.unsaved.filter(({ entry }) => entry === undefined || entry.isSent || !entries.includes(entry))
    }
    if (!isAlive()) return
    const updates = this.held ?? []
    this.held = null
    this.on.connected()
    this.sendAgain(layout)
    updates.forEach(update => this.take(update))
  }

  /** After a pause nobody knows which commands have arrived. Those that may be repeated are sent again. */
  private sendAgain(layout: number | undefined): void {
    if (this.unsaved.some(({ entry }) => entry === undefined)) this.on.lost()
    const moved = this.entries.filter(entry => entry.layout !== undefined && entry.layout !== layout)
    moved.forEach(entry => this.journal.show(entry, messages.kept.moved))
    this.unsaved = this.unsaved.filter(({ entry }) => entry !== undefined && !moved.includes(entry))
    this.unsaved.forEach(unsaved => this.send(unsaved))
  }

  private send({ n, command, entry }: Unsaved): void {
    if (entry !== undefined) entry.isSent = true
    this.socket?.send(JSON.stringify({ n, ...command }))
  }

  private take(update: Update): void {
    this.showRefused(update)
    this.done = update.done ?? this.done
    this.layout = update.layout_id ?? this.layout
    if (update.saved !== undefined) {
      const saved = update.saved
      this.journal.forget(this.unsaved.flatMap(({ n, entry }) => (n <= saved ? (entry ?? []) : [])))
      this.unsaved = this.unsaved.filter(({ n }) => n > saved)
      this.isOnline = update.online !== false
      this.session.report({ connection: this.isOnline ? 'online' : 'offline', reason: '' })
      this.report()
    }
    this.on.update(update)
  }

  /** The person has left the cell of a command that had to wait. A notice that passes would not be enough. */
  private showRefused({ notes = [], done = 0 }: Update): void {
    if (notes.length === 0) return
    const untoldBefore = notes.length >= SHEET_NOTES_MAX ? (notes.find(({ n }) => n > 0)?.n ?? done + 1) : 0
    const known = messages.grid.refusals as Record<string, string>
    for (const { n, entry } of this.unsaved) {
      if (entry === undefined || !this.journal.has(entry)) continue
      const note = notes.find(note => note.n === n && note.code !== 'unlisted')
      if (note !== undefined) this.journal.show(entry, known[note.code] ?? messages.refused(note.words))
      else if (n > this.done && n < untoldBefore) this.journal.show(entry, messages.kept.maybeRefused)
    }
  }
}

/** Returns true if a command names a row or column by its position, because the page does not know its id. */
function hasPosition(command: Command): boolean {
  const lines = command.do === 'type' ? [command.at].flat() : command.do === 'resize' ? [command.range].flat(2) : []
  return lines.some(line => typeof line === 'number')
}
