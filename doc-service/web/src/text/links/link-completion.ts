// Suggests documents after `[[`. The list is built by hand to keep the first load small.

import { syntaxTree } from '@codemirror/language'
import { type EditorState, type Extension, Prec } from '@codemirror/state'
import { EditorView, keymap } from '@codemirror/view'
import type { LinkedDocument } from '../../generated/http'
import { messages } from '../../messages'
import { fill, h } from '../../ui/dom'
import { menuTop } from '../../ui/menu'

/** The pause in typing after which suggestions are requested. */
const SUGGEST_WAIT_MS = 100

/** Maximum number of characters between `[[` and the caret. */
const TYPED_CHARS_MAX = 64

/** Returns the text between an unclosed `[[` and the caret. */
function typedTitle(state: EditorState): string | undefined {
  const { head, empty } = state.selection.main
  const typed = /\[\[([^[\]|\n]*)$/.exec(state.sliceDoc(Math.max(head - TYPED_CHARS_MAX, 0), head))?.[1]
  if (typed === undefined || !empty || state.readOnly) return undefined
  const isProse = /Paragraph|Heading|Table|Task|Emphasis|ListItem/.test(syntaxTree(state).resolve(head - typed.length, -1).name)
  return isProse && !/^[^[\n]*\]\]/.test(state.sliceDoc(head, head + TYPED_CHARS_MAX)) ? typed : undefined
}

/** Returns the extension for one editor. */
export function completeLinks(suggest: (typed: string) => Promise<LinkedDocument[]>): Extension {
  const list = h('div', {
    class: 'menu link-suggestions',
    id: 'link-suggestions',
    role: 'listbox',
    'aria-label': messages.documents,
  })
  let found: LinkedDocument[] = []
  let selected = 0
  let typed: string | undefined
  let timer: ReturnType<typeof setTimeout> | undefined

  const hide = (view: EditorView): void => {
    clearTimeout(timer)
    list.remove()
    view.contentDOM.removeAttribute('aria-activedescendant')
  }
  const accept = (view: EditorView, index = selected): void => {
    const to = view.state.selection.main.head
    const [from, { markdown }] = [to - typed!.length - 2, found[index]!]
    const insert = view.state.doc.lineAt(to).text.startsWith('|') ? markdown.replaceAll('|', '\\|') : markdown
    view.dispatch({ changes: { from, to, insert }, selection: { anchor: from + insert.length }, userEvent: 'input.complete' })
  }
  const show = (view: EditorView, index: number): void => {
    const caret = view.coordsAtPos(view.state.selection.main.head)
    if (caret === null || found.length === 0 || !view.hasFocus) return
    selected = (index + found.length) % found.length
    const option = ({ title, folder }: LinkedDocument, at: number): HTMLElement =>
      h(
        'div',
        {
          id: `link-suggestion-${at}`,
          role: 'option',
          'aria-selected': String(at === selected),
          onmousedown: event => event.preventDefault(),
          onclick: () => accept(view, at),
        },
        title,
        folder && h('span', { class: 'quiet' }, ` · ${folder}`),
      )
    fill(list, ...found.map(option))
    view.dom.append(list)
    list.style.left = `${Math.max(0, Math.min(caret.left, innerWidth - list.offsetWidth))}px`
    list.style.top = `${menuTop(caret, list.offsetHeight, innerHeight)}px`
    view.contentDOM.setAttribute('aria-activedescendant', `link-suggestion-${selected}`)
  }
  const keys: Record<string, (view: EditorView) => void> = {
    Enter: accept,
    Tab: accept,
    Escape: hide,
    ArrowDown: view => show(view, selected + 1),
    ArrowUp: view => show(view, selected - 1),
  }
  const bindings = Object.entries(keys).map(([key, action]) => ({
    key,
    run: (view: EditorView) => {
      const isOpen = list.isConnected
      if (isOpen) action(view)
      return isOpen
    },
  }))
  const listener = EditorView.updateListener.of(({ view, state }) => {
    const now = view.hasFocus ? typedTitle(state) : undefined
    if (now === typed) return
    typed = now
    hide(view)
    if (now === undefined) return
    timer = setTimeout(async () => {
      // When offline, the user can still type the title.
      const documents = await suggest(now).catch(() => [])
      if (now !== typed) return
      found = documents
      show(view, 0)
    }, SUGGEST_WAIT_MS)
  })
  return [Prec.highest(keymap.of(bindings)), listener]
}
