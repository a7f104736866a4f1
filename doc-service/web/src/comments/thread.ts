// Threads and commands, as `shared/editor/src/comments` defines them.

import type { Author } from '../api'

/** Most characters of a comment, of a suggestion, and of the words that they are about. */
export const COMMENT_CHARS_MAX = 5_000

/** Words of a text, as they were when their thread began. */
export interface Quotation {
  quote: string
  before: string
  after: string
  /** True if the text had the words only once. */
  unique: boolean
}

/** The words or the cell that a thread is about. `start` and `end` are Yjs relative positions. */
export interface Anchor {
  text?: Quotation & { start: { item?: unknown }; end: { item?: unknown } }
  cell?: { sheet: string; row: string; col: string; quote: string }
}

/** The place of an anchor now: a position in a text, or the address of a cell. */
export interface Place {
  at?: number
  /** True if the words there are not the quoted ones. */
  changed?: boolean
  cell?: string
}

export interface Comment {
  id: string
  author: Author
  /** Unix milliseconds; 0 while it is not sent. */
  time: number
  text: string
  mentions?: Author[]
  may_delete?: boolean
}

export interface Thread {
  id: string
  anchor: Anchor
  suggestion?: string
  state: 'open' | 'resolved' | 'accepted' | 'rejected'
  closed_by?: Author
  comments: Comment[]
  /** The place that the service has found. Only sheets ask for it. */
  place?: Place
  for_me?: boolean
}

/** A change of the comments of a document. */
export type Action =
  | { do: 'add'; anchor: Anchor; text: string; suggestion?: string }
  | { do: 'reply'; thread: string; text: string }
  | { do: 'resolve' | 'reopen' | 'accept' | 'reject'; thread: string }
  | { do: 'delete'; thread: string; comment: string }

export const quoteOf = ({ text, cell }: Anchor): string => (text ?? cell)?.quote ?? ''
