// The tests' text notation, and text as the user sees it.

import './globals'
import { ensureSyntaxTree } from '@codemirror/language'
import { EditorState } from '@codemirror/state'
import { spansOf } from '../src/text/preview/markup'
import { markdown } from '../src/text/syntax/markdown'

const SIGNS: Record<string, string> = {
  hidden: '',
  blank: '',
  bullet: '•',
  task: '☐',
  done: '☑',
  bar: '┃',
  rule: '―',
  grid: '▦',
  pageBreak: '⤓',
  comment: '◌',
}

/** Placeholders for widgets drawn after their source. */
const BEHIND: Record<string, string> = { embed: '▣', contents: '☰', footnote: 'ⁿ', math: '∑', mathSource: '∑' }

/** Parses text with `‸` for a caret, or `«` and `»` for anchor and head. */
export function read(written: string): EditorState {
  const text = written.replaceAll('¶', '\n').replace('‸', '«»')
  const selection = { anchor: text.replace('»', '').indexOf('«'), head: text.replace('«', '').indexOf('»') }
  return parseState(text.replace(/[«»]/g, ''), selection)
}

/** Creates a fully parsed editor state. */
export function parseState(doc: string, selection: { anchor: number; head?: number }): EditorState {
  const state = EditorState.create({ doc, selection, extensions: markdown })
  // On a busy machine, the first parse may stop early.
  ensureSyntaxTree(state, state.doc.length, 60_000)
  return state.update().state
}

/** Returns the text as the user sees it, with placeholders for widgets. */
export function visibleText(state: EditorState): string {
  const { anchor, head } = state.selection.main
  const spans = spansOf(state, 0, state.doc.length, [anchor, head])
  return spans
    .filter(span => !spans.some(({ kind, from, to }) => kind === 'grid' && from < span.from && span.from < to))
    .filter(({ kind }) => kind === 'number' || kind in SIGNS || kind in BEHIND)
    .map(span => (span.kind in BEHIND ? { ...span, from: span.to } : span))
    .sort((one, other) => other.from - one.from || other.to - one.to)
    .reduce(
      (text, { from, to, kind, number }) => text.slice(0, from) + (number ?? SIGNS[kind] ?? BEHIND[kind]) + text.slice(to),
      state.doc.toString(),
    )
    .replaceAll('\n', '¶')
}
