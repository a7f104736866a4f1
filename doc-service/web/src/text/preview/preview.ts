// The reading view: renders the editor's own Markdown syntax tree to DOM elements.
//
// Only the elements below are created, and text is always set as text. Unsupported HTML is shown
// literally, and nothing is loaded from external URLs.

import type { SyntaxNode, Tree } from '@lezer/common'
import { classHighlighter, highlightCode } from '@lezer/highlight'
import { messages } from '../../messages'
import { h } from '../../ui/dom'
import { alignOf } from '../commands/tables'
import { embedOf } from '../embeds/embeds'
import type { Figures } from '../embeds/figures'
import {
  attribute,
  calloutClass,
  calloutType,
  elementOf,
  fencesOf,
  quoteMarker,
  type Slice,
  splitImageWidth,
} from '../syntax/extensions'
import { LANGUAGES } from '../syntax/languages'
import { hrefOf, wikiParts } from '../syntax/link-syntax'
import { proseParser } from '../syntax/markdown'
import { autolinkTarget } from '../syntax/syntax'
import { imageOf, isContents } from './markup'
import { contentsElement, diagramElement, mathElement } from './parts'
import { propertiesElement } from './properties'

/** Allowed link URLs. */
const LINKS = /^(https?:|mailto:|tel:|#|\/(?!\/)|[^:/?#]+([/?#]|$))/i

/** Maximum number of empty cells used to pad a short table row. */
const FILLED_CELLS_MAX = 16

/** Maximum nesting depth of callouts. Browsers cannot lay out very deep trees. */
const CALLOUT_DEPTH_MAX = 32

/** Comments inside unsupported HTML. */
const COMMENTS = /<!--.*?(-->|$)|%%.*?%%/gs

/** Simple elements and their tags. */
const TAGS: Record<string, keyof HTMLElementTagNameMap> = {
  ATXHeading1: 'h1',
  ATXHeading2: 'h2',
  ATXHeading3: 'h3',
  ATXHeading4: 'h4',
  ATXHeading5: 'h5',
  ATXHeading6: 'h6',
  SetextHeading1: 'h1',
  SetextHeading2: 'h2',
  BulletList: 'ul',
  ListItem: 'li',
  Emphasis: 'em',
  StrongEmphasis: 'strong',
  Strikethrough: 'del',
  HorizontalRule: 'hr',
  HardBreak: 'br',
}

/** Markup hidden from the reader. */
const HIDDEN = new Set([
  'HeaderMark',
  'QuoteMark',
  'ListMark',
  'EmphasisMark',
  'StrikethroughMark',
  'CodeMark',
  'LinkReference',
  'FootnoteLabel',
  'CodeInfo',
  'Comment',
  'StyleMark',
  'TagMark',
  'FenceMark',
])

/** Elements that are highlighted as a whole. */
const ATOMS = new Set(['Image', 'Math', 'FootnoteReference'])

/** Highlights text or an element that starts at a source position. */
type Highlighter = (content: Node | string, from: number) => Node

/** Where each text node that was copied from the source starts, relative to its block. */
const sourceOffsets = new WeakMap<Text, number>()

/** A preview that reuses unchanged blocks. */
export class Preview {
  readonly element = h('article', {
    class: 'preview',
    tabindex: 0,
    'aria-label': messages.preview,
    onclick: event => this.followInternalLink(event),
    onchange: event => this.onTaskToggle(event.target as HTMLInputElement),
  })

  private blocks = new Map<string, HTMLElement[]>()
  private source = ''

  /** `tick` toggles the task at a source position. Without it, tasks are read-only. */
  constructor(
    private readonly toggleTask?: (position: number) => void,
    private readonly figures?: Figures,
    private readonly highlighter?: Highlighter,
  ) {}

  /** Shows this text. */
  show(source: string): void {
    this.source = source
    const tree = proseParser.parse(source)
    const render = new Renderer(source, linksIn(tree, source), this.toggleTask !== undefined, this.figures, this.highlighter)
    const restoreScroll = this.anchor()
    const known = this.blocks
    this.blocks = new Map()
    const shown: HTMLElement[] = []
    for (let node = tree.topNode.firstChild; node !== null; node = node.nextSibling) {
      const first: SyntaxNode = node
      node = render.lastBlock(first)
      const text = source.slice(first.from, node.to)
      // A link's URL may be defined in another block.
      const [old, mayHaveLinks] = [known.get(text)?.pop(), text.includes('[') && !/Code|FrontMatter/.test(first.name)]
      const element = (mayHaveLinks ? undefined : old) ?? render.block(first, node)
      if (element === null) continue
      // Callouts that the reader has expanded stay open.
      if (mayHaveLinks && old !== undefined) {
        const before = old.querySelectorAll('details')
        element.querySelectorAll('details').forEach((callout, at) => callout.toggleAttribute('open', before[at]?.open === true))
      }
      element.dataset.from = String(first.from)
      this.blocks.set(text, [...(this.blocks.get(text) ?? []), element])
      shown.push(element)
    }
    const headings = shown.filter(block => /^H\d$/.test(block.tagName) && block.textContent?.trim())
    const entries = headings.map(heading => ({ level: Number(heading.tagName[1]), text: plainTextOf(heading).trim() }))
    for (const place of render.contents) place.append(contentsElement(entries, index => this.scrollTo(headings[index])))
    if (shown.length === 0) shown.push(h('p', { class: 'quiet' }, messages.nothingToRead))
    if (shown.length !== this.element.children.length || shown.some((one, at) => this.element.children[at] !== one)) {
      this.element.replaceChildren(...shown)
      restoreScroll()
    }
  }

  /** Returns a function that scrolls the first unchanged visible block back to where it is now. */
  private anchor(): () => void {
    if (this.element.scrollTop === 0) return () => {}
    const { top, bottom } = this.element.getBoundingClientRect()
    const visible = [...this.blocks]
      .flatMap(([text, copies]) =>
        copies.map((block, index) => ({ text, index, count: copies.length, box: block.getBoundingClientRect() })),
      )
      .filter(({ box }) => box.bottom > top && box.top < bottom)
      .sort((a, b) => a.box.top - b.box.top)
    return () => {
      for (const { text, index, count, box } of visible) {
        const copies = this.blocks.get(text)
        if (copies?.length === count) return this.element.scrollBy(0, copies[index]!.getBoundingClientRect().top - box.top)
      }
    }
  }

  /** Scrolls a source position to `margin` pixels below the top. Positions inside a block are estimated. */
  reveal(position: number, margin = 16): void {
    const found = this.layout().findLast(({ from }) => from <= position)
    if (found === undefined || position === 0) return this.element.scrollTo(0, 0)
    const { from, length, top, height } = found
    this.element.scrollBy(0, top + height * Math.min(1, (position - from) / length) - margin)
  }

  /** Estimates the first visible source position. */
  topPosition(): number {
    const found = this.layout().findLast(({ top, height }) => top <= 0 && height > 0)
    return found === undefined ? 0 : found.from + Math.round(found.length * Math.min(1, -found.top / found.height))
  }

  /** Returns each block's source range and its position in the pane, in document order. */
  private layout(): Array<{ from: number; length: number; top: number; height: number }> {
    const origin = this.element.getBoundingClientRect().top
    const measure = (block: HTMLElement, length: number) => {
      const { top, height } = block.getBoundingClientRect()
      return { from: Number(block.dataset.from), length, top: top - origin, height }
    }
    return [...this.blocks]
      .flatMap(([text, copies]) => copies.map(it => measure(it, text.length)))
      .sort((a, b) => a.from - b.from)
  }

  /** Returns the range of `source` that is selected in the preview, unless the preview is out of date. */
  selected(source: string): { anchor: number; head: number } | undefined {
    const selection = getSelection()
    if (!selection?.rangeCount || selection.isCollapsed || source !== this.source) return undefined
    const range = selection.getRangeAt(0)
    const texts = document.createTreeWalker(this.element, NodeFilter.SHOW_TEXT)
    let found: { anchor: number; head: number } | undefined
    while (texts.nextNode()) {
      const text = texts.currentNode as Text
      const offset = sourceOffsets.get(text)
      if (offset === undefined || !range.intersectsNode(text)) continue
      const from = Number(text.parentElement!.closest<HTMLElement>('[data-from]')!.dataset.from) + offset
      const start = text === range.startContainer ? range.startOffset : 0
      const end = text === range.endContainer ? range.endOffset : text.length
      if (text.data.slice(start, end).trim() !== '') found = { anchor: found?.anchor ?? from + start, head: from + end }
    }
    return found
  }

  private onTaskToggle(box: HTMLInputElement): void {
    const { from } = box.closest<HTMLElement>('[data-from]')!.dataset
    const { at } = box.dataset
    // The checkbox state comes from the text.
    box.checked = !box.checked
    this.toggleTask?.(Number(from) + Number(at))
    this.element.querySelector<HTMLElement>(`[data-from="${from}"] [data-at="${at}"]`)?.focus()
  }

  /**
   * Scrolls to the footnote or heading for a link such as `#first-steps`, without opening a tab or changing
   * the URL.
   */
  private followInternalLink(event: MouseEvent): void {
    const address = (event.target as Element).closest('a')?.getAttribute('href') ?? ''
    if (!address.startsWith('#')) return
    event.preventDefault()
    const note = [...this.element.querySelectorAll<HTMLElement>('[data-note]')].find(it => `#${it.dataset.note}` === address)
    this.scrollTo(note ?? this.headings().get(nameOf(address)))
  }

  private scrollTo(element?: Element): void {
    if (element === undefined) return
    this.element.scrollTop += element.getBoundingClientRect().top - this.element.getBoundingClientRect().top - 16
  }

  /** Returns the headings by slug. The second of two identical slugs gets a `-1` suffix. */
  private headings(): Map<string, Element> {
    const found = new Map<string, Element>()
    for (const heading of this.element.querySelectorAll('h1, h2, h3, h4, h5, h6')) {
      const name = nameOf(plainTextOf(heading))
      let free = name
      for (let count = 1; found.has(free); count++) free = `${name}-${count}`
      found.set(free, heading)
    }
    return found
  }
}

class Renderer {
  /** Table of contents placeholders, filled once all headings are known. */
  readonly contents: HTMLElement[] = []
  private isInLink = false
  private blockStart = 0
  /** True while the current line has only hidden markup, so that it needs no line break. */
  private isLineEmpty = true

  constructor(
    private readonly source: string,
    private readonly links: Map<string, string>,
    private readonly canTick: boolean,
    private readonly figures?: Figures,
    private readonly highlighter?: Highlighter,
  ) {}

  /** Returns the last block of the callout that starts with `first`, or else `first` itself. */
  lastBlock(first: SyntaxNode): SyntaxNode {
    for (let [node, depth] = [first, 0]; ; node = node.nextSibling) {
      const [opening, closed] = fencesOf(node, this.slice)
      depth += Number(opening !== undefined) - closed
      if (depth <= 0 || node.nextSibling === null) return node
    }
  }

  /** Returns the element for a top-level block or callout, or `null` if it is hidden. */
  block(first: SyntaxNode, last: SyntaxNode): HTMLElement | null {
    this.blockStart = first.from
    const made = fencesOf(first, this.slice)[0] ? this.sequence(h('div'), first, last.to) : this.node(first)
    return made instanceof HTMLElement ? made : null
  }

  /** Fills an element with sibling blocks, and groups the ones in `:::` and `<details>` callouts. */
  private sequence<E extends HTMLElement>(element: E, first: SyntaxNode | null, to: number): E {
    const open: HTMLElement[] = []
    for (let node = first; node !== null && node.from < to; node = node.nextSibling) {
      const [opening, closed] = fencesOf(node, this.slice)
      if (opening !== undefined && open.length < CALLOUT_DEPTH_MAX) {
        const box = h(/^<|spoiler/.test(opening) ? 'details' : 'div', {
          class: `callout ${calloutClass(opening)}`,
          open: /\sopen/.test(opening),
        })
        ;(open.at(-1) ?? element).append(box)
        open.push(box)
      }
      const [parent, made] = [open.at(-1) ?? element, this.node(node)]
      if (parent.tagName === 'DETAILS' && parent.childElementCount === 0 && made instanceof HTMLElement) {
        const title = made.querySelector(':scope > .callout-title')
        if (title?.nextSibling?.nodeName === 'BR') title.nextSibling.remove()
        if (title !== null) parent.append(h('summary', {}, title))
      }
      if (made !== null) parent.append(made)
      if (closed > 0) open.splice(-closed)
    }
    return element
  }

  private quote(node: SyntaxNode): HTMLElement {
    const marker = quoteMarker(node)
    if (marker === undefined) return this.inside(h('blockquote'), node)
    const fold = /\]([+-])/.exec(this.text(marker))?.[1]
    const box = h(fold ? 'details' : 'div', { class: `callout ${calloutClass(this.text(marker))}`, open: fold === '+' })
    return h('div', {}, this.inside(box, node))
  }

  /** Returns a paragraph, unless all of it is hidden. The rest of the line after a callout marker is the title. */
  private paragraph(node: SyntaxNode): HTMLElement | null {
    const [element, marker] = [h('p'), node.firstChild]
    const isQuoted = marker?.name === 'CalloutMark' && quoteMarker(node.parent)?.from === marker.from
    let end = node.from
    if (isQuoted || (marker?.name === 'FenceMark' && this.source[marker.from] === ':' && marker.to < node.to)) {
      end += this.text(node).search(/\n|$/)
      const last = node.childBefore(end)!
      end = last.name === 'HardBreak' ? last.from : Math.max(end, last.to)
      const title = this.inside(h('b', { class: 'callout-title' }), node, marker.to, end)
      if (this.slice(marker.to, end).trim() === '')
        title.append(calloutType(this.text(marker)).replace(/^./, it => it.toUpperCase()))
      element.append(title)
    }
    this.isLineEmpty = end === node.from
    return this.inside(element, node, end).childNodes.length > 0 ? element : null
  }

  /** Renders a highlight or a pair of HTML tags. The only attribute that is kept is a link's URL. */
  private styled(node: SyntaxNode): HTMLElement {
    const tag = this.text(node.firstChild!)
    const name = elementOf(tag) as keyof HTMLElementTagNameMap
    if (name === 'summary') return this.inside(h('b', { class: 'callout-title' }), node)
    if (name !== 'a') return this.inside(h(/^<kbd/i.test(tag) ? 'kbd' : name), node)
    const [href, wasInLink] = [attribute(tag, 'href'), this.isInLink]
    this.isInLink = true
    const link = this.inside(
      LINKS.test(href) ? h('a', { href: hrefOf(href), target: '_blank', rel: 'noopener noreferrer' }) : h('span'),
      node,
    )
    this.isInLink = wasInLink
    return link
  }

  private node(node: SyntaxNode): Node | null {
    const { name } = node
    if (HIDDEN.has(name)) return null
    if (name === 'Paragraph' && isContents(node, this.text(node))) {
      const place = h('div')
      this.contents.push(place)
      return place
    }
    const tag = TAGS[name]
    if (tag === 'hr' || tag === 'br') return h(tag)
    if (name.startsWith('Setext')) return this.inside(h(tag!), node, node.from, this.source.lastIndexOf('\n', node.to - 1))
    if (tag !== undefined) return this.inside(h(tag), node)
    switch (name) {
      case 'Paragraph':
        return this.paragraph(node)
      case 'Blockquote':
        return this.quote(node)
      case 'Styled':
        return this.styled(node)
      case 'FrontMatter':
        // The version history highlights changes in the source.
        return this.highlighter
          ? h('pre', { class: 'html' }, this.highlight(this.text(node), 0))
          : propertiesElement(this.text(node))
      case 'PageBreakMark':
        return h('span', { class: 'page-break' })
      case 'OrderedList':
        return this.inside(h('ol', { start: parseInt(this.text(node), 10) }), node)
      case 'Task':
        return this.task(node)
      case 'Table':
        return this.table(node)
      case 'FencedCode':
      case 'CodeBlock':
        return this.code(node)
      case 'InlineCode': {
        const code = this.source.slice(node.firstChild!.to, node.lastChild!.from).trim()
        const shown = node.parent?.name === 'TableCell' ? code.replaceAll('\\|', '|') : code
        return h('code', {}, this.highlight(shown, this.source.indexOf(code, node.firstChild!.to)))
      }
      case 'WikiLink': {
        const { url, text, at } = wikiParts(this.text(node))
        return h('a', { href: hrefOf(url) }, this.highlight(text, node.from + at))
      }
      case 'Link':
      case 'Autolink':
      case 'BareLink':
        return this.link(node)
      case 'HTMLTag':
        return elementOf(this.text(node)) === 'br' ? h('br') : document.createTextNode(this.text(node))
      case 'Image':
        return this.image(node)
      case 'Math':
        return mathElement(this.text(node))
      case 'FootnoteReference':
        return noteLink(this.text(node).slice(2, -1), 'mark', 'note')
      case 'Footnote': {
        const link = noteLink(this.text(node.firstChild!).slice(2, -2), 'note', 'mark')
        link.title = messages.figures.backToText
        return h('div', { class: 'footnote' }, link, this.inside(h('div'), node))
      }
      case 'Escape':
        return document.createTextNode(this.text(node).slice(1))
      case 'Entity':
        return document.createTextNode(character(this.text(node)))
      case 'HTMLBlock':
      case 'ProcessingInstructionBlock':
        return h('pre', { class: 'html' }, this.highlight(this.text(node).replace(COMMENTS, ''), node.from))
      default:
        return document.createTextNode(this.text(node))
    }
  }

  /** Fills an element with the children of a node and the text between them. */
  private inside<E extends HTMLElement>(element: E, node: SyntaxNode, from = node.from, to = node.to): E {
    if (/List|Blockquote|Footnote/.test(node.name)) return this.sequence(element, node.firstChild, to)
    this.isLineEmpty ||= /Cell|Heading|Task/.test(node.name)
    const endLine = (): void => {
      if (!this.isLineEmpty) element.append(h('br'))
      this.isLineEmpty = true
    }
    const append = (start: number, end: number): void => {
      for (const part of this.source.slice(start, end).split(/(\n)/)) {
        this.isLineEmpty &&= part.trim() === ''
        if (part === '\n') endLine()
        else if (part !== '') element.append(this.highlight(part, start))
        start += part.length
      }
    }
    let at = from
    for (let child = node.firstChild; child !== null; child = child.nextSibling) {
      if (child.to <= from || child.from >= to) continue
      append(at, child.from)
      const made = this.node(child)
      if (made !== null) element.append(made instanceof Text || ATOMS.has(child.name) ? this.highlight(made, child.from) : made)
      this.isLineEmpty &&= made === null || child.name === 'PageBreakMark'
      if (/TagMark|Styled/.test(child.name) && /div|summary/.test(elementOf(this.text(child)) ?? '')) endLine()
      at = child.to
    }
    append(at, to)
    return element
  }

  private task(node: SyntaxNode): HTMLElement {
    const marker = node.getChild('TaskMarker')
    const isDone = marker !== null && /x/i.test(this.text(marker))
    // A block keeps its element when it moves, so the offset is relative to its start.
    const at = (marker?.from ?? node.from) - this.blockStart
    const box = h('input', { type: 'checkbox', disabled: !this.canTick, checked: isDone, 'data-at': at })
    const label = this.inside(h('span'), node, marker?.to ?? node.from)
    return h('label', { class: 'task' }, box, label)
  }

  private table(node: SyntaxNode): HTMLElement {
    const aligns = this.text(node.getChild('TableDelimiter')!).match(/[-:]+/g)!.map(alignOf)
    const rows = [...node.getChildren('TableHeader'), ...node.getChildren('TableRow')].map((row, index) => {
      const written = row.getChildren('TableCell')
      const cells = aligns.slice(0, written.length + FILLED_CELLS_MAX).map((align, column) => {
        const element = h(index === 0 ? 'th' : 'td', { class: `md-${align}` })
        return written[column] === undefined ? element : this.inside(element, written[column])
      })
      return h('tr', {}, ...cells)
    })
    return h('div', { class: 'table' }, h('table', {}, h('thead', {}, rows[0]), h('tbody', {}, ...rows.slice(1))))
  }

  private code(node: SyntaxNode): HTMLElement {
    const block = h('code')
    for (const part of node.getChildren('CodeText')) block.append(this.highlight(this.text(part), part.from))
    const text = block.textContent ?? ''
    // Syntax colors would replace the highlights.
    const info = block.childElementCount === 0 ? node.getChild('CodeInfo') : null
    const name = info === null ? '' : this.text(info).toLowerCase()
    // Copied HTML has no figures.
    if (name === 'mermaid' && this.figures !== undefined) return h('div', {}, diagramElement(text))
    const language = LANGUAGES.find(known => known.alias.includes(name))
    void language
      ?.load()
      .then(({ language }) => {
        const colored = document.createDocumentFragment()
        const put = (text: string, classes: string): void =>
          colored.append(classes === '' ? text : h('span', { class: classes }, text))
        highlightCode(text, language.parser.parse(text), classHighlighter, put, () => colored.append('\n'))
        block.replaceChildren(colored)
      })
      .catch(() => {})
    return h('pre', { tabindex: 0 }, block)
  }

  private link(node: SyntaxNode): Node {
    const url = node.name === 'BareLink' ? node : node.getChild('URL')
    const marks = node.getChildren('LinkMark')
    const label = node.getChild('LinkLabel')
    const [open, close] = marks
    const isLabelled = node.name === 'Link' && open !== undefined && close !== undefined
    const name = (label && this.text(label).slice(1, -1)) || (isLabelled ? this.source.slice(open.to, close.from) : '')
    // `[text]()` has an empty address.
    const defined = marks.length > 2 ? '' : this.links.get(name.toLowerCase())
    const address = url === null ? defined : this.text(url).replace(/^<|>$/g, '')
    const shown = isLabelled ? ([open.to, close.from] as const) : ([url?.from ?? node.from, url?.to ?? node.to] as const)
    if (address === undefined || this.isInLink) return this.inside(h('span'), node)
    const target = isLabelled ? address : autolinkTarget(address)
    const tab = target.startsWith('#') ? {} : { target: '_blank', rel: 'noopener noreferrer' }
    const element = LINKS.test(target) ? h('a', { href: hrefOf(target), ...tab }) : h('span')
    this.isInLink = true
    if (isLabelled) this.inside(element, node, ...shown)
    else element.append(this.highlight(this.source.slice(...shown), shown[0]))
    this.isInLink = false
    return element
  }

  /** An external image is replaced with a link to it. */
  private image(node: SyntaxNode): HTMLElement {
    const [address, alt] = imageOf(node, (from, to) => this.source.slice(from, to))
    const embed = embedOf(address, this.figures?.text)
    if (embed !== null && this.figures !== undefined) return this.figures.element(embed, alt)
    const name = splitImageWidth(alt)[0] || messages.picture
    if (!LINKS.test(address)) return h('span', {}, name)
    return h('a', { href: hrefOf(address), class: 'picture', target: '_blank', rel: 'noopener noreferrer' }, name)
  }

  private highlight(content: Node | string, from: number): Node {
    if (this.highlighter !== undefined) return this.highlighter(content, from)
    const node = typeof content === 'string' ? document.createTextNode(content) : content
    if (node instanceof Text && this.source.startsWith(node.data, from)) sourceOffsets.set(node, from - this.blockStart)
    return node
  }

  private readonly slice: Slice = (from, to) => this.source.slice(from, to)
  private readonly text = (node: SyntaxNode): string => this.source.slice(node.from, node.to)
}

