// The document list: search, views, folders, and links to the trash and the team.

import { access } from '../access'
import { documentPath, pagePath } from '../address'
import { type DocumentInfo, isUnavailable, type RequestError, request, WAIT_MS } from '../api'
import { watch } from '../changes'
import { sendUnsent } from '../comments/unsent'
import { sheetEdits } from '../database'
import { create, createFromTemplate } from '../document/actions'
import { NEW } from '../document/page'
import { openFile, openFolder } from '../files'
import { PAGE_ITEMS_MAX } from '../generated/constants'
import type { Access, AccessRole, DocumentList, DocumentSummary } from '../generated/http'
import { messages } from '../messages'
import { copiedIds, deleteCopy, deleteInaccessible, LIST, loadCopy, saveCopy } from '../offline/copies'
import { reachable } from '../reachability'
import { roleCanWrite } from '../session'
import { getStored, HAS_EDITS, HAS_SHEET_EDITS, setStored } from '../storage'
import { accountItems, signInPrompt } from '../team/account'
import { openInbox, readInbox } from '../team/inbox'
import { askForName } from '../team/name'
import { sharedDocumentIds, tokenFor, useToken } from '../tokens'
import { openDialog } from '../ui/dialog'
import { fill, h, setAttribute, setText } from '../ui/dom'
import { icon } from '../ui/icons'
import { groupItems, type MenuItem, menuButton } from '../ui/menu'
import { FolderBar } from './folder-bar'
import { Row } from './row'

/** Debounce delay for the search field. */
const SEARCH_AFTER_MS = 200

/** Maximum documents shown to a user without list access. */
const INVITED_MAX = 50

/** The first page of the list or of the search results. */
interface Listing {
  /** The query sent: see `List.query`. */
  query: string
  documents: DocumentSummary[]
  isWhole: boolean
}

/** Shows the list and keeps it up to date. */
export function showList(): void {
  new List().start()
}

class List {
  private readonly search = h('input', {
    type: 'search',
    placeholder: messages.search,
    'aria-label': messages.search,
    autocomplete: 'off',
    oninput: () => {
      this.opensResult = false
      this.scheduleSearch()
    },
    onkeydown: event => {
      if (event.key !== 'Enter' || event.isComposing || this.searchText === '') return
      this.opensResult = true
      this.filter()
    },
  })

  /** True if the user pressed Enter in the search field, and no result has been opened yet. */
  private opensResult = false

  private readonly rows = h('ul', {
    class: 'rows',
    role: 'list',
    'aria-label': messages.documents,
    onkeydown: event => this.navigate(event),
  })
  private readonly note = h('div', { class: 'empty', role: 'status' }, messages.opening)
  private readonly errorBanner = h('div', { class: 'banner', role: 'alert', hidden: true })
  private readonly older = h(
    'button',
    { type: 'button', class: 'older', hidden: true, onclick: () => this.showOlder() },
    messages.showOlder,
  )
  private readonly making = h(
    'div',
    { class: 'choices' },
    h('button', { type: 'button', class: 'primary', onclick: () => this.createDocument('text') }, icon('plus'), messages.newText),
    h('button', { type: 'button', onclick: () => this.createDocument('sheet') }, icon('plus'), messages.newSheet),
    h('button', { type: 'button', onclick: () => createFromTemplate(this.folder) }, icon('copy'), messages.linking.fromTemplate),
    h('button', { type: 'button', onclick: openFile }, icon('text'), messages.files.openFile),
    h('button', { type: 'button', onclick: openFolder }, icon('folder'), messages.files.openFolder),
  )

  private readonly views = h('nav', { class: 'views', 'aria-label': messages.view, hidden: true })
  private readonly folders = new FolderBar(
    id => this.showFolder(id),
    () => void this.refresh(),
  )
  private readonly account = h('div', { class: 'account' })
  private readonly inbox = h(
    'button',
    { type: 'button', onclick: () => openInbox(this.showFolder, this.refresh) },
    messages.team.inbox.title,
  )
  /** Query fragment for the selected view or folder. Empty for all documents. */
  private view = ''
  private readonly known = new Map<string, Row>()
  private pages = 1
  private recent: Listing | null = null
  /** The latest search results, which may include documents too old for `recent`. */
  private found: Listing | null = null
  private searchTimer: ReturnType<typeof setTimeout> | undefined
  private role: AccessRole = 'read'
  private rights: Access | undefined
  /** The list as last cached by this page. */
  private copied = ''
  /** Documents available offline during an outage. */
  private available: string[] = []
  private isReading = false
  /** True if the user is denied list access. Getting a new token requires a page reload. */
  private isRefused = false

