// The comments side panel and its header button.
//
// - `subject.ts`: the panel's interface to a document or spreadsheet. `anchor.ts`: locates quotes.
// - `thread.ts`: types. `threads.ts`: syncs with the service. `unsent.ts`: pending commands.
// - `card.ts`: one thread. `composer.ts`: the comment input. `mentions.ts`: completes names.
// - `margin.ts`: positions cards beside their lines.

import { type DocumentInfo, requestAll } from '../api'
import { COMMENT_CHARS_MAX } from '../generated/constants'
import type { Access, Comment, TeamMemberPage, Thread } from '../generated/http'
import { messages } from '../messages'
import { randomId } from '../random'
import type { Session } from '../session'
import { h, isMac, setAttribute, setText } from '../ui/dom'
import { icon } from '../ui/icons'
import { arrange, button, CardView, type Handlers, rejectedCard, row } from './card'
import { Composer, type ComposerHandlers } from './composer'
import { stack } from './margin'
import { review } from './subject'
import type { Action } from './thread'
import { quoteOf } from './thread'
import { Threads } from './threads'
import { discard, onlyInTab, push, put, threadOf, type UnsentAction, unsent, withUnsent } from './unsent'

const labels = messages.comments

/** Idle time after edits and moves before anchors are resolved, so that typing is never delayed. */
const CALM_MS = 400

/** Number of threads shown initially and added by **Show more**. */
const PAGE = 40

/** Space between cards, in pixels. */
const GAP = 8

