// Shared folders.

import { request, requestAll, WAIT_MS } from '../api'
import type { SharedFolder, SharedFolderPage } from '../generated/http'
import { messages } from '../messages'
import { openDialog } from '../ui/dialog'
import { h } from '../ui/dom'
import { RequestRunner } from '../ui/panel'
import { userList } from './members'

const labels = messages.finding

const folderPath = (path: string): string => `/folders/${encodeURIComponent(path)}`

/** Fetches the shared folders that the user has access to. */
export const readFolders = async (): Promise<SharedFolder[]> => (await requestAll<SharedFolderPage>('/folders')).data

/** Returns the innermost shared folder that contains a path. */
export const sharedFolderAt = (folders: SharedFolder[], path: string): SharedFolder | undefined =>
  folders.filter(folder => `${path}/`.startsWith(`${folder.path}/`)).at(-1)

/** Opens a folder's share dialog. `self` is the current member. */
export function shareFolder(path: string, self: string | undefined, onClose: () => void): void {
  const attempts = new RequestRunner()
  const stop = attempts.button(labels.stopSharing, async () => {
    await request('DELETE', folderPath(path))
    dialog.close()
  })
  stop.hidden = true
  const read = async (): Promise<SharedFolder['sharing']> => {
    const folder = (await readFolders()).find(folder => folder.path === path)
    stop.hidden = folder === undefined
    return folder?.sharing ?? { owner: '' }
  }
  const people = userList({ read, path: `${folderPath(path)}/sharing` }, self, attempts)
  const hint = h('p', { class: 'hint' }, labels.inheritHint)
  const dialog = openDialog(messages.shareTitle(path), [people, attempts.error, hint, h('div', { class: 'choices' }, stop)])
  dialog.addEventListener('close', onClose)
}

/** Prompts for a folder's new path. */
export function renameFolder(path: string, done: (path: string) => void): void {
  const name = h('input', { type: 'text', value: path, required: true, autocomplete: 'off', autofocus: true })
  const run = async (): Promise<void> => {
    await request('PATCH', folderPath(path), { body: { path: name.value }, wait: WAIT_MS.work })
    done(normalizeFolder(name.value))
  }
  const content = [h('label', { class: 'field' }, labels.folder, name), h('p', { class: 'hint' }, labels.renameFolderHint)]
  openDialog(labels.renameFolder, content, { label: labels.renameFolder, run })
}

/** Returns a path as the service stores it. */
export const normalizeFolder = (path: string): string =>
  path
    .split('/')
    .map(part => part.trim())
    .filter(Boolean)
    .join('/')
