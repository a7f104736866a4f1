// Connects a document or spreadsheet to its comments panel. Either may load first.

import type { CommentAnchor, Thread } from '../generated/http'
import type { Anchor } from './thread'

/** The panel's interface to a document or spreadsheet. */
export interface Subject {
  /** Creates an anchor for the selected text or active cell. */
  selected: () => CommentAnchor | undefined
  /** Highlights exactly these threads. Returns each one's location, if it still exists. */
  mark: (threads: Thread[]) => Array<Anchor | undefined>
  /** Returns the id of a highlighted thread at the caret or active cell. */
  atCaret: () => string | undefined
  /** Navigates to a thread's anchor. */
  reveal: (thread: Thread) => void
  /** Returns the vertical position of each thread's anchor line in the viewport. */
  lines?: (ids: string[]) => Array<number | undefined>
  /** Returns the viewport position for the Comment button, while selected text is visible. */
  besideSelection?: () => { left: number; top: number } | undefined
  /** Shows the highlights and enables selection. */
  show?: () => void
}

/** The document sets `subject`, and the panel sets the functions. */
export const review = {
  subject: undefined as Subject | undefined,
  /** Signals that the document or selection changed. `hasMoved` is true if cell addresses changed. */
  touch: (_hasMoved = false): void => {},
  /** Signals that lines or the selection moved on screen. */
  align: (): void => {},
  /** Starts a comment on the selection. */
  begin: (): void => {},
}
