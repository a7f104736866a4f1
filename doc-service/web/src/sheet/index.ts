// Spreadsheets. The service computes what cells display, using the same code as the desktop app.
//
// - `page.ts`: the page. `link.ts`: its connection. `messages.ts`: the messages.
// - `journal.ts`: persists unsaved commands across browser sessions. `copy.ts`: caches the visible cells.
// - `pending-requests.ts`: buffers input until the service responds. `notice.ts`: notices over the grid.
// - `status.ts`: the status line. `name-box.ts`: jumps to cells.
// - `grid.ts`: the visible cells. `cell.ts`: cell rendering. `overlays.ts`: selections. `axis.ts`: positions.
// - `editor.ts`: the cell editor. `help.ts`: formula help. `find.ts`: cell search.
// - `references.ts`: reference highlighting. `names-list.ts`: named ranges.
// - `cell-tools.ts`: notes (`notes.ts`), comments (`comments.ts`), dropdowns, and names.
// - `keys.ts`, `pointer.ts`, `menu.ts`: keyboard, mouse and touch.
// - `copy-paste.ts`: copy and print, using `clipboard.ts` and `print.ts`.
// - `tools.ts`: the toolbar. `formatting.ts`: cell formatting. `rules.ts`: conditional formats.
// - `merges.ts`: merged cells. `outline.ts`: row and column groups.
// - `charts.ts`: charts over the cells.
// - `model.ts`: client-side state. `names.ts`: addresses such as B12. `tabs.ts`: sheet tabs.

import type { DocumentInfo } from '../api'
import type { OpenCopy } from '../offline/copies'
import type { Session } from '../session'
import { SheetPage } from './page'

/** Mounts a spreadsheet in `root`. Returns a function that closes it. */
export function open(root: HTMLElement, document: DocumentInfo, session: Session, copy: OpenCopy): () => void {
  const page = new SheetPage(root, document, session, copy)
  const onTitleChange = (): void => page.setTitle(document.title)
  root.addEventListener('retitled', onTitleChange)
  return () => {
    root.removeEventListener('retitled', onTitleChange)
    page.close()
  }
}
