// Footnotes and mathematics for the parser of Markdown. `shared/markdown/cases.tsv` holds them to the window's parser.

import { tags } from '@lezer/highlight'
import type { MarkdownConfig } from '@lezer/markdown'

const LABEL = /^\[\^([^\s[\]\\]{1,100})\]/
const LABEL_CHARS_MAX = 103

/** The indentation of the later paragraphs of a footnote. */
const INDENT = 4

/** Most characters of a formula. Without a bound, each dollar sign would be followed to the end of its paragraph. */
const MATH_CHARS_MAX = 4_000

/** `$$…$$`, or `$…$` without a space inside its ends. In `$5-$6` there are prices. */
const MATH = /^(?:\$\$(?:[^\\$]|\\[\s\S])+\$\$|\$(?!\s)(?:[^\\$]|\\[\s\S])+(?<!\s)\$(?!\d))/

/** Returns the length of the label with which a footnote begins, with its marks. */
const definitionAt = (text: string): number => {
  const label = LABEL.exec(text)?.[0].length ?? 0
  return text[label] === ':' && label > 0 ? label + 1 : 0
}

/** The nodes `Footnote`, which begins with a `FootnoteLabel`, `FootnoteReference` and `Math`. */
export const syntax: MarkdownConfig = {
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
    { name: 'Math', style: tags.monospace },
  ],
  parseBlock: [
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
      name: 'FootnoteReference',
      before: 'Link',
      parse(context, next, at) {
        const found = next === 91 && LABEL.exec(context.slice(at, at + LABEL_CHARS_MAX))
        if (!found || context.char(at + found[0].length) === 40) return -1
        return context.addElement(context.elt('FootnoteReference', at, at + found[0].length))
      },
    },
    {
      // Three tildes strike nothing through (GFM, "Strikethrough").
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
        return found ? context.addElement(context.elt('Math', at, at + found[0].length)) : -1
      },
    },
  ],
}
