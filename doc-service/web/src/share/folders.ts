// The dialogs that create, share, rename, move and delete folders, and move documents between them.

import { documentPath } from '../address'
import { request, requestAll, WAIT_MS } from '../api'
import type { Access, EffectiveAccess, Folder, FolderPage } from '../generated/http'
import { messages } from '../messages'
import { roleCanWrite } from '../session'
import { openDialog, promptText } from '../ui/dialog'
import { fill, h } from '../ui/dom'
import { dropdown, entry, type Options, RequestRunner, withLabel } from '../ui/panel'
import { UserList } from './members'
import { confirmWiderAccess } from './preview'

const labels = messages.folders

/** The ids that stand for the top level of the user's own documents, and of the team's folders. */
const PRIVATE_ROOT = 'private'
const TEAM_ROOT = 'team'

/** The folders that a user can see, and the user. */
export interface FolderContext {
  folders: Folder[]
  rights: Access
}

const folderPath = ({ id }: Folder): string => `/folders/${encodeURIComponent(id)}`

/** Fetches the folders that the user has access to, sorted by path. */
export const readFolders = async (): Promise<Folder[]> => (await requestAll<FolderPage>('/folders')).data

/** Adds to a folder's name or path whose it is, because folders can have the same name. */
export function withOwner(text: string, folder: Folder, rights: Access): string {
  if (rights.member == null || folder.owner === rights.member) return text
  return folder.owner == null ? labels.ofTeam(text) : labels.shared(text)
}

/** Returns the places to which the user can add. Only folders can be at the team's top level. */
function destinations({ folders, rights }: FolderContext, forFolder: boolean): Options<string> {
  const roots: Options<string> = [[PRIVATE_ROOT, labels.privateRoot]]
  if (forFolder && rights.member != null) roots.push([TEAM_ROOT, labels.teamRoot])
  const editable = folders.filter(({ role }) => roleCanWrite(role))
  return [...roots, ...editable.map((folder): [string, string] => [folder.id, withOwner(folder.path, folder, rights)])]
}

/** Prompts for a new folder. `parent` is the id of the preselected location. */
export function createFolder(context: FolderContext, parent: string | undefined, done: (folder: Folder) => void): void {
  const name = h('input', { type: 'text', required: true, autocomplete: 'off', autofocus: true })
  const location = dropdown(labels.location, destinations(context, true), parent ?? PRIVATE_ROOT)
  const run = async (): Promise<void> =>
    done(await request<Folder>('POST', '/folders', { body: { name: name.value, parent_id: location.value } }))
  const hint = context.rights.member != null && h('p', { class: 'hint' }, labels.teamHint)
  openDialog(labels.create, [withLabel(labels.name, name), withLabel(labels.location, location), hint], {
    label: labels.create,
    run,
  })
}

/** Opens a folder's share dialog. */
export function shareFolder(folder: Folder, onClose: () => void): void {
  const attempts = new RequestRunner()
  const restriction = h('ul', { class: 'entries' })
  const showRestriction = ({ restricted }: EffectiveAccess): void => {
    // A member's top-level folder inherits nothing.
    if (!restricted && folder.parent_id == null && folder.owner != null) return fill(restriction)
    const toggle = attempts.button(restricted ? labels.unrestrict : labels.restrict, () =>
      people.change({ restricted: !restricted }),
    )
    fill(restriction, entry('', restricted ? labels.restrictedHint : labels.restrictHint, toggle))
  }
  const people = new UserList({ path: `${folderPath(folder)}/sharing`, onRead: showRestriction }, attempts)
  const hint = h('p', { class: 'hint' }, labels.inheritHint)
  const dialog = openDialog(messages.shareTitle(folder.name), [hint, people.element, restriction, attempts.error])
  dialog.addEventListener('close', onClose)
}

/** Prompts for a folder's new name. */
export function renameFolder(folder: Folder, done: () => void): void {
  promptText(labels.rename, labels.name, folder.name, messages.rename, async name => {
    await request('PATCH', folderPath(folder), { body: { name } })
    done()
  })
}

/** Prompts for a folder's new parent. */
export function moveFolder(context: FolderContext, folder: Folder, done: () => void): void {
  const isOutside = (other: Folder | undefined): boolean =>
    other === undefined || (other.id !== folder.id && isOutside(context.folders.find(({ id }) => id === other.parent_id)))
  const options = destinations({ ...context, folders: context.folders.filter(isOutside) }, true)
  const current = folder.parent_id ?? (folder.owner == null && context.rights.member != null ? TEAM_ROOT : PRIVATE_ROOT)
  promptMove(labels.move, folderPath(folder), [options, current], 'parent_id', done)
}

/** Prompts for a document's new folder. */
export function moveDocument(context: FolderContext, document: { id: string; folder_id?: string }, done: () => void): void {
  const choices: [Options<string>, string] = [destinations(context, false), document.folder_id ?? PRIVATE_ROOT]
  promptMove(messages.finding.move, documentPath(document.id), choices, 'folder_id', done)
}

function promptMove(
  title: string,
  path: string,
  [options, current]: [Options<string>, string],
  field: string,
  done: () => void,
): void {
  const location = dropdown(labels.folder, options, current)
  const run = async (): Promise<void> => {
    if (!(await confirmWiderAccess(`${path}/sharing`, { move_to: location.value }))) return
    await request('PATCH', path, { body: { [field]: location.value }, wait: WAIT_MS.work })
    done()
  }
  openDialog(title, [withLabel(labels.folder, location)], { label: title, run })
  location.focus()
}

/** Asks whether to delete a folder. */
export function deleteFolder(folder: Folder, done: () => void): void {
  const run = async (): Promise<void> => {
    await request('DELETE', folderPath(folder), { wait: WAIT_MS.work })
    done()
  }
  openDialog(labels.deleteQuestion(folder.name), [h('p', {}, labels.deleteHint)], {
    label: labels.delete,
    isDangerous: true,
    run,
  })
}
