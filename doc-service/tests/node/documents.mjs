// Sample Yjs documents with the structures that popular editors produce.

import * as Y from 'yjs'

const paragraph = (name, ...words) => {
  const element = new Y.XmlElement(name)
  element.insert(0, words.map(word => typeof word === 'string' ? new Y.XmlText(word) : word))
  return element
}

export const documents = {
  // Tiptap, with y-prosemirror.
  tiptap: doc => {
    const heading = paragraph('heading', 'Plan')
    heading.setAttribute('level', 2)
    const bold = new Y.XmlText()
    bold.insert(0, 'milk', { bold: {} })
    const item = paragraph('listItem', paragraph('paragraph', 'Buy ', bold))
    doc.getXmlFragment('default').insert(0, [heading, paragraph('bulletList', item), paragraph('paragraph', 'Done.')])
    doc.getMap('config').set('initialContentLoaded', true)
  },
  // Quill, with y-quill.
  quill: doc => doc.getText('quill').applyDelta([
    { insert: 'Hello ' }, { insert: 'world', attributes: { bold: true, link: 'https://example.org' } },
    { insert: { image: 'a.png' } }, { insert: '\n' }
  ]),
  // Quill, bound to the root that our own apps edit.
  quillInContent: doc => doc.getText('content').applyDelta([
    { insert: 'Hello ' }, { insert: 'big', attributes: { bold: true } }, { insert: { image: 'a.png' } }, { insert: ' world\n' }
  ]),
  // Lexical: nested text types.
  lexical: doc => {
    const line = words => {
      const text = new Y.XmlText()
      text.setAttribute('__type', 'paragraph')
      text.insertEmbed(0, new Y.Map([['__type', 'text']]))
      text.insert(1, words)
      return text
    }
    const root = doc.get('root', Y.XmlText)
    root.insertEmbed(0, line('first line'))
    root.insertEmbed(1, line('second line'))
  },
  // A board of cards, made of maps and arrays.
  board: doc => doc.getArray('cards').push([new Y.Map([['title', 'Paint'], ['tags', ['a', 'b']]]), { order: 2n, done: undefined }]),
  // An array root with the same name as our text root.
  array: doc => doc.getArray('content').push(['one', 2, { three: 3, two: 2 }]),
  // A subdocument.
  subdocument: doc => doc.getMap('files').set('notes', new Y.Doc({ guid: 'notes-1', autoLoad: true })),
  // The same root name used for two different types.
  mixed: doc => doc.getMap('content').set('color', 'red'),
  picture: doc => doc.getMap('files').set('picture', new Uint8Array(70_000).fill(7)),
  hook: doc => doc.getXmlFragment('page').insert(0, [new Y.XmlHook('widget')])
}
