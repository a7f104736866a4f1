// A text document's connection: y-websocket, plus tracking of which local edits are *saved* (on disk and on a
// replica).
//
// The service counts the updates received on this connection and reports how many are saved (`?saved=1`,
// `shared/src/protocol/message.rs`). Offline edits go in the reply to sync step 1, which is not counted, so
// an empty update follows it. Once that is saved, so is everything before it.

import { clone, type Decoder, readVarUint, readVarUint8Array } from 'lib0/decoding'
import { WebsocketProvider } from 'y-websocket'
import * as Y from 'yjs'
import { encodePathId, socketUrl } from '../../address'
import { reasonToClose, reasonToWait } from '../../document/close-reasons'
import { loadCopy, type OpenCopy } from '../../offline/copies'
import type { Session } from '../../session'
import { Socket } from '../../socket'
import { getStored, HAS_EDITS } from '../../storage'
import { ANNOTATIONS } from '../annotations'
import { findLateConflicts, MergeWatcher } from '../conflicts/watcher'
import { Journal, type OrphanedEdits } from './journal'

/** Message types and subtypes. */
const SYNC = 0
const SYNC_STEP_1 = 0
const SYNC_STEP_2 = 1
const SAVED = 101

/** An empty update: sync, update, two bytes. */
const NOTHING = Uint8Array.of(SYNC, 2, 2, 0, 0)

/** The close code for a deleted document. */
const DELETED = 4410

/** Delay before reporting a lost connection. Most connections are restored within this time. */
const OFFLINE_AFTER_MS = 1_000

/** Transaction origin for edits recovered from a previous browser tab. */
const LEFTOVERS = 'leftovers'

/** An open connection. */
export class TextConnection {
  /** Keeps deleted text while there are unsaved edits, because a conflict may offer to restore it. */
  readonly doc = new Y.Doc({ gc: false })
  readonly provider: WebsocketProvider
  /** Resolves after the first sync. */
  readonly synced: Promise<void>
  /** Resolves once edits left by earlier tabs have been sent. */
  readonly brought: Promise<void>
  private readonly journal: Journal
  private readonly merges = new MergeWatcher(this.doc)
  /** The number of local edits, and how many of them have been saved. */
  private made = 0
  private saved = 0
  /**
   * For each update sent on this connection, the total number of local edits that are saved once that update
   * is saved.
   */
  private sent: number[] = []
  private savedUpdates = 0
  /** True if the service has received the edits made before this connection was opened. */
  private hasCaughtUp = true
  /** True while a remote update is being applied. */
  private isMerging = false
  private offline: ReturnType<typeof setTimeout> | undefined
  /** Journal entries from earlier tabs, removed once the edit with this number is saved. */
  private leftovers: (OrphanedEdits & { number: number }) | null = null

  constructor(
    document: string,
    private readonly session: Session,
    copy?: OpenCopy,
  ) {
    this.journal = new Journal(document, () => session.report({ kept: false }))
    const provider = new WebsocketProvider(socketUrl('/ws'), encodePathId(document), this.doc, {
      params: { saved: '1', pulse: '1', ...(copy && { copy_created: String(copy.created) }) },
      protocols: session.protocols,
      connect: false,
      disableBc: true,
      WebSocketPolyfill: Socket as unknown as typeof WebSocket,
    })
    this.provider = provider
    const content = copy?.content
    if (content !== undefined) Y.applyUpdate(this.doc, content, provider)
    this.synced = new Promise(resolve => (content === undefined ? provider.once('sync', () => resolve()) : resolve()))
    const saveCopy = (): void => copy?.onChange(() => Y.encodeStateAsUpdate(this.doc))
    void this.synced.then(() => {
      saveCopy()
      this.doc.on('update', saveCopy)
    })
    this.doc.on('update', this.onEdit)
    this.handleMessages()
    provider.on('status', ({ status }) => {
      if (status === 'connected') this.onConnect()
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
      // A new document with this name must start empty.
      if (code === DELETED) this.journal.markSaved(this.made)
    })
    addEventListener('visibilitychange', this.persist)
    addEventListener('pagehide', this.persist)
    addEventListener('online', this.flushNow)
    // The first sync replaces the offline copy.
    const lastSeen = content === undefined && getStored(HAS_EDITS) !== null ? loadCopy(document) : undefined
    this.brought = this.synced.then(async () => this.recoverOrphanedEdits((await lastSeen)?.content))
    if (content === undefined) provider.connect()
    else void Promise.all([copy?.confirmed, this.brought]).then(() => this.doc.isDestroyed || provider.connect())
  }

