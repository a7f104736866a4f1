// The editor and preview panes, and their toolbar.

import { openSearchPanel } from '@codemirror/search'
import { type Command, EditorView } from '@codemirror/view'
import { messages } from '../messages'
import { getStored, setStored } from '../storage'
import { type Control, controls, handlerFor, toolButton, toolGroups } from '../ui/controls'
import { h, isMac } from '../ui/dom'
import { icon } from '../ui/icons'
import { groupItems, type MenuItem, menuButton, openMenu } from '../ui/menu'
import { commands } from './commands/commands'
import type { Editor } from './editor/editor'
import { chooseFiles, chooseFromSheet } from './embeds/insert-embeds'
import { Links } from './links/links'
import { toggleTask } from './preview/live'
import { diagramsDrawn } from './preview/parts'
import { Preview } from './preview/preview'
import { preparePrint } from './preview/print'
import type { TextFormat } from './syntax/languages'
import { outline } from './syntax/outline'

const MODES = ['edit', 'preview'] as const

/** The visible pane. */
type Mode = (typeof MODES)[number]

/** Maximum length of a heading in the outline, so that the menu fits on a phone screen. */
const HEADING_CHARS_MAX = 32

/** Set while the user prefers the source view. */
const SOURCE = 'source'

/** The storage key for the last chosen mode. */
const MODE = 'mode'

/** Coordinates the toolbar and panes. */
export class Panes {
  private readonly element: HTMLElement
  private readonly tools: HTMLElement
  private readonly controls = new Map<Control, HTMLButtonElement>()
  private readonly preview: Preview
  private readonly modes: Map<Mode, HTMLButtonElement>
  private readonly modeGroup: HTMLElement
  private isSource = getStored(SOURCE) !== null
  private readonly closed = new AbortController()
  private isPrinting = false
  /** The preview's scroll position when the user switched to it. */
  private previewStart = 0
  private mode: Mode = 'edit'
  private form: TextFormat = 'plain'

  constructor(
    root: HTMLElement,
    private readonly editor: Editor,
    canWrite: boolean,
  ) {
    const { view, undoManager } = editor
    this.preview = new Preview(canWrite ? position => this.toggleTask(position) : undefined, editor.figures)
    const links = new Links(editor.figures.text, view, this.preview)
    const asUndoStep = (command: Command): void => {
      undoManager.stopCapturing()
      command(view)
      undoManager.stopCapturing()
    }
    const actions: Record<string, (view: EditorView, button: HTMLElement) => void> = {
      ...commands,
      undo: () => undoManager.undo(),
      redo: () => undoManager.redo(),
      picture: () => chooseFiles(view, 'image/png,image/jpeg,image/gif,image/webp'),
      attach: () => chooseFiles(view, ''),
      backlinks: (_, button) => links.showBacklinks(button),
      chart: chooseFromSheet,
      table: (_, button) => {
        if (commands.table(view)) return
        const items = controls('tableMenu').map(group =>
          group.map(it => ({ label: it.label, run: () => asUndoStep(handlerFor(commands, it)) })),
        )
        openMenu(messages.table, groupItems(...items), button.getBoundingClientRect(), { focus: () => view.focus() })
      },
      search: () => {
        this.showEditor()
        openSearchPanel(view)
      },
      source: () => {
        this.isSource = !this.isSource
        setStored(SOURCE, this.isSource ? '' : null)
        editor.showSource(this.isSource)
        this.show('edit', true)
      },
    }
    const create = (control: Control): HTMLButtonElement => {
      if (control.id === 'outline') return this.outlineButton(control)
      const action = handlerFor(actions, control)
      const button = toolButton(control, () => action(view, button))
      return button
    }
    const groups = toolGroups('textToolbar', control => {
      if (canWrite || !control.needs.includes('edit')) this.controls.set(control, create(control))
      return this.controls.get(control)
    })
    editor.showSource(this.isSource)
    this.modes = new Map(
      MODES.map(mode => [
        mode,
        h('button', { type: 'button', class: 'mode', onclick: () => this.switchTo(mode, true) }, messages.modes[mode]),
      ]),
    )
    this.modeGroup = h('div', { class: 'modes', role: 'group', 'aria-label': messages.view }, ...this.modes.values())
    this.tools = h(
      'div',
      { class: 'toolbar text-tools', role: 'toolbar', 'aria-label': messages.tools, onkeydown: event => this.walk(event) },
      h('div', { class: 'tool-row' }, ...groups),
      this.modeGroup,
    )
    this.element = h(
      'div',
      { class: 'panes' },
      h('div', { class: 'writing' }, view.dom),
      this.preview.element,
      links.notice.element,
    )
    root.append(this.tools, this.element)
    const { signal } = this.closed
    addEventListener('beforeprint', this.onPrint, { signal })
    root.addEventListener('printing', this.print, { signal })
    addEventListener('keydown', event => event.key === 'p' && (isMac ? event.metaKey : event.ctrlKey) && this.print(event), {
      signal,
    })
    // An empty document opens in the editor, since there is nothing to preview and the user needs to be able
    // to type.
    const prefersPreview = getStored(MODE) === 'preview' && view.state.doc.length > 0
    this.show(!canWrite || prefersPreview ? 'preview' : 'edit', false)
  }

  /** Shows the editor, where text can be selected for a comment. */
  showEditor(): void {
    if (this.mode === 'preview') this.switchTo('edit', false)
  }

  /** Refreshes the preview if it is visible. */
  update(): void {
    if (this.element.dataset.mode !== 'edit') this.draw()
  }

  private draw(): void {
    this.preview.show(this.editor.view.state.doc.toString())
  }

