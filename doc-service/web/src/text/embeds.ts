// The things that `![words](address)` shows, as in `shared/markdown/src/embeds.rs`. Nothing is loaded from other
// servers: an author could see who reads the text.

import type { EditorState, TransactionSpec } from '@codemirror/state'
import { endOfBlock } from './tables'

/** Something of this service that stands in a text. */
export interface Embed {
  kind: 'picture' | 'range' | 'chart'
  /** The document whose right is needed. */
  document: string
  /** The path at which the service has it. */
  path: string
}

const PICTURE = /^pictures\/[0-9a-f]{32}\.(png|jpg|gif|webp)$/
const OF_SHEET = /^\/documents\/([^/]+)\/(values|charts)\/([^/]+)$/

/** Returns a part of an address. A range stays readable. */
export const encoded = (part: string): string =>
  encodeURIComponent(part)
    .replace(/['()*~]/g, sign => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`)
    .replace(/%3A/g, ':')

/** Reads an address in the text with the id `text`. Returns `null` for one that is not shown. */
export function embedOf(address: string, text = ''): Embed | null {
  if (PICTURE.test(address)) return { kind: 'picture', document: text, path: `/documents/${encoded(text)}/${address}` }
  const [, id, resource, rest] = OF_SHEET.exec(address) ?? []
  if (id === undefined || rest === undefined) return null
  try {
    const [document, part] = [decodeURIComponent(id), decodeURIComponent(rest)]
    // The browser would resolve dots, and ask for another address with the reader's rights.
    if ([document, part].some(it => it === '.' || it === '..')) return null
    const [kind, folder] = resource === 'values' ? (['range', 'excerpts'] as const) : (['chart', 'charts'] as const)
    return { kind, document, path: `/documents/${encoded(document)}/${folder}/${encoded(part)}` }
  } catch {
    return null
  }
}

/** Returns the Markdown that shows an address. `words` describe it for those who cannot see it. */
export const markdownOf = (address: string, words: string): string =>
  `![${words.replace(/[[\]\\`<$\n\r]/g, ' ').trim()}](${address})`

/** Inserts a paragraph below the line of a position. A caret at that position goes behind it. */
export function insertBlock({ doc, selection }: EditorState, at: number, block: string): TransactionSpec {
  const from = endOfBlock(doc, at)
  const left = doc.sliceString(Math.max(from - 2, 0), from)
  const before = /^\n?$/.test(left) ? '' : '\n\n'.slice(/\n*$/.exec(left)![0].length)
  const after = '\n\n'.slice(/^\n*/.exec(doc.sliceString(from, from + 2))![0].length)
  const caret = selection.main.to === at && {
    selection: { anchor: from + before.length + block.length + 2 },
    scrollIntoView: true,
  }
  return { changes: { from, insert: before + block + after }, userEvent: 'input.paste', ...caret }
}
