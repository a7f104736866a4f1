// A document's headings, as in `shared/markdown/src/outline.rs`.

import { ensureSyntaxTree, syntaxTree } from '@codemirror/language'
import type { EditorState } from '@codemirror/state'
import { spansOf } from '../preview/markup'

/** Maximum number of headings in an outline. A longer list would be unusable. */
const HEADINGS_MAX = 500

/** Time limit for parsing the rest of a long document. */
const PARSE_MS = 1000

/** An outline entry. Its text has no markup. */
export interface Heading {
  at: number
  level: number
  text: string
}

/** Returns the document's non-empty headings, up to the limit. */
export function outline(state: EditorState, parseMs = PARSE_MS): Heading[] {
  const tree = ensureSyntaxTree(state, state.doc.length, parseMs) ?? syntaxTree(state)
  const headings: Heading[] = []
  tree.iterate({
    enter: ({ name, from, to }) => {
      if (headings.length === HEADINGS_MAX || name === 'Paragraph' || name === 'Table') return false
      if (!/Heading\d$/.test(name)) return true
      const text = spansOf(state, from, to, [], tree)
        .filter(span => span.from >= from && span.to <= to && ['hidden', 'blank', 'comment', 'lineBreak'].includes(span.kind))
        .sort((one, other) => other.from - one.from)
        .reduce(
          (text, span) => text.slice(0, span.from - from) + (span.kind === 'lineBreak' ? ' ' : '') + text.slice(span.to - from),
          state.sliceDoc(from, to),
        )
      if (/[^#\s]/.test(text)) headings.push({ at: from, level: Number(name.at(-1)), text: text.trim().replace(/\s+/g, ' ') })
      return false
    },
  })
  return headings
}
