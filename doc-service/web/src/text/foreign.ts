// Documents that another program keeps in a form of its own, such as rich text of Tiptap. Their text is
// shown, and cannot be edited here.

import * as Y from 'yjs'

/** A shared type of any kind. */
type AnyType = Y.ContentType['type']

/** Root types of a text document. */
const [CONTENT, META] = ['content', 'meta']

/**
 * Returns true if the letters of a document are not, or not only, in `content`: the same rule as in the
 * window (`shared/document/src/text/contents/mod.rs`, `is_plain_text`).
 */
export function isForeign(doc: Y.Doc): boolean {
  const roots = [...doc.share].filter(([name, root]) => name !== META && !isEmpty(root))
  const others = roots.filter(([name]) => name !== CONTENT)
  if (others.some(([, root]) => letters(root).trim() !== '')) return true
  const content = doc.share.get(CONTENT)
  if (content !== undefined && items(content).next().done !== true) return !isText(content)
  return roots.length > 0 && content?._start == null
}

const isEmpty = (type: AnyType): boolean =>
  items(type).next().done === true && [...type._map.values()].every(item => item.deleted)

/** Returns true if a type has letters, formats or embedded values. */
function isText(type: AnyType): boolean {
  for (const { content } of items(type)) {
    if (content instanceof Y.ContentString || content instanceof Y.ContentFormat || content instanceof Y.ContentEmbed) return true
  }
  return false
}

/** Returns the letters in a type and in all types inside it. */
function letters(type: AnyType): string {
  const values = [...type._map.values()].filter(item => !item.deleted && !(type instanceof Y.XmlElement))
  return [...items(type), ...values]
    .map(({ content }) => {
      if (content instanceof Y.ContentString) return content.str
      return content instanceof Y.ContentType ? letters(content.type) : ''
    })
    .join('')
}

function* items(type: AnyType): Generator<Y.Item, void> {
  for (let item = type._start; item !== null; item = item.right) if (!item.deleted) yield item
}