/** Creates a footnote label that links from the reference to the note, or back. */
const noteLink = (label: string, here: string, there: string): HTMLElement =>
  h('sup', { 'data-note': `${here}:${label}` }, h('a', { href: `#${there}:${label}` }, label))

/** Returns a node's text, with spaces for its line breaks. */
const plainTextOf = (node: Node): string =>
  node.nodeName === 'BR' ? ' ' : (node.nodeValue ?? [...node.childNodes].map(plainTextOf).join(''))

/** Returns a heading's GitHub-style slug: `First steps!` becomes `first-steps`. */
function nameOf(heading: string): string {
  let text = heading
  try {
    text = decodeURIComponent(heading)
  } catch {
    // A heading can contain a percent sign.
  }
  return text
    .trim()
    .toLowerCase()
    .replace(/[^\p{L}\p{M}\p{N}\s_-]/gu, '')
    .replace(/\s/g, '-')
}

/** Returns the link reference definitions, by label. */
function linksIn(tree: Tree, source: string): Map<string, string> {
  const links = new Map<string, string>()
  for (const node of tree.topNode.getChildren('LinkReference')) {
    const [label, url] = [node.getChild('LinkLabel'), node.getChild('URL')]
    if (label !== null && url !== null) {
      links.set(source.slice(label.from + 1, label.to - 1).toLowerCase(), source.slice(url.from, url.to))
    }
  }
  return links
}

const NAMED: Record<string, string> = {
  amp: '&',
  lt: '<',
  gt: '>',
  quot: '"',
  apos: "'",
  nbsp: '\u{a0}',
  copy: '©',
  reg: '®',
  hellip: '…',
  mdash: '—',
  ndash: '–',
  euro: '€',
  rarr: '→',
  larr: '←',
  times: '×',
  middot: '·',
  bull: '•',
  deg: '°',
}

/** Decodes an entity such as `&amp;` or `&#8364;`. Unknown entities are left as is. */
function character(entity: string): string {
  const name = entity.slice(1, -1)
  if (!name.startsWith('#')) return NAMED[name] ?? entity
  const code = /^#x/i.test(name) ? parseInt(name.slice(2), 16) : parseInt(name.slice(1), 10)
  return code > 0 && code <= 0x10ffff ? String.fromCodePoint(code) : entity
}
