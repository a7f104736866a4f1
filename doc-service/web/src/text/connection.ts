// The connection of a text: y-websocket, and which of this page's edits are *saved* (on disk and on a
// replica).
//
// The service counts the updates that came on this connection, and tells how many are saved (`?saved=1`,
// `shared/src/protocol/message.rs`). Edits from a time without a connection travel in the answer to sync step
// 1, which does not count. So an empty update is sent behind it. When that one is saved, all before are.

import { readVarUint, readVarUint8Array } from 'lib0/decoding'
import { WebsocketProvider } from 'y-websocket'
import * as Y from 'yjs'
import { inPath, socketAddress } from '../address'
import { reasonToClose, reasonToWait } from '../document/closing'
import type { OpenCopy } from '../offline/copies'
import type { Session } from '../session'
import { Socket } from '../socket'
import { Journal } from './journal'

/** Numbers of messages and of their kinds. */
const SYNC = 0
const SYNC_STEP_1 = 0
const SAVED = 101

/** An update without edits: sync, update, two bytes. */
const NOTHING = Uint8Array.of(SYNC, 2, 2, 0, 0)

/** The close code for a deleted document. */
const DELETED = 4410

/** Time without a connection after which the person is told. Most connections are back sooner. */
const OFFLINE_AFTER_MS = 1_000

/** The origin of edits that an earlier page left. */
const LEFTOVERS = 'leftovers'

/** An open connection. */
export class TextConnection {
  readonly doc = new Y.Doc()
  readonly provider: WebsocketProvider
  /** Resolves when the document is here for the first time. */
  readonly synced: Promise<void>
  /** Resolves when the edits that earlier pages left are on their way. */
  readonly brought: Promise<void>
  private readonly journal: Journal
  /** Number of edits that this page has made, and of those that are saved. */
  private made = 0
  private saved = 0
  /** For each update on this connection: the number of edits that are saved with it. */
  private sent: number[] = []
  private savedUpdates = 0
  /** True if the service has the edits from the time before this connection. */
  private hasCaughtUp = true
  private offline: ReturnType<typeof setTimeout> | undefined
  /** Entries of earlier pages in the journal. They are forgotten when the edit with this number is saved. */
  private leftovers: { keys: IDBValidKey[]; number: number } | null = null

  constructor(
    document: string,
    private readonly session: Session,
    copy?: OpenCopy,
  ) {
    this.journal = new Journal(document, () => session.report({ kept: false }))
    const provider = new WebsocketProvider(socketAddress('/ws'), inPath(document), this.doc, {
      params: { saved: '1', pulse: '1' },
      protocols: session.protocols,
      connect: false,
      disableBc: true,
      WebSocketPolyfill: Socket as unknown as typeof WebSocket,
    })
    this.provider = provider
    const content = copy?.content
    if (content !== undefined) Y.applyUpdate(this.doc, content, provider)
    this.synced = new Promise(resolve => (content === undefined ? provider.once('sync', () => resolve()) : resolve()))
    const keepCopy = (): void => copy?.changed(() => Y.encodeStateAsUpdate(this.doc))
    void this.synced.then(() => {
      keepCopy()
      this.doc.on('update', keepCopy)
    })
    this.doc.on('update', this.edited)
    this.handleMessages()
    provider.on('status', ({ status }) => {
      if (status === 'connected') this.connected()
    })
    provider.on('sync', isSynced => {
      if (isSynced) this.report('online')
    })
    provider.on('connection-close', event => {
      session.report({ reason: reasonToWait(event?.reason ?? '') })
      this.offline ??= setTimeout(() => this.report('offline'), OFFLINE_AFTER_MS)
    })
    provider.on('closed', ({ code, reason }) => {
      this.report('ended')
      session.report({ reason: reasonToClose(code, reason, this.unsaved > 0) })
      // A new document with this name begins empty.
      if (code === DELETED) this.journal.saved(this.made)
    })
    addEventListener('visibilitychange', this.keep)
    addEventListener('pagehide', this.keep)
    addEventListener('online', this.hurry)
    this.brought = this.synced.then(() => this.bringLeftovers())
    if (content === undefined) provider.connect()
    else void copy?.confirmed.then(() => provider.connect())
  }