  start(): void {
    document.title = messages.documents
    const brand = h('span', { class: 'brand' }, 'RustiDocs')
    fill(
      document.body,
      h(
        'header',
        { class: 'bar list-bar' },
        brand,
        h('div', { class: 'search', role: 'search' }, icon('search'), this.search),
        this.account,
      ),
      h(
        'main',
        { class: 'list' },
        this.errorBanner,
        h('div', { class: 'list-head' }, h('h1', {}, messages.documents), this.making),
        this.views,
        this.folders.element,
        this.note,
        this.rows,
        this.older,
      ),
    )
    this.making.hidden = true
    void this.read().then(deliverUnsaved)
    void this.showUnsavedSheets().catch(() => {})
    watch({}, async () => {
      if (this.isReading) return false
      await this.read()
      return this.errorBanner.hidden === true && (this.query === '' || this.found?.query === this.query)
    })
    document.addEventListener('visibilitychange', () => {
      if (!document.hidden) void this.read()
    })
    document.addEventListener('keydown', event => {
      const isTyping = (event.target as HTMLElement).closest('input, dialog, [role=menu]') !== null
      if (event.key !== '/' || isTyping) return
      event.preventDefault()
      this.search.focus()
    })
  }

  /** Loads the list, unless already loading. */
  private readonly read = async (): Promise<void> => {
    if (this.isReading || this.isRefused) return
    this.isReading = true
    try {
      if (this.making.hidden) this.showAccess(await access())
      this.recent = await this.listing('')
      this.errorBanner.hidden = true
      this.available = []
      this.making.hidden = !roleCanWrite(this.role)
      this.show()
      this.saveCopy(this.recent.documents)
      if (this.rights !== undefined) this.folders.scheduleRead(this.rights)
      // The documents are more important, and the next change retries this.
      void this.refreshInbox().catch(() => {})
      // Retry a failed search, and keep a view up to date.
      if ((this.found?.query !== this.query || this.searchText === '') && this.searchTimer === undefined) this.scheduleSearch()
    } catch (error) {
      await this.showError(error as RequestError)
    } finally {
      this.isReading = false
    }
  }

  private async refreshInbox(): Promise<void> {
    if (this.rights?.team !== true) return
    const items = this.rights.member == null ? [] : await readInbox()
    const { title, titleWith } = messages.team.inbox
    setText(this.inbox, items.length > 0 ? titleWith(items.length) : title)
    this.inbox.classList.toggle('has-items', items.length > 0)
  }

  /** The id of the selected folder, if any. */
  private get folder(): string | undefined {
    return new URLSearchParams(this.view).get('folder_id') ?? undefined
  }

  private readonly showFolder = (id: string | undefined): void => {
    this.showView(id === undefined ? '' : `&folder_id=${encodeURIComponent(id)}`)
  }

  private showView(view: string): void {
    this.view = view
    this.folders.select(this.folder)
    this.scheduleSearch()
  }

  private saveCopy(documents: DocumentSummary[]): void {
    const { rights } = this
    const copied = JSON.stringify(documents)
    if (rights === undefined || copied === this.copied) return
    this.copied = copied
    void saveCopy(LIST, { rights, info: documents.slice(0, PAGE_ITEMS_MAX), content: new Uint8Array() })
    void deleteInaccessible(documents)
  }

  /** Shows the cached list and which of its documents are available offline. */
  private async showCopy(): Promise<void> {
    const copy = this.recent === null ? await loadCopy<DocumentSummary[]>(LIST) : undefined
    if (copy !== undefined) this.recent ??= { query: '', documents: copy.info, isWhole: true }
    this.available = await copiedIds()
    this.show()
  }

  /**
   * A spreadsheet's unsaved edits can only be uploaded from its own page, because the service may reject some
   * of them.
   */
  private async showUnsavedSheets(): Promise<void> {
    if (getStored(HAS_SHEET_EDITS) === null) return
    const ids = await sheetEdits.documents()
    if (ids.length === 0) return void setStored(HAS_SHEET_EDITS, null)
    const { titleOf } = await import('../sheet/sync/journal')
    const links = await Promise.all(ids.map(async id => h('a', { href: pagePath(id) }, await titleOf(id))))
    this.errorBanner.after(h('div', { class: 'banner unsaved' }, messages.kept.openToSave, ...links))
  }

