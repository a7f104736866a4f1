// Reasons why the service closed a connection.

import { words } from '../words'

/** Returns a sentence if the service has no place for this person now; empty after any other close. */
export function reasonToWait(reason: string): string {
  return reason.startsWith('too many ') ? words.refused(reason) : ''
}

/** Returns the reason of a final close (codes 4400 to 4499) as sentences for the person. `reason` is the service's own text. */
export function reasonToClose(code: number, reason: string, hasUnsaved: boolean): string {
  const why = ((): string => {
    switch (code) {
      case 4401:
        return words.noToken
      case 4403:
        return hasUnsaved ? words.readOnlyNow : words.notAllowed
      case 4404:
        return words.noDocument
      case 4410:
        return words.deletedByOthers
      case 4413:
        return words.tooLong
      default:
        return words.refused(reason || String(code))
    }
  })()
  return hasUnsaved ? `${why} ${words.copyUnsaved}` : why
}
