// Keys, typed text and clipboard events in the grid. The cell editor handles its own keys.

import { letterOf, type } from '../ui/keys'
import type { Tables } from './data/tables'
import type { Editor } from './formula/editor'
import type { CellInput } from './formula/input'
import { type Grid, selectedLines, wholeLines } from './grid/grid'
import { jump, moveSelection, type TabRun } from './grid/keys'
import type { Model, Selection } from './model'
import type { PendingRequests } from './sync/pending-requests'
import type { Command, SheetRequest } from './sync/requests'
import type { SheetActions } from './tools/actions'
import type { CellTools } from './tools/cell-tools'
import { onClipboard } from './tools/clipboard'
import type { ClipboardController } from './tools/copy-paste'
import { now } from './tools/settings'
import type { Tools } from './tools/tools'

interface Page {
  model: Model
  grid: Grid
  editor: Editor
  input: CellInput
  tabRun: TabRun
  answers: PendingRequests
  actions: SheetActions
  tools: Tools
  tables: Tables
  cellTools: CellTools
  copying: ClipboardController
  dispatch: (command: Command) => boolean
  request: (request: SheetRequest) => void
  hasPendingCommands: () => boolean
  select: (selection: Selection, reveals: boolean) => void
  /** Switches to a sheet. */
  show: (sheet: string) => void
  addSheet: () => void
  openFind: () => void
  focusNameBox: () => void
  /** Moves focus out of the grid, where Tab only moves between cells. */
  leaveGrid: () => void
}

/** Translates input in the grid into actions. */
export class SheetKeyboard {
  constructor(private readonly page: Page) {}

  /** Starts listening. Returns a function that stops it. */
  listen(): () => void {
    const { grid, editor, copying } = this.page
    grid.element.addEventListener('keydown', event => {
      if (event.target !== editor.field) this.onKeyDown(event)
    })
    // IMEs and on-screen keyboards send text without key events.
    grid.element.addEventListener('beforeinput', event => {
      if (event.target === editor.field || event.inputType !== 'insertText' || event.data === null) return
      event.preventDefault()
      this.onInput(event.data)
    })
    return onClipboard(
      target => target !== editor.field && grid.hasFocus,
      cut => copying.copy(cut),
      (forms, at, mode) => copying.paste(forms, at, mode),
    )
  }

  private onKeyDown(event: KeyboardEvent): void {
    const { model, actions } = this.page
    // IME keystrokes deliver their text later.
    if (event.defaultPrevented || event.isComposing || event.keyCode === 229) return
    const letter = letterOf(event)
    if (letter !== null) {
      event.preventDefault()
      return letter === ' ' && event.shiftKey ? this.page.select(selectedLines(model, 'rows'), false) : this.onInput(letter)
    }
    if (this.page.tables.onKeyDown(event) || this.page.cellTools.onKeyDown(event)) return event.preventDefault()
    const { key, shiftKey, altKey } = event
    const control = event.ctrlKey || event.metaKey
    const way = jump(event)
    const visible = this.page.grid.visible()
    const pageHeight = model.rows.offset(visible.bottom) - model.rows.offset(visible.top + 1)
    const to = (): Selection | null => (altKey ? null : moveSelection(event, model, pageHeight))
    const move = (): void => this.page.select(this.page.tabRun.after(key, model.selection.active, to() ?? model.selection), true)
    if (way !== null) this.page.request({ do: 'jump', way, extend: shiftKey })
    // The last edit may have changed where the data ends.
    else if (key === 'End' && this.page.hasPendingCommands()) this.page.answers.wait(move)
    else if (to() !== null) move()
    else if (control) {
      if (!this.page.tools.onKeyDown(event) && !this.shortcut(key.toLowerCase(), shiftKey)) return
    } else if (key === 'F2') this.page.input.edit(null)
    else if (key === 'F6') this.page.focusNameBox()
    else if (key === 'Escape' && actions.isPainting) actions.setPainter(null)
    else if (key === 'Escape') this.page.leaveGrid()
    else if (key === 'Delete' || key === 'Backspace') actions.clear()
    else if (key === 'ContextMenu' || (key === 'F10' && shiftKey)) actions.openMenuAtCell()
    else if (key === 'F11' && shiftKey) this.page.addSheet()
    else return
    event.preventDefault()
  }

  /** Handles text typed in the grid. */
  private onInput(text: string): void {
    const { editor } = this.page
    if (!editor.isEditing) return this.page.input.edit(text)
    editor.focus()
    type(text)
  }

  private shortcut(key: string, shift: boolean): boolean {
    const { model, actions } = this.page
    switch (key) {
      case 'b':
        actions.restyle({ do: 'bold' })
        break
      case 'i':
        actions.restyle({ do: 'italic' })
        break
      case 'z':
        this.page.dispatch({ do: shift ? 'redo' : 'undo' })
        break
      case 'y':
        this.page.dispatch({ do: 'redo' })
        break
      case ';':
      case ':':
        this.page.input.replace(now(key === ':'))
        break
      case 'd':
        actions.fill('rows')
        break
      case 'r':
        actions.fill('cols')
        break
      case 'f':
      case 'h':
        this.page.openFind()
        break
      case 'p':
        void this.page.copying.print()
        break
      case 'g':
        this.page.focusNameBox()
        break
      case 'a':
        this.page.select(wholeLines(model, 'rows', 0, model.rows.count - 1), false)
        break
      case ' ':
        this.page.select(shift ? wholeLines(model, 'rows', 0, model.rows.count - 1) : selectedLines(model, 'cols'), false)
        break
      case 'pageup':
      case 'pagedown': {
        const tabs = model.tabs.filter(({ properties }) => !properties?.hidden)
        const at = tabs.findIndex(({ id }) => id === model.view.sheet) + (key === 'pageup' ? -1 : 1)
        if (tabs[at] !== undefined) this.page.show(tabs[at].id)
        break
      }
      default:
        return false
    }
    return true
  }
}
