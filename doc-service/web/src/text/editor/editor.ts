// The text editor: CodeMirror, bound to the shared text.

import { closeBrackets, closeBracketsKeymap } from '@codemirror/autocomplete'
import { defaultKeymap, indentWithTab } from '@codemirror/commands'
import { bracketMatching, HighlightStyle, indentOnInput, syntaxHighlighting } from '@codemirror/language'
import { highlightSelectionMatches, search, searchKeymap } from '@codemirror/search'
import { Compartment, EditorState, type Extension, Prec } from '@codemirror/state'
import {
  drawSelection,
  dropCursor,
  EditorView,
  highlightActiveLine,
  highlightSpecialChars,
  keymap,
  lineNumbers,
} from '@codemirror/view'
import { tags } from '@lezer/highlight'
import { yCollab, yUndoManagerKeymap } from 'y-codemirror.next'
import type { Awareness } from 'y-protocols/awareness'
import type * as Y from 'yjs'
import { messages } from '../../messages'
import { bindings } from '../commands/commands'
import { gridEditing } from '../commands/grid'
import { typedFormats } from '../commands/inline'
import { Figures, figuresOf } from '../embeds/figures'
import { inserting } from '../embeds/insert-embeds'
import { live, showsSource } from '../preview/live'
import { repairing, sharedText } from '../repair'
import { TableMemory } from '../repair/memory'
import type { TextFormat } from '../syntax/languages'
import { markdown } from '../syntax/markdown'
import { carets } from './carets'
import { undoByWords, undoOnlyWithFocus } from './undo'
import { TextUndoManager } from './undo-manager'

/** Colors and weights are in `style/text.css`. */
const highlighting = HighlightStyle.define([
  { tag: tags.heading1, class: 'tok-heading tok-heading1' },
  { tag: tags.heading2, class: 'tok-heading tok-heading2' },
  { tag: [tags.heading3, tags.heading4, tags.heading5, tags.heading6], class: 'tok-heading tok-heading3' },
  { tag: tags.emphasis, class: 'tok-emphasis' },
  { tag: tags.strong, class: 'tok-strong' },
  { tag: tags.strikethrough, class: 'tok-strikethrough' },
  { tag: [tags.processingInstruction, tags.contentSeparator], class: 'tok-mark' },
  { tag: tags.quote, class: 'tok-quote' },
  { tag: [tags.link, tags.url], class: 'tok-link' },
  { tag: tags.monospace, class: 'tok-code' },
  { tag: [tags.keyword, tags.modifier, tags.operatorKeyword], class: 'tok-keyword' },
  { tag: [tags.string, tags.special(tags.string), tags.regexp, tags.character], class: 'tok-string' },
  { tag: tags.atom, class: 'tok-atom' },
  { tag: [tags.number, tags.bool, tags.null], class: 'tok-number' },
  { tag: tags.comment, class: 'tok-comment' },
  { tag: [tags.typeName, tags.className, tags.namespace, tags.tagName], class: 'tok-typeName' },
  { tag: [tags.function(tags.variableName), tags.function(tags.propertyName), tags.macroName], class: 'tok-function' },
  { tag: [tags.propertyName, tags.attributeName], class: 'tok-propertyName' },
  { tag: tags.invalid, class: 'tok-invalid' },
])

/** Editor configuration. */
export interface EditorOptions {
  /** The document id. */
  id: string
  text: Y.Text
  awareness: Awareness
  /** The label for screen readers. */
  label: string
  form: TextFormat
  canWrite: boolean
}

/** An editor whose language and permissions can change. */
export class Editor {
  readonly view: EditorView
  readonly undoManager: Y.UndoManager
  readonly figures: Figures
  private readonly language = new Compartment()
  private readonly rights = new Compartment()
  private readonly label = new Compartment()
  private readonly marks = new Compartment()
  private form: TextFormat
  private shown: string

