// Document-level actions.

import { documentPath, pagePath } from '../address'
import { type DocumentInfo, request, requestAll, WAIT_MS } from '../api'
import { saveFile } from '../files'
import type { AccessRole, DocumentList, Format } from '../generated/http'
import { messages } from '../messages'
import { roleCanWrite } from '../session'
import { openDialog, promptText } from '../ui/dialog'
import { h } from '../ui/dom'
import type { MenuItem } from '../ui/menu'

/** Creates a document. Without an id, the service picks one. */
export async function create(kind: DocumentInfo['kind'], title: string, id?: string, folder?: string): Promise<DocumentInfo> {
  return await request<DocumentInfo>('POST', '/documents', { body: { kind, title, id, folder_id: folder } })
}

/** Renames a document. */
export async function rename({ id }: DocumentInfo, title: string): Promise<void> {
  await request('PATCH', documentPath(id), { body: { title }, document: id })
}

/** Deletes a document after confirmation. */
export function confirmDelete({ id, title }: DocumentInfo, done: () => void): void {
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

async function openCopy(id: string, body: { title: string | null; folder_id?: string }): Promise<void> {
  const made = await request<DocumentInfo>('POST', `${documentPath(id)}/copies`, { body, wait: WAIT_MS.work })
  location.assign(pagePath(made.id))
}

/** Prompts for a template and a title, and opens a copy of the template in the folder with this id. */
export function createFromTemplate(folder = ''): void {
  const { fromTemplate, template, templateHint, create } = messages.linking
  const show = ({ data: documents }: DocumentList): void => {
    const hint = h('p', { class: 'quiet' }, templateHint)
    if (documents.length === 0) return void openDialog(fromTemplate, [hint])
    documents.sort((one, other) => one.title.localeCompare(other.title))
    const choice = h('select', { autofocus: true }, ...documents.map(({ id, title }) => h('option', { value: id }, title)))
    const title = h('input', { type: 'text', maxlength: 250, autocomplete: 'off' })
    const fields = [h('label', { class: 'field' }, template, choice), h('label', { class: 'field' }, messages.title, title)]
    const run = (): Promise<void> => openCopy(choice.value, { title: title.value.trim() || null, folder_id: folder })
    openDialog(fromTemplate, [...fields, hint], { label: create, run })
  }
  requestAll<DocumentList>('/documents?view=templates', { wait: WAIT_MS.work }).then(show, (error: Error) =>
    openDialog(messages.notMade, [h('p', {}, error.message)]),
  )
}

/** Returns a menu item that prompts for a title, makes a copy and opens it. */
export function copyMenuItem({ id, title }: DocumentInfo): MenuItem {
  const { makeCopy, copyOf } = messages.finding
  return {
    label: makeCopy,
    icon: 'copy',
    run: () => promptText(makeCopy, messages.title, copyOf(title), makeCopy, title => openCopy(id, { title })),
  }
}

/** Menu items for the document-level changes that this role is allowed to make. */
export function changes(role: AccessRole, rename: () => void, remove: () => void): MenuItem[] {
  const items: MenuItem[] = []
  if (roleCanWrite(role)) items.push({ label: messages.rename, icon: 'write', run: rename })
  if (role === 'admin') items.push({ label: messages.delete, icon: 'trash', isDangerous: true, run: remove })
  return items
}

/** Menu items for downloading a document. */
export function downloads(info: DocumentInfo): MenuItem[] {
  const file = (name: string, format: Format): MenuItem => ({
    label: messages.downloadAs(name),
    icon: 'download',
    run: () => {
      void saveFile(info, format)
    },
  })
  if (info.kind === 'sheet') return [file('Excel', 'xlsx'), file('CSV', 'csv')]
  // A title such as `main.rs` or `my notes.txt` already has an extension.
  const isFileName = /^\S+\.[a-z]+$|\.txt$/i.test(info.title)
  const source = { ...file('Markdown', 'bundle'), ...(isFileName && { label: messages.download }) }
  return [source, file('HTML', 'html'), file('Word', 'docx')]
}
