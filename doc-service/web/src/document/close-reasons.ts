// Reasons why the service closed a connection.

import type { ErrorCode } from '../generated/http'
import { messages } from '../messages'
import { errorMessage, type Problem } from '../messages/errors'

/** The close code for a document that was deleted while it was open. */
const DELETED = 4410

/** Temporary causes that are worth explaining, because the connection itself is fine. */
const LIMITS: string[] = ['at_capacity', 'rate_limited'] satisfies ErrorCode[]

/** Splits the reason in a close frame, `code: detail`. */
function parse(reason: string): Problem {
  const [, code = '', detail = reason] = /^(\w+): (.*)$/s.exec(reason) ?? []
  return { code, detail }
}

/**
 * Returns a message if the connection was closed because the service is at capacity for this user, or an
 * empty string otherwise.
 */
export function reasonToWait(reason: string): string {
  const problem = parse(reason)
  return LIMITS.includes(problem.code) ? errorMessage(problem) : ''
}

/** Returns a user-facing message for a permanent close (codes 4400 to 4499). */
export function reasonToClose(closeCode: number, reason: string, hasUnsaved: boolean): string {
  const why = closeCode === DELETED ? messages.deletedByOthers : errorMessage(parse(reason || String(closeCode)))
  return hasUnsaved ? `${why} ${messages.copyUnsaved}` : why
}
