// Navigates the folders above the document list, and offers the actions for the selected one.

import type { Access, DocumentSummary, Folder } from '../generated/http'
import { messages } from '../messages'
import { roleCanWrite } from '../session'
import {
  createFolder,
  deleteFolder,
  type FolderContext,
  moveDocument,
  moveFolder,
  readFolders,
  renameFolder,
  shareFolder,
  withOwner,
} from '../share/folders'
import { fill, h } from '../ui/dom'
import { icon } from '../ui/icons'
import { type MenuItem, menuButton } from '../ui/menu'

const labels = messages.folders

/** Minimum interval between the reads that changes to the document list cause. */
const REFRESH_PAUSE_MS = 5_000

/** Shows the path to the selected folder, its subfolders and its actions. */
export class FolderBar {
  readonly element = h('nav', { class: 'folder-bar', 'aria-label': labels.title, hidden: true })
  private context: FolderContext | undefined
  private selected: string | undefined
  /** The state that is on screen. */
  private shown = ''
  private pause: ReturnType<typeof setTimeout> | undefined
  private isOutdated = false

  /** `onSelect` is called with the id of the folder to list, and `onChange` after a local change. */
  constructor(
    private readonly onSelect: (id: string | undefined) => void,
    private readonly onChange: () => void,
  ) {}

  /** Reads the folders now, or after the pause that follows the previous read. */
  scheduleRead(rights: Access): void {
    this.isOutdated = this.pause !== undefined
    if (this.isOutdated) return
    this.pause = setTimeout(() => {
      this.pause = undefined
      if (this.isOutdated) this.scheduleRead(rights)
    }, REFRESH_PAUSE_MS)
    void this.read(rights)
  }

  /** Shows a folder as selected, or none. */
  select(id: string | undefined): void {
    this.selected = id
    this.show()
    if (id !== undefined && this.find(id) === undefined) void this.read()
  }

  /** Prompts for a document's new folder. */
  readonly moveDocument = (info: DocumentSummary): void => {
    if (this.context !== undefined) moveDocument(this.context, info, this.onChange)
  }

  private async read(rights = this.context?.rights): Promise<void> {
    if (rights === undefined) return
    this.context ??= { folders: [], rights }
    // The documents are more important, and the next change retries this.
    const folders = await readFolders().catch(() => undefined)
    if (folders === undefined) return
    const wasListed = this.find(this.selected) !== undefined
    this.context = { folders, rights }
    if (wasListed && this.find(this.selected) === undefined) this.onSelect(undefined)
    this.show()
  }

  private find(id: string | null | undefined): Folder | undefined {
    return this.context?.folders.find(folder => folder.id === id)
  }

  private show(): void {
    const { context } = this
    const state = JSON.stringify([context, this.selected])
    if (context === undefined || state === this.shown) return
    this.shown = state

    const current = this.find(this.selected)
    const ids = new Set(context.folders.map(({ id }) => id))
    // A folder whose parent the user cannot see is shown at the top level.
    const children = context.folders.filter(({ parent_id }) =>
      current === undefined ? !ids.has(parent_id ?? '') : parent_id === current.id,
    )
    const label = (folder: Folder): string =>
      ids.has(folder.parent_id ?? '') ? folder.name : withOwner(folder.name, folder, context.rights)
    const chip = (folder: Folder): HTMLElement =>
      h('button', { type: 'button', onclick: () => this.onSelect(folder.id) }, icon('folder'), label(folder))
    const path: HTMLElement[] = []
    for (let folder = current; folder !== undefined; folder = this.find(folder.parent_id)) {
      const { id } = folder
      const attributes = { 'aria-current': folder === current ? 'page' : undefined, onclick: () => this.onSelect(id) }
      path.unshift(h('button', { type: 'button', class: 'plain', ...attributes }, label(folder)))
    }

    const canCreate = roleCanWrite((current ?? context.rights).role)
    const promptCreate = (): void => createFolder(context, current?.id, ({ id }) => this.onSelect(id))
    const create = h('button', { type: 'button', onclick: promptCreate }, icon('plus'), labels.create)

    const hadFocus = this.element.contains(document.activeElement)
    fill(
      this.element,
      current !== undefined &&
        h('div', { class: 'folder-head' }, h('div', { class: 'path' }, ...path), ...this.actions(current, context)),
      (children.length > 0 || canCreate) && h('div', { class: 'views' }, ...children.map(chip), canCreate && create),
    )
    this.element.hidden = !this.element.hasChildNodes()
    if (hadFocus) path.at(-1)?.focus()
  }

  private actions(folder: Folder, context: FolderContext): HTMLElement[] {
    if (!roleCanWrite(folder.role)) return []
    const changed = (): void => {
      void this.read()
      this.onChange()
    }
    const items: MenuItem[] = [
      { label: labels.rename, icon: 'write', run: () => renameFolder(folder, changed) },
      { label: labels.move, icon: 'folder', run: () => moveFolder(context, folder, changed) },
      { label: labels.delete, icon: 'trash', run: () => deleteFolder(folder, changed) },
    ]
    const share = h('button', { type: 'button', onclick: () => shareFolder(folder, changed) }, icon('share'), labels.share)
    const canShare = folder.role === 'admin' && context.rights.team === true
    return [...(canShare ? [share] : []), menuButton(labels.options, () => items)]
  }
}
