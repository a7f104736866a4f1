// Front matter, callouts, highlights, comments, image sizes and HTML, as in `shared/markdown/src/dialect`.

import type { Input, SyntaxNode, TreeFragment } from '@lezer/common'
import { tags } from '@lezer/highlight'
import type { BlockContext, DelimiterType, InlineContext, Line, MarkdownConfig } from '@lezer/markdown'

/** Returns part of the document. */
export type Slice = (from: number, to: number) => string

/** Maps each name to the first one in its group. */
const aliases = (groups: string): Map<string, string> =>
  new Map(groups.split(',').flatMap(group => group.split(' ').map((name, _, all) => [name, all[0]!] as const)))

const ELEMENTS = aliases(
  'b strong,i em cite var,s del strike,u ins,code kbd samp tt,span font small big abbr,' +
    'div p center figure figcaption,summary h1 h2 h3 h4 h5 h6,a,br,details,img,mark,sub,sup',
)
const CALLOUTS = aliases(
  'tip hint success check done,important example,warning attention question help faq,caution danger error failure fail missing bug',
)
const DELIMITERS = new Map<string, DelimiterType>(
  ['==', ...ELEMENTS.values()].map(name => [name, { resolve: 'Styled', mark: 'StyleMark' }]),
)

const TAG = /^<\/?(\w+)(?:\s+[a-z:_][\w.:-]*(?:\s*=\s*(?:[^\s"'=<>`]+|'[^'<>`]*'|"[^"<>`]*"))?)*\s*\/?>/i
/** A tag that starts a line can have malformed attributes. */
const LEADING_TAG = /^<\/?(\w+)(?:[\s/][^<>`]*)?>/
const FENCE = /^:::[: ]*(?:[\p{L}\p{N}_|-]+ *|\r?$)/u
/** How much text is read at a time when looking ahead. */
const SEARCH_CHARS = 1_000
const SKIPPED_FENCES_MAX = 16
const TAG_CHARS_MAX = 1_000
const FRONT_MATTER_BYTES_MAX = 8 * 1024

/** The name of a property, followed by its colon. */
export const PROPERTY = /^[\p{L}\p{N}_"'].*?:(?=\s|$)/u

/** Returns the supported element that a tag is equivalent to, such as `b` for `<strong>`. */
export const elementOf = (tag: string): string | undefined =>
  tag.startsWith('==') ? 'mark' : ELEMENTS.get(/^<\/?(\w+)(?=[\s/>]|$)/.exec(tag)?.[1]?.toLowerCase() ?? '')

/** Returns the value of a tag's attribute, or an empty string. */
export function attribute(tag: string, name: string): string {
  for (const [, key, ...values] of tag.matchAll(/\s([\w-]+)\s*=\s*(?:"([^"]*)"|'([^']*)'|([^\s>]*))/g))
    if (key!.toLowerCase() === name) return values.join('').replaceAll('&amp;', '&')
  return ''
}

/** Returns the type in `[!type]` or `:::type`. */
export const calloutType = (marker: string): string => /[\p{L}\p{N}_-]+/u.exec(marker)?.[0].toLowerCase() ?? ''

/** Returns the CSS class that colors a callout. */
export const calloutClass = (marker: string): string => `is-${CALLOUTS.get(calloutType(marker)) ?? 'note'}`

/** Returns the `[!type]` that turns a quote into a callout. */
export function quoteMarker(quote?: SyntaxNode | null): SyntaxNode | undefined {
  const first = quote?.name === 'Blockquote' ? quote.firstChild?.nextSibling?.firstChild : undefined
  return first?.name === 'CalloutMark' ? first : undefined
}

/** Returns the `:::type` or `<details>` marker that a block starts with, if any, and how many callouts it ends. */
export function fencesOf(block: SyntaxNode, slice: Slice): [opening: string | undefined, closed: number] {
  const fences = block.name === 'Paragraph' ? block.getChildren('FenceMark') : []
  const closes = ({ from, to }: SyntaxNode): boolean => /^(<\/|[:\s]+$)/.test(slice(from, to))
  const opening = fences.find(it => it.from === block.from && !closes(it))
  return [opening && slice(opening.from, opening.to), fences.filter(closes).length]
}

/** Returns the length of the front matter, or 0. Prose between two horizontal rules is not front matter. */
export function frontMatterLength(input: Input): number {
  if (input.length < 3 || input.read(0, 3) !== '---') return 0
  const start = input.read(0, Math.min(input.length, FRONT_MATTER_BYTES_MAX))
  const [whole = '', yaml = ''] = /^--- *\r?\n(.*?)\n(?:---|\.\.\.)(?=[ \t\r]*(\n|$))/s.exec(start) ?? []
  const names = yaml.split('\n').filter(line => /^[^\s#\]}-]/.test(line))
  const fits = new TextEncoder().encode(whole).length <= FRONT_MATTER_BYTES_MAX
  return fits && names.length > 0 && names.every(line => PROPERTY.test(line)) ? whole.length : 0
}

/** Returns the node that makes a line a block of its own, with its length or its closing delimiter. */
function blockAt(context: BlockContext, { text, pos, next }: Line): [string, number | string] | undefined {
  if (next !== 37 && next !== 58 && next !== 60) return undefined
  const rest = text.slice(pos)
  const length = /^\s*%%(?!.*%%)/.test(text) && longCommentLength(context, pos, true)
  if (length) return ['Comment', length]
  if (/^<(!--|style[ >])/.test(rest)) return ['Comment', rest[1] === '!' ? '-->' : '</style>']
  const tag = (FENCE.exec(rest) ?? LEADING_TAG.exec(rest))?.[0] ?? ''
  if (tag[0] === ':' || tag === '</details>') return ['FenceMark', tag.length]
  const isBreak = pos === 0 && elementOf(tag) === 'div' && /break-(after|before) *: *(always|page)/.test(attribute(tag, 'style'))
  return isBreak ? ['PageBreakMark', tag.length] : undefined
}

/** Lezer's types omit `input`, and there is no other way to look ahead. */
const inputOf = (context: BlockContext): Input => (context as BlockContext & { input: Input }).input

/** Returns the length of the `%%` comment that `text` starts with, or 0. Code blocks in it can contain `%%`. */
function commentLength(text: string, isTruncated: boolean): number {
  for (let from = 2, skipped = 0; skipped < SKIPPED_FENCES_MAX; skipped++) {
    const at = text.indexOf('%%', from)
    if (at < 0 && (isTruncated || skipped === 0)) return 0
    if (at < 0) break
    const fences = text.slice(from, at).match(/\n[ \t>]*(```|~~~)/g) ?? []
    const open = ['```', '~~~'].find(fence => fences.filter(it => it.endsWith(fence)).length % 2 === 1)
    from = open ? text.indexOf(open, at) : -1
    if (from < 0) return isTruncated && (open || !text.includes('\n', at)) ? 0 : at + 2
  }
  return text.indexOf('%%', 2) + 2
}