  private showAccess(rights: Access): void {
    this.rights = rights
    this.role = rights.role
    if (this.account.hasChildNodes()) return
    askForName(rights)
    const { team } = messages
    const trash: MenuItem = {
      label: messages.trash.title,
      run: async () => (await import('../history/trash')).openTrash(this.refresh),
    }
    const members: MenuItem = {
      label: team.members,
      run: async () => (await import('../team/members')).openMembers(rights.member ?? undefined),
    }
    const audit: MenuItem = { label: team.audit, run: async () => (await import('../team/members')).openAudit() }
    const cluster: MenuItem = { label: team.cluster.title, run: async () => (await import('../team/cluster')).openCluster() }
    const admins = rights.role !== 'admin' ? [] : [...(rights.team ? [members] : []), audit, cluster]
    const items = groupItems([trash], admins, accountItems(rights))
    fill(
      this.account,
      rights.member != null && this.inbox,
      h('span', { class: 'quiet' }, rights.name),
      menuButton(team.menu, () => items),
    )
  }

  /** Shows a button for each view. */
  private showViews(): void {
    if (this.views.hidden) {
      const button = (value: string, label: string): HTMLElement =>
        h('button', { type: 'button', value, onclick: () => this.showView(value) }, label)
      const views = Object.entries(messages.finding.views)
      fill(this.views, ...views.map(([view, label]) => button(view === 'all' ? '' : `&view=${view}`, label)))
      this.views.hidden = false
    }
    for (const button of this.views.querySelectorAll('button'))
      setAttribute(button, 'aria-pressed', String(button.value === this.view))
  }

  private async listing(query: string): Promise<Listing> {
    const listing: Listing = { query, documents: [], isWhole: false }
    const options = query === '' ? {} : { wait: WAIT_MS.work }
    let cursor = ''
    for (let page = 0; page < this.pages && !listing.isWhole; page++) {
      const path = `/documents?limit=${PAGE_ITEMS_MAX}${query}${cursor}`
      const { data, next_cursor }: DocumentList = await request('GET', path, options)
      listing.documents.push(...data)
      listing.isWhole = next_cursor === null
      cursor = `&cursor=${next_cursor}`
    }
    return listing
  }

  private get searchText(): string {
    return this.search.value.trim()
  }

  /** Query suffix for the view and search. */
  private get query(): string {
    return this.view + (this.searchText === '' ? '' : `&search=${encodeURIComponent(this.searchText)}`)
  }

  /** Shows matches among loaded documents immediately. The service searches the full set. */
  private scheduleSearch(): void {
    clearTimeout(this.searchTimer)
    const { query } = this
    const timer = setTimeout(() => {
      void this.listing(query)
        .then(
          found => {
            if (this.searchTimer !== timer) return
            this.found = found
            this.show()
          },
          async (error: RequestError) => await this.showError(error),
        )
        .finally(() => {
          if (this.searchTimer === timer) this.searchTimer = undefined
        })
    }, SEARCH_AFTER_MS)
    this.searchTimer = timer
    if (query === '' || this.isRefused) {
      clearTimeout(timer)
      this.searchTimer = undefined
      this.found = null
    }
    this.show()
  }

  /** Reloads everything on screen. */
  private readonly refresh = async (): Promise<void> => {
    this.scheduleSearch()
    await this.read()
  }

  private show(): void {
    if (this.recent === null || this.isRefused) return
    const found = this.found?.query === this.query ? this.found.documents : []
    const ids = new Set(found.map(({ id }) => id))
    const documents = [...found, ...this.recent.documents.filter(({ id }) => !ids.has(id))]
    this.showViews()
    const token = tokenFor()
    const now = Date.now()
    const gone = new Set(this.known.keys())
    let before: Element | null = null
    for (const info of documents) {
      gone.delete(info.id)
      let row = this.known.get(info.id)
      if (row === undefined) {
        // The menu is based on the permissions of the token used for the list. A link to this document may
        // grant fewer permissions.
        if (token !== null) useToken(info.id, token, [])
        row = new Row(info, () => roleCanWrite(this.role), this.refresh, this.folders.moveDocument)
        this.known.set(info.id, row)
      }
      row.show(info, now, this.available.includes(info.id))
      // Avoid moving rows unnecessarily, so that they keep focus.
      const place: Element | null = before === null ? this.rows.firstElementChild : before.nextElementSibling
      if (place !== row.element) this.move(row.element, place)
      before = row.element
    }
    gone.forEach(id => {
      this.known.get(id)?.element.remove()
      this.known.delete(id)
    })
    this.filter()
  }

  private move(element: HTMLElement, before: Element | null): void {
    const focused = element.contains(document.activeElement) ? (document.activeElement as HTMLElement) : null
    this.rows.insertBefore(element, before)
    focused?.focus()
  }