  /** Number of unsaved edits. */
  get unsaved(): number {
    return this.made - this.saved
  }

  /** Closes the connection. Unsaved edits stay in the journal. */
  close(): void {
    this.persist()
    clearTimeout(this.offline)
    removeEventListener('visibilitychange', this.persist)
    removeEventListener('pagehide', this.persist)
    removeEventListener('online', this.flushNow)
    this.provider.destroy()
    this.doc.destroy()
  }

  private report(connection: 'online' | 'offline' | 'ended'): void {
    clearTimeout(this.offline)
    this.offline = undefined
    this.session.report({ connection })
  }

  private readonly persist = (): void => this.journal.write()

  /** Reconnects as soon as the browser is back online, skipping the backoff. */
  private readonly flushNow = (): void => {
    if (this.provider.shouldConnect) this.provider.connect()
  }

  private onConnect(): void {
    this.sent = []
    this.savedUpdates = 0
    this.hasCaughtUp = this.unsaved === 0
    // The provider times out after 30 s without a complete message. On a slow connection, one message can
    // take longer.
    const socket = this.provider.ws as unknown as Socket
    socket.onpart = () => {
      this.provider.wsLastMessageReceived = Date.now()
    }
    // If the awareness clock were not advanced, peers would still treat this user as disconnected.
    const { awareness } = this.provider
    awareness.setLocalState(awareness.getLocalState())
  }

  private readonly onEdit = (update: Uint8Array, origin: unknown): void => {
    if (origin === this.provider) return
    // The user has seen the result of earlier merges. Repairs are part of a merge.
    if (origin !== ANNOTATIONS && !this.isMerging) this.merges.reset()
    this.doc.gc = false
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
      // The reply repeats all of the document's deletions, and the service rejects edits from readers.
      if (isStep1 && !this.session.canWrite) return
      if (!isStep1) this.observeMerge(clone(decoder))
      this.isMerging = true
      sync(encoder, decoder, ...rest)
      this.isMerging = false
      this.merges.storeConflicts(this.session.name)
      // The reply is sent after this function returns.
      if (isStep1 && !this.hasCaughtUp) queueMicrotask(() => this.markCaughtUp())
    }
    handlers[SAVED] = (_encoder, decoder) => {
      readVarUint8Array(decoder)
      const updates = readVarUint(decoder)
      for (; this.savedUpdates < updates; this.savedUpdates++) {
        this.saved = Math.max(this.saved, this.sent.shift() ?? 0)
      }
      this.journal.markSaved(this.saved)
      if (this.leftovers !== null && this.leftovers.number <= this.saved) {
        this.journal.discard(this.leftovers.keys)
        this.leftovers = null
      }
      this.doc.gc = this.unsaved === 0
      if (this.unsaved === 0) this.merges.reset()
      this.session.report({ unsaved: this.unsaved })
    }
  }

  /** Shows the update in a sync message to the watcher. */
  private observeMerge(message: Decoder): void {
    const unsaved = [...this.journal.updates, ...(this.leftovers === null ? [] : [this.leftovers.update])]
    const isLive = readVarUint(message) !== SYNC_STEP_2
    this.merges.observe(readVarUint8Array(message), unsaved, isLive)
  }

  /** Sends an empty update. Once it is saved, so is everything before it. */
  private markCaughtUp(): void {
    const { ws } = this.provider
    if (ws?.readyState !== WebSocket.OPEN) return
    ws.send(NOTHING)
    this.sent.push(this.made)
    this.hasCaughtUp = true
  }

  /** `lastSeen` is the offline copy, unless the document was opened from it. */
  private async recoverOrphanedEdits(lastSeen: Uint8Array | undefined): Promise<void> {
    const leftovers = this.session.canWrite ? await this.journal.orphanedEdits() : null
    if (leftovers === null) return this.discardDeletedText()
    if (lastSeen !== undefined) findLateConflicts(this.doc, lastSeen, leftovers.update, this.session.name)
    Y.applyUpdate(this.doc, leftovers.update, LEFTOVERS)
    // The document may already contain all these edits, saved or not. Send an empty update to check.
    this.made++
    this.leftovers = { ...leftovers, number: this.made }
    if (this.provider.wsconnected) this.markCaughtUp()
    this.session.report({ unsaved: this.unsaved })
  }

  /** Otherwise, the offline copy would keep it forever. */
  private discardDeletedText(): void {
    if (this.unsaved > 0) return
    this.doc.gc = true
    Y.tryGc(Y.createDeleteSetFromStructStore(this.doc.store), this.doc.store, this.doc.gcFilter)
  }
}
