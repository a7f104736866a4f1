// The connection of a sheet. It keeps what the person did until that is *saved* (on disk and on a replica).

import { inPath, socketAddress } from '../address'
import { reasonToClose, reasonToWait } from '../document/closing'
import { randomId } from '../random'
import type { Session } from '../session'
import { Socket } from '../socket'
import type { Command, Question, Update } from './requests'

/** Pauses between two attempts to connect. */
const RETRY_MS_MIN = 300
const RETRY_MS_MAX = 2_000

/** Most commands that wait while there is no connection. */
const WAITING_MAX = 1_000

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
}

/** An open connection. */
export class SheetConnection {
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
  private unsaved: Array<{ n: number; command: Command }> = []

  constructor(
    private readonly document: string,
    private readonly session: Session,
    private readonly on: Handlers,
  ) {
    addEventListener('online', this.hurry)
    this.connect()
  }

  /** True while the service listens. */
  get isOpen(): boolean {
    return this.socket?.readyState === WebSocket.OPEN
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
    if (!this.isOpen && (!REPEATABLE.has(command.do) || this.unsaved.length >= WAITING_MAX)) return false
    const entry = { n: ++this.made, command }
    this.unsaved.push(entry)
    this.send(entry)
    this.session.report({ unsaved: this.unsaved.length })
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

  private connect(): void {
    this.timer = undefined
    const socket = new Socket(socketAddress(`/sheets/${inPath(this.document)}?pulse=1&page=${this.page}`), this.session.protocols)
    this.socket = socket
    socket.onopen = () => {
      this.on.connected()
      this.sendAgain()
    }
    socket.onmessage = ({ data }) => {
      this.pause = RETRY_MS_MIN
      this.take(JSON.parse(data as string) as Update)
    }
    socket.onclose = ({ code, reason }) => {
      if (this.isClosed) return
      this.on.closed()
      if (code >= 4400 && code < 4500) {
        this.session.report({ connection: 'ended', reason: reasonToClose(code, reason, this.unsaved.length > 0) })
        return
      }
      this.session.report({ connection: 'offline', kept: false, reason: reasonToWait(reason) })
      this.timer = setTimeout(() => this.connect(), this.pause * (0.5 + Math.random()))
      this.pause = Math.min(this.pause * 2, RETRY_MS_MAX)
    }
  }

  /** After a pause nobody knows which commands have arrived. Those that may be repeated are sent again. */
  private sendAgain(): void {
    const lost = this.unsaved.filter(({ command }) => !REPEATABLE.has(command.do))
    this.unsaved = this.unsaved.filter(({ command }) => REPEATABLE.has(command.do))
    this.unsaved.forEach(entry => this.send(entry))
    if (lost.length > 0) this.on.lost()
  }

  private send({ n, command }: { n: number; command: Command }): void {
    if (this.isOpen) this.socket?.send(JSON.stringify({ n, ...command }))
  }

  private take(update: Update): void {
    this.done = update.done ?? this.done
    if (update.saved !== undefined) {
      const saved = update.saved
      this.unsaved = this.unsaved.filter(({ n }) => n > saved)
      const connection = update.online === false ? 'offline' : 'online'
      this.session.report({ connection, kept: connection === 'online', unsaved: this.unsaved.length })
    }
    this.on.update(update)
  }
}
