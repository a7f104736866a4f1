// Pictures, and ranges and charts of sheets, as elements. Those on the screen are loaded, and kept up to date.

import { Facet } from '@codemirror/state'
import { isAway, RequestError, requestBlob } from '../api'
import { watch } from '../changes'
import type { Excerpt } from '../generated/http'
import { messages } from '../messages'
import { fill, h } from '../ui/dom'
import type { Embed } from './embeds'

/** Time before a failed request is retried: if the service was unreachable, and otherwise. */
const RECONNECT_MS = 2_000
const RETRY_MS = 15_000
const TICK_MS = 500

/** Most requests at the same time. A browser has six connections to a service. */
const LOADING_MAX = 3

/** Most figures that are kept, besides those in the page. */
const KEPT_MAX = 100

/** What a figure shows: the address of a picture, cells, or the reason why there is nothing. */
type Content = { picture: string } | { cells: Excerpt } | { words: string }

interface Known {
  embed: Embed
  content: Content
  /** The answer that it was made of. An equal one changes nothing. */
  answer: string
  /** True if it may be out of date, because the service did not answer or was not asked. */
  isStale: boolean
  /** True if it has been requested since its workbook last changed. */
  isCurrent: boolean
  /** The earliest time of the next request, as `performance.now`. */
  due: number
  /** The elements that show it, with the words for those who cannot see it. */
  elements: Map<HTMLElement, string>
}

const prefersDark = (): boolean => matchMedia('(prefers-color-scheme: dark)').matches

/** The figures of the text in an editor. */
export const figuresOf = Facet.define<Figures, Figures | undefined>({ combine: all => all[0] })

/** The figures of one text. */
export class Figures {
  private readonly known = new Map<string, Known>()
  private readonly timer = setInterval(() => this.loadDue(), TICK_MS)
  /** Functions that stop watching each workbook with a figure near the screen. */
  private readonly watched = new Map<string, () => void>()
  private isDark = prefersDark()
  private loading = 0

  /** `changed` is called when the size of an element may have changed. */
  constructor(
    readonly text: string,
    private readonly changed: () => void,
  ) {}

  /** Makes an element that shows something as long as it is in the page. */
  element(embed: Embed, words: string): HTMLElement {
    const content = { words: messages.figures.loading }
    const known = this.known.get(embed.path) ?? {
      embed,
      content,
      answer: '',
      isStale: false,
      isCurrent: false,
      due: 0,
      elements: new Map(),
    }
    this.known.set(embed.path, known)
    // Nobody has asked for it while it was far from the screen.
    known.isStale ||= known.answer !== '' && !known.isCurrent && known.due < performance.now() - RETRY_MS
    const element = h('span', { class: `figure is-${embed.kind}` })
    known.elements.set(element, words)
    this.draw(known, element, words)
    if (known.due === 0) setTimeout(() => this.loadDue())
    return element
  }

  /** Loads all figures in an element, also those that are far from the screen. */
  async loadAll(within: HTMLElement): Promise<void> {
    const isWanted = ({ embed, answer, elements }: Known): boolean =>
      (embed.kind !== 'picture' || answer === '') && [...elements.keys()].some(element => within.contains(element))
    const wanted = [...this.known.values()].filter(isWanted)
    const work = async (): Promise<void> => {
      for (let next = wanted.pop(); next !== undefined; next = wanted.pop()) await this.load(next)
    }
    await Promise.all(Array.from({ length: LOADING_MAX }, work))
  }

  close(): void {
    clearInterval(this.timer)
    this.watchOnly(new Set())
    for (const { content } of this.known.values()) release(content)
    this.known.clear()
  }

  private watchOnly(workbooks: Set<string>): void {
    const invalidate = (id: string): boolean => {
      for (const known of this.known.values()) known.isCurrent &&= known.embed.document !== id
      return true
    }
    for (const [id, stop] of this.watched) {
      if (workbooks.has(id)) continue
      stop()
      invalidate(id)
      this.watched.delete(id)
    }
    for (const id of workbooks)
      if (!this.watched.has(id))
        this.watched.set(
          id,
          watch({ content: id }, () => invalidate(id)),
        )
  }

