// The document page: title, collaborators, and the editor between the header and the status line.

import { access } from '../access'
import { documentPath, LIST_PATH, pagePath } from '../address'
import { type DocumentInfo, isUnavailable, type RequestError, request } from '../api'
import { watch } from '../changes'
import { unsent } from '../comments/unsent'
import type { Access, AccessRole } from '../generated/http'
import { messages } from '../messages'
import { deleteAfterDenial, loadCopy, OpenCopy } from '../offline/copies'
import { reachable } from '../reachability'
import { roleCanWrite, type Session, session } from '../session'
import { openShareDialog } from '../share/dialog'
import { getStored, HAS_SHEET_EDITS, setStored } from '../storage'
import { signInPrompt } from '../team/account'
import { adminAccessButton, requestAccessButton } from '../team/inbox'
import { askForName } from '../team/name'
import { hasSession, tokenFor } from '../tokens'
import { openDialog } from '../ui/dialog'
import { type Child, fill, h } from '../ui/dom'
import { icon } from '../ui/icons'
import { type MenuItem, menuButton } from '../ui/menu'
import { changes, confirmDelete, copyMenuItem, create, downloads, rename } from './actions'
import { UserList } from './collaborators'
import { Keyboard, showShortcuts } from './keyboard'
import { isLocalOnly, StatusLine } from './status'

/** Delay before retrying an unreachable document. */
const AGAIN_AFTER_MS = 1_000

/** Set by the list page after it creates a document, so that the title field is focused first. */
export const NEW = 'new'

/** Shows the document with this id. */
export async function showDocument(id: string): Promise<void> {
  const main = h('main', { class: 'document' }, h('p', { class: 'empty quiet' }, messages.opening))
  const back = h(
    'a',
    { class: 'plain back', href: LIST_PATH, 'aria-label': messages.allDocuments, title: messages.allDocuments },
    icon('back'),
  )
  const header = h('header', { class: 'bar' }, back, h('span', { class: 'title' }, id))
  fill(document.body, header, main)
  document.title = id
  const keyboard = new Keyboard()
  const found = await fetchOrLoadCached(main, id)
  if (found === null) {
    keyboard.close()
    if (getStored(HAS_SHEET_EDITS) !== null) await (await import('../sheet/sync/journal')).showUndeliverable(main, id)
    return
  }
  const { rights, info, copy } = found
  const status = new StatusLine()
  const me = session(id, rights, change => status.report(change))
  const people = new UserList(me)
  let { connection: before } = status.status
  status.onChange = ({ people: present, connection }) => {
    people.show(present)
    if (connection === 'ended') copy.end()
    else if (connection !== before) copy.write()
    if (connection === 'ended' && before !== 'ended') void reportTrashed(id, status)
    before = connection
  }
  if (copy.content !== undefined) status.report({ connection: 'offline' })
  const { root } = keyboard
  const title = titleField(info, me, keyboard)
  const share = h(
    'button',
    { type: 'button', class: 'primary share', 'aria-label': messages.share, onclick: () => openShareDialog(info, rights) },
    icon('share'),
    h('span', {}, messages.share),
  )
  const history: MenuItem = {
    label: messages.history.title,
    icon: 'history',
    run: async () => (await import('../history/dialog')).openHistory(info),
  }
  // A guest can only access this document, through its link.
  const hasList = tokenFor() !== null || tokenFor(id) === null
  // On failure, the document is just missing from the recent list.
  if (tokenFor() === tokenFor(id)) void request('PUT', `${documentPath(id)}/recent`).catch(() => {})
  const menu = menuButton(messages.moreAboutDocument, () => [
    ...(me.canWrite ? [history] : []),
    ...(hasList ? [copyMenuItem(info)] : []),
    ...downloads(info),
    // Spreadsheets handle their own print layout.
    {
      label: messages.print,
      icon: 'print',
      run: () => {
        if (root.dispatchEvent(new Event('printing', { cancelable: true }))) print()
      },
    },
    { label: messages.shortcuts, icon: 'keyboard', run: showShortcuts },
    ...changes(
      status.status.connection === 'ended' ? 'read' : rights.role,
      () => choose(title),
      () => confirmDelete(info, () => location.assign(LIST_PATH)),
    ),
  ])
  fill(header, back, h('h1', { class: 'title' }, title), people.button, share, menu)
  // Banners go below the content, so that it does not move when they appear.
  fill(main, h('div', { class: 'beside' }, root), status.banner)
  document.body.append(status.element)
  askForName(rights, me.rename)
  // Prompt before closing the tab.
  addEventListener('beforeunload', event => {
    if (isLocalOnly(status.status)) event.preventDefault()
  })
  if (getStored(NEW, 'sessionStorage') === id) {
    setStored(NEW, null, 'sessionStorage')
    keyboard.setInitialFocus(title)
  }
  // Viewers cannot read comments, but a former commenter must still see those that they could not send.
  if (me.role !== 'read' || unsent().some(it => it.document === info.id)) {
    // The document still works if this script fails to load.
    void import('../comments/panel').then(
      ({ Comments }) => share.before(new Comments(root, info, me, rights).button),
      () => {},
    )
  }
  const kind = info.kind === 'sheet' ? await import('../sheet') : await import('../text')
  kind.open(root, info, me, copy)
}

