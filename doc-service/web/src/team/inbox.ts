// The inbox, and requests for access.

import { documentPath, pagePath } from '../address'
import { request, requestAll } from '../api'
import type { Access, InboxItem, InboxItemPage } from '../generated/http'
import { nameOf } from '../history/author'
import { messages } from '../messages'
import { openDialog } from '../ui/dialog'
import { fill, h } from '../ui/dom'
import { entry, RequestRunner } from '../ui/panel'
import { formatMinute } from '../ui/time'

const labels = messages.team.inbox

/** Fetches the member's notifications. */
export const readInbox = async (): Promise<InboxItem[]> => (await requestAll<InboxItemPage>('/inbox')).data

/** Opens the inbox. `onChange` is called after an item has been removed. */
export function openInbox(openFolder: (id: string) => void, onChange: () => void): void {
  const [attempts, list] = [new RequestRunner(), h('ul', { class: 'entries', 'aria-label': labels.title })]
  const row = ({ id, time, kind, by, title, document, folder, role }: InboxItem): HTMLElement => {
    const summary = labels.kinds[kind](nameOf(by), title)
    const finish = async (method: string, path = ''): Promise<void> => {
      await request(method, `/inbox/${id}${path}`)
      onChange()
      await read()
    }
    const open = async (): Promise<void> => {
      await finish('DELETE')
      if (document != null) return location.assign(pagePath(document))
      dialog.close()
      if (folder != null) openFolder(folder)
    }
    const button = (label: string, run: () => Promise<void>): HTMLElement => attempts.button(label, run, `${label}: ${summary}`)
    const facts = [formatMinute(time), role != null && messages.roles[role]].filter(Boolean).join(' · ')
    if (kind === 'session_ending') return entry(summary, facts)
    return entry(
      summary,
      facts,
      kind === 'access_request' ? button(labels.grant, () => finish('POST', '/grant')) : button(labels.open, open),
      button(labels.dismiss, () => finish('DELETE')),
    )
  }
  const read = async (): Promise<void> => {
    const items = await readInbox()
    fill(list, ...items.map(row), items.length === 0 && entry(labels.empty, ''))
  }
  const dialog = openDialog(labels.title, [list, attempts.error])
  dialog.className = 'medium'
  void attempts.run(read)
}

/** Returns a button that asks a document's owner for permission to edit it. */
export function requestAccessButton(document: string): HTMLElement {
  const [attempts, place] = [new RequestRunner(), h('div', { role: 'status' })]
  const ask = async (): Promise<void> => {
    await request('POST', `${documentPath(document)}/access-requests`, { body: { role: 'write' }, token: null })
    fill(place, h('p', { class: 'hint' }, messages.team.requestSent))
  }
  const button = attempts.button(messages.team.requestAccess, ask)
  button.className = 'primary'
  fill(place, button, attempts.error)
  return place
}

/** Returns a button with which an administrator gives themselves access. It is hidden from other members. */
export function adminAccessButton(document: string): HTMLElement {
  const place = h('div', { hidden: true })
  const { openAsAdmin, openAsAdminHint } = messages.access
  const show = ({ role, member }: Access): void => {
    if (role !== 'admin' || member == null) return
    const run = async (): Promise<void> => {
      await request('PATCH', `${documentPath(document)}/sharing`, { body: { people: { [member]: 'admin' } }, token: null })
      location.reload()
    }
    const onclick = (): unknown => openDialog(openAsAdmin, [h('p', {}, openAsAdminHint)], { label: messages.access.proceed, run })
    fill(place, h('button', { type: 'button', onclick }, openAsAdmin))
    place.hidden = false
  }
  request<Access>('GET', '/access', { token: null }).then(show, () => {})
  return place
}
