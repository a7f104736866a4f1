// Comment types that build on the generated ones.

import type { CommentAction, CommentAnchor, CommentPlace, TextAnchor } from '../generated/http'

/** Words of a text, as they were when their thread began. */
export type Quotation = Omit<TextAnchor, 'start' | 'end'>

/** Whatever is known about the current location of an anchor: a position in a text, or a cell address. */
export type Place = Partial<Extract<CommentPlace, { at: number }> & Extract<CommentPlace, { cell: string }>>

/** A change to a document's comments. Unlike API clients, the web app always sends an anchor with a new thread. */
export type Action =
  | Exclude<CommentAction, { do: 'add' }>
  | (Extract<CommentAction, { do: 'add' }> & { anchor: CommentAnchor; text: string; suggestion?: string })

export const quoteOf = (anchor: CommentAnchor): string => ('text' in anchor ? anchor.text : anchor.cell).quote
