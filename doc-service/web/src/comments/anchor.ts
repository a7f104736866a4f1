// Locates a thread's quoted text. Mirrors `shared/editor/src/comments/anchor.rs`, which explains the
// algorithm. Both implementations are tested against `anchors.tsv` in that directory.

import type { Quotation } from './thread'

const CONTEXT_CHARS = 32

/** Start and end, in UTF-16 code units. */
export type Range = [number, number]

/** Returns a text range with its surrounding context. */
export function quotation(text: string, [from, to]: Range): Quotation {
  const quote = text.slice(from, to)
  return {
    quote,
    before: [...text.slice(Math.max(0, from - 2 * CONTEXT_CHARS), from)].slice(-CONTEXT_CHARS).join(''),
    after: [...text.slice(to, to + 2 * CONTEXT_CHARS)].slice(0, CONTEXT_CHARS).join(''),
    unique: uniqueMatch(text, quote) >= 0,
  }
}

/**
 * Returns the range of the quoted text, unless it was deleted. `followed` is the range resolved from the Yjs
 * relative positions.
 */
export function locate(text: string, { quote, before, after, unique }: Quotation, followed?: Range): Range | undefined {
  const from = (start: number): Range => [start, start + quote.length]
  if (followed !== undefined) {
    const [start, end] = followed
    if (end - start < quote.length && !before.endsWith(quote) && !after.startsWith(quote)) {
      const first = Math.max(0, end - quote.length)
      const near = text.slice(first, start + quote.length).indexOf(quote)
      if (near >= 0) return from(first + near)
    }
    if (start < end) return followed
  }
  if (!text.includes(quote)) return undefined
  const sides: Array<[string, string]> = [
    [before, after],
    [before, ''],
    ['', after],
    ['', ''],
  ]
  for (const [tried, [left, right]] of sides.entries()) {
    const wanted = left + quote + right
    const at = tried === 0 || (unique && [...wanted].length >= CONTEXT_CHARS) ? uniqueMatch(text, wanted) : -1
    if (at >= 0) return from(at + left.length)
  }
  return undefined
}

/** Returns the index of a substring if it occurs exactly once, otherwise -1. */
function uniqueMatch(text: string, quote: string): number {
  const first = text.indexOf(quote)
  return text.includes(quote, first + 1) ? -1 : first
}
