// Change notifications from the service (`doc-service/src/api/http/changes.rs`). Polls while disconnected.

import { apiSocketUrl } from './address'
import { Socket } from './socket'
import { protocolsFor, tokenFor } from './tokens'

/** Interval for reconnecting, fallback polling, and retrying a failed refresh. */
const RETRY_MS = 3_000

/** Close code for an invalid token. Getting a new one requires a page reload. */
const UNAUTHORIZED = 4401

/** The metadata and comments of a document, or its content. The empty topic is the document list. */
type Topic = { document?: string; content?: string }

/** Reloads the data. Returning `false` requests a retry. */
type Refresh = () => boolean | Promise<boolean>

const watchers = new Map<string, Watcher>()

/**
 * Calls `refresh` whenever a topic may have changed and the tab is visible. Returns an unsubscribe function.
 */
export function watch(topic: Topic, refresh: Refresh): () => void {
  const query = String(new URLSearchParams(topic))
  const watcher = watchers.get(query) ?? new Watcher(query, topic.document ?? topic.content)
  watchers.set(query, watcher)
  watcher.listeners.set(refresh, { isStale: false, isRunning: false })
  return () => {
    watcher.listeners.delete(refresh)
    if (watcher.listeners.size > 0) return
    watcher.close()
    watchers.delete(query)
  }
}

/** One socket, shared by all listeners of a topic. */
class Watcher {
  readonly listeners = new Map<Refresh, { isStale: boolean; isRunning: boolean }>()
  private readonly timer = setInterval(() => this.retry(), RETRY_MS)
  private socket: Socket | undefined
  private isLive = false

  constructor(
    private readonly query: string,
    private readonly id: string | undefined,
  ) {
    document.addEventListener('visibilitychange', this.flush)
    this.connect()
  }

  close(): void {
    clearInterval(this.timer)
    document.removeEventListener('visibilitychange', this.flush)
    this.socket?.close()
  }

  private connect(): void {
    this.socket = new Socket(apiSocketUrl(`/changes?${this.query}`), protocolsFor(tokenFor(this.id)))
    this.socket.onmessage = () => {
      this.isLive = true
      this.invalidate()
    }
    this.socket.onclose = ({ code }) => {
      if (code === UNAUTHORIZED) clearInterval(this.timer)
      this.socket = undefined
      this.isLive = false
      this.invalidate()
    }
  }

  private retry(): void {
    if (this.socket === undefined && !document.hidden) this.connect()
    if (this.isLive) this.flush()
    else this.invalidate()
  }

  private invalidate(): void {
    for (const state of this.listeners.values()) state.isStale = true
    this.flush()
  }

  private readonly flush = (): void => {
    if (document.hidden) return
    this.listeners.forEach(async (state, refresh) => {
      if (state.isRunning) return
      state.isRunning = true
      let succeeded = true
      while (state.isStale && succeeded) {
        state.isStale = false
        succeeded = await refresh()
      }
      state.isStale = !succeeded
      state.isRunning = false
    })
  }
}
