// The editor and preview panes, and their toolbar.

import { openSearchPanel } from '@codemirror/search'
import { type Command, EditorView } from '@codemirror/view'
import { messages } from '../messages'
import { getStored, setStored } from '../storage'
import { h, isMac, setAttribute } from '../ui/dom'
import { type IconName, icon } from '../ui/icons'
import { groupItems, type MenuItem, menuButton, openMenu } from '../ui/menu'
import { commands, KEYS } from './commands'
import type { Editor } from './editor'
import { chooseFromSheet, chooseImages } from './insert-embeds'
import type { TextFormat } from './languages'
import { toggleTask } from './live'
import { outline } from './outline'
import { Preview } from './preview'

/** The visible panes. */
type Mode = 'write' | 'both' | 'read'

const MODES: Array<[Mode, IconName]> = [
  ['write', 'write'],
  ['both', 'both'],
  ['read', 'read'],
]

/** Formatting buttons, in the desktop app's order. */
const FORMATS: Array<[IconName & keyof typeof commands, string]> = [
  ['heading', messages.heading],
  ['bold', messages.bold],
  ['italic', messages.italic],
  ['strike', messages.strike],
  ['code', messages.code],
  ['link', messages.link],
  ['list', messages.list],
  ['numbers', messages.numberedList],
  ['task', messages.taskList],
  ['quote', messages.quote],
]

/** The Table button's menu while the caret is in a table. */
const TABLE_MENU = [
  ['rowAbove', 'rowBelow', 'columnLeft', 'columnRight'],
  ['moveRowUp', 'moveRowDown', 'moveColumnLeft', 'moveColumnRight'],
  ['alignLeft', 'alignCenter', 'alignRight'],
  ['deleteRow', 'deleteColumn'],
] as const

/** Longest heading in the outline: the menu must fit on a phone. */
const HEADING_CHARS_MAX = 32

/** Set while the user prefers the source view. */
const SOURCE = 'source'

const STORE = 'rustidocs.mode'

/** Formats a shortcut for display, such as `Ctrl+B`. */
const shortcut = (key: string): string => (isMac ? `⌘${key}` : `${messages.ctrl}+${key}`)

/** Returns the part of a key binding after Ctrl, such as `⇧X`. */
const keyOf = (key?: string): string | undefined => key?.replace('Mod-', '').replace('Shift-', '⇧').toUpperCase()

/** Coordinates the toolbar and panes. */
export class Panes {
  private readonly element: HTMLElement
  private readonly tools: HTMLElement
  private readonly formatTools: HTMLElement
  private readonly preview: Preview
  private readonly modes: Map<Mode, HTMLButtonElement>
  private readonly modeGroup: HTMLElement
  private readonly source: HTMLElement
  private readonly outline = menuButton(messages.headings, () => this.headings())
  private readonly closed = new AbortController()
  private isPrinting = false
  private mode: Mode = 'write'
  private form: TextFormat = 'plain'

  constructor(
    root: HTMLElement,
    private readonly editor: Editor,
    canWrite: boolean,
  ) {
    const { view, undoManager } = editor
    this.preview = new Preview(canWrite ? position => this.toggleTask(position) : undefined, editor.figures)
    const tool = (name: IconName, label: string, run: Command, key?: string): HTMLButtonElement =>
      h(
        'button',
        {
          type: 'button',
          class: 'tool',
          'aria-label': label,
          title: key === undefined ? label : `${label} (${shortcut(key)})`,
          // Keep focus in the editor, and the on-screen keyboard open.
          onmousedown: event => event.preventDefault(),
          onclick: () => {
            run(view)
          },
        },
        icon(name),
      )
    const asUndoStep = (command: typeof commands.table): void => {
      undoManager.stopCapturing()
      command(view)
      undoManager.stopCapturing()
    }
    const table = tool('table', messages.table, () => {
      if (commands.table(view)) return true
      const items = TABLE_MENU.map(names =>
        names.map(name => ({ label: messages.tableMenu[name], run: () => asUndoStep(commands[name]) })),
      )
      openMenu(messages.table, groupItems(...items), table.getBoundingClientRect(), { focus: () => view.focus() })
      return true
    })
    this.formatTools = h(
      'div',
      { class: 'tools formats', role: 'group', 'aria-label': messages.formats },
      ...FORMATS.map(([name, label]) => tool(name, label, commands[name], keyOf(KEYS[name]))),
      table,
      tool('picture', messages.picture, chooseImages),
      tool('fromSheet', messages.figures.fromSheet, chooseFromSheet),
    )
    this.modes = new Map(
      MODES.map(([mode, name]) => [
        mode,
        h(
          'button',
          { type: 'button', class: `mode mode-${mode}`, title: messages.modes[mode], onclick: () => this.show(mode, true) },
          icon(name),
          h('span', {}, messages.modes[mode]),
        ),
      ]),
    )
    this.outline.className = 'tool'
    this.outline.replaceChildren(icon('outline'))
    const showSource = (isSource: boolean): boolean => {
      editor.showSource(isSource)
      this.source.setAttribute('aria-pressed', String(isSource))
      return setStored(SOURCE, isSource ? '' : null)
    }
    this.source = tool('source', messages.showSource, () => showSource(this.source.getAttribute('aria-pressed') !== 'true'))
    showSource(getStored(SOURCE) !== null)
    this.modeGroup = h('div', { class: 'modes', role: 'group', 'aria-label': messages.view }, ...this.modes.values())
    const editing =
      canWrite &&
      h(
        'div',
        { class: 'tools', role: 'group', 'aria-label': messages.changes },
        tool('undo', messages.undo, () => undoManager.undo() !== null, 'Z'),
        tool('redo', messages.redo, () => undoManager.redo() !== null, isMac ? '⇧Z' : 'Y'),
      )
    this.tools = h(
      'div',
      { class: 'toolbar', role: 'toolbar', 'aria-label': messages.tools, onkeydown: event => this.walk(event) },
      h(
        'div',
        { class: 'tool-row' },
        editing,
        canWrite && this.formatTools,
        h('div', { class: 'tools' }, tool('search', messages.find, openSearchPanel, 'F'), this.outline, this.source),
      ),
      this.modeGroup,
    )
    this.element = h('div', { class: 'panes' }, h('div', { class: 'writing' }, view.dom), this.preview.element)
    view.scrollDOM.addEventListener('scroll', () => this.follow(), { passive: true })
    root.append(this.tools, this.element)
    const { signal } = this.closed
    addEventListener('beforeprint', this.onPrint, { signal })
    root.addEventListener('printing', this.print, { signal })
    addEventListener('keydown', event => event.key === 'p' && (isMac ? event.metaKey : event.ctrlKey) && this.print(event), {
      signal,
    })
    this.walkFrom(0)
    // An empty document has nothing to read, and must accept typing.
    const kept = storedMode()
    this.show(!canWrite ? 'read' : kept === 'read' && view.state.doc.length === 0 ? 'write' : kept, false)
  }