  private filter(): void {
    const wanted = plain(this.searchText)
    const answer = [this.recent, this.found].find(listing => listing?.query === this.query)
    const answered = new Set(answer?.documents.map(({ id }) => id))
    this.older.hidden = answer?.isWhole ?? true
    let found = 0
    for (const row of this.known.values()) {
      const isFound = answered.has(row.info.id) || (this.view === '' && plain(row.info.title).includes(wanted))
      row.element.hidden = !isFound
      found += Number(isFound)
    }
    this.note.hidden = found > 0
    this.rows.hidden = found === 0
    if (this.opensResult && (found > 0 || answer !== undefined)) {
      this.opensResult = false
      this.rows.querySelector<HTMLElement>('li:not([hidden]) a')?.click()
    }
    if (found > 0) return
    const nothing = wanted === '' ? messages.finding.nothingInView : messages.nothingFound(this.searchText)
    if (this.known.size > 0) return setText(this.note, answer === undefined ? messages.searching : nothing)
    if (this.note.querySelector('h2') !== null) return
    fill(
      this.note,
      icon('text'),
      h('h2', {}, messages.noDocuments),
      roleCanWrite(this.role) && h('p', {}, messages.noDocumentsHint),
    )
  }

  private async showError(error: RequestError): Promise<void> {
    const refused = error.status === 401 || error.status === 403
    const again = h(
      'button',
      {
        type: 'button',
        onclick: () => {
          void this.read()
        },
      },
      messages.tryAgain,
    )
    if (!refused) {
      this.errorBanner.hidden = false
      if (!this.errorBanner.textContent?.startsWith(error.message)) fill(this.errorBanner, h('span', {}, error.message), again)
      if (isUnavailable(error)) await this.showCopy()
      if (this.known.size === 0) fill(this.note)
      if (error.status === 0) void reachable().then(this.read)
      return
    }
    this.isRefused = true
    this.errorBanner.hidden = true
    await deleteCopy(LIST)
    void deleteInaccessible()
    this.rows.hidden = this.views.hidden = this.folders.element.hidden = this.making.hidden = this.older.hidden = true
    this.note.hidden = false
    fill(this.account)
    const invited = (await Promise.all(sharedDocumentIds().slice(-INVITED_MAX).map(linkTo))).filter(link => link !== null)
    fill(
      this.note,
      h('h2', {}, messages.noList),
      h('p', {}, invited.length > 0 ? messages.invited : messages.askForLink),
      signInPrompt(),
      h('ul', { class: 'invited' }, ...invited),
    )
  }

  private showOlder(): void {
    this.pages++
    void this.refresh()
  }

  private createDocument(kind: DocumentInfo['kind']): void {
    const title = kind === 'text' ? messages.untitledText : messages.untitledSheet
    void create(kind, title, undefined, this.folder)
      .then(({ id }) => {
        setStored(NEW, id, 'sessionStorage')
        location.assign(pagePath(id))
      })
      .catch((error: Error) => {
        openDialog(messages.notMade, [h('p', {}, error.message)])
      })
  }

  /** Arrow keys move between documents. */
  private navigate(event: KeyboardEvent): void {
    const links = [...this.rows.querySelectorAll<HTMLElement>('li:not([hidden]) a')]
    const at = links.indexOf(document.activeElement as HTMLElement)
    const next = { ArrowDown: at + 1, ArrowUp: at - 1 }[event.key]
    if (next === undefined || at < 0) return
    event.preventDefault()
    if (next < 0) this.search.focus()
    else links[next]?.focus()
  }
}

/**
 * Uploads edits from tabs that were closed before saving. Most users have no unsaved edits, so the code is
 * loaded on demand.
 */
async function deliverUnsaved(): Promise<void> {
  void sendUnsent(() => {})
  if (getStored(HAS_EDITS) === null) return
  const { sendOrphanedEdits: deliverLeftovers } = await import('../text/sync/recovery')
  await deliverLeftovers()
}

/** Returns a link to a document that the user has a token for, or `null` if the token is no longer valid. */
async function linkTo(id: string): Promise<HTMLElement | null> {
  try {
    const { title } = await request<DocumentInfo>('GET', documentPath(id), { document: id })
    return h('li', {}, h('a', { href: pagePath(id) }, title))
  } catch {
    return null
  }
}

/** Folds case and strips accents for searching. */
const plain = (text: string): string => text.normalize('NFD').replace(/\p{M}/gu, '').toLowerCase()
