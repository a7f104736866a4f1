// The trash: restore documents or delete them permanently.

import { request, requestAll, WAIT_MS } from '../api'
import type { TrashedDocument, TrashedDocumentPage, TrashStatus } from '../generated/http'
import { messages } from '../messages'
import { openDialog } from '../ui/dialog'
import { type Child, fill, h } from '../ui/dom'
import { entry, RequestRunner } from '../ui/panel'
import { formatMinute } from '../ui/time'
import { nameOf } from './author'

const labels = messages.trash

/** Opens the dialog. Calls `restored` after a document is restored. */
export function openTrash(onRestore: () => Promise<void>): void {
  const attempts = new RequestRunner()
  const list = h('ul', { class: 'entries', 'aria-label': labels.title })
  const read = async (): Promise<void> => {
    const { data: documents } = await requestAll<TrashedDocumentPage>('/trash', { wait: WAIT_MS.work })
    fill(list, ...documents.map(row), documents.length === 0 && h('li', { class: 'quiet' }, labels.empty))
  }
  const row = ({ id, title, deleted, by }: TrashedDocument, at: number, all: TrashedDocument[]): HTMLElement => {
    const path = `/trash/${encodeURIComponent(id)}`
    const restore = async (): Promise<void> => {
      await request('POST', `${path}/restore`, { wait: WAIT_MS.work })
      await Promise.all([read(), onRestore()])
    }
    const run = async (): Promise<void> => {
      await request('DELETE', path, { wait: WAIT_MS.work })
      await attempts.run(read)
    }
    const confirmAction = (): void => {
      openDialog(labels.question(title), [h('p', {}, labels.foreverHint)], { label: labels.forever, isDangerous: true, run })
    }
    // Requests identify a document only by id. If the id was reused, it refers to the most recent document.
    const isLast = all.findIndex(other => other.id === id) === at
    return entry(
      title,
      `${formatMinute(deleted)} · ${nameOf(by)}`,
      isLast && attempts.button(labels.restore, restore, `${labels.restore}: ${title}`),
      isLast && attempts.button(labels.forever, confirmAction, `${labels.forever}: ${title}`),
    )
  }
  openDialog(labels.title, [h('p', { class: 'hint' }, labels.hint), attempts.error, list]).className = 'medium'
  void attempts.run(read)
}

/**
 * Returns the notice for a document in the trash. Fails if the document is not in the trash, or the user had
 * no access to it.
 */
export async function fetchNotice(id: string): Promise<Child[]> {
  const path = `/trash/${encodeURIComponent(id)}`
  const { title, can_restore } = await request<TrashStatus>('GET', path, { document: id })
  const requests = new RequestRunner()
  const restore = requests.button(labels.restore, async () => {
    await request('POST', `${path}/restore`, { document: id, wait: WAIT_MS.work })
    location.reload()
  })
  restore.className = 'primary'
  return [
    h('h1', {}, labels.isInTrash(title)),
    h('p', {}, can_restore ? labels.restoreHint : labels.askOwner),
    can_restore && restore,
    requests.error,
  ]
}
