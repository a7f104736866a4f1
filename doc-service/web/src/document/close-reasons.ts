// Reasons why the service closed a connection.

import { messages } from '../messages'

/**
 * Returns a message if the connection was closed because the service is at capacity for this user, or an
 * empty string otherwise.
 */
export function reasonToWait(reason: string): string {
  return reason.startsWith('too many ') ? messages.refused(reason) : ''
}

/**
 * Returns a user-facing message for a permanent close (codes 4400 to 4499). `reason` is the service's raw
 * text.
 */
export function reasonToClose(code: number, reason: string, hasUnsaved: boolean): string {
  const why = ((): string => {
    switch (code) {
      case 4401:
        return messages.noToken
      case 4403:
        return hasUnsaved ? messages.readOnlyNow : messages.notAllowed
      case 4404:
        return messages.noDocument
      case 4410:
        return messages.deletedByOthers
      case 4413:
        return messages.tooLong
      default:
        return messages.refused(reason || String(code))
    }
  })()
  return hasUnsaved ? `${why} ${messages.copyUnsaved}` : why
}
