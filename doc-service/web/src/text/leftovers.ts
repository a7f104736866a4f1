// Edits of tabs that were closed before everything was saved. The list delivers them, so that they do not
// wait until somebody opens the document again.

import { access } from '../access'
import { textEdits } from '../database'
import { mayWrite, type Status, session } from '../session'
import { HAS_EDITS, keep } from '../storage'
import { TextConnection } from './connection'

/** Most documents in one go. The next visit delivers the rest. */
const DOCUMENTS_MAX = 20

/** Longest time for one document. */
const DELIVER_MS_MAX = 20_000

/** Delivers the edits of all documents, one after the other. */
export async function deliverLeftovers(): Promise<void> {
  for (const document of (await textEdits.documents()).slice(0, DOCUMENTS_MAX)) {
    try {
      await deliver(document)
    } catch {
      // The journal keeps them.
    }
  }
  if ((await textEdits.documents()).length === 0) keep(HAS_EDITS, null)
}

async function deliver(document: string): Promise<void> {
  const rights = await access(document)
  if (!mayWrite(rights.role)) return
  await new Promise<void>(resolve => {
    const end = setTimeout(() => finish(), DELIVER_MS_MAX)
    const report = (change: Partial<Status>): void => {
      if (change.connection === 'ended' || change.unsaved === 0) finish()
    }
    const connection = new TextConnection(document, session(document, rights, report))
    // Nobody is looking at the document.
    connection.provider.awareness.setLocalState(null)
    void connection.brought.then(() => {
      if (connection.unsaved === 0) finish()
    })
    function finish(): void {
      clearTimeout(end)
      // A report may come before `connection` is there.
      queueMicrotask(() => connection.close())
      resolve()
    }
  })
}
