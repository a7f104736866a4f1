// The browser side of `editors.mjs`: each editor, set up as in its own collaboration guide.

import { BlockNoteEditor } from '@blocknote/core'
import { withCollaboration } from '@blocknote/core/yjs'
import { CodeNode } from '@lexical/code'
import { LinkNode } from '@lexical/link'
import { ListItemNode, ListNode } from '@lexical/list'
import { LexicalCollaboration } from '@lexical/react/LexicalCollaborationContext'
import { CollaborationPlugin } from '@lexical/react/LexicalCollaborationPlugin'
import { LexicalComposer } from '@lexical/react/LexicalComposer'
import { ContentEditable } from '@lexical/react/LexicalContentEditable'
import { LexicalErrorBoundary } from '@lexical/react/LexicalErrorBoundary'
import { RichTextPlugin } from '@lexical/react/LexicalRichTextPlugin'
import { HeadingNode, QuoteNode } from '@lexical/rich-text'
import { TableCellNode, TableNode, TableRowNode } from '@lexical/table'
import { Editor } from '@tiptap/core'
import Collaboration from '@tiptap/extension-collaboration'
import { TableKit } from '@tiptap/extension-table'
import StarterKit from '@tiptap/starter-kit'
import { createRoot } from 'react-dom/client'
import { WebsocketProvider } from 'y-websocket'
import * as Y from 'yjs'

/** Each function mounts and connects an editor, and returns a function that unmounts it. */
const editors = {
  tiptap (element, provider, { root }) {
    const collaboration = Collaboration.configure({ document: provider.doc, ...root && { field: root } })
    const kit = [StarterKit.configure({ undoRedo: false }), TableKit]
    const editor = new Editor({ element, extensions: [...kit, collaboration] })
    provider.connect()
    return () => editor.destroy()
  },
  blocknote (element, provider, { root = 'prosemirror' }) {
    const [fragment, user] = [provider.doc.getXmlFragment(root), { name: 'User', color: '#336699' }]
    const editor = BlockNoteEditor.create(withCollaboration({ collaboration: { provider, fragment, user } }))
    editor.mount(element)
    provider.connect()
    return () => editor.unmount()
  },
  lexical (element, provider, { root, isFirst }) {
    const nodes = [HeadingNode, QuoteNode, ListNode, ListItemNode, LinkNode, CodeNode]
    nodes.push(TableNode, TableRowNode, TableCellNode)
    const config = { namespace: 'peers', editorState: null, nodes, onError: error => reportError(error) }
    const factory = (id, docs) => docs.set(id, provider.doc) && provider
    const app = createRoot(element)
    app.render(
      <LexicalCollaboration>
        <LexicalComposer initialConfig={config}>
          <RichTextPlugin contentEditable={<ContentEditable />} ErrorBoundary={LexicalErrorBoundary} />
          <CollaborationPlugin id='doc' providerFactory={factory} shouldBootstrap={isFirst} rootName={root} />
        </LexicalComposer>
      </LexicalCollaboration>
    )
    return () => app.unmount()
  }
}

const editable = () => document.querySelector('[contenteditable=true]')
let provider, unmount

window.peer = {
  async open ({ editor, id, token, ...options }) {
    unmount?.()
    provider?.destroy()
    const settings = { connect: false, disableBc: true, params: { token } }
    provider = new WebsocketProvider(`ws://${location.host}/ws`, id, new Y.Doc(), settings)
    document.body.innerHTML = '<div style="white-space: pre-wrap"></div>'
    unmount = editors[editor](document.body.firstChild, provider, options)
    await new Promise(resolve => provider.once('sync', resolve))
  },
  setOnline: isOnline => isOnline ? provider.connect() : provider.disconnect(),
  placeCaretAfter (words) {
    const node = textNodes(editable()).find(node => node.data.includes(words))
    getSelection().collapse(node, node.data.indexOf(words) + words.length)
    // The browser's own event comes later, and a redraw before it would restore the old selection.
    document.dispatchEvent(new Event('selectionchange'))
  },
  shown: () => describe(editable()),
  parse: html => describe(new DOMParser().parseFromString(html, 'text/html').body)
}

/** Block types by selector. The first match wins. */
const BLOCKS = Object.entries({
  h1: 'h1',
  h2: 'h2',
  quote: 'blockquote',
  code: 'pre, [data-lexical-editor] > code',
  cell: 'td, th',
  number: 'ol, [data-content-type=numberedListItem]',
  bullet: 'ul, [data-content-type=bulletListItem]',
  p: 'p'
})

/** Lists the blocks that have text, in a form that is the same for all editors: `p: Tea <b>now</b>`. */
function describe (root) {
  const lines = new Map()
  for (let { data: text, parentElement: parent } of textNodes(root)) {
    if (parent.closest('strong')) text = `<b>${text}</b>`
    if (parent.closest('em')) text = `<i>${text}</i>`
    if (parent.closest('a')) text = `[${text}](${parent.closest('a').getAttribute('href')})`
    const block = parent.closest('p, h1, h2, li, td, th, blockquote, pre, [data-lexical-editor] > *')
    const type = BLOCKS.find(([, selector]) => parent.closest(selector))?.[0]
    lines.set(block, (lines.get(block) ?? `${type}: `) + text)
  }
  return [...lines.values()].map(line => line.replace(/<\/(\w)><\1>/g, ''))
}

function textNodes (node) {
  if (node instanceof Text) return [node]
  return node.matches('.ProseMirror-widget') ? [] : [...node.childNodes].flatMap(textNodes)
}
