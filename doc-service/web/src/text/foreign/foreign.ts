// Documents stored in another application's format, such as Tiptap rich text. Their text is shown read-only.

import * as Y from 'yjs'
import { ANNOTATIONS } from '../annotations'

/** A shared type of any kind. */
type AnyType = Y.ContentType['type']

/** Root types of a text document. */
const [CONTENT, META] = ['content', 'meta']

/**
 * Returns true if some or all of a document's text is outside `content`. Same rule as in the desktop app
 * (`shared/document/src/text/contents/mod.rs`, `is_plain_text`).
 */
export function isForeign(doc: Y.Doc): boolean {
  const roots = [...doc.share].filter(([name, root]) => name !== META && name !== ANNOTATIONS && !isEmpty(root))
  const others = roots.filter(([name]) => name !== CONTENT)
  if (others.some(([, root]) => characters(root).trim() !== '')) return true
  const content = doc.share.get(CONTENT)
  if (content !== undefined && items(content).next().done !== true) return !isText(content)
  return roots.length > 0 && content?._start == null
}

const isEmpty = (type: AnyType): boolean =>
  items(type).next().done === true && [...type._map.values()].every(item => item.deleted)

/** Returns true if a type contains text, formatting or embeds. */
function isText(type: AnyType): boolean {
  for (const { content } of items(type)) {
    if (content instanceof Y.ContentString || content instanceof Y.ContentFormat || content instanceof Y.ContentEmbed) return true
  }
  return false
}

/** Returns the text of a type and all nested types. */
function characters(type: AnyType): string {
  const values = [...type._map.values()].filter(item => !item.deleted && !(type instanceof Y.XmlElement))
  return [...items(type), ...values]
    .map(({ content }) => {
      if (content instanceof Y.ContentString) return content.str
      return content instanceof Y.ContentType ? characters(content.type) : ''
    })
    .join('')
}

function* items(type: AnyType): Generator<Y.Item, void> {
  for (let item = type._start; item !== null; item = item.right) if (!item.deleted) yield item
}
