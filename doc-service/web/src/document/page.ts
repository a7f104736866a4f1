// The page of a document: its title, the people in it, and the text or sheet between header and status line.

import { access } from '../access'
import { documentPath, LIST_PATH, pagePath } from '../address'
import { type DocumentInfo, isAway, type RequestError, request } from '../api'
import { watch } from '../changes'
import type { Access, Role } from '../generated/http'
import { messages } from '../messages'
import { forgetAfterRefusal, OpenCopy, recallCopy } from '../offline/copies'
import { reachable } from '../reach'
import { mayWrite, type Session, session } from '../session'
import { openShareDialog } from '../share/dialog'
import { HAS_SHEET_EDITS, keep, recall } from '../storage'
import { signInOffer } from '../team/account'
import { tokenFor } from '../tokens'
import { openDialog } from '../ui/dialog'
import { fill, h } from '../ui/dom'
import { icon } from '../ui/icons'
import { type MenuItem, menuButton } from '../ui/menu'
import { askToDelete, changes, copying, create, downloads, rename } from './actions'
import { Keyboard } from './keyboard'
import { People } from './people'
import { isOnlyHere, StatusLine } from './status'

/** Pause before a document that could not be reached is asked for again. */
const AGAIN_AFTER_MS = 1_000

/** Set by the list when it has made a document. Its title is the first thing to write. */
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
  const found = await findOrRecall(main, id)
  if (found === null) {
    keyboard.close()
    if (recall(HAS_SHEET_EDITS) !== null) await (await import('../sheet/sync/journal')).showUndeliverable(main, id)
    return
  }
  const { rights, info, copy } = found
  const status = new StatusLine()
  const me = session(id, rights, change => status.report(change))
  const people = new People(me)
  let { connection: before } = status.status
  status.changed = ({ people: present, connection }) => {
    people.show(present)
    if (connection === 'ended') copy.end()
    else if (connection !== before) copy.write()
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
  // A guest has only the link to this document.
  const hasList = tokenFor() !== null || tokenFor(id) === null
  // Without an answer, the document is only missing among the recent ones.
  if (tokenFor() === tokenFor(id)) void request('PUT', `/recent/${encodeURIComponent(id)}`).catch(() => {})
  const menu = menuButton(messages.moreAboutDocument, () => [
    ...(me.canWrite ? [history] : []),
    ...(hasList ? [copying(info)] : []),
    ...downloads(info),
    // A sheet prepares its paper itself.
    {
      label: messages.print,
      icon: 'print',
      run: () => {
        if (root.dispatchEvent(new Event('printing', { cancelable: true }))) print()
      },
    },
    ...changes(
      status.status.connection === 'ended' ? 'read' : rights.role,
      () => choose(title),
      () => askToDelete(info, () => location.assign(LIST_PATH)),
    ),
  ])
  fill(header, back, h('h1', { class: 'title' }, title), people.button, share, menu)
  fill(main, status.banner, h('div', { class: 'beside' }, root))
  document.body.append(status.element)
  // The browser asks before it closes the tab.
  addEventListener('beforeunload', event => {
    if (isOnlyHere(status.status)) event.preventDefault()
  })
  if (recall(NEW, 'sessionStorage') === id) {
    keep(NEW, null, 'sessionStorage')
    keyboard.beginIn(title)
  }
  // Without its script, the document works all the same.
  void import('../comments/panel').then(
    ({ Comments }) => share.before(new Comments(root, info, me, rights).button),
    () => {},
  )
  const kind = info.kind === 'sheet' ? await import('../sheet') : await import('../text')
  kind.open(root, info, me, copy)
}

/** A document, and the right to it. */
interface Found {
  rights: Access
  info: DocumentInfo
}

/** Finds a document at the service. While that is away, takes its copy. Shows why if there is neither. */
async function findOrRecall(main: HTMLElement, id: string): Promise<(Found & { copy: OpenCopy }) | null> {
  let isRecalled = false
  return await new Promise(resolve => {
    const found = find(id, async (error, role) => {
      if (!isAway(error)) await forgetAfterRefusal(id)
      if (isRecalled) return
      const copy = isAway(error) ? await recallCopy<DocumentInfo>(id) : undefined
      if (copy === undefined) return showFailure(main, id, error, role)
      isRecalled = true
      const { rights, info, content } = copy
      const confirmed = new Promise<void>(confirm => {
        void found.then(now => {
          if (now?.info.created === info.created && now.rights.role === rights.role) confirm()
          // The journals have the edits.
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

/** Asks for a document and the right to it, until the service answers. Returns `null` if there is no such document or right. */
async function find(id: string, failed: (error: RequestError, role: Role) => Promise<void>): Promise<Found | null> {
  const ask = async (): Promise<DocumentInfo> => await request('GET', `${documentPath(id)}?format=info`, { document: id })
  while (true) {
    let role: Role = 'read'
    try {
      const first = ask()
      void first.catch(() => {})
      const rights = await access(id)
      role = rights.role
      // The first question may have gone out with a token that has ended.
      return {
        rights,
        info: await first.catch(async (error: unknown) => {
          if (isAway(error)) throw error
          return await ask()
        }),
      }
    } catch (error) {
      await failed(error as RequestError, role)
      if (!isAway(error)) return null
    }
    await new Promise(resolve => setTimeout(resolve, AGAIN_AFTER_MS))
    await reachable()
  }
}

/** Puts the keyboard into a field, so that the next letter replaces its text. */
function choose(field: HTMLInputElement): void {
  field.focus()
  field.select()
}

/** The title, which can be changed where it stands. */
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
      const { title } = await request<DocumentInfo>('GET', `${documentPath(info.id)}?format=info`, { document: info.id })
      if (title !== info.title && document.activeElement !== field) show(title)
      return title === info.title
    } catch (error) {
      // The status line reports a lost connection.
      return !isAway(error)
    }
  })
  return field
}

function showFailure(main: HTMLElement, id: string, error: RequestError, role: Role): void {
  const again = h('button', { type: 'button', class: 'primary', onclick: () => location.reload() }, messages.tryAgain)
  if (error.status !== 404 || !mayWrite(role)) {
    return fill(
      main,
      h(
        'div',
        { class: 'empty', role: 'alert' },
        h('h1', {}, messages.notOpened),
        h('p', {}, error.message),
        error.status === 401 && signInOffer(),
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
