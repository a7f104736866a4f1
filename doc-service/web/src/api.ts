// Requests to the document service.

import { apiUrl, ROOT } from './address'
import { PAGE_ITEMS_MAX, SILENCE_S_MAX } from './generated/constants'
import type { ErrorCode, ProblemDetails } from './generated/http'
import { messages } from './messages'
import { errorMessage } from './messages/errors'
import { SESSION, tokenFor } from './tokens'

export type { Meta as DocumentInfo } from './generated/http'

/** A failed request, with a user-facing message. */
export class RequestError extends Error {
  /** The HTTP status, or 0 if there was no response. */
  readonly status: number
  /** The cause, if the response came from the service. */
  readonly code: ErrorCode | undefined
  constructor(status: number, message: string, code?: ErrorCode) {
    super(message)
    this.status = status
    this.code = code
  }
}

/** Time-to-first-byte limits in milliseconds. */
export const WAIT_MS = {
  /** Timeout for reads that are retried automatically. */
  read: SILENCE_S_MAX * 1_000,
  /** Timeout for writes. */
  change: 15_000,
  /** Timeout for searches and for loading a full document. Longer than the service's own timeout. */
  work: 35_000,
  /** Timeout for uploads and exports. Longer than the service's own timeout. */
  file: 150_000,
}

interface Options {
  body?: unknown
  document?: string
  token?: string | null
  wait?: number
  /** True if the caller retries automatically: see `abortPolls`. */
  isPoll?: boolean
}

/** In-flight requests that their callers will retry. */
const polls = new Set<AbortController>()

/**
 * Aborts pending polls once the service is reachable again. Otherwise, polls on a dead connection would hang
 * until they time out.
 */
export function abortPolls(): void {
  for (const poll of polls) poll.abort()
}

/** A complete response. */
interface ApiResponse {
  status: number
  headers: Headers
  content: Blob
}

/** Sends a request. `token` defaults to the one for `document`. Returns the JSON response, or `null`. */
export async function request<T>(
  method: string,
  path: string,
  { body, document, isPoll, token = tokenFor(document), wait = method === 'GET' ? WAIT_MS.read : WAIT_MS.change }: Options = {},
): Promise<T> {
  return await json<T>(await send(method, path, body, token, wait, { isPoll }))
}

/** One page of a list. */
interface Page {
  data: unknown[]
  next_cursor: string | null
}

/** Reads all pages of a list. Returns the first response, with the items of all pages. */
export async function requestAll<List extends Page>(path: string, options: Options = {}): Promise<List> {
  const first = `${path}${path.includes('?') ? '&' : '?'}limit=${PAGE_ITEMS_MAX}`
  const list = await request<List>('GET', first, options)
  while (list.next_cursor !== null) {
    const page = await request<List>('GET', `${first}&cursor=${list.next_cursor}`, options)
    list.data.push(...page.data)
    list.next_cursor = page.next_cursor
  }
  return list
}

/** Reads a document as text. */
export async function requestText(path: string, document: string): Promise<string> {
  return await (await send('GET', path, undefined, tokenFor(document), WAIT_MS.work)).content.text()
}

/** Fetches an image or a small part of a document. The browser may cache it if the service allows. */
export async function requestBlob(path: string, document: string): Promise<Blob> {
  return (await send('GET', path, undefined, tokenFor(document), WAIT_MS.work, { cache: 'default', isPoll: true })).content
}

/** Uploads a file and returns the JSON response. */
export async function upload<T>(path: string, file: Blob): Promise<T> {
  return await json<T>(await send('POST', path, file, tokenFor(), WAIT_MS.file))
}

/** Fetches a document as a file, along with a list of content lost in the export. */
export async function requestFile(path: string, document: string): Promise<{ content: Blob; notKept: Record<string, number> }> {
  const { headers, content } = await send('GET', path, undefined, tokenFor(document), WAIT_MS.file)
  return { content, notKept: JSON.parse(headers.get('x-not-kept') ?? '{}') as Record<string, number> }
}

/** Returns true if the service or its cluster did not respond. A retry may succeed. */
export const isUnavailable = (error: unknown): boolean =>
  error instanceof RequestError && (error.status === 0 || error.status >= 502)

async function send(
  method: string,
  path: string,
  body: unknown,
  token: string | null,
  wait: number,
  { cache = 'no-store', isPoll = false }: { cache?: RequestCache; isPoll?: boolean } = {},
): Promise<ApiResponse> {
  const headers: Record<string, string> = {}
  if (token !== null && token !== SESSION) headers.authorization = `Bearer ${token}`
  // The service limits its cookies to this path, which not every proxy reports.
  if (ROOT !== '') headers['x-forwarded-prefix'] = ROOT
  const isFile = body instanceof Blob
  if (body !== undefined) headers['content-type'] = isFile ? 'application/octet-stream' : 'application/json'
  const sent = isFile ? body : body === undefined ? null : JSON.stringify(body)
  const answer = await exchange(apiUrl(path), { method, headers, body: sent, cache }, wait, isPoll)
  if (answer.status < 300) return answer
  throw await requestError(answer)
}

/**
 * Reads a complete response. Once the response has started, there is no timeout as long as data keeps
 * arriving.
 */
async function exchange(address: string, options: RequestInit, wait: number, isPoll: boolean): Promise<ApiResponse> {
  const stop = new AbortController()
  if (isPoll) polls.add(stop)
  let timer = setTimeout(() => stop.abort(), wait)
  try {
    const { status, headers, body } = await fetch(address, { ...options, signal: stop.signal })
    const reader = body?.getReader()
    const parts: BlobPart[] = []
    while (true) {
      clearTimeout(timer)
      timer = setTimeout(() => stop.abort(), SILENCE_S_MAX * 1_000)
      const part = (await reader?.read())?.value
      if (part === undefined) break
      parts.push(part)
    }
    return { status, headers, content: new Blob(parts, { type: headers.get('content-type') ?? '' }) }
  } catch {
    throw new RequestError(0, messages.unreachable)
  } finally {
    clearTimeout(timer)
    polls.delete(stop)
  }
}

const json = async <T>({ status, content }: ApiResponse): Promise<T> =>
  (status === 204 ? null : JSON.parse(await content.text())) as T

async function requestError(response: ApiResponse): Promise<RequestError> {
  const { status } = response
  const problem = await json<ProblemDetails | null>(response).catch(() => null)
  if (typeof problem?.detail === 'string') return new RequestError(status, errorMessage(problem), problem.code)
  // A proxy has responded instead of the service.
  return new RequestError(status, status >= 502 ? messages.unreachable : messages.requestFailed(status))
}
