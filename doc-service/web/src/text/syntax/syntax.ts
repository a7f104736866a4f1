// Our Markdown dialect as extensions of CodeMirror's CommonMark parser (docs/decisions/markdown-dialect.md).

import { tags } from '@lezer/highlight'
import { type MarkdownConfig, Strikethrough, TaskList } from '@lezer/markdown'
import { extensions } from './extensions'
import { wikiSyntax } from './link-syntax'
import { isLazy, tableSyntax } from './table-syntax'

const LABEL = /^\[\^([^\s[\]\\]{1,100})\]/
const LABEL_CHARS_MAX = 103

/** Indentation of a footnote's continuation paragraphs. */
const INDENT = 4

/**
 * Maximum formula length in characters. Without it, every dollar sign would trigger a scan to the end of its
 * paragraph.
 */
const MATH_CHARS_MAX = 4_000

/** `$$…$$`, or `$…$` with no space just inside the delimiters. `$5-$6` is a price range. */
const MATH = /^(?:\$\$(?:[^\\$]|\\[\s\S])+\$\$|\$(?!\s)(?:[^\\$]|\\[\s\S])+(?<!\s)\$(?!\d))/

/** Returns the length of a footnote's leading label, including markup. */
const definitionAt = (text: string): number => {
  const label = LABEL.exec(text)?.[0].length ?? 0
  return text[label] === ':' && label > 0 ? label + 1 : 0
}

/** Maximum length of a bare URL that is converted to a link. */
const URL_CHARS_MAX = 2_048

/**
 * A link that follows one of these characters would be the tail of a longer URL. East Asian scripts put no
 * space before a URL.
 */
const INSIDE_WORD = /(?![\u2e80-\u{10ffff}])[\p{L}\p{N}\\][._+'-]?$/u
const BARE_URL = /^(?:https?:\/\/|www\.)[\p{L}\p{N}][^\s<>|`[\]"\\]*/u
const BRACKETS_IN_LINK = /^\[[^[\]*`<$%\\]*\](?!\()(?=[^[\]]*\]\()/
const EMAIL = /^[\w.+-]{1,64}@[a-z\d-]*\.[a-z\d.-]*[a-z\d]/i

/** Returns the length of the URL or email address at the start of `text`, as in `shared/markdown/src/dialect.rs`. */
function bareLinkLength(text: string): number {
  const url = BARE_URL.exec(text)?.[0]
  if (url === undefined) return EMAIL.exec(text)?.[0].length ?? 0
  // A truncated URL would link to the wrong page.
  if (url.length > URL_CHARS_MAX || /^\\[!-/:-@[-`{-~]/.test(text.slice(url.length))) return 0
  let { length } = url
  let unmatched = url.split(')').length - url.split('(').length
  while ("?!.,:;'*_~".includes(url[length - 1]!) || (url[length - 1] === ')' && unmatched-- > 0)) length--
  return length
}

/** Returns the target of an autolink, which may be written without a scheme. */
export const autolinkTarget = (text: string): string =>
  text.startsWith('www.') ? `https://${text}` : text.includes(':') ? text : `mailto:${text}`

const isDigit = (code: number): boolean => code >= 48 && code <= 57

const isAlphanumeric = (code: number): boolean => isDigit(code) || ((code | 32) >= 97 && (code | 32) <= 122)

/** The last paragraph that was searched for bare links, and whether it may have any. */
let searched: unknown
let hasLinks = false

/** The `Footnote` (starting with a `FootnoteLabel`), `FootnoteReference`, `Math` and `BareLink` nodes. */
const extras: MarkdownConfig = {
  defineNodes: [
    {
      name: 'Footnote',
      block: true,
      composite(_, line) {
        if (line.indent < line.baseIndent + INDENT && line.next > -1) return false
        line.moveBaseColumn(line.baseIndent + INDENT)
        return true
      },
    },
    'FootnoteLabel',
    'FootnoteReference',
    { name: 'BareLink', style: tags.url },
    { name: 'Math', style: tags.monospace },
  ],
  parseBlock: [
    {
      // Only a paragraph in the same container requires a list to start at 1 (CommonMark, "List items").
      name: 'ListAfterContainer',
      endLeaf: (context, line) => isLazy(context, line) && /^\d{1,9}[.)](\s|$)/.test(line.text.slice(line.pos)),
    },
    {
      name: 'Footnote',
      before: 'LinkReference',
      parse(context, line) {
        const length = line.indent - line.baseIndent < INDENT ? definitionAt(line.text.slice(line.pos)) : 0
        if (length === 0) return false
        const from = context.lineStart + line.pos
        context.startComposite('Footnote', line.pos)
        context.addElement(context.elt('FootnoteLabel', from, from + length))
        line.moveBase(line.skipSpace(line.pos + length))
        return null
      },
      endLeaf: (_, line) => definitionAt(line.text.slice(line.pos)) > 0,
    },
  ],
  parseInline: [
    {
      name: 'BareLink',
      parse(context, next, at) {
        if (!isAlphanumeric(next) || isAlphanumeric(context.char(at - 1))) return -1
        // Most paragraphs have no links, and checking every word is slow.
        if (searched !== context) [searched, hasLinks] = [context, /@|:\/\/|www\./.test(context.text)]
        if (!hasLinks || INSIDE_WORD.test(context.slice(Math.max(at - 2, context.offset), at))) return -1
        const length = bareLinkLength(context.slice(at, at + URL_CHARS_MAX + 2))
        return length > 0 ? context.addElement(context.elt('BareLink', at, at + length)) : -1
      },
    },
    {
      name: 'FootnoteReference',
      before: 'Link',
      parse(context, next, at) {
        const found = next === 91 && LABEL.exec(context.slice(at, at + LABEL_CHARS_MAX))
        if (!found || context.char(at + found[0].length) === 40) return -1
        return context.addElement(context.elt('FootnoteReference', at, at + found[0].length))
      },
    },
    {
      // Lezer takes all bracketed text for a link, which would cancel the link around it: `[a [b] c](url)`.
      name: 'BracketsInLink',
      before: 'Link',
      parse(context, next, at) {
        const found = next === 91 && context.hasOpenLink && BRACKETS_IN_LINK.exec(context.slice(at, at + URL_CHARS_MAX))
        return found ? at + found[0].length : -1
      },
    },
    {
      // An asterisk between two digits is a multiplication sign.
      name: 'Product',
      before: 'Emphasis',
      parse: (context, next, at) => (next === 42 && isDigit(context.char(at - 1)) && isDigit(context.char(at + 1)) ? at + 1 : -1),
    },
    {
      // Three tildes are not strikethrough (GFM, "Strikethrough").
      name: 'Tildes',
      before: 'Strikethrough',
      parse(context, _, at) {
        let end = at
        while (context.char(end) === 126) end++
        return end - at > 2 ? end : -1
      },
    },
    {
      name: 'Math',
      parse(context, next, at) {
        const found = next === 36 && MATH.exec(context.slice(at, at + MATH_CHARS_MAX))
        // A comment takes precedence over inline math.
        const isMath = found && (found[0][1] === '$' || !found[0].includes('%%'))
        return isMath ? context.addElement(context.elt('Math', at, at + found[0].length)) : -1
      },
    },
  ],
}

/** Everything that the dialect adds to CommonMark. */
export const syntax = [tableSyntax, TaskList, Strikethrough, extras, extensions, wikiSyntax]
