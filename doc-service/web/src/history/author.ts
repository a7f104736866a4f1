// Author names.

import type { Author } from '../generated/http'
import { messages } from '../messages'

/** Returns an author's display name. Guests are labeled, because they can choose a member's name. */
export function nameOf({ name, link }: Author): string {
  if (link == null) return name ?? messages.someone
  return name == null ? messages.history.aLink : messages.guestNamed(name)
}
