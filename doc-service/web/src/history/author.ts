// Author names.

import type { Author } from '../generated/http'
import { messages } from '../messages'

/** Returns an author's display name. */
export const nameOf = ({ name, link }: Author): string => name ?? (link == null ? messages.someone : messages.history.aLink)
