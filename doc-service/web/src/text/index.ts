// A text: the editor, the preview of Markdown, and the tools above them.

import { StateEffect } from '@codemirror/state'
import type { DocumentInfo } from '../api'
import { review } from '../comments/subject'
import { messages } from '../messages'
import type { OpenCopy } from '../offline/copies'
import { everybody, once } from '../people'
import { onlyRead, type Session } from '../session'
import { h } from '../ui/dom'
import { clipboard } from './clipboard'
import { offerForComments } from './comments'
import { TextConnection } from './connection'
import { summary } from './count'
import { Editor } from './editor'
import { isForeign } from './foreign'
import { ForeignText } from './foreign-text'
import { formOf } from './languages'
import { watchOtherRoots } from './other-roots'
import { Panes } from './panes'

/** Time after an edit before words are counted and the preview is shown anew. */
const CALM_MS = 200

/** Time for which a notice about a paste is shown. */
const NOTICE_MS = 8_000

/** The root type with the letters of a text document. */
const CONTENT = 'content'

/** Shows a text in `root`. Returns how to close it. */
export function open(root: HTMLElement, document: DocumentInfo, session: Session, copy: OpenCopy): () => void {
  const connection = new TextConnection(document.id, session, copy)
  const { awareness } = connection.provider
  const waiting = h('p', { class: 'empty quiet' }, messages.opening)
  root.append(waiting)
  let page: TextPage | ForeignText | undefined

  const introduce = (): void => {
    const { name, color } = session
    awareness.setLocalStateField('user', { name, color, colorLight: `${color}38` })
  }
  const showPeople = (): void => {
    const { self, peers } = everybody(awareness)
    session.report({ people: once(self, peers) })
  }
  awareness.on('change', showPeople)
  const forgetListener = session.onPerson(introduce)
  introduce()

  /** Chooses the page. Another program can make a text its own while it is open. */
  const choose = (): void => {
    const foreign = isForeign(connection.doc)
    if (page !== undefined && foreign === page instanceof ForeignText) return page.update()
    page?.close()
    page = foreign ? new ForeignText(root, document, session) : new TextPage(root, document, session, connection)
  }
  let timer: ReturnType<typeof setTimeout> | undefined
  const soon = (): void => {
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
    connection.doc.on('update', soon)
    root.dispatchEvent(new Event('arrived'))
  })
  const write = (): void => {
    if (page instanceof TextPage) page.focus()
  }
  root.addEventListener('writing', write)
  const retitled = (): void => page?.retitle()
  root.addEventListener('retitled', retitled)

  return () => {
    isClosed = true
    clearTimeout(timer)
    root.removeEventListener('retitled', retitled)
    root.removeEventListener('writing', write)
    forgetListener()
    forgetOtherRoots()
    awareness.off('change', showPeople)
    page?.close()
    waiting.remove()
    connection.close()
  }
}

/** A text that can be edited here. */
class TextPage {
  private readonly editor: Editor
  private readonly panes: Panes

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
      form: formOf(document.title),
      canWrite: session.canWrite,
    })
    const pasting = clipboard({
      id: document.id,
      isMarkdown: () => formOf(document.title) === 'markdown',
      endUndoStep: () => this.editor.undoManager.stopCapturing(),
      tell: notice => {
        session.report({ notice })
        setTimeout(() => session.report({ notice: '' }), NOTICE_MS)
      },
    })
    this.editor.view.dispatch({ effects: StateEffect.appendConfig.of(pasting) })
    this.panes = new Panes(root, this.editor, session.canWrite)
    offerForComments(this.editor.view, connection.doc.getText(CONTENT), () => this.panes.showEditor())
    if (session.role === 'comment') this.panes.showEditor()
    // What is typed after the end of the connection would reach nobody.
    connection.provider.on('closed', () => this.editor.setCanWrite(false))
    session.report({ notice: session.canWrite ? '' : onlyRead(session.role) })
    this.retitle()
    this.update()
  }

  focus(): void {
    this.editor.view.focus()
  }

  /** Counts, and shows the preview anew. */
  update(): void {
    this.session.report({ summary: summary(this.editor.view.state.doc) })
    this.panes.update()
  }

  /** Takes the language from the title. */
  retitle(): void {
    const form = formOf(this.document.title)
    this.editor.setForm(form)
    this.editor.setLabel(this.document.title)
    this.panes.setForm(form)
  }

  close(): void {
    review.subject = undefined
    this.panes.close()
    this.editor.figures.close()
    this.editor.view.destroy()
  }
}