/**
 * Returns the notice for a document in the trash, or `null` if the document is not in the trash or the user
 * is not allowed to see it.
 */
const trashNotice = (id: string): Promise<Child[] | null> =>
  import('../history/trash').then(trash => trash.fetchNotice(id)).catch(() => null)

/** If the document was moved to the trash, shows a trash notice in place of the close reason. */
async function reportTrashed(id: string, status: StatusLine): Promise<void> {
  const notice = await trashNotice(id)
  if (notice === null) return
  status.banner.before(h('div', { class: 'banner trashed', role: 'alert' }, ...notice))
  status.report({ reason: status.status.unsaved > 0 ? messages.copyUnsaved : '' })
}

/** A document and the user's access to it. */
interface LookupResult {
  rights: Access
  info: DocumentInfo
}

/**
 * Fetches a document, falling back to its offline copy during an outage. Shows an error if neither is
 * available.
 */
async function fetchOrLoadCached(main: HTMLElement, id: string): Promise<(LookupResult & { copy: OpenCopy }) | null> {
  let isRecalled = false
  return await new Promise(resolve => {
    const found = find(id, async (error, role) => {
      if (!isUnavailable(error)) await deleteAfterDenial(id)
      if (isRecalled) return
      const copy = isUnavailable(error) ? await loadCopy<DocumentInfo>(id) : undefined
      const trashed = [403, 404].includes(error.status) && (await trashNotice(id))
      if (trashed) return fill(main, h('div', { class: 'empty', role: 'alert' }, ...trashed))
      if (copy === undefined) return showFailure(main, id, error, role)
      isRecalled = true
      const { rights, info, content } = copy
      const confirmed = new Promise<void>(confirm => {
        void found.then(now => {
          if (now?.info.created === info.created && now.rights.role === rights.role) confirm()
          // Unsaved edits are preserved in the journals.
          else location.reload()
        })
      })
      resolve({ rights, info, copy: new OpenCopy(rights, info, content, confirmed) })
    })
    void found.then(now => {
      if (!isRecalled) resolve(now && { ...now, copy: new OpenCopy(now.rights, now.info) })
    })
  })
}

/**
 * Fetches a document and the user's permissions, retrying until the service responds. Returns `null` if the
 * document does not exist or access is denied.
 */
