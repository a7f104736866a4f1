// The open document's threads: fetches remote changes and sends the user's commands.

import { type DocumentInfo, type RequestError, requestAll, WAIT_MS } from '../api'
import { watch } from '../changes'
import type { Thread, ThreadList } from '../generated/http'
import { canOpenOffline } from '../offline/copies'
import type { Session } from '../session'
import { getStored, setStored, THREADS } from '../storage'
import { fromStoredJson, toStoredJson } from '../stored-json'
import { commentsPath, guestKey, sendUnsent, threadOf, unsent } from './unsent'

/** Interval for retrying unsent commands and failed reads. */
const RETRY_MS = 3_000

/** Maximum size of cached threads in characters. Tokens and unsent comments share the same storage. */
const KEPT_CHARS_MAX = 500_000

type CachedThreads = Array<[document: string, threads: Thread[]]>

const cachedThreads = (): CachedThreads => fromStoredJson(getStored(THREADS) ?? '[]')

export class Threads {
  /** The threads as returned by the service. */
  saved: Thread[]
  private changeToken = ''
  private isSyncing = false
  private isAsked = false
  private wantsAll = false
  /** True if the last read failed or was postponed. */
  private isStale = false
  /** True once the service rejects the token. Getting a new one requires a page reload. */
  private isUnauthorized = false

  /**
   * The `changed` callback receives a flag indicating whether the service rejected a command for this
   * document.
   */
  constructor(
    private readonly info: DocumentInfo,
    private readonly me: Session,
    private readonly onChange: (isRefused?: boolean) => void,
  ) {
    this.saved = me.role === 'read' ? [] : (cachedThreads().find(([id]) => id === info.id)?.[1] ?? [])
    watch({ document: info.id }, () => this.sync().then(() => true))
    setInterval(() => {
      if (this.isStale || unsent().some(it => it.refusal === undefined)) void this.sync()
    }, RETRY_MS)
    void this.sync()
  }

  /** Sends pending commands and fetches updates. `wantsAll` also refetches cell locations. */
  async sync(wantsAll = false): Promise<void> {
    this.isAsked = true
    this.wantsAll ||= wantsAll
    if (this.isSyncing) return
    this.isSyncing = true
    while (this.isAsked) {
      this.isAsked = false
      await sendUnsent((sent, saved) => {
        if (sent.document !== this.info.id) return
        if (saved !== undefined) this.applyUpdate(threadOf(sent), saved.thread)
        this.onChange(saved === undefined)
      })
      // Connection errors are already reported in the status line.
      await this.read().catch((error: RequestError) => {
        this.isUnauthorized = error.status === 401
      })
    }
    this.isSyncing = false
  }

  private applyUpdate(id: string, thread: Thread | null): void {
    const at = this.saved.findIndex(it => it.id === id)
    if (thread === null) this.saved = this.saved.filter(it => it.id !== id)
    else this.saved = at < 0 ? [...this.saved, thread] : this.saved.with(at, { ...thread, place: this.saved[at]?.place })
    // Refetch the locations, because the response to a duplicate command (a no-op) does not include one.
    this.wantsAll = true
  }

  private async read(): Promise<void> {
    if (this.me.role === 'read') return
    this.isStale = !this.isUnauthorized
    if (this.isUnauthorized || (document.hidden && this.changeToken !== '')) return
    if (this.wantsAll) this.changeToken = ''
    this.wantsAll = false
    const { id, kind } = this.info
    // Text documents resolve anchors locally. Spreadsheets cannot, because only the visible cells are loaded.
    const query = new URLSearchParams({
      places: String(kind === 'sheet'),
      name: this.me.name,
      key: guestKey(),
      known: this.changeToken,
    })
    const {
      data: threads,
      change_token,
      unchanged,
    } = await requestAll<ThreadList>(`${commentsPath(id)}?${query}`, {
      document: id,
      wait: kind === 'sheet' ? WAIT_MS.work : WAIT_MS.read,
      isPoll: true,
    })
    this.changeToken = change_token
    this.isStale = false
    if (unchanged) return
    this.saved = threads
    this.onChange()
    if (!canOpenOffline) return
    const all = cachedThreads().filter(([other]) => other !== id)
    if (threads.length > 0) all.unshift([id, threads])
    while (toStoredJson(all).length > KEPT_CHARS_MAX) all.pop()
    setStored(THREADS, all.length > 0 ? toStoredJson(all) : null)
  }
}