  /** Number of edits that are not saved. */
  get unsaved(): number {
    return this.made - this.saved
  }

  /** Ends the connection. The journal keeps what is not saved. */
  close(): void {
    this.keep()
    clearTimeout(this.offline)
    removeEventListener('visibilitychange', this.keep)
    removeEventListener('pagehide', this.keep)
    removeEventListener('online', this.hurry)
    this.provider.destroy()
    this.doc.destroy()
  }

  private report(connection: 'online' | 'offline' | 'ended'): void {
    clearTimeout(this.offline)
    this.offline = undefined
    this.session.report({ connection })
  }

  private readonly keep = (): void => this.journal.write()

  /** Connects at once when the browser is online again, and not after the next pause. */
  private readonly hurry = (): void => {
    if (this.provider.shouldConnect) this.provider.connect()
  }

  private connected(): void {
    this.sent = []
    this.savedUpdates = 0
    this.hasCaughtUp = this.unsaved === 0
    // The provider gives up after 30 s without a whole message. On a slow line, one message may take longer.
    const socket = this.provider.ws as unknown as Socket
    socket.onpart = () => {
      this.provider.wsLastMessageReceived = Date.now()
    }
    // With its old clock, the others would take this person for gone.
    const { awareness } = this.provider
    awareness.setLocalState(awareness.getLocalState())
  }

  private readonly edited = (update: Uint8Array, origin: unknown): void => {
    if (origin === this.provider) return
    this.made++
    const isOnline = this.provider.wsconnected
    if (isOnline) this.sent.push(this.hasCaughtUp ? this.made : this.saved)
    if (origin !== LEFTOVERS) this.journal.add(this.made, update, isOnline)
    this.session.report({ unsaved: this.unsaved })
  }

  private handleMessages(): void {
    const handlers = this.provider.messageHandlers
    const sync = handlers[SYNC]!
    handlers[SYNC] = (encoder, decoder, ...rest) => {
      const isStep1 = decoder.arr[decoder.pos] === SYNC_STEP_1
      // An answer repeats all deletions of the document. From a reader, the service takes no edit.
      if (isStep1 && !this.session.canWrite) return
      sync(encoder, decoder, ...rest)
      // The answer is sent when this function has returned.
      if (isStep1 && !this.hasCaughtUp) queueMicrotask(() => this.markCaughtUp())
    }
    handlers[SAVED] = (_encoder, decoder) => {
      readVarUint8Array(decoder)
      const updates = readVarUint(decoder)
      for (; this.savedUpdates < updates; this.savedUpdates++) {
        this.saved = Math.max(this.saved, this.sent.shift() ?? 0)
      }
      this.journal.saved(this.saved)
      if (this.leftovers !== null && this.leftovers.number <= this.saved) {
        this.journal.forget(this.leftovers.keys)
        this.leftovers = null
      }
      this.session.report({ unsaved: this.unsaved })
    }
  }

  /** Sends an empty update. When it is saved, everything until now is. */
  private markCaughtUp(): void {
    const { ws } = this.provider
    if (ws?.readyState !== WebSocket.OPEN) return
    ws.send(NOTHING)
    this.sent.push(this.made)
    this.hasCaughtUp = true
  }

  private async bringLeftovers(): Promise<void> {
    if (!this.session.canWrite) return
    const leftovers = await this.journal.leftovers()
    if (leftovers === null) return
    Y.applyUpdate(this.doc, leftovers.update, LEFTOVERS)
    // Perhaps the document had them all, and nobody knows if they are saved. An empty update tells.
    this.made++
    this.leftovers = { keys: leftovers.keys, number: this.made }
    if (this.provider.wsconnected) this.markCaughtUp()
    this.session.report({ unsaved: this.unsaved })
  }
}