/** Returns the length of the comment that opens at this column, or 0 if it cannot span paragraphs (`can_span_blocks`). */
function longCommentLength(context: BlockContext, column: number, startsLine = false): number {
  const [input, start] = [inputOf(context), context.lineStart + column]
  for (let size = SEARCH_CHARS; ; size *= 8) {
    const text = input.read(start, Math.min(start + size, input.length))
    const length = commentLength(text, text.length === size)
    const standsAlone = /^%%\s*\n/.test(text) || (startsLine && text[2] === ' ')
    if (length > 0) return standsAlone || !/^\s%%(\p{L}|.*%%)/u.test(text.slice(length - 3)) ? length : 0
    if (text.length < size) return 0
  }
}

/** Advances to the line that has this column, counted from the current line. Returns the column in the new line. */
function advanceTo(context: BlockContext, line: Line, column: number): number {
  const position = context.lineStart + column
  while (context.lineStart + line.text.length < position && context.nextLine());
  return position - context.lineStart
}

/** Extends the line over the following ones. `text` stands in for as many characters, from the start of the line. */
function joinLines(context: BlockContext, line: Line, text: string): void {
  const [start, first] = [context.lineStart, { ...line, markers: [...line.markers] }]
  const end = advanceTo(context, line, text.length)
  Object.assign(line, first, { text: text + line.text.slice(end) })
  context.lineStart = start
}