  /** Markdown prints as its preview, even if that is hidden on screen. */
  private readonly onPrint = (): void => {
    if (this.form !== 'markdown') return
    if (!this.isPrinting) this.draw()
    preparePrint(this.preview.element)
  }

  /** Prints once all images, ranges, diagrams and formulas have loaded. */
  private readonly print = async (event: Event): Promise<void> => {
    if (this.form !== 'markdown') return
    event.preventDefault()
    if (this.isPrinting) return
    this.isPrinting = true
    this.draw()
    const { element } = this.preview
    await Promise.allSettled([
      this.editor.figures.loadAll(element),
      diagramsDrawn,
      element.querySelector('.math') && import('./preview/math'),
    ])
    await Promise.allSettled([...element.querySelectorAll('img')].map(picture => picture.decode()))
    if (!this.closed.signal.aborted) print()
    this.isPrinting = false
  }

  /** Only Markdown has formatting and a preview. */
  setFormat(form: TextFormat): void {
    this.form = form
    this.element.dataset.form = form === 'markdown' ? form : 'other'
    this.modeGroup.hidden = form !== 'markdown'
    this.show(this.mode, false)
  }

  close(): void {
    this.closed.abort()
    this.tools.remove()
    this.element.remove()
  }

  /** Shows a pane at the place that the other one was showing. */
  private switchTo(mode: Mode, isChosen: boolean): void {
    const restore = mode === this.element.dataset.mode ? undefined : mode === 'edit' ? this.leavePreview() : this.leaveEditor()
    this.show(mode, isChosen)
    restore?.()
  }

  /** Returns a function that scrolls the preview to the caret if it is visible, or else to the top line. */
  private leaveEditor(): () => void {
    const { view } = this.editor
    const { head } = view.state.selection.main
    const { top, bottom } = view.scrollDOM.getBoundingClientRect()
    const caret = view.coordsAtPos(head)
    const [position, margin] =
      caret !== null && caret.top >= top && caret.top < bottom && view.scrollDOM.scrollTop > 0
        ? [head, caret.top - top]
        : [view.lineBlockAtHeight(top - view.documentTop).from, 0]
    return () => {
      this.preview.reveal(position, margin)
      this.previewStart = this.preview.element.scrollTop
    }
  }

  /**
   * Returns a function that gives the editor the preview's selection and scroll position. The editor's own
   * selection was hidden, so a comment must not quote it.
   */
  private leavePreview(): () => void {
    const { view } = this.editor
    const { doc, selection } = view.state
    const selected = this.preview.selected(doc.toString())
    const position = selected?.anchor ?? Math.min(this.preview.topPosition(), doc.length)
    const hasMoved = selected !== undefined || this.preview.element.scrollTop !== this.previewStart
    const effects = hasMoved ? EditorView.scrollIntoView(position, { y: selected ? 'center' : 'start', yMargin: 28 }) : []
    return () => view.dispatch({ selection: selected ?? { anchor: selection.main.head }, effects })
  }

  private show(mode: Mode, isChosen: boolean): void {
    this.mode = mode
    this.element.dataset.mode = this.form === 'markdown' ? mode : 'edit'
    this.modes.forEach((button, name) => button.setAttribute('aria-pressed', String(name === mode)))
    this.update()
    const isPreview = this.element.dataset.mode === 'preview'
    for (const [{ id, needs }, button] of this.controls) {
      button.hidden = needs.includes('markdown') && this.form !== 'markdown'
      button.disabled = isPreview && (needs.includes('edit') || id === 'source')
      if (id === 'source') button.setAttribute('aria-pressed', String(this.isSource))
    }
    this.walkFrom(0)
    this.editor.view.requestMeasure()
    if (isChosen) setStored(MODE, mode)
  }

  private outlineButton({ label }: Control): HTMLButtonElement {
    const button = menuButton(label, () => this.headings())
    button.className = 'tool'
    button.replaceChildren(icon('outline'))
    return button
  }

  /** Returns the outline's menu items. */
  private headings(): MenuItem[] {
    const { view } = this.editor
    const items = outline(view.state).map(({ at, level, text }, index) => ({
      label: '\u2003'.repeat(level - 1) + (text.length > HEADING_CHARS_MAX ? `${text.slice(0, HEADING_CHARS_MAX)}…` : text),
      run: () => {
        // Other users may have edited the document while the menu was open.
        const anchor = outline(view.state)[index]?.at ?? Math.min(at, view.state.doc.length)
        view.dispatch({ selection: { anchor }, effects: EditorView.scrollIntoView(anchor, { y: 'start', yMargin: 24 }) })
        this.preview.reveal(anchor)
        view.focus()
      },
    }))
    return items.length > 0 ? items : [{ label: messages.noHeadings, run: () => view.focus() }]
  }

  /** Toggles a task. */
  private toggleTask(position: number): void {
    toggleTask(this.editor.view, position)
    // Another user may have moved the task.
    this.draw()
  }

  /** Arrow keys move within the toolbar, and Tab leaves it. */
  private walk(event: KeyboardEvent): void {
    const buttons = this.buttons()
    const at = buttons.indexOf(document.activeElement as HTMLButtonElement)
    const next = { ArrowRight: at + 1, ArrowLeft: at - 1, Home: 0, End: buttons.length - 1 }[event.key]
    if (next === undefined || at < 0) return
    event.preventDefault()
    const index = (next + buttons.length) % buttons.length
    this.walkFrom(index)
    buttons[index]!.focus()
  }

  private walkFrom(index: number): void {
    this.buttons().forEach((button, at) => {
      button.tabIndex = at === index ? 0 : -1
    })
  }

  private readonly buttons = (): HTMLButtonElement[] =>
    [...this.tools.querySelectorAll('button')].filter(button => !button.disabled && button.closest('[hidden]') === null)
}