async function find(id: string, onError: (error: RequestError, role: AccessRole) => Promise<void>): Promise<LookupResult | null> {
  const fetchInfo = async (): Promise<DocumentInfo> => await request('GET', documentPath(id), { document: id })
  while (true) {
    let role: AccessRole = 'read'
    try {
      const first = fetchInfo()
      void first.catch(() => {})
      const rights = await access(id)
      role = rights.role
      // The first request may have used an expired token.
      return {
        rights,
        info: await first.catch(async (error: unknown) => {
          if (isUnavailable(error)) throw error
          return await fetchInfo()
        }),
      }
    } catch (error) {
      await onError(error as RequestError, role)
      if (!isUnavailable(error)) return null
    }
    await new Promise(resolve => setTimeout(resolve, AGAIN_AFTER_MS))
    await reachable()
  }
}

/** Focuses a field so that the next keystroke replaces its text. */
function choose(field: HTMLInputElement): void {
  field.focus()
  field.select()
}

/** The title, editable in place. */
function titleField(info: DocumentInfo, me: Session, keyboard: Keyboard): HTMLInputElement {
  const field = h('input', {
    class: 'title',
    type: 'text',
    maxlength: 250,
    autocomplete: 'off',
    spellcheck: 'false',
    'aria-label': messages.title,
    readonly: !me.canWrite,
  })
  const show = (title: string): void => {
    info.title = title
    field.value = title
    document.title = `${title} – RustiDocs`
    keyboard.root.dispatchEvent(new Event('retitled'))
  }
  show(info.title)
  field.addEventListener('change', () => {
    const wanted = field.value.trim()
    if (wanted === '' || wanted === info.title) return show(info.title)
    const old = info.title
    show(wanted)
    void rename(info, wanted).catch((error: Error) => {
      show(old)
      openDialog(messages.notRenamed, [h('p', {}, error.message)])
    })
  })
  field.addEventListener('keydown', event => {
    if (event.isComposing) return
    if (event.key === 'Escape') field.value = info.title
    if (event.key !== 'Enter' && event.key !== 'Escape') return
    event.preventDefault()
    field.blur()
    keyboard.focus()
  })
  watch({ document: info.id }, async () => {
    if (document.activeElement === field) return false
    try {
      const { title } = await request<DocumentInfo>('GET', documentPath(info.id), { document: info.id })
      if (title !== info.title && document.activeElement !== field) show(title)
      return title === info.title
    } catch (error) {
      // Connection errors are already reported in the status line.
      return !isUnavailable(error)
    }
  })
  return field
}

function showFailure(main: HTMLElement, id: string, error: RequestError, role: AccessRole): void {
  const canRequest = error.status === 403 && hasSession()
  const again = h(
    'button',
    { type: 'button', class: canRequest ? '' : 'primary', onclick: () => location.reload() },
    messages.tryAgain,
  )
  if (error.code !== 'no_document' || !roleCanWrite(role)) {
    return fill(
      main,
      h(
        'div',
        { class: 'empty', role: 'alert' },
        h('h1', {}, messages.notOpened),
        h('p', {}, error.message),
        error.status === 401 && signInPrompt(),
        canRequest && requestAccessButton(id),
        canRequest && adminAccessButton(id),
        again,
      ),
    )
  }
  const problem = h('p', { class: 'error', role: 'alert', hidden: true })
  const begin = async (kind: DocumentInfo['kind']): Promise<void> => {
    try {
      await create(kind, id, id)
      location.assign(pagePath(id))
      location.reload()
    } catch (failure) {
      problem.textContent = (failure as Error).message
      problem.hidden = false
    }
  }
  const button = (kind: DocumentInfo['kind'], label: string): HTMLElement =>
    h(
      'button',
      {
        type: 'button',
        onclick: () => {
          void begin(kind)
        },
      },
      icon(kind),
      label,
    )
  fill(
    main,
    h(
      'div',
      { class: 'empty' },
      h('h1', {}, messages.nothingHere(id)),
      h('p', {}, messages.nothingHereHint),
      h('div', { class: 'choices' }, button('text', messages.newText), button('sheet', messages.newSheet)),
      problem,
    ),
  )
}
