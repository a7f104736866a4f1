// The meeting place of a text or sheet and the panel of its comments. Either may be loaded first.

import type { CommentAnchor, Thread } from '../generated/http'
import type { Place } from './thread'

/** A text or a sheet, as comments need it. */
export interface Subject {
  /** Makes the anchor of the selected words, or of the active cell. */
  selected: () => CommentAnchor | undefined
  /** Marks these threads and no others. Returns the place of each, unless it is gone. */
  mark: (threads: Thread[]) => Array<Place | undefined>
  /** Returns the id of a marked thread at the caret or the active cell. */
  atCaret: () => string | undefined
  /** Goes to the place of a thread. */
  reveal: (thread: Thread) => void
  /** Makes the marks visible, and lets the person select. */
  show?: () => void
}

/** The document sets `subject`, and the panel sets the functions. */
export const review = {
  subject: undefined as Subject | undefined,
  /** Notes that the document or the selection has changed. `hasMoved` is true if cells have new addresses. */
  touch: (_hasMoved = false): void => {},
  /** Begins a comment on the selection. */
  begin: (): void => {},
}
