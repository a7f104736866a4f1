// Spreadsheets. What a cell shows is computed by the service, with the code of the desktop window.
//
// - `page.ts`: the page. `link.ts`: its connection. `messages.ts`: the messages.
// - `journal.ts`: keeps unsaved commands for a later tab. `copy.ts`: keeps the shown cells.
// - `answers.ts`: holds input until the service has answered. `notice.ts`: sentences over the grid.
// - `status.ts`: the status line. `name-box.ts`: goes to cells.
// - `grid.ts`: the visible cells. `cell.ts`: how one looks. `marks.ts`: the selections. `axis.ts`: positions.
// - `editor.ts`: types into a cell. `help.ts`: functions for formulas. `find.ts`: finds cells.
// - `references.ts`: colours in an open formula. `names-list.ts`: names of cells.
// - `cell-tools.ts`: notes (`notes.ts`), comments (`comments.ts`), lists to choose from, and names.
// - `keys.ts`, `pointer.ts`, `menu.ts`: keys, mouse and fingers.
// - `copying.ts`: copies and prints, with `clipboard.ts` and `paper.ts`.
// - `tools.ts`: the toolbar. `formatting.ts`: the look of cells. `rules.ts`: conditional formats.
// - `merges.ts`: merged cells. `outline.ts`: groups of rows and columns.
// - `charts.ts`: charts over the cells.
// - `model.ts`: what the page knows. `names.ts`: addresses such as B12. `tabs.ts`: the sheets of the document.

import type { DocumentInfo } from '../api'
import type { OpenCopy } from '../offline/copies'
import type { Session } from '../session'
import { SheetPage } from './page'

/** Shows a sheet in `root`. Returns how to close it. */
export function open(root: HTMLElement, document: DocumentInfo, session: Session, copy: OpenCopy): () => void {
  const page = new SheetPage(root, document, session, copy)
  const retitled = (): void => page.retitle(document.title)
  root.addEventListener('retitled', retitled)
  return () => {
    root.removeEventListener('retitled', retitled)
    page.close()
  }
}
