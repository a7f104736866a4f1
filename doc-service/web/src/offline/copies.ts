// Copies of the list and of the documents that were open last, for visits without a network. They are a comfort:
// if the browser refuses to keep them, nothing else changes. Unsaved edits are in the journals, not here.

import { access, isRefusal } from '../access'
import { documentPath, ROOT } from '../address'
import { type DocumentInfo, RequestError, request } from '../api'
import type { Access } from '../generated/http'
import { keep, STORAGE_NAME, THREADS } from '../storage'
import { tokenFor, tokensFor } from '../tokens'

/** True in a secure context. Elsewhere the page cannot open without the service, so nothing is kept. */
export const canOpenOffline = 'serviceWorker' in navigator && 'caches' in window

const CACHE = `${STORAGE_NAME}.copies`

/** Most documents with a copy. The one that was open longest ago goes first. */
const COPIES_MAX = 20

/** Largest copy, bytes. */
const COPY_BYTES_MAX = 16 * 1024 * 1024

/** Time between two copies of a document that changes. */
const KEEP_EVERY_MS = 10_000

/** The name of the list among the ids of documents. */
export const LIST = ''

/** A document, or the list, as it was seen last. */
export interface Copy<Info> {
  rights: Access
  info: Info
  content: Uint8Array
}

const addressOf = (id: string): string => `${ROOT}/copies?${new URLSearchParams({ id })}`

/** Enough of a token to know it again, and too little to use it. */
const markOf = (token: string | null): string => token?.slice(-8) ?? ''

/** Runs some work on the copies. Returns `undefined` if the browser refuses. */
async function withCopies<T>(work: (cache: Cache) => Promise<T>): Promise<T | undefined> {
  try {
    return canOpenOffline ? await work(await caches.open(CACHE)) : undefined
  } catch {
    return undefined
  }
}

/** Returns the ids of all copies, the oldest first. */
const idsIn = async (cache: Cache): Promise<string[]> =>
  (await cache.keys()).map(({ url }) => new URL(url).searchParams.get('id') ?? LIST).filter(id => id !== LIST)

/** Keeps a copy in place of the last one: a line of JSON, and the content. */
export async function keepCopy<Info>(id: string, { rights, info, content }: Copy<Info>): Promise<void> {
  const bytes = new Blob([JSON.stringify({ rights, info, mark: markOf(tokenFor(id)) }), '\n', content as BlobPart])
  await withCopies(async cache => {
    if (bytes.size > COPY_BYTES_MAX) await cache.delete(addressOf(id))
    else await cache.put(addressOf(id), new Response(bytes))
    for (const old of (await idsIn(cache)).slice(0, -COPIES_MAX)) await cache.delete(addressOf(old))
  })
}

/** Returns a copy. It is removed instead if its right has run out, or if this browser has that token no more. */
export async function recallCopy<Info>(id: string): Promise<Copy<Info> | undefined> {
  return await withCopies(async cache => {
    const answer = await cache.match(addressOf(id))
    if (answer === undefined) return undefined
    const bytes = new Uint8Array(await answer.arrayBuffer())
    const end = bytes.indexOf(0x0a)
    const { rights, info, mark } = JSON.parse(new TextDecoder().decode(bytes.subarray(0, end))) as Copy<Info> & { mark: string }
    const hasToken = [null, ...tokensFor(id)].some(token => markOf(token) === mark)
    if (hasToken && (rights.expires ?? Infinity) * 1_000 > Date.now()) return { rights, info, content: bytes.subarray(end + 1) }
    await cache.delete(addressOf(id))
    return undefined
  })
}

/** Returns the ids of the documents that open without a network. */
export const copiedIds = async (): Promise<string[]> => (await withCopies(idsIn)) ?? []

/** Removes one copy. */
export async function forgetCopy(id: string): Promise<void> {
  if (id !== LIST) keep(THREADS, null)
  await withCopies(async cache => await cache.delete(addressOf(id)))
}

/** Removes all copies. */
export async function forgetCopies(): Promise<void> {
  keep(THREADS, null)
  await withCopies(async () => await caches.delete(CACHE))
}

/** Documents about which this page has asked. */
const asked = new Set<string>()

/** Asks about each copy but the listed ones. Removes those of documents that are gone, or barred now. */
export async function forgetBarred(listed: DocumentInfo[] = []): Promise<void> {
  for (const id of await copiedIds()) {
    if (asked.has(id) || listed.some(info => info.id === id)) continue
    asked.add(id)
    try {
      await access(id)
      await request('GET', `${documentPath(id)}?format=info`, { document: id })
    } catch (error) {
      if (isRefusal(error) || (error instanceof RequestError && error.status === 404)) await forgetCopy(id)
      else asked.delete(id)
    }
  }
}

/** Removes what a refused right may have covered: this copy, the list, and other documents. */
export async function forgetAfterRefusal(id: string): Promise<void> {
  await forgetCopy(id)
  if ((await recallCopy(LIST)) !== undefined) await access().catch(async error => isRefusal(error) && (await forgetCopy(LIST)))
  await forgetBarred()
}

/** The copy of the document that this page shows. */
export class OpenCopy {
  private make: (() => Uint8Array) | undefined
  private timer: ReturnType<typeof setTimeout> | undefined
  private isKept = false
  private isEnded = !canOpenOffline

  /**
   * `content` is set if the page was opened from the copy. Then it must not connect before `confirmed`: the copy
   * would make a deleted document anew, or enter another one of the same name.
   */
  constructor(
    private readonly rights: Access,
    private readonly info: DocumentInfo,
    readonly content?: Uint8Array,
    readonly confirmed: Promise<void> = Promise.resolve(),
  ) {
    addEventListener('visibilitychange', this.write)
    addEventListener('pagehide', this.write)
  }

  /** Records that the document has changed. `make` gives its content, at once the first time and later seldom. */
  changed(make: () => Uint8Array): void {
    if (this.isEnded) return
    this.make = make
    this.timer ??= setTimeout(this.write, this.isKept ? KEEP_EVERY_MS : 0)
  }

  /** Writes the copy now, if it has changed. */
  readonly write = (): void => {
    const { make, rights, info } = this
    clearTimeout(this.timer)
    this.timer = this.make = undefined
    if (make === undefined || this.isEnded) return
    this.isKept = true
    void keepCopy(info.id, { rights, info, content: make() })
  }

  /** Removes the copy, because the service has closed the document for good. */
  end(): void {
    if (this.isEnded) return
    this.isEnded = true
    void forgetAfterRefusal(this.info.id)
  }
}