/** Returns the position of a `%%` that is left open outside code, math and HTML comments, or -1. */
const findOpener = (text: string): number =>
  text.replace(/\\.|(`+).*?\1|%%.*?%%|<!--.*?-->|\$\$.*?\$\$|^\$\$.*/gms, it => 'x'.repeat(it.length)).search(/(?<!\d)%%/)

/**
 * If the line leaves a comment open, extends it through the line that closes the comment, so that its block
 * continues. The block's text so far is `above`, followed by the line from column `from`.
 */
function joinComment(context: BlockContext, line: Line, from: number, above = ''): false {
  while (line.text.includes('%%', from) && findOpener(line.text.slice(from)) >= 0) {
    const opener = from + findOpener(`${above}\n${line.text.slice(from)}`) - above.length - 1
    const length = opener < from ? 0 : longCommentLength(context, opener)
    if (length === 0) break
    ;[from, above] = [opener + length, '']
    joinLines(context, line, `${line.text.slice(0, opener + 2).padEnd(from - 2, 'x')}%%`)
  }
  return false
}

/** Returns true if an edit at a `%%` may close another one that the reusable parts of the old tree hold as ordinary text. */
export function closesOldComment(input: Input, fragments: readonly TreeFragment[]): boolean {
  return fragments.some(({ to }, index) => {
    const end = Math.min((fragments[index + 1]?.from ?? input.length) + 2, input.length)
    if (to < 2 || !input.read(to - 2, end).includes('%%')) return false
    const text = input.read(0, to)
    for (let at = text.lastIndexOf('\n'); at > 0;) {
      at = text.lastIndexOf('%%', at - 1)
      const old = fragments.find(it => it.from <= at && at < it.to)
      if (old === undefined) break
      const { name, from } = old.tree.resolve(at + old.offset, 1)
      // For lack of another closer, a comment may have ended inside its code block.
      if (name === 'Comment') return /```|~~~/.test(text.slice(from - old.offset, at))
      if (!name.includes('Code')) return true
    }
    return false
  })
}

/** Returns the supported tag that starts a line. It can continue on the following lines. */
function leadingTag(context: BlockContext, { text, pos }: Line): string | undefined {
  const [input, start] = [inputOf(context), context.lineStart]
  const ahead = input.read(start + pos, Math.min(start + text.length + TAG_CHARS_MAX, input.length))
  return elementOf(ahead) && LEADING_TAG.exec(ahead)?.[0]
}

export const extensions: MarkdownConfig = {
  defineNodes: [
    { name: 'FrontMatter', block: true },
    'Styled',
    'CalloutMark',
    ...['StyleMark', 'TagMark', 'FenceMark', 'PageBreakMark'].map(name => ({ name, style: tags.processingInstruction })),
  ],
  parseBlock: [
    {
      name: 'FrontMatter',
      before: 'HorizontalRule',
      parse(context) {
        const length = context.lineStart === 0 ? frontMatterLength(inputOf(context)) : 0
        if (length === 0) return false
        context.addElement(context.elt('FrontMatter', 0, length))
        while (context.lineStart < length) context.nextLine()
        return true
      },
    },
    {
      name: 'TrailingComment',
      before: 'ATXHeading',
      parse: (context, line) => !blockAt(context, line) && joinComment(context, line, line.pos),
      endLeaf: (context, line, leaf) => !blockAt(context, line) && joinComment(context, line, line.pos, leaf.content),
    },
    {
      name: 'MarkedLine',
      before: 'HTMLBlock',
      parse(context, line) {
        const [name, end] = blockAt(context, line) ?? []
        if (name === undefined || end === undefined) {
          // Hide a supported tag from the HTML block parser, which would turn off Markdown until the next blank line.
          const tag = line.next === 60 && leadingTag(context, line)
          if (tag) line.next = 0
          if (tag && !/\n(\n|-[ -])/.test(tag)) joinLines(context, line, line.text.slice(0, line.pos) + tag.replaceAll('\n', ' '))
          return false
        }
        const from = context.lineStart + line.pos
        let at = typeof end === 'number' ? advanceTo(context, line, line.pos + end) : line.text.indexOf(end, line.pos + 2)
        if (typeof end === 'string') {
          while (at < 0 && context.nextLine()) at = line.text.indexOf(end)
          at = at < 0 ? 0 : at + end.length
        }
        joinComment(context, line, at)
        const [to, rest] = [context.lineStart + at, line.text.slice(at)]
        const children = [context.elt(name, from, to), ...context.parser.parseInline(rest, to)]
        context.addElement(context.elt('Paragraph', from, to + rest.length, children))
        context.nextLine()
        return true
      },
      // A `%%` can also close a comment in this paragraph.
      endLeaf: (context, line, leaf) =>
        blockAt(context, line) !== undefined && (line.next !== 37 || leaf.content.split('%%').length % 2 === 1),
    },
  ],
  parseInline: [
    {
      // Lezer calls every inline parser for each character, so one parser handles all the syntax.
      name: 'Extensions',
      before: 'HTMLTag',
      parse: (context, next, at) =>
        next === 60 || next === 61 || next === 37 || next === 33 || next === 94 || (next === 91 && at === context.offset)
          ? parseInline(context, at)
          : -1,
    },
  ],
}

