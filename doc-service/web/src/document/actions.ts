// What people do with whole documents.

import { documentPath, pagePath } from '../address'
import { type DocumentInfo, request, WAIT_MS } from '../api'
import { saveFile } from '../files'
import type { Format, Role } from '../generated/http'
import { messages } from '../messages'
import { mayWrite } from '../session'
import { askForText, openDialog } from '../ui/dialog'
import { h } from '../ui/dom'
import type { MenuItem } from '../ui/menu'

/** Makes a document. Without an id, the service chooses one. */
export async function create(kind: DocumentInfo['kind'], title: string, id?: string): Promise<DocumentInfo> {
  return await request<DocumentInfo>('POST', '/documents', { body: { kind, title, id } })
}

/** Gives a document a new title. */
export async function rename({ id }: DocumentInfo, title: string): Promise<void> {
  await request('PATCH', documentPath(id), { body: { title }, document: id })
}

/** Asks if a document is to be deleted, and deletes it. */
export function askToDelete({ id, title }: DocumentInfo, done: () => void): void {
  const run = async (): Promise<void> => {
    await request('DELETE', documentPath(id), { document: id, wait: WAIT_MS.work })
    done()
  }
  openDialog(messages.deleteQuestion(title), [h('p', {}, messages.deleteHint)], {
    label: messages.delete,
    isDangerous: true,
    run,
  })
}

/** Returns the entry of a menu that asks for a title, makes a copy, and opens it. */
export function copying({ id, title }: DocumentInfo): MenuItem {
  const copy = async (title: string): Promise<void> => {
    const made = await request<DocumentInfo>('POST', `/copies/${encodeURIComponent(id)}`, { body: { title }, wait: WAIT_MS.work })
    location.assign(pagePath(made.id))
  }
  const { makeCopy, copyOf } = messages.finding
  return { label: makeCopy, icon: 'copy', run: () => askForText(makeCopy, messages.title, copyOf(title), makeCopy, copy) }
}

/** Entries of a menu that change a whole document, as far as the service allows this role to. */
export function changes(role: Role, rename: () => void, remove: () => void): MenuItem[] {
  const items: MenuItem[] = []
  if (mayWrite(role)) items.push({ label: messages.rename, icon: 'write', run: rename })
  if (role === 'admin') items.push({ label: messages.delete, icon: 'trash', isDangerous: true, run: remove })
  return items
}

/** Entries of a menu that save a document as a file. */
export function downloads(info: DocumentInfo): MenuItem[] {
  const file = (name: string, format: Format): MenuItem => ({
    label: messages.downloadAs(name),
    icon: 'download',
    run: () => {
      void saveFile(info, format)
    },
  })
  if (info.kind === 'sheet') return [file('Excel', 'xlsx'), file('CSV', 'csv')]
  // A title such as `notes.txt` has its ending.
  const source = { ...file('Markdown', 'bundle'), ...(/\.[a-z]+$/i.test(info.title) && { label: messages.download }) }
  return [source, file('HTML', 'html'), file('Word', 'docx')]
}