  private loadDue(): void {
    const workbooks = new Set<string>()
    if (this.isDark !== prefersDark()) this.watchOnly(workbooks)
    this.isDark = prefersDark()
    for (const [path, known] of this.known) {
      for (const element of known.elements.keys()) if (!element.isConnected) known.elements.delete(element)
      if (known.elements.size === 0 && this.known.size > KEPT_MAX) {
        release(known.content)
        this.known.delete(path)
      }
      const isNear = (element: HTMLElement): boolean => {
        const { top, bottom, height } = element.getBoundingClientRect()
        // A text that is read may be printed, so all its figures are loaded once.
        return height > 0 && (known.due === 0 || (bottom > -innerHeight && top < 2 * innerHeight))
      }
      const isLive = known.embed.kind !== 'picture' && known.answer !== ''
      const isDue = this.loading < LOADING_MAX && !known.isCurrent && known.due <= performance.now()
      if (document.hidden || !(isLive || isDue) || ![...known.elements.keys()].some(isNear)) continue
      if (isLive) workbooks.add(known.embed.document)
      if (isDue) void this.load(known)
    }
    this.watchOnly(workbooks)
  }

  private async load(known: Known): Promise<void> {
    const { kind, path, document } = known.embed
    known.isCurrent = true
    known.due = Number.POSITIVE_INFINITY
    this.loading++
    const before = { ...known }
    try {
      const query = kind === 'picture' ? '' : `?locale=${encodeURIComponent(navigator.language)}&dark=${this.isDark}`
      const blob = await requestBlob(path + query, document)
      const answer = kind === 'picture' ? path : await blob.text()
      if (answer !== known.answer)
        known.content = kind === 'range' ? { cells: JSON.parse(answer) } : { picture: await decoded(blob) }
      Object.assign(known, { answer, isStale: false })
      if (kind !== 'picture') known.due = performance.now()
    } catch (error) {
      known.isCurrent = false
      known.isStale = isAway(error) && known.answer !== ''
      if (!known.isStale) Object.assign(known, { answer: '', content: { words: reason(error, kind) } })
      known.due = performance.now() + (isAway(error) ? RECONNECT_MS : RETRY_MS)
    }
    this.loading--
    if (known.content !== before.content || known.isStale !== before.isStale) {
      for (const [element, words] of known.elements) this.draw(known, element, words)
      if (known.content !== before.content) release(before.content)
      this.changed()
    }
    this.loadDue()
  }

  private draw({ content, isStale }: Known, element: HTMLElement, words: string): void {
    const { cut, stale } = messages.figures
    const facts = ['cells' in content && content.cells.range, 'cells' in content && content.cells.is_cut && cut, isStale && stale]
    const caption = facts.filter(Boolean).join(' · ')
    fill(
      element,
      'picture' in content &&
        h('img', { src: content.picture, alt: words || messages.picture, draggable: 'false', onload: this.changed }),
      'cells' in content && table(content.cells, words),
      'words' in content && h('span', { class: 'figure-words' }, content.words),
      caption !== '' && h('span', { class: 'figure-caption' }, caption),
    )
  }
}

/** Returns the address of a picture when it is ready, so that a chart does not flicker. */
async function decoded(blob: Blob): Promise<string> {
  const picture = h('img', { src: URL.createObjectURL(blob) })
  await picture.decode().catch(() => {
    release({ picture: picture.src })
    throw new Error(messages.figures.unreadable)
  })
  return picture.src
}

function release(content: Content): void {
  if ('picture' in content) URL.revokeObjectURL(content.picture)
}

function reason(error: unknown, kind: Embed['kind']): string {
  const status = error instanceof RequestError ? error.status : 0
  if (kind === 'picture') return status === 404 ? messages.figures.noPicture : (error as Error).message
  if (status === 401 || status === 403) return messages.figures.barred
  return status === 404 ? messages.figures.gone : (error as Error).message
}

function table({ rows }: Excerpt, words: string): HTMLElement {
  const cells = rows.map(row =>
    h('tr', {}, ...row.map(({ text, align, bold }) => h('td', { class: `md-${align}` }, bold ? h('b', {}, text) : text))),
  )
  return h('span', { class: 'figure-cells', tabindex: 0 }, h('table', { 'aria-label': words || null }, h('tbody', {}, ...cells)))
}
