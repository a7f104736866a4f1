// Recovers unsaved edits from closed tabs. The document list page sends them to the service without waiting
// for the document to be reopened.

import { access } from '../../access'
import { textEdits } from '../../database'
import { roleCanWrite, type Status, session } from '../../session'
import { HAS_EDITS, setStored } from '../../storage'
import { TextConnection } from './connection'

/** Maximum number of documents recovered per visit. The rest are recovered on the next visit. */
const DOCUMENTS_MAX = 20

/** Timeout per document. */
const DELIVER_MS_MAX = 20_000

/** Delivers all edits, one document at a time. */
export async function sendOrphanedEdits(): Promise<void> {
  for (const document of (await textEdits.documents()).slice(0, DOCUMENTS_MAX)) {
    try {
      await deliver(document)
    } catch {
      // The edits remain in the journal.
    }
  }
  if ((await textEdits.documents()).length === 0) setStored(HAS_EDITS, null)
}

async function deliver(document: string): Promise<void> {
  const rights = await access(document)
  if (!roleCanWrite(rights.role)) return
  await new Promise<void>(resolve => {
    const end = setTimeout(() => finish(), DELIVER_MS_MAX)
    const report = (change: Partial<Status>): void => {
      if (change.connection === 'ended' || change.unsaved === 0) finish()
    }
    const connection = new TextConnection(document, session(document, rights, report))
    // The user is not viewing the document.
    connection.provider.awareness.setLocalState(null)
    void connection.brought.then(() => {
      if (connection.unsaved === 0) finish()
    })
    function finish(): void {
      clearTimeout(end)
      // A report may arrive before `connection` is assigned.
      queueMicrotask(() => connection.close())
      resolve()
    }
  })
}
