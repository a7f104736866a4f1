// The comments side panel and its header button.
//
// - `subject.ts`: the panel's interface to a document or spreadsheet. `anchor.ts`: locates quotes.
// - `thread.ts`: types. `threads.ts`: syncs with the service. `unsent.ts`: pending commands.
// - `card.ts`: one thread. `composer.ts`: the comment input.

import { type DocumentInfo, request } from '../api'
import { COMMENT_CHARS_MAX } from '../generated/constants'
import type { Access, MemberList, Thread } from '../generated/http'
import { messages } from '../messages'
import type { Session } from '../session'
import { h, isMac, notify, setAttribute } from '../ui/dom'
import { icon } from '../ui/icons'
import { button, type Card, cardOf, type Handlers, rejectedCard, row } from './card'
import { Composer } from './composer'
import { review } from './subject'
import type { Action } from './thread'
import { quoteOf } from './thread'
import { Threads } from './threads'
import { discard, onlyInTab, push, put, threadOf, unsent, withUnsent } from './unsent'

const words = messages.comments

/** Idle time after edits and moves before anchors are resolved, so that typing is never delayed. */
const CALM_MS = 400

/** Number of threads shown initially and added by **Show more**. */
const PAGE = 40

const FILTERS = {
  open: ({ state }: Thread) => state === 'open',
  mine: ({ for_me }: Thread) => for_me === true,
  closed: ({ state }: Thread) => state !== 'open',
}

type Filter = keyof typeof FILTERS

const isTooLong = (text = ''): boolean => [...text].length > COMMENT_CHARS_MAX

export class Comments {
  readonly button = h(
    'button',
    {
      type: 'button',
      class: 'plain comments-button',
      'aria-label': words.title,
      'aria-expanded': 'false',
      onclick: () => this.show(!this.isShown),
    },
    icon('comment'),
  )
  private readonly filters = (Object.keys(FILTERS) as Filter[]).map(name =>
    h('button', { type: 'button', value: name, onclick: () => this.choose(name) }, words.filters[name]),
  )
  private readonly problem = h('p', { class: 'error', role: 'alert', hidden: true })
  private readonly cards = h('div')
  private readonly empty = h('p', { class: 'quiet' }, words.empty)
  private readonly more = button(words.more, () => this.choose(this.filter, this.limit + PAGE))
  private readonly composer = new Composer(
    action => this.send(action),
    () => this.root.dispatchEvent(new Event('writing')),
  )
  private readonly handlers: Handlers = {
    reveal: thread => this.reveal(thread),
    reply: ({ id, anchor }) => this.composer.begin({ anchor, thread: id }),
    send: action => void this.send(action),
  }
  private readonly element: HTMLElement
  private readonly threads: Threads
  /** Card elements, keyed by their content as JSON. */
  private shown = new Map<string, HTMLElement>()
  private isShown = false
  private filter: Filter = 'open'
  private limit = PAGE
  private active: string | undefined
  private atCaret: string | undefined

  /** Mounts the panel next to a document's `root`. */
  constructor(
    private readonly root: HTMLElement,
    private readonly info: DocumentInfo,
    private readonly me: Session,
    private readonly rights: Access,
  ) {
    const startButton = (label: string, title: string, suggests: boolean): HTMLElement =>
      h('button', { type: 'button', title, onclick: () => this.begin(suggests) }, label)
    const beginning = row(
      startButton(words.begin, `${words.beginHint} (${isMac ? '⌘⌥' : `${messages.ctrl}+Alt+`}M)`, false),
      info.kind === 'text' && startButton(words.suggest, words.suggestHint, true),
    )
    this.element = h(
      'aside',
      { class: 'comments', 'aria-label': words.title, hidden: true },
      h('div', { class: 'comment-tools' }, me.role !== 'read' && beginning, row(...this.filters)),
      this.problem,
      h('div', { class: 'comment-list' }, this.cards, this.empty, this.more),
      this.composer.element,
    )
    this.threads = new Threads(info, me, isRefused => (isRefused ? this.show(true) : this.draw()))
    let [timer, hasMoved] = [0, false]
    review.touch = (moves = false) => {
      hasMoved ||= moves
      clearTimeout(timer)
      timer = window.setTimeout(() => {
        if (hasMoved && this.threads.saved.length > 0) void this.threads.sync(true)
        hasMoved = false
        this.draw()
      }, CALM_MS)
    }
    review.begin = () => this.begin(false)
    addEventListener(
      'keydown',
      event => {
        // On some layouts, AltGr+M types a character.
        const isKey = isMac ? event.metaKey && event.code === 'KeyM' : event.ctrlKey && event.key === 'm'
        if (!isKey || !event.altKey) return
        event.preventDefault()
        this.begin(false)
      },
      true,
    )
    addEventListener('beforeunload', event => {
      if (onlyInTab.size > 0 || this.composer.hasText) event.preventDefault()
    })
    this.draw()
  }

