// Embeds shown by `![alt](url)`, as in `shared/markdown/src/embeds.rs`. Nothing is loaded from other servers,
// as that would let an author track readers.

import type { EditorState, TransactionSpec } from '@codemirror/state'
import { endOfBlock } from '../commands/tables'
import { isImageName, localPath } from '../syntax/link-syntax'

/** A resource on this service that is embedded in a document. */
export interface Embed {
  kind: 'picture' | 'range' | 'chart'
  /** The document that the reader needs access to. */
  document: string
  /** The resource's URL path on the service. */
  path: string
}

const UPLOADED = /^pictures\/([0-9a-f]{32}\.(?:png|jpg|gif|webp))$/
const OF_SHEET = /^\/documents\/([^/]+)\/(values|charts)\/([^/]+)$/

/** Encodes a URL component, keeping ranges readable. */
export const encode = (part: string): string =>
  encodeURIComponent(part)
    .replace(/['()*~]/g, sign => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`)
    .replace(/%3A/g, ':')

/** Returns the service path of a document's image or attachment. */
export const filePath = (document: string, path: string): string =>
  `/documents/${encode(document)}/pictures/${encode(path.replace(UPLOADED, '$1'))}`

/** Parses a URL in the document with id `text`. Returns `null` if it is not embeddable. */
export function embedOf(address: string, text = ''): Embed | null {
  const path = address.startsWith('/documents/') ? '' : localPath(address)
  if (isImageName(path)) return { kind: 'picture', document: text, path: filePath(text, path) }
  const [, id, resource, rest] = OF_SHEET.exec(address) ?? []
  if (id === undefined || rest === undefined) return null
  try {
    const [document, part] = [decodeURIComponent(id), decodeURIComponent(rest)]
    // The browser would resolve dot segments and request another URL with the reader's permissions.
    if ([document, part].some(it => it === '.' || it === '..')) return null
    const [kind, folder] = resource === 'values' ? (['range', 'excerpts'] as const) : (['chart', 'charts'] as const)
    return { kind, document, path: `/documents/${encode(document)}/${folder}/${encode(part)}` }
  } catch {
    return null
  }
}

/** Returns the Markdown that embeds a URL. An attachment becomes a link. */
export const markdownOf = (address: string, alt: string): string =>
  `${embedOf(address) === null ? '' : '!'}[${alt.replace(/[[\]\\`<$\n\r]/g, ' ').trim()}](${address})`

/** Inserts a paragraph below the line at a position. A caret at that position moves past it. */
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
