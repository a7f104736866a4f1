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
  /** Inserts a reference into the formula being edited. */
  point: (selection: Selection) => void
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

  /** Applies a navigation key to the cells that a formula points at. Returns false for any other key. */
  point(event: KeyboardEvent): boolean {
    const { model, editor } = this.page
    const { key, shiftKey } = event
    if (event.altKey || key === 'Enter' || key === 'Tab') return false
    const { active, extent } = editor.pointedAt ?? { active: model.selection.active, extent: model.selection.active }
    // Unless it is being extended, a range collapses to the cell at its moving end.
    const from = { active: shiftKey ? active : extent, extent }
    const way = jump(event)
    const moved = moveSelection(event, model, this.pageHeight, from)

    if (way !== null)
      this.page.request({ do: 'jump', way, extend: shiftKey, from: [model.name(from.active), model.name(extent)] })
    else if (moved !== null) this.page.point(moved)
    else if (key === 'PageUp' || key === 'PageDown') this.switchSheet(key === 'PageUp' ? -1 : 1)
    else return false
    return true
  }

  /** The Page Down distance, in pixels. */
  private get pageHeight(): number {
    const { rows } = this.page.model
    const visible = this.page.grid.visible()
    return rows.offset(visible.bottom) - rows.offset(visible.top + 1)
  }

  private switchSheet(by: 1 | -1): void {
    const { model } = this.page
    const tabs = model.tabs.filter(({ properties }) => !properties?.hidden)
    const tab = tabs[tabs.findIndex(({ id }) => id === model.view.sheet) + by]
    if (tab !== undefined) this.page.show(tab.id)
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
    const to = (): Selection | null => (altKey ? null : moveSelection(event, model, this.pageHeight))
    const move = (): void => this.page.select(this.page.tabRun.after(key, model.selection.active, to() ?? model.selection), true)
    if (way !== null) this.page.request({ do: 'jump', way, extend: shiftKey })
    // The last edit may have changed where the data ends.
    else if (key === 'End' && this.page.hasPendingCommands()) this.page.answers.wait(move)
    else if (to() !== null) move()
    else if (control) {
      const isHandled =
        this.page.tools.onKeyDown(event) || actions.runShortcut(event) || this.shortcut(key.toLowerCase(), shiftKey)
      if (!isHandled) return
    } else if (altKey) {
      if (!actions.runShortcut(event)) return
    } else if (key === 'F2') this.page.input.edit(null)
    else if (key === 'F6') this.page.focusNameBox()
    else if (key === 'Escape' && actions.isPainting) actions.setPainter(null)
    else if (key === 'Escape' && model.copied?.isCut === false) this.page.copying.hideCopyOutline()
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
      case 'y':
        this.page.dispatch({ do: 'redo' })
        break
      case ';':
      case ':':
        this.page.input.replace(now(key === ':'))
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
      case 'pagedown':
        this.switchSheet(key === 'pageup' ? -1 : 1)
        break
      default:
        return false
    }
    return true
  }
}
