// The editor. Nothing in it is special to RustiDocs.

import { HocuspocusProvider } from '@hocuspocus/provider'
import { Editor } from '@tiptap/core'
import Collaboration from '@tiptap/extension-collaboration'
import StarterKit from '@tiptap/starter-kit'

const [element, status] = document.querySelectorAll('main, [role=status]')
const provider = new HocuspocusProvider({
  url: `${element.dataset.server}/hocuspocus`,
  name: 'handbook',
  // RustiDocs asks for a fresh token before the old one ends.
  async token () {
    const { role, token } = await (await fetch('/token')).json()
    editor.setEditable(role === 'write')
    return token
  },
  // RustiDocs confirms an edit only when it is saved.
  onUnsyncedChanges: ({ number }) => { status.textContent = number > 0 ? 'Saving…' : 'Saved' },
  onAuthenticationFailed: ({ reason }) => { status.textContent = reason }
})
const editor = new Editor({
  element,
  editable: false,
  extensions: [StarterKit.configure({ undoRedo: false }), Collaboration.configure({ document: provider.document })]
})
