// Text statistics for the status bar.

import type { Text } from '@codemirror/state'
import { IterMode, type Tree } from '@lezer/common'
import { messages } from '../../messages'
import { isContents } from '../preview/markup'

/** Syntax nodes that are not part of the text. */
const MARKUP = /Mark$|^(TaskMarker|CodeInfo|HorizontalRule|Image|Comment|FrontMatter|(Link|Footnote)(Title|Label|Reference))$/

/** Markup that also separates words. */
const SEPARATORS = /^(TableDelimiter|HTMLTag|HardBreak)$/

const ROWS = /^Table(Header|Row)$/

/** Returns a summary such as `12 words · 3 lines`. Markup is not counted if the Markdown `tree` is given. */
export function summary(text: Text, tree?: Tree): string {
  const plain = tree === undefined ? text.toString() : plainText(text.toString(), tree)
  const count = plain.match(/\P{White_Space}+/gu)?.length ?? 0
  return `${messages.wordCount(count)} · ${messages.lineCount(text.lines)}`
}

function plainText(source: string, tree: Tree): string {
  let [plain, at] = ['', 0]
  tree.iterate({
    mode: IterMode.IgnoreMounts,
    enter: ({ name, from, to, node }) => {
      // Pipes have no nodes, so a row's text is only what is inside its cells.
      if (ROWS.test(name)) plain += source.slice(at, from)
      if (name === 'TableCell') at = from
      const isSeparator = SEPARATORS.test(name)
      const isMarkup =
        MARKUP.test(name) ||
        (name === 'URL' && node.parent?.name === 'Link') ||
        (name === 'Paragraph' && isContents(node, source.slice(from, to)))
      if (!isSeparator && !isMarkup) return true
      plain += source.slice(at, from) + (isSeparator ? ' ' : '')
      at = to
      return false
    },
    leave: ({ name, to }) => {
      if (name === 'TableCell') plain += `${source.slice(at, to)} `
      if (ROWS.test(name)) at = to
    },
  })
  return plain + source.slice(at)
}
