// Elements for embedded images, ranges and charts. Visible ones are loaded and kept up to date.

import { Facet } from '@codemirror/state'
import { isUnavailable, RequestError, requestBlob } from '../../api'
import { watch } from '../../changes'
import type { Excerpt } from '../../generated/http'
import { messages } from '../../messages'
import { fill, h } from '../../ui/dom'
import { splitImageWidth } from '../syntax/extensions'
import type { Embed } from './embeds'

/** Retry delays for an unreachable service and for other failures. */
const RECONNECT_MS = 2_000
const RETRY_MS = 15_000
const TICK_MS = 500

/** Maximum number of concurrent requests. Browsers allow six connections per host. */
const LOADING_MAX = 3

/** Maximum number of cached figures, excluding figures currently in the DOM. */
const KEPT_MAX = 100

/** A figure's content: an image URL, cells, or an error message. */
type Content = { picture: string } | { cells: Excerpt } | { message: string }

interface CacheEntry {
  embed: Embed
  content: Content
  /** The response that the figure was built from. Identical responses are ignored. */
  answer: string
  /** True if the figure may be stale because a request failed or was skipped. */
  isStale: boolean
  /** True if the figure has been requested since its workbook last changed. */
  isCurrent: boolean
  /** The earliest time at which the next request can be sent, as a `performance.now` timestamp. */
  due: number
  /** A pasted image arrives after its markup, so new figures are retried sooner. */
  created: number
  /** The elements that display the figure, mapped to their alt text. */
  elements: Map<HTMLElement, string>
}

const prefersDark = (): boolean => matchMedia('(prefers-color-scheme: dark)').matches

/** The figures in an editor's document. */
export const figuresOf = Facet.define<Figures, Figures | undefined>({ combine: all => all[0] })

/** A document's figures. */
export class Figures {
  private readonly known = new Map<string, CacheEntry>()
  private readonly timer = setInterval(() => this.loadDue(), TICK_MS)
  /** Unsubscribe functions for each workbook with a figure near the viewport. */
  private readonly watched = new Map<string, () => void>()
  private isDark = prefersDark()
  private loading = 0

  /** `changed` is called when the size of an element may have changed. */
  constructor(
    readonly text: string,
    private readonly onChange: () => void,
  ) {}

  /** Creates an element that shows an embed for as long as it is in the DOM. */
  element(embed: Embed, alt: string): HTMLElement {
    const content = { message: messages.figures.loading }
    const known = this.known.get(embed.path) ?? {
      embed,
      content,
      answer: '',
      isStale: false,
      isCurrent: false,
      due: 0,
      created: performance.now(),
      elements: new Map(),
    }
    this.known.set(embed.path, known)
    // The figure was not refreshed while it was far outside the viewport.
    known.isStale ||= known.answer !== '' && !known.isCurrent && known.due < performance.now() - RETRY_MS
    const element = h('span', { class: `figure is-${embed.kind}` })
    known.elements.set(element, alt)
    this.draw(known, element, alt)
    if (known.due === 0) setTimeout(() => this.loadDue())
    return element
  }

  /** Loads all figures in an element, including off-screen ones. */
  async loadAll(within: HTMLElement): Promise<void> {
    const isNeeded = ({ embed, answer, elements }: CacheEntry): boolean =>
      (embed.kind !== 'picture' || answer === '') && [...elements.keys()].some(element => within.contains(element))
    const wanted = [...this.known.values()].filter(isNeeded)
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
        // The reading view may be printed, so load all its figures once.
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

  private async load(known: CacheEntry): Promise<void> {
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
        known.content = kind === 'range' ? { cells: JSON.parse(answer) } : { picture: await decodeImage(blob) }
      Object.assign(known, { answer, isStale: false })
      if (kind !== 'picture') known.due = performance.now()
    } catch (error) {
      known.isCurrent = false
      known.isStale = isUnavailable(error) && known.answer !== ''
      if (!known.isStale) Object.assign(known, { answer: '', content: { message: reason(error, kind) } })
      known.due =
        performance.now() +
        (isUnavailable(error) ? RECONNECT_MS : Math.min(RETRY_MS, TICK_MS + performance.now() - known.created))
    }
    this.loading--
    if (known.content !== before.content || known.isStale !== before.isStale) {
      for (const [element, alt] of known.elements) this.draw(known, element, alt)
      if (known.content !== before.content) release(before.content)
      this.onChange()
    }
    this.loadDue()
  }

  private draw({ content, isStale }: CacheEntry, element: HTMLElement, alt: string): void {
    const [label, width] = splitImageWidth(alt)
    const { cut, stale } = messages.figures
    const facts = ['cells' in content && content.cells.range, 'cells' in content && content.cells.is_cut && cut, isStale && stale]
    const caption = facts.filter(Boolean).join(' · ')
    fill(
      element,
      'picture' in content &&
        h('img', { src: content.picture, alt: label || messages.picture, width, draggable: 'false', onload: this.onChange }),
      'cells' in content && table(content.cells, label),
      'message' in content && h('span', { class: 'figure-message' }, content.message),
      caption !== '' && h('span', { class: 'figure-caption' }, caption),
    )
  }
}

/** Returns an image's URL once it is decoded, so that charts do not flicker. */
async function decodeImage(blob: Blob): Promise<string> {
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
  if (status === 401 || status === 403) return messages.figures.noAccess
  return status === 404 ? messages.figures.gone : (error as Error).message
}

function table({ rows }: Excerpt, label: string): HTMLElement {
  const cells = rows.map(row =>
    h('tr', {}, ...row.map(({ text, align, bold }) => h('td', { class: `md-${align}` }, bold ? h('b', {}, text) : text))),
  )
  return h('span', { class: 'figure-cells', tabindex: 0 }, h('table', { 'aria-label': label || null }, h('tbody', {}, ...cells)))
}
