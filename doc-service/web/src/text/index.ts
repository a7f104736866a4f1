// Text documents: the editor, the Markdown preview and the toolbar.
//
// - `panes.ts`: the page. `editor/`: CodeMirror, with carets, comments, undo and the clipboard.
// - `syntax/`: parsers for our Markdown dialect and for other languages.
// - `commands/`: formatting, lists and tables. `repair/`: fixes markup after concurrent edits.
// - `preview/`: the live preview, the reading view and printing.
// - `embeds/`: images, spreadsheet ranges and charts. `links/`: links between documents.
// - `conflicts/`: finds text that a merge has garbled. `annotations.ts`: the records stored with a text.
// - `sync/`: the connection and unsaved edits. `foreign/`: content that other applications wrote.

import { ensureSyntaxTree } from '@codemirror/language'
import { StateEffect } from '@codemirror/state'
import type { DocumentInfo } from '../api'
import { allUsers, uniqueUsers } from '../collaborators'
import { review } from '../comments/subject'
import { messages } from '../messages'
import type { OpenCopy } from '../offline/copies'
import { readOnlyMessage, type Session } from '../session'
import { h } from '../ui/dom'
import { clipboard } from './editor/clipboard'
import { enableComments } from './editor/comments'
import { TextConflicts } from './editor/conflicts'
import { summary } from './editor/count'
import { Editor } from './editor/editor'
import { isForeign } from './foreign/foreign'
import { ForeignText } from './foreign/foreign-text'
import { watchOtherRoots } from './foreign/other-roots'
import { Panes } from './panes'
import { TextConnection } from './sync/connection'
import { formatOf } from './syntax/languages'

/** Debounce delay for the word count and preview. */
const CALM_MS = 200

/** Maximum time spent parsing for one word count attempt. */
const PARSE_MS = 20

/** How long a paste notice is shown. */
const NOTICE_MS = 8_000

/** The root type that holds a document's text. */
const CONTENT = 'content'

/** Mounts a text document in `root`. Returns a function that closes it. */
export function open(root: HTMLElement, document: DocumentInfo, session: Session, copy: OpenCopy): () => void {
  const connection = new TextConnection(document.id, session, copy)
  const { awareness } = connection.provider
  const waiting = h('p', { class: 'empty quiet' }, messages.opening)
  root.append(waiting)
  let page: TextPage | ForeignText | undefined

  const publishPresence = (): void => {
    const { name, color, id, device } = session
    awareness.setLocalStateField('user', { name, color, colorLight: `${color}38`, id, device })
  }
  const showUsers = (): void => {
    const { self, peers } = allUsers(awareness)
    session.report({ people: uniqueUsers(self, peers) })
  }
  awareness.on('change', showUsers)
  const forgetListener = session.onUserChange(publishPresence)
  publishPresence()

  /** Picks the view. Another application can change a document's format while it is open. */
  const choose = (): void => {
    const foreign = isForeign(connection.doc)
    if (page !== undefined && foreign === page instanceof ForeignText) return page.update()
    page?.close()
    page = foreign ? new ForeignText(root, document, session) : new TextPage(root, document, session, connection)
  }
  let timer: ReturnType<typeof setTimeout> | undefined
  const schedule = (): void => {
    timer ??= setTimeout(() => {
      timer = undefined
      choose()
    }, CALM_MS)
  }
  let isClosed = false
  const forgetOtherRoots = watchOtherRoots(root, document.id, session, connection.doc)
  void connection.synced.then(() => {
    if (isClosed) return
    waiting.remove()
    choose()
    connection.doc.on('update', schedule)
    root.dispatchEvent(new Event('arrived'))
  })
  const write = (): void => {
    if (page instanceof TextPage) page.focus()
  }
  root.addEventListener('writing', write)
  const onTitleChange = (): void => page?.setTitle()
  root.addEventListener('retitled', onTitleChange)

  return () => {
    isClosed = true
    clearTimeout(timer)
    root.removeEventListener('retitled', onTitleChange)
    root.removeEventListener('writing', write)
    forgetListener()
    forgetOtherRoots()
    awareness.off('change', showUsers)
    page?.close()
    waiting.remove()
    connection.close()
  }
}

/** An editable text document. */
class TextPage {
  private readonly editor: Editor
  private readonly panes: Panes
  private readonly conflicts: TextConflicts
  private recount: ReturnType<typeof setTimeout> | undefined

  constructor(
    root: HTMLElement,
    private readonly document: DocumentInfo,
    private readonly session: Session,
    connection: TextConnection,
  ) {
    this.editor = new Editor({
      id: document.id,
      text: connection.doc.getText(CONTENT),
      awareness: connection.provider.awareness,
      label: document.title,
      form: formatOf(document.title),
      canWrite: session.canWrite,
    })
    const pasting = clipboard({
      id: document.id,
      isMarkdown: () => formatOf(document.title) === 'markdown',
      endUndoStep: () => this.editor.undoManager.stopCapturing(),
      notify: notice => {
        session.report({ notice })
        setTimeout(() => session.report({ notice: '' }), NOTICE_MS)
      },
    })
    this.editor.view.dispatch({ effects: StateEffect.appendConfig.of(pasting) })
    this.panes = new Panes(root, this.editor, session.canWrite)
    enableComments(this.editor.view, connection.doc.getText(CONTENT), () => this.panes.showEditor())
    this.conflicts = new TextConflicts(this.editor, connection.doc.getText(CONTENT), () => this.panes.showEditor())
    root.append(this.conflicts.bar.element)
    if (session.role === 'comment') this.panes.showEditor()
    // Anything typed after the connection closes would be lost.
    connection.provider.on('closed', () => this.editor.setCanWrite(false))
    session.report({ notice: session.canWrite ? '' : readOnlyMessage(session.role) })
    this.setTitle()
    this.update()
  }

  focus(): void {
    this.editor.view.focus()
  }

  /** Refreshes the counts, the preview and the conflicts. */
  update(): void {
    this.count()
    this.panes.update()
    this.conflicts.refresh()
  }

  /** Counts the words. A long document is parsed in several steps first. */
  private count(): void {
    clearTimeout(this.recount)
    const { state } = this.editor.view
    const tree = formatOf(this.document.title) === 'markdown' ? ensureSyntaxTree(state, state.doc.length, PARSE_MS) : undefined
    if (tree === null) this.recount = setTimeout(() => this.count(), CALM_MS)
    else this.session.report({ summary: summary(state.doc, tree) })
  }

  /** Infers the language from the title. */
  setTitle(): void {
    const form = formatOf(this.document.title)
    this.editor.setFormat(form)
    this.editor.setLabel(this.document.title)
    this.panes.setFormat(form)
    this.count()
  }

  close(): void {
    review.subject = undefined
    clearTimeout(this.recount)
    this.panes.close()
    this.conflicts.bar.element.remove()
    this.editor.figures.close()
    this.editor.view.destroy()
  }
}