function parseInline(context: InlineContext, at: number): number {
  const rest = context.slice(at, context.end)
  const before = at > context.offset ? context.slice(at - 1, at) : '\n'
  const add = (name: string, text?: string): number => (text ? context.addElement(context.elt(name, at, at + text.length)) : -1)
  switch (rest[0]) {
    case '%':
      return add('Comment', /^%%.*?%%/s.exec(rest)?.[0])
    case '^':
      // Obsidian's generated block ids (`block_id_start`).
      return /[ \n]/.test(before) ? add('TagMark', /^\^(?!\d{6}|[a-z]{6})[a-z\d]{6}(?=\n|$)/.exec(rest)?.[0]) : -1
    case '[':
      return add('CalloutMark', /^\[![\p{L}\p{N}_|-]+\](?!\()[+-]* */u.exec(rest)?.[0])
    case '!':
      return add('Image', SIZED_IMAGE.exec(rest)?.[0])
    case '=':
      if (!/^==(?!=)/.test(rest) || before === '=') return -1
      // `a==b` and `a == b` are comparisons.
      return context.addDelimiter(
        DELIMITERS.get('==')!,
        at,
        at + 2,
        /^==\S/.test(rest) && !/[a-z\d]/i.test(before),
        /\S/.test(before),
      )
  }
  const tag = (before === '\n' ? LEADING_TAG : TAG).exec(rest)?.[0] ?? ''
  const [name, isEnd] = [elementOf(tag), tag[1] === '/']
  if (name === undefined || name === 'br') return add('HTMLTag', name && tag)
  if (name === 'details') return add('FenceMark', tag)
  if (name === 'img' && !isEnd) return add('Image', tag)
  // An end tag on its own line starts a new paragraph, so it cannot be matched.
  const isSplit = name === 'summary' && at === context.offset && (isEnd || !/<\/(summary|h\d)/i.test(rest))
  if (isSplit || ['div', 'span', 'img'].includes(name)) return add('TagMark', tag)
  return context.addDelimiter(DELIMITERS.get(name)!, at, at + tag.length, !isEnd, isEnd)
}

/** HedgeDoc's `![alt](url =WIDTHxHEIGHT)`. */
const SIZED_IMAGE = /^!\[([^[\]]*)\]\(([^\s[]+) +=([\d%]*)x[\d%]*\)/

/** Returns the URL and alt text of an `<img>` or of an image with HedgeDoc's size. The width becomes `|WIDTH`. */
export function sizedImage(source: string): [string, string] | undefined {
  const parts = source[0] === '<' ? ['alt', 'src', 'width'].map(it => attribute(source, it)) : SIZED_IMAGE.exec(source)?.slice(1)
  return parts && [parts[1]!, parts[0] + (/^\d{1,4}(px)?$/.test(parts[2]!) ? `|${parseInt(parts[2]!, 10)}` : '')]
}

/** Splits alt text such as `Plan|300` or `Plan|300x200` into the description and the width in CSS pixels. */
export function splitImageWidth(alt: string): [string, number | undefined] {
  const size = /\\?\| *(\d{1,5})(x\d+)? *$/.exec(alt)
  return [alt.slice(0, size?.index), Number(size?.[1]) || undefined]
}
