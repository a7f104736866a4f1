// Requests to the document service.

import { ROOT } from './address'
import { SILENCE_S_MAX } from './generated/constants'
import type { ProblemDetails } from './generated/http'
import { messages } from './messages'
import { SESSION, tokenFor } from './tokens'

export type { Meta as DocumentInfo } from './generated/http'

/** A failed request, with the reason as a sentence for the person. */
export class RequestError extends Error {
  /** The HTTP status; 0 if there was no answer. */
  readonly status: number
  constructor(status: number, reason: string) {
    super(reason)
    this.status = status
  }
}

/** Longest waits until an answer begins, milliseconds. */
export const WAIT_MS = {
  /** For what the page reads again by itself. */
  read: SILENCE_S_MAX * 1_000,
  /** For a change. */
  change: 15_000,
  /** For a search, or a whole document. The service gives up before. */
  work: 35_000,
  /** While a file is sent or made. The service gives up before. */
  file: 150_000,
}

interface Options {
  body?: unknown
  document?: string
  token?: string | null
  wait?: number
  /** True if the caller sends it again by itself: see `abortPolls`. */
  isPoll?: boolean
}

/** The requests under way that their callers send again. */
const polls = new Set<AbortController>()

/** Ends these requests when the service is back. On a line that went silent, they would wait for their whole time. */
export function abortPolls(): void {
  for (const poll of polls) poll.abort()
}

/** A whole answer. */
interface Answer {
  status: number
  headers: Headers
  content: Blob
}

/** Sends a request. Without `token`, `document` chooses it. Returns the JSON of the answer, or `null`. */
export async function request<T>(
  method: string,
  path: string,
  { body, document, isPoll, token = tokenFor(document), wait = method === 'GET' ? WAIT_MS.read : WAIT_MS.change }: Options = {},
): Promise<T> {
  return await json<T>(await send(method, path, body, token, wait, { isPoll }))
}

/** Reads a document as text. */
export async function requestText(path: string, document: string): Promise<string> {
  return await (await send('GET', path, undefined, tokenFor(document), WAIT_MS.work)).content.text()
}

/** Reads a picture, or a small part of a document. The browser may keep it, if the service allows that. */
export async function requestBlob(path: string, document: string): Promise<Blob> {
  return (await send('GET', path, undefined, tokenFor(document), WAIT_MS.work, { cache: 'default', isPoll: true })).content
}

/** Sends a file. Returns the JSON of the answer. */
export async function upload<T>(path: string, file: Blob): Promise<T> {
  return await json<T>(await send('POST', path, file, tokenFor(), WAIT_MS.file))
}

/** Reads a document as a file, and what the file does not keep of it. */
export async function requestFile(path: string, document: string): Promise<{ content: Blob; notKept: Record<string, number> }> {
  const { headers, content } = await send('GET', path, undefined, tokenFor(document), WAIT_MS.file)
  return { content, notKept: JSON.parse(headers.get('x-not-kept') ?? '{}') as Record<string, number> }
}

/** Returns true if the service, or its cluster, did not answer. A later request may work. */
export const isAway = (error: unknown): boolean => error instanceof RequestError && (error.status === 0 || error.status >= 502)

async function send(
  method: string,
  path: string,
  body: unknown,
  token: string | null,
  wait: number,
  { cache = 'no-store', isPoll = false }: { cache?: RequestCache; isPoll?: boolean } = {},
): Promise<Answer> {
  const headers: Record<string, string> = {}
  if (token !== null && token !== SESSION) headers.authorization = `Bearer ${token}`
  const isFile = body instanceof Blob
  if (body !== undefined) headers['content-type'] = isFile ? 'application/octet-stream' : 'application/json'
  const sent = isFile ? body : body === undefined ? null : JSON.stringify(body)
  const answer = await exchange(ROOT + path, { method, headers, body: sent, cache }, wait, isPoll)
  if (answer.status < 300) return answer
  throw new RequestError(answer.status, await reason(answer))
}

/** Reads a whole answer. Once it has begun, it may take as long as bytes keep coming. */
async function exchange(address: string, options: RequestInit, wait: number, isPoll: boolean): Promise<Answer> {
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

const json = async <T>({ status, content }: Answer): Promise<T> => (status === 204 ? null : JSON.parse(await content.text())) as T

async function reason(answer: Answer): Promise<string> {
  const { error } = await json<ProblemDetails>(answer).catch(() => ({ error: undefined }))
  switch (answer.status) {
    case 401:
      return messages.noToken
    case 403:
      return messages.notAllowed
    case 404:
      return messages.noDocument
    case 502:
    case 504:
      return messages.unreachable
    case 503:
      // Without the object store, only versions and the trash are away.
      return error?.includes('object store') ? messages.refused(error) : messages.clusterAway
  }
  return messages.refused(error ?? String(answer.status))
}
