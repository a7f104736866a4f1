// Converts pasted HTML to Markdown, and adds HTML on copy.
//
// The service does the conversion. On paste, the plain text is inserted immediately, so the user does not
// have to wait. The Markdown then replaces it in a separate undo step. When offline, the plain text is kept.

import { syntaxTree } from '@codemirror/language'
import type { EditorState, Extension } from '@codemirror/state'
import { EditorView } from '@codemirror/view'
import type { SyntaxNode } from '@lezer/common'
import { documentPath } from '../../address'
import { request, WAIT_MS } from '../../api'
import type { PasteResult } from '../../generated/http'
import { messages } from '../../messages'
import { Preview } from '../preview/preview'
import { decode } from '../syntax/link-syntax'

/** Marks HTML as copied from a document, with its id, as in `shared/files/src/prose`. */
const COPY = '<div data-rustidocs-copy'

/**
 * Maximum length of a selection that is also copied as HTML, in UTF-16 code units. Rendering the HTML blocks
 * the page.
 */
const COPY_LENGTH_MAX = 256 * 1024

/** The document that the clipboard operates on. */
export interface ClipboardHost {
  id: string
  isMarkdown: () => boolean
  endUndoStep: () => void
  /** Shows a notice to the user. */
  notify: (message: string) => void
}

/** Returns the extension for one editor. */
export function clipboard(host: ClipboardHost): Extension {
  /** Pasted ranges that are still waiting to be converted to Markdown. */
  const waiting = new Set<{ from: number; to: number }>()

  const convert = async (view: EditorView, html: string, from: number, plain: string, source?: string): Promise<void> => {
    const place = { from, to: from + plain.length }
    const around = {
      before: view.state.sliceDoc(Math.max(from - 2, 0), from),
      after: view.state.sliceDoc(place.to, place.to + 2),
      ...(source && { from: source }),
    }
    const path = `${documentPath(host.id)}/pastes?${new URLSearchParams(around).toString()}`
    waiting.add(place)
    try {
      const options = { body: new Blob([source ? plain : html]), document: host.id, wait: WAIT_MS.work }
      const { markdown, not_kept: lost } = await request<PasteResult>('POST', path, options)
      if (lost.pictures !== undefined) host.notify(messages.files.picturesNotPasted(lost.pictures))
      if (markdown == null || view.state.readOnly || view.state.sliceDoc(place.from, place.to) !== plain) return
      const { head } = view.state.selection.main
      const selection = head === place.to ? { selection: { anchor: place.from + markdown.length }, scrollIntoView: true } : {}
      host.endUndoStep()
      view.dispatch({ changes: { ...place, insert: markdown }, ...selection, userEvent: 'input.paste' })
      host.endUndoStep()
    } catch {
      host.notify(source ? messages.linking.pastedWithoutFiles : messages.files.pastedPlain)
    } finally {
      waiting.delete(place)
    }
  }

  const paste = ({ clipboardData: data }: ClipboardEvent, view: EditorView): boolean => {
    // For Ctrl+Shift+V, the browser offers no HTML.
    const [html, plain] = [data?.getData('text/html') ?? '', data?.getData('text/plain').replace(/\r\n?/g, '\n') ?? '']
    const { state } = view
    const { from, empty } = state.selection.main
    // Pasting a URL turns the selection into a link.
    const isAddress = !empty && /^https?:\S+$/.test(plain)
    const hasPlace = host.isMarkdown() && !state.readOnly && state.selection.ranges.length === 1 && !isInCode(state, from)
    // Text from another document brings its images and attachments along.
    const source = decode(html.split(`${COPY}="`)[1]?.split('"')[0] ?? '')
    const needsFiles = source !== '' && source !== host.id && /!\[|<img|\]\((?!https?:|#)|\[\[[^[\]]*\./.test(plain)
    if (html === '' || plain.trim() === '' || (html.includes(COPY) && !needsFiles) || isAddress || !hasPlace) return false
    view.dispatch(state.replaceSelection(plain), { userEvent: 'input.paste', scrollIntoView: true })
    void convert(view, html, from, plain, source)
    return true
  }

  const copy = (event: ClipboardEvent, { state, dom }: EditorView): boolean => {
    const { from, to, empty } = state.selection.main
    if (!host.isMarkdown() || empty || state.selection.ranges.length > 1 || to - from > COPY_LENGTH_MAX) return false
    const html = htmlOf(state.sliceDoc(from, to), host.id)
    // The editor clears the clipboard and writes plain text. The event then bubbles to its parent.
    dom.addEventListener(event.type, () => event.clipboardData?.setData('text/html', html), { once: true })
    return false
  }

  return [
    EditorView.domEventHandlers({ paste, copy, cut: copy }),
    EditorView.updateListener.of(({ changes }) => {
      // Text typed at either end stays outside the range.
      for (const place of waiting) Object.assign(place, { from: changes.mapPos(place.from, 1), to: changes.mapPos(place.to, -1) })
    }),
  ]
}

function isInCode(state: EditorState, at: number): boolean {
  for (let node: SyntaxNode | null = syntaxTree(state).resolve(at, -1); node !== null; node = node.parent) {
    if (node.name === 'FencedCode' || node.name === 'CodeBlock' || (node.name === 'InlineCode' && at < node.to)) return true
  }
  return false
}

function htmlOf(source: string, id: string): string {
  const preview = new Preview()
  preview.show(source)
  for (const link of preview.element.querySelectorAll<HTMLAnchorElement>('a[href^="?"]')) link.setAttribute('href', link.href)
  return source.trim() === '' ? '' : `${COPY}="${encodeURIComponent(id)}">${preview.element.innerHTML}</div>`
}