  constructor(options: EditorOptions) {
    const { text, awareness } = options
    this.undoManager = new TextUndoManager(text)
    this.figures = new Figures(options.id, () => this.view.requestMeasure())
    const nonce = document.querySelector<HTMLScriptElement>('script[nonce]')?.nonce ?? ''
    this.view = new EditorView({
      state: EditorState.create({
        // Only LF ends a line, so that positions match the shared text.
        doc: text.toString(),
        extensions: [
          EditorState.lineSeparator.of('\n'),
          EditorView.clipboardInputFilter.of(pasted => pasted.replace(/\r\n?/g, '\n')),
          EditorView.cspNonce.of(nonce),
          EditorView.domEventHandlers({ beforeinput: insertText }),
          EditorState.phrases.of(messages.editor),
          EditorState.allowMultipleSelections.of(true),
          undoOnlyWithFocus,
          undoByWords(this.undoManager),
          // Undo reverts only local edits. We draw remote carets ourselves because the library's carets
          // require inline styles.
          yCollab(text, null, { undoManager: this.undoManager }),
          sharedText.of({ text, memory: new TableMemory(text), undoManager: this.undoManager }),
          carets(text, awareness),
          keepScrollAnchor,
          figuresOf.of(this.figures),
          highlightSpecialChars(),
          drawSelection(),
          dropCursor(),
          indentOnInput(),
          bracketMatching(),
          highlightSelectionMatches(),
          search({ top: true }),
          EditorView.lineWrapping,
          syntaxHighlighting(highlighting),
          keymap.of([...yUndoManagerKeymap, ...closeBracketsKeymap, ...searchKeymap, ...defaultKeymap, indentWithTab]),
          this.language.of(formatExtensions(options.form)),
          this.marks.of([]),
          this.rights.of(permissions(options.canWrite)),
          this.label.of(labelAttributes(options.label)),
        ],
      }),
    })
    this.shown = options.label
    this.form = options.form
    this.loadLanguage()
  }

  /** Sets the label for screen readers. */
  setLabel(label: string): void {
    if (label === this.shown) return
    this.shown = label
    this.view.dispatch({ effects: this.label.reconfigure(labelAttributes(label)) })
  }

  /** Read-only users can select and search, but not edit. */
  setCanWrite(canWrite: boolean): void {
    this.view.dispatch({ effects: this.rights.reconfigure(permissions(canWrite)) })
  }

  /** Shows Markdown markup everywhere, or only at the caret. */
  showSource(isSource: boolean): void {
    this.view.dispatch({ effects: this.marks.reconfigure(showsSource.of(isSource)) })
  }

  /** Changes the highlighting and text style. */
  setFormat(form: TextFormat): void {
    if (form === this.form) return
    this.form = form
    this.view.dispatch({ effects: this.language.reconfigure(formatExtensions(form)) })
    this.loadLanguage()
  }

  private loadLanguage(): void {
    const { form } = this
    if (typeof form === 'string') return
    void form
      .load()
      .then(support => {
        if (this.form === form) this.view.dispatch({ effects: this.language.reconfigure([formatExtensions(form), support]) })
      })
      .catch(() => {})
  }
}

const labelAttributes = (label: string): Extension =>
  EditorView.contentAttributes.of({ tabindex: '0', 'aria-label': label, 'aria-description': messages.leaveTextHint })

const permissions = (canWrite: boolean): Extension =>
  canWrite ? [] : [EditorState.readOnly.of(true), EditorView.contentAttributes.of({ 'aria-readonly': 'true' })]

/**
 * Keeps the visible text in place when a collaborator types above it. CodeMirror loses its scroll anchor if
 * another transaction, such as a remote caret update, follows in the same frame. Reading the layout forces
 * CodeMirror to scroll immediately.
 */
const keepScrollAnchor = EditorView.updateListener.of(({ docChanged, selectionSet, view }) => {
  if (docChanged && !selectionSet) view.lineBlockAtHeight(0)
})

/**
 * Inserts typed text in cases that the browser cannot handle: buffered type-ahead, and input that replaces
 * several lines. The browser would join the lines using inline styles, which the service's CSP forbids.
 */
function insertText(event: InputEvent, view: EditorView): boolean {
  const { state } = view
  const { from, to } = state.selection.main
  const isTyped = event.inputType === 'insertText' && event.data !== null && !event.isComposing && !state.readOnly
  if (!isTyped || (event.isTrusted && state.doc.lineAt(from).to >= to)) return false
  view.dispatch(state.replaceSelection(event.data), { userEvent: 'input.type', scrollIntoView: true })
  return true
}

const styleClass = (name: string): Extension => EditorView.editorAttributes.of({ class: `is-${name}` })

const prose: Extension = [
  styleClass('prose'),
  live,
  gridEditing,
  typedFormats,
  repairing,
  inserting,
  EditorView.contentAttributes.of({ spellcheck: 'true', autocorrect: 'on', autocapitalize: 'sentences' }),
  markdown,
  // Overrides the editor's own bindings for selecting syntax.
  Prec.high(keymap.of(bindings)),
]

const source: Extension = [styleClass('source'), lineNumbers(), highlightActiveLine(), closeBrackets()]

/** Returns the extensions for this format, except its language. */
const formatExtensions = (form: TextFormat): Extension =>
  form === 'markdown' ? prose : form === 'plain' ? styleClass('prose') : source
