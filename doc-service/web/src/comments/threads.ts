// The threads of the open document: asks for those of others, and sends the person's own commands.

import { type DocumentInfo, type RequestError, request, WAIT_MS } from '../api'
import { watch } from '../changes'
import type { Thread, ThreadList } from '../generated/http'
import { canOpenOffline } from '../offline/copies'
import type { Session } from '../session'
import { keep, recall, THREADS } from '../storage'
import { commentsPath, sendUnsent, threadOf, unsent } from './unsent'

/** Interval for retrying unsent commands and failed reads. */
const RETRY_MS = 3_000

/** Most characters of the threads that the browser keeps. Tokens and unsent comments need room in the same storage. */
const KEPT_CHARS_MAX = 500_000

type Kept = Array<[document: string, threads: Thread[]]>

const kept = (): Kept => JSON.parse(recall(THREADS) ?? '[]') as Kept

export class Threads {
  /** The threads as the service has told them. */
  saved: Thread[]
  private revision = ''
  private isSyncing = false
  private isAsked = false
  private wantsAll = false
  /** True if the last read failed or was postponed. */
  private isStale = false
  /** True if the service does not take the token any more. Another one comes only with another visit. */
  private isBarred = false

  /** `changed` is told if the service has refused a command for this document. */
  constructor(
    private readonly info: DocumentInfo,
    private readonly me: Session,
    private readonly changed: (isRefused?: boolean) => void,
  ) {
    this.saved = kept().find(([id]) => id === info.id)?.[1] ?? []
    watch({ document: info.id }, () => this.sync().then(() => true))
    setInterval(() => {
      if (this.isStale || unsent().some(it => it.refusal === undefined)) void this.sync()
    }, RETRY_MS)
    void this.sync()
  }

  /** Sends the commands that wait, and asks for news. With `wantsAll` it asks for the places of cells again. */
  async sync(wantsAll = false): Promise<void> {
    this.isAsked = true
    this.wantsAll ||= wantsAll
    if (this.isSyncing) return
    this.isSyncing = true
    while (this.isAsked) {
      this.isAsked = false
      await sendUnsent((sent, saved) => {
        if (sent.document !== this.info.id) return
        if (saved !== undefined) this.take(threadOf(sent), saved.thread)
        this.changed(saved === undefined)
      })
      // The status line tells of a lost connection.
      await this.read().catch((error: RequestError) => {
        this.isBarred = error.status === 401
      })
    }
    this.isSyncing = false
  }

  private take(id: string, thread: Thread | null): void {
    const at = this.saved.findIndex(it => it.id === id)
    if (thread === null) this.saved = this.saved.filter(it => it.id !== id)
    else this.saved = at < 0 ? [...this.saved, thread] : this.saved.with(at, { ...thread, place: this.saved[at]?.place })
    // A repeated command changes nothing at the service, but its answer has no place.
    this.wantsAll = true
  }

  private async read(): Promise<void> {
    this.isStale = !this.isBarred
    if (this.isBarred || (document.hidden && this.revision !== '')) return
    if (this.wantsAll) this.revision = ''
    this.wantsAll = false
    const { id, kind } = this.info
    // A text finds its words itself. A sheet knows only the cells that it shows.
    const query = new URLSearchParams({ places: String(kind === 'sheet'), name: this.me.name, known: this.revision })
    const { revision, threads } = await request<ThreadList>('GET', `${commentsPath(id)}?${query}`, {
      document: id,
      wait: kind === 'sheet' ? WAIT_MS.work : WAIT_MS.read,
      isPoll: true,
    })
    this.revision = revision
    this.isStale = false
    if (threads == null) return
    this.saved = threads
    this.changed()
    if (!canOpenOffline) return
    const all = kept().filter(([other]) => other !== id)
    if (threads.length > 0) all.unshift([id, threads])
    while (JSON.stringify(all).length > KEPT_CHARS_MAX) all.pop()
    keep(THREADS, all.length > 0 ? JSON.stringify(all) : null)
  }
}