  /** Shows the editor, where text can be selected for a comment. */
  showEditor(): void {
    if (this.mode === 'read') this.show('write', false)
  }

  /** Refreshes the preview if it is visible. */
  update(): void {
    if (this.element.dataset.mode !== 'write') this.draw()
  }

  private draw(): void {
    this.preview.show(this.editor.view.state.doc.toString())
  }

  /** Markdown prints as its preview, even if that is hidden on screen. */
  private readonly onPrint = (): void => {
    if (this.form === 'markdown' && !this.isPrinting) this.draw()
  }

  /** Prints once all images, ranges and formulas have loaded. */
  private readonly print = async (event: Event): Promise<void> => {
    if (this.form !== 'markdown') return
    event.preventDefault()
    if (this.isPrinting) return
    this.isPrinting = true
    this.draw()
    const { element } = this.preview
    await Promise.allSettled([this.editor.figures.loadAll(element), element.querySelector('.math') && import('./math')])
    await Promise.allSettled([...element.querySelectorAll('img')].map(picture => picture.decode()))
    if (!this.closed.signal.aborted) print()
    this.isPrinting = false
  }

  /** Only Markdown has formatting and a preview. */
  setFormat(form: TextFormat): void {
    this.form = form
    this.element.dataset.form = form === 'markdown' ? form : 'other'
    for (const part of [this.formatTools, this.outline, this.source, this.modeGroup])
      setAttribute(part, 'hidden', form !== 'markdown')
    this.show(this.mode, false)
  }

  close(): void {
    this.closed.abort()
    this.tools.remove()
    this.element.remove()
  }

  private show(mode: Mode, isChosen: boolean): void {
    this.mode = mode
    this.element.dataset.mode = this.form === 'markdown' ? mode : 'write'
    this.modes.forEach((button, name) => button.setAttribute('aria-pressed', String(name === mode)))
    this.update()
    this.follow()
    this.editor.view.requestMeasure()
    if (!isChosen) return
    try {
      localStorage.setItem(STORE, mode)
    } catch {}
  }

  /** Returns the outline's menu items. */
  private headings(): MenuItem[] {
    const { view } = this.editor
    const items = outline(view.state).map(({ at, level, words }, index) => ({
      label: '\u2003'.repeat(level - 1) + (words.length > HEADING_CHARS_MAX ? `${words.slice(0, HEADING_CHARS_MAX)}…` : words),
      run: () => {
        // Others may have typed while the menu was open.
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

  /** Scrolls the preview to match the editor. */
  private follow(): void {
    if (this.element.dataset.mode !== 'both') return
    const { view } = this.editor
    this.preview.reveal(view.lineBlockAtHeight(view.scrollDOM.scrollTop).from)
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
    [...this.tools.querySelectorAll('button')].filter(button => button.closest('[hidden]') === null)
}

function storedMode(): Mode {
  try {
    const kept = localStorage.getItem(STORE)
    return MODES.find(([mode]) => mode === kept)?.[0] ?? 'write'
  } catch {
    return 'write'
  }
}
