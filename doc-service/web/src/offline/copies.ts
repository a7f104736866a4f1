// Offline copies of the list and of recently opened documents. They are best effort: nothing else is affected
// if the browser cannot store them. Unsaved edits are in the journals, not here.

import { access, isAccessDenied } from '../access'
import { documentPath, ROOT } from '../address'
import { type DocumentInfo, RequestError, request } from '../api'
import type { Access } from '../generated/http'
import { FILTERS, STORAGE_NAME, setStored, THREADS } from '../storage'
import { fromStoredJson, toStoredJson } from '../stored-json'
import { tokenFor, tokensFor } from '../tokens'

/** True in a secure context. Otherwise the app cannot load offline, so nothing is cached. */
export const canOpenOffline = 'serviceWorker' in navigator && 'caches' in window

const CACHE = `${STORAGE_NAME}.copies`

/** Maximum number of cached documents. The least recently opened is evicted first. */
const COPIES_MAX = 20

/** Maximum size of an offline copy, in bytes. */
const COPY_BYTES_MAX = 16 * 1024 * 1024

/** Interval between offline copy updates while a document is changing. */
const KEEP_EVERY_MS = 10_000

/** The placeholder id under which the document list is cached. */
export const LIST = ''

/** The last seen state of a document or the list. */
export interface Copy<Info> {
  rights: Access
  info: Info
  content: Uint8Array
}

const urlOf = (id: string): string => `${ROOT}/copies?${new URLSearchParams({ id })}`

/** Returns a token suffix that is long enough to identify the token but cannot be used to authenticate. */
const tokenSuffix = (token: string | null): string => token?.slice(-8) ?? ''

/** Runs `work` on the cache. Returns `undefined` if the browser denies access. */
async function withCopies<T>(work: (cache: Cache) => Promise<T>): Promise<T | undefined> {
  try {
    return canOpenOffline ? await work(await caches.open(CACHE)) : undefined
  } catch {
    return undefined
  }
}

/** Returns the ids of all copies, oldest first. */
const idsIn = async (cache: Cache): Promise<string[]> =>
  (await cache.keys()).map(({ url }) => new URL(url).searchParams.get('id') ?? LIST).filter(id => id !== LIST)

/**
 * Stores an offline copy, replacing the previous one. The format is one line of JSON followed by the content.
 */
export async function saveCopy<Info>(id: string, { rights, info, content }: Copy<Info>): Promise<void> {
  const bytes = new Blob([toStoredJson({ rights, info, mark: tokenSuffix(tokenFor(id)) }), '\n', content as BlobPart])
  await withCopies(async cache => {
    if (bytes.size > COPY_BYTES_MAX) await cache.delete(urlOf(id))
    else await cache.put(urlOf(id), new Response(bytes))
    for (const old of (await idsIn(cache)).slice(0, -COPIES_MAX)) await cache.delete(urlOf(old))
  })
}

/**
 * Loads an offline copy. Deletes it instead if access has expired or this browser no longer has the
 * corresponding token.
 */
export async function loadCopy<Info>(id: string): Promise<Copy<Info> | undefined> {
  return await withCopies(async cache => {
    const answer = await cache.match(urlOf(id))
    if (answer === undefined) return undefined
    const bytes = new Uint8Array(await answer.arrayBuffer())
    const end = bytes.indexOf(0x0a)
    const { rights, info, mark } = fromStoredJson<Copy<Info> & { mark: string }>(new TextDecoder().decode(bytes.subarray(0, end)))
    const hasToken = [null, ...tokensFor(id)].some(token => tokenSuffix(token) === mark)
    const isValid = rights.expires == null || Date.parse(rights.expires) > Date.now()
    if (hasToken && isValid) return { rights, info, content: bytes.subarray(end + 1) }
    await cache.delete(urlOf(id))
    return undefined
  })
}

/** Returns the ids of documents available offline. */
export const copiedIds = async (): Promise<string[]> => (await withCopies(idsIn)) ?? []

/** Removes one offline copy. */
export async function deleteCopy(id: string): Promise<void> {
  if (id !== LIST) setStored(THREADS, null)
  await withCopies(async cache => await cache.delete(urlOf(id)))
}

/** Removes all offline copies. */
export async function deleteCopies(): Promise<void> {
  setStored(THREADS, null)
  setStored(FILTERS, null)
  await withCopies(async () => await caches.delete(CACHE))
}

/** Documents this page has already checked. */
const asked = new Set<string>()

/** Checks each copy not in `listed`, and removes it if the document is deleted or no longer accessible. */
export async function deleteInaccessible(listed: DocumentInfo[] = []): Promise<void> {
  for (const id of await copiedIds()) {
    if (asked.has(id) || listed.some(info => info.id === id)) continue
    asked.add(id)
    try {
      await access(id)
      await request('GET', documentPath(id), { document: id })
    } catch (error) {
      if (isAccessDenied(error) || (error instanceof RequestError && error.code === 'no_document')) await deleteCopy(id)
      else asked.delete(id)
    }
  }
}

/**
 * Removes the offline copies that a rejected token may have granted access to: this document, the list, and
 * other documents.
 */
export async function deleteAfterDenial(id: string): Promise<void> {
  await deleteCopy(id)
  if ((await loadCopy(LIST)) !== undefined) await access().catch(async error => isAccessDenied(error) && (await deleteCopy(LIST)))
  await deleteInaccessible()
}

/** The offline copy of the open document. */
export class OpenCopy {
  private make: (() => Uint8Array) | undefined
  private timer: ReturnType<typeof setTimeout> | undefined
  private isKept = false
  private isEnded = !canOpenOffline

  /**
   * `content` is set if the page was opened from the offline copy. In that case, the page must wait for
   * `confirmed` before connecting. Otherwise, the copy could recreate a deleted document or be merged into a
   * different document with the same name.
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

  /** The document's creation time, in Unix milliseconds. It tells the document from a later one with the same id. */
  get created(): number {
    return Date.parse(this.info.created)
  }

  /**
   * Marks the document as changed. `make` returns the content. It is called immediately on the first change,
   * and later calls are throttled.
   */
  onChange(create: () => Uint8Array): void {
    if (this.isEnded) return
    this.make = create
    this.timer ??= setTimeout(this.write, this.isKept ? KEEP_EVERY_MS : 0)
  }

  /** Writes the copy now, if it has changed. */
  readonly write = (): void => {
    const { make, rights, info } = this
    clearTimeout(this.timer)
    this.timer = this.make = undefined
    if (make === undefined || this.isEnded) return
    this.isKept = true
    void saveCopy(info.id, { rights, info, content: make() })
  }

  /** Removes the copy after the service has permanently closed the document. */
  end(): void {
    if (this.isEnded) return
    this.isEnded = true
    void deleteAfterDenial(this.info.id)
  }
}
