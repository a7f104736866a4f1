// Reasons why the service closed a connection.

import { messages } from '../messages'

/** Returns a sentence if the service has no place for this person now; empty after any other close. */
export function reasonToWait(reason: string): string {
  return reason.startsWith('too many ') ? messages.refused(reason) : ''
}

/** Returns the reason of a final close (codes 4400 to 4499) as sentences for the person. `reason` is the service's own text. */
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