  private show(isShown: boolean): void {
    const opens = isShown && !this.isShown
    this.isShown = isShown
    this.element.hidden = !isShown
    this.button.setAttribute('aria-expanded', String(isShown))
    if (!this.element.isConnected) this.root.after(this.element)
    if (opens) review.subject?.show?.()
    this.draw()
    if (!opens || !this.rights.team) return
    // Without the list, a name can still be typed.
    void request<MemberList>('GET', '/members', { document: this.info.id }).then(
      ({ members }) => this.composer.offer(members.filter(it => ['active', 'invited'].includes(it.state)).map(it => it.name)),
      () => {},
    )
  }

  private choose(filter: Filter, limit = PAGE): void {
    this.filter = filter
    this.limit = limit
    this.draw()
  }

  /** Shows the problem, if any. Returns true if there is none. */
  private check(problem: string | false): boolean {
    notify(this.problem, problem || '')
    this.problem.hidden = problem === false
    return problem === false
  }

  private begin(suggests: boolean): void {
    if (this.me.role === 'read') return
    this.filter = 'open'
    this.show(true)
    const anchor = review.subject?.selected()
    if (anchor === undefined) this.check(words.selectFirst[this.info.kind])
    else if (this.check(isTooLong(quoteOf(anchor)) && words.tooLong(COMMENT_CHARS_MAX))) this.composer.begin({ anchor, suggests })
  }

  private send(action: Action): boolean {
    const isLong = ('text' in action && isTooLong(action.text)) || (action.do === 'add' && isTooLong(action.suggestion))
    const isTaken = this.check(
      isLong ? words.tooLong(COMMENT_CHARS_MAX) : !push(this.info.id, this.me.name, action) && words.tooMany,
    )
    void this.threads.sync()
    this.draw()
    return isTaken
  }

  private reveal(thread: Thread): void {
    review.subject?.reveal(thread)
    this.active = thread.id
    this.draw()
  }

  private draw(): void {
    const commands = unsent(this.info.id)
    this.me.report({ unsent: commands.length })
    const waiting = commands.filter(({ refusal }) => refusal === undefined)
    const threads = withUnsent(this.threads.saved, waiting)
    const open = threads.filter(FILTERS.open)
    const places = review.subject?.mark(open)
    const [atCaret, wasActive] = [review.subject?.atCaret(), this.active]
    if (atCaret !== this.atCaret) this.active = this.atCaret = atCaret
    setAttribute(this.button, 'data-count', open.length > 0 && open.length)
    this.button.title = words.count(open.length)
    this.button.classList.toggle('for-me', open.some(FILTERS.mine))
    if (!this.isShown) return
    for (const filter of this.filters) filter.setAttribute('aria-pressed', String(filter.value === this.filter))
    // Until the document loads, no anchor counts as deleted.
    const placeOf = new Map(open.map(({ id }, index) => [id, places === undefined ? {} : places[index]]))
    const position = ({ id }: Thread): number => placeOf.get(id)?.at ?? Number.MAX_SAFE_INTEGER
    const listed = threads.filter(FILTERS[this.filter]).sort((a, b) => position(a) - position(b))
    this.empty.hidden = listed.length > 0
    this.more.hidden = listed.length <= this.limit
    const known = this.shown
    this.shown = new Map()
    // An unchanged card reuses its element, preserving keyboard focus.
    const add = (content: unknown, create: () => HTMLElement): HTMLElement => {
      const key = JSON.stringify(content)
      return this.shown.set(key, known.get(key) ?? create()).get(key)!
    }
    for (const it of commands.filter(({ refusal }) => refusal !== undefined)) {
      const then = (change: () => void) => (): void => {
        change()
        void this.threads.sync()
        this.draw()
      }
      const retry = then(() => put({ ...it, refusal: undefined }))
      const drop = then(() => discard(it))
      add(it, () => rejectedCard(it, retry, drop))
    }
    let current: HTMLElement | undefined
    for (const thread of listed.filter(({ id }, index) => index < this.limit || id === this.active)) {
      const [place, isWaiting] = [placeOf.get(thread.id), waiting.some(it => threadOf(it) === thread.id)]
      const card: Card = { thread, place: place && { changed: place.changed, cell: place.cell }, isWaiting, role: this.me.role }
      const element = add(card, () => cardOf(card, this.handlers))
      setAttribute(element, 'aria-current', thread.id === this.active && 'true')
      if (thread.id === this.active) current = element
    }
    for (const [key, element] of known) if (!this.shown.has(key)) element.remove()
    ;[...this.shown.values()].forEach((element, index) => {
      if (this.cards.children[index] !== element) this.cards.insertBefore(element, this.cards.children[index] ?? null)
    })
    if (this.active !== wasActive) current?.scrollIntoView({ block: 'nearest' })
  }
}
