// Comment types that build on the generated ones.

import type { CommentAction, CommentAnchor, CommentLocation, TextAnchor, Thread } from '../generated/http'

/** The quoted text as of the thread's creation. */
export type Quotation = Omit<TextAnchor, 'start' | 'end'>

/** An anchor's current location, if known: a text offset or a cell address. */
export type Anchor = Partial<Extract<CommentLocation, { at: number }> & Extract<CommentLocation, { cell: string }>>

/** A change to a document's comments. Unlike API clients, the web app always sends an anchor with a new thread. */
export type Action =
  | Exclude<CommentAction, { do: 'add' }>
  | (Extract<CommentAction, { do: 'add' }> & { anchor: CommentAnchor; text: string; suggestion?: string })

export const quoteOf = (anchor: CommentAnchor): string => ('text' in anchor ? anchor.text : anchor.cell).quote

/** True while the user is writing the thread's first comment. */
export const isDraft = (thread: Thread): boolean => thread.comments.length === 0
