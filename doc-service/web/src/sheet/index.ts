// Spreadsheets. The service computes what cells display, using the same code as the desktop app.
//
// - `page.ts`: connects the parts, and applies the service's updates. `keyboard.ts`: keys and shortcuts.
// - `model.ts`: client-side state. `names.ts`: addresses such as B12. `protocol.ts`: the messages.
// - `tabs.ts`: sheet tabs. `status.ts`: the status line.
// - `sync/`: the connection, loading cells, buffered input and unsaved commands.
// - `offline/`: stands in for the service while there is no connection.
// - `grid/`: draws the visible cells and selections, and handles navigation and the pointer.
// - `formula/`: the cell editor, the formula bar, formula help and reference highlighting.
// - `tools/`: the toolbar, the cell menu, the clipboard, search and printing.
// - `panel/`: the side panel, which edits pivot tables and charts.
// - `data/`: charts, sorting, filters, notes, comments, conflicts, names and conditional formats.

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
