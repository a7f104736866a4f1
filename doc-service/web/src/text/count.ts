// Text statistics for the status bar.

import type { Text } from '@codemirror/state'
import { messages } from '../messages'

/** Returns a summary such as `12 words · 3 lines`. Words are separated by white space. */
export function summary(text: Text): string {
  let count = 0
  for (const line of text.iterLines()) count += line.match(/\P{White_Space}+/gu)?.length ?? 0
  return `${messages.wordCount(count)} · ${messages.lineCount(text.lines)}`
}