/** Matches while the panel is below the document, as in `comments.css`. */
const NARROW = matchMedia('(max-width: 700px)')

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
      'aria-label': labels.title,
      'aria-expanded': 'false',
      onclick: () => this.show(!this.isShown),
    },
    icon('comment'),
  )
  private readonly filters = (Object.keys(FILTERS) as Filter[]).map(name =>
    h('button', { type: 'button', value: name, onclick: () => this.choose(name) }, labels.filters[name]),
  )
  private readonly problem = h('p', { class: 'error', role: 'alert', hidden: true })
  private readonly cards = h('div')
  private readonly empty = h('p', { class: 'quiet' }, labels.empty)
  private readonly more = button(labels.more, () => this.choose(this.filter, this.limit + PAGE))
  private readonly list = h('div', { class: 'comment-list' }, this.cards, this.empty, this.more)
  private readonly offer = h(
    'button',
    {
      type: 'button',
      class: 'comment-offer',
      hidden: true,
      tabindex: -1,
      title: labels.beginHint,
      onmousedown: event => event.preventDefault(),
      onclick: () => this.begin(false),
    },
    icon('comment'),
  )
  private readonly handlers: Handlers & ComposerHandlers = {
    activate: id => this.draw(id),
    reveal: id => {
      const thread = this.listed.find(it => it.id === id)
      if (thread !== undefined) review.subject?.reveal(thread)
      this.draw(id)
    },
    edit: (id, comment) => {
      const thread = this.listed.find(it => it.id === id)
      if (thread !== undefined) this.write(thread, comment)
    },
    send: action => this.send(action),
    names: () => this.names(),
    refreshNames: () => this.loadMembers(),
    close: composer => {
      this.composers = this.composers.filter(it => it !== composer)
      this.root.dispatchEvent(new Event('writing'))
      this.draw()
    },
  }
  private readonly resized = new ResizeObserver(() => review.align())
  private readonly element: HTMLElement
  private readonly threads: Threads
  private composers: Composer[] = []
  /** Member names, if the user can view them. */
  private members: string[] | undefined
  /** The threads that have cards, in order. */
  private listed: Thread[] = []
  private views = new Map<string, CardView>()
  /** Cards of rejected commands, by id. */
  private rejected = new Map<string, HTMLElement>()
  /**
   * The layout at the time of the last automatic scroll. The user can scroll freely until the layout changes.
   */
  private scrolledFor = ''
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
      startButton(labels.begin, `${labels.beginHint} (${isMac ? '⌘⌥' : `${messages.ctrl}+Alt+`}M)`, false),
      info.kind === 'text' && startButton(labels.suggest, labels.suggestHint, true),
    )
    this.element = h(
      'aside',
      { class: 'comments', 'aria-label': labels.title, hidden: true },
      h('div', { class: 'comment-tools' }, row(...this.filters)),
      this.problem,
      this.list,
      me.role !== 'read' && h('div', { class: 'comment-tools' }, beginning),
    )
    if (me.role !== 'read') root.after(this.offer)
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
    let frame = 0
    review.align = () => {
      if (frame !== 0) return
      frame = requestAnimationFrame(() => {
        frame = 0
        this.placeOffer()
        if (this.isShown) this.align()
      })
    }
    review.begin = () => this.begin(false)
    addEventListener(
      'keydown',
      event => {
        // On some keyboard layouts, AltGr+M types a character.
        const isKey = isMac ? event.metaKey && event.code === 'KeyM' : event.ctrlKey && event.key === 'm'
        if (!isKey || !event.altKey) return
        event.preventDefault()
        this.begin(false)
      },
      true,
    )
    addEventListener('beforeunload', event => {
      if (onlyInTab.size > 0 || this.composers.some(it => it.hasText)) event.preventDefault()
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
  }

  private loadMembers(): void {
    if (!this.rights.team) return
    // If the member list fails to load, users can still type names manually.
    void requestAll<TeamMemberPage>('/members', { document: this.info.id }).then(
      ({ data: members }) => {
        this.members = members.filter(it => ['active', 'invited'].includes(it.state)).map(it => it.name)
        this.composers.find(it => it.hasFocus)?.suggestNames()
      },
      () => {},
    )
  }

  /** Without the member list, only members who appear in the comments are suggested. */
  private names(): string[] {
    const authors = this.threads.saved.flatMap(it => it.comments).map(it => it.author)
    return [...new Set(this.members ?? authors.flatMap(({ id, name }) => (id && name ? [name] : [])).sort())]
  }

  private choose(filter: Filter, limit = PAGE): void {
    this.filter = filter
    this.limit = limit
    this.draw()
  }

  /** Displays the error, if there is one. Returns true if there is no error. */
  private check(problem: string | false): boolean {
    setText(this.problem, problem || '')
    this.problem.hidden = problem === false
    return problem === false
  }

  private begin(suggests: boolean): void {
    if (this.me.role === 'read') return
    this.filter = 'open'
    this.show(true)
    review.subject?.show?.()
    const anchor = review.subject?.selected()
    if (anchor === undefined) this.check(labels.selectFirst[this.info.kind])
    else if (this.check(isTooLong(quoteOf(anchor)) && labels.tooLong(COMMENT_CHARS_MAX))) {
      this.composers = this.composers.filter(it => it.hasText)
      this.write({ id: randomId(), anchor, suggestion: suggests ? quoteOf(anchor) : undefined, state: 'open', comments: [] })
    }
  }

  /** Returns the composer for a thread or one of its comments, creating it if necessary. */
  private composer(thread: Thread, edited?: Comment): Composer {
    const known = this.composers.find(it => it.thread.id === thread.id && it.edited?.id === edited?.id)
    if (known !== undefined) return known
    const composer = new Composer(this.handlers, thread, edited)
    this.composers.push(composer)
    return composer
  }

  private write(thread: Thread, edited?: Comment): void {
    const composer = this.composer(thread, edited)
    this.draw(thread.id)
    composer.focus()
  }

  private send(action: Action): boolean {
    const isLong = ('text' in action && isTooLong(action.text)) || (action.do === 'add' && isTooLong(action.suggestion))
    const isTaken = this.check(
      isLong ? labels.tooLong(COMMENT_CHARS_MAX) : !push(this.info.id, this.me.name, action) && labels.tooMany,
    )
    void this.threads.sync()
    this.draw()
    return isTaken
  }

  /** Updates the highlights, the header button and the cards. `chosen` becomes the active thread. */
  private draw(chosen?: string): void {
    const commands = unsent(this.info.id)
    this.me.report({ unsent: commands.length })
    const waiting = commands.filter(({ refusal }) => refusal === undefined)
    const threads = withUnsent(this.threads.saved, waiting)
    const count = threads.filter(FILTERS.open).length
    setAttribute(this.button, 'data-count', count > 0 && count)
    this.button.title = labels.count(count)
    this.button.classList.toggle('for-me', threads.some(FILTERS.mine))
    // A thread with a draft keeps its card, even if another user resolves or deletes it.
    const drafts = this.composers.filter(it => !it.isReply || it.hasText || it.hasFocus)
    const hasDraft = ({ id }: Thread): boolean => drafts.some(it => it.thread.id === id)
    for (const { thread } of drafts) if (!threads.some(it => it.id === thread.id)) threads.push(thread)
    const marked = threads.filter(it => FILTERS.open(it) || hasDraft(it))
    const places = review.subject?.mark(marked)
    const atCaret = review.subject?.atCaret()
    this.active = chosen ?? drafts.find(it => it.hasFocus)?.thread.id ?? (atCaret === this.atCaret ? this.active : atCaret)
    this.atCaret = atCaret
    this.composers = this.composers.filter(it => drafts.includes(it) || it.thread.id === this.active)
    review.align()
    if (!this.isShown) return
    for (const filter of this.filters) filter.setAttribute('aria-pressed', String(filter.value === this.filter))
    // Do not treat anchors as deleted until the document has loaded.
    const placeOf = new Map(marked.map(({ id }, index) => [id, places === undefined ? {} : places[index]]))
    const position = ({ id }: Thread): number => placeOf.get(id)?.at ?? Number.MAX_SAFE_INTEGER
    const matching = threads.filter(it => FILTERS[this.filter](it) || hasDraft(it)).sort((a, b) => position(a) - position(b))
    this.listed = matching.filter((it, index) => index < this.limit || it.id === this.active || hasDraft(it))
    this.empty.hidden = matching.length > 0
    this.more.hidden = matching.length === this.listed.length
    this.views = new Map(this.listed.map(({ id }) => [id, this.views.get(id) ?? new CardView(id, this.handlers)]))
    for (const thread of this.listed) {
      const [{ id }, { role }] = [thread, this.me]
      const [isActive, isWaiting] = [id === this.active, waiting.some(it => threadOf(it) === id)]
      if (isActive && role !== 'read') this.composer(thread)
      const composers = this.composers.filter(it => it.thread.id === id)
      this.views.get(id)?.update({ thread, place: placeOf.get(id), isActive, isWaiting, role, composers })
    }
    const rejected = commands.filter(it => !waiting.includes(it))
    this.rejected = new Map(rejected.map(it => [it.command.id, this.rejected.get(it.command.id) ?? this.rejectedCard(it)]))
    arrange(this.cards, [...this.rejected.values(), ...[...this.views.values()].map(it => it.element)])
    this.resized.disconnect()
    for (const element of [this.list, ...this.cards.children]) this.resized.observe(element)
  }

  private rejectedCard(command: UnsentAction): HTMLElement {
    const then = (change: () => void) => (): void => {
      change()
      void this.threads.sync()
      this.draw()
    }
    const retry = then(() => put({ ...command, refusal: undefined }))
    const drop = then(() => discard(command))
    return rejectedCard(command, retry, drop)
  }

  private placeOffer(): void {
    const point = review.subject?.besideSelection?.()
    this.offer.hidden = point === undefined
    if (point !== undefined) this.offer.style.translate = `${point.left}px ${point.top}px`
  }

  /**
   * Aligns the cards with their anchor lines. The list remains scrollable, so cards that are pushed out of
   * view can still be reached.
   */
  private align(): void {
    const [{ list }, ids, cards] = [this, [...this.views.keys()], [...this.views.values()].map(it => it.element)]
    const lines = (this.filter === 'open' && this.rejected.size === 0 && !NARROW.matches && review.subject?.lines?.(ids)) || []
    const isAligned = lines.some(line => line !== undefined)
    const [origin, active] = [list.getBoundingClientRect().top + GAP, ids.indexOf(this.active ?? '')]
    const writing = this.composers.find(it => it.hasFocus)
    const slots = cards.map((card, index) => {
      const [top, height] = [lines[index], card.offsetHeight + GAP]
      if (top === undefined) return { line: undefined, height }
      const line = Math.round(top - origin)
      if (index !== active) return { line, height }
      // Keep the active card on screen while the user types in it, by moving it up if it is near the bottom
      // edge.
      const end = writing ? list.clientHeight : Math.max(line, list.clientHeight)
      return { line: Math.min(writing ? Math.max(line, 0) : line, end - height), height }
    })
    const tops = stack(slots, active)
    const start = Math.min(0, tops[0] ?? 0)
    let bottom = start
    tops.forEach((top, index) => {
      cards[index]!.style.marginTop = `${top - bottom}px`
      bottom = top + slots[index]!.height
    })
    list.classList.toggle('aligned', isAligned)
    const layout = String([isAligned, tops[0], this.active, this.rejected.size, writing?.element.offsetHeight])
    if (layout === this.scrolledFor) return
    this.scrolledFor = layout
    if (isAligned && (active < 0 || lines[active] !== undefined)) list.scrollTop = -start
    else (writing?.element ?? [...this.rejected.values()][0] ?? cards[active])?.scrollIntoView({ block: 'nearest' })
  }
}
