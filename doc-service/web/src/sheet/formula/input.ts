// Connects the cell editor to the sheet: opens it on the active cell, keeps it there, and sends its input.
//
// Only loaded cells can be edited. Input for any other cell would overwrite content that the user has never
// seen, and could be delivered long after a disconnect.

import { messages } from '../../messages'
import type { Grid } from '../grid/grid'
import { hasIds, type Model, type Selection } from '../model'
import { cellName } from '../names'
import type { SheetConnection } from '../sync/connection'
import type { PendingRequests } from '../sync/pending-requests'
import { type CellPosition, type Command, inputsOf, type Range, type SheetRequest, type Update } from '../sync/requests'
import type { Editor, Target } from './editor'
import type { References } from './references'

/** The maximum number of values in the description of a command. */
const DESCRIBED_CELLS_MAX = 20

interface Page {
  model: Model
  grid: Grid
  editor: Editor
  references: References
  answers: PendingRequests
  connection: () => SheetConnection
  /** A token from the service that identifies the value that a cell displays. */
  seen: (at: CellPosition) => string | undefined
  canWrite: () => boolean
  dispatch: (command: Command) => boolean
  request: (request: SheetRequest) => void
  select: (selection: Selection, reveals: boolean) => void
  notify: (text: string) => void
  hideCopyOutline: () => void
}

/** Text that the user entered in a cell. */
interface Entered {
  target: Target
  text: string
}

/** The user's input into cells. */
export class CellInput {
  /** Unacknowledged input, by command number. The service may reject it. */
  private readonly entered = new Map<number, Entered>()

  constructor(private readonly page: Page) {}

  /** Returns the input that a command contains, until the command is acknowledged. */
  enteredBy(command: number): Entered | undefined {
    return this.entered.get(command)
  }

  /** Forgets the input of all commands up to and including this one. */
  acknowledge(last: number): void {
    for (const command of this.entered.keys()) if (command <= last) this.entered.delete(command)
  }

  /** Shows the active cell's content in the formula bar. Never falls back to its displayed value. */
  showContent(): void {
    const { model, editor } = this.page
    const { pendingCommands, isOpen } = this.page.connection()
    const text = model.inputText(pendingCommands)
    editor.show(this.activeTarget(), text, text === null && !isOpen)
  }

  private activeTarget(): Target {
    const { model } = this.page
    const { view, activeCell, selection, selectedCells, layout } = model
    const range = String(selectedCells.active) === String(selectedCells.extent) ? undefined : model.range()
    return { sheet: view.sheet, cell: activeCell, at: selection.active, range, layout, seen: this.page.seen(selection.active) }
  }

  /**
   * Adjusts the position of the cell being edited, and its references, when rows or columns are inserted or
   * deleted.
   */
  followEditor({ layout_id: layout, draft }: Update): void {
    const { model, editor } = this.page
    if (draft !== undefined) editor.follow(draft)
    const request = layout === undefined ? null : editor.moveTo(layout)
    // Buffer input so that a formula never mixes addresses from two layouts.
    if (request !== null) this.page.request(request)
    const { cell, isEditing } = editor
    const at = isEditing && cell?.sheet === model.view.sheet ? model.position(cell.cell) : null
    if (cell === null || at === null || String(at) === String(cell.at)) return
    cell.at = at
    this.page.select({ active: at, extent: at }, false)
  }

  /** Sends committed input to the service. */
  enter(target: Target, text: string): void {
    if (!hasIds(target.cell)) return this.page.notify(`${messages.grid.locked} ${messages.grid.youTyped(text)}`)
    const command: Command = {
      do: 'type',
      sheet: target.sheet,
      cell: target.cell,
      text,
      layout_id: target.layout,
      seen: target.seen,
    }
    if (!this.page.dispatch(command)) return
    this.entered.set(this.page.connection().last, { target, text })
    this.showInput(command)
  }

  /** Sends input for all the cells in a range. If that is not possible offline, only the active cell gets it. */
  enterInto(target: Target, range: Range, text: string): void {
    const { sheet, cell, layout, seen } = target
    const isSent = this.page.dispatch({ do: 'type_into', sheet, range, cell, text, layout_id: layout, seen })
    if (isSent) this.entered.set(this.page.connection().last, { target, text })
    else this.enter(target, text)
  }

  /** Replaces the active cell's content without opening the editor. */
  replace(text: string): void {
    this.whenEditable(text, () => this.enter(this.activeTarget(), text))
  }

  /** Returns a user-facing description of a command that can be queued. */
  describe(command: Command): string {
    const { model } = this.page
    if (command.do === 'rename_sheet') return messages.kept.rename(command.name)
    const inputs = inputsOf(command)
    if (inputs[0] === undefined) return messages.kept.resize
    const sheet = model.tabs.find(({ id }) => id === command.sheet)?.name ?? ''
    const at = command.sheet === model.view.sheet ? model.position(inputs[0][0]) : null
    const texts = inputs.slice(0, DESCRIBED_CELLS_MAX).map(([, text]) => text || messages.kept.cleared)
    return `${sheet}${at === null ? '' : `!${cellName(at)}`}: ${texts.join(', ')}${inputs.length > texts.length ? ', …' : ''}`
  }

  /** Shows input optimistically until the service updates its cells. */
  showInput(command: Command): void {
    const { model } = this.page
    if (command.sheet !== model.view.sheet) return
    for (const [cell, text] of inputsOf(command)) {
      const at = model.position(cell)
      // While offline, the formula cannot be evaluated, and leaving the cell empty would suggest that the input
      // was lost.
      if (at === null || (text.startsWith('=') && this.page.connection().isOpen)) continue
      const { typed: _1, long: _2, ...known } = model.cell(...at) ?? { at }
      model.put({ ...known, text })
      this.page.grid.draw(true)
    }
  }

  /** Edits the active cell, starting from `text` or else from its content once loaded. */
  edit(text: string | null): void {
    const { editor } = this.page
    if (!this.page.canWrite()) return
    this.page.grid.reveal(this.page.model.selection.active)
    this.page.hideCopyOutline()
    if (text === null) this.withContent(() => editor.begin(null))
    else this.whenEditable(text, () => editor.begin(text))
  }

  /** Runs a callback once the active cell is loaded. `typed` is shown to the user if the connection is lost. */
  private whenEditable(typed: string, run: () => void): void {
    const { model, answers } = this.page
    if (hasIds(model.activeCell)) return run()
    answers.wait(() => (hasIds(model.activeCell) ? run() : this.page.notify(messages.grid.locked)), typed)
  }

  /** Runs a callback once the active cell's editable text is available. */
  withContent(run?: () => void): void {
    const isKnown = (): boolean => this.page.model.inputText(this.page.connection().pendingCommands) !== null
    if (isKnown()) return run?.()
    this.page.answers.wait(() => (isKnown() ? run?.() : this.page.notify(messages.grid.locked)))
  }

  /** Positions the editor over its cell, and highlights the formula's references. */
  placeEditor(): void {
    const { grid, editor } = this.page
    const { field, cell, isEditing } = editor
    if (!isEditing || cell === null) return
    queueMicrotask(() => this.page.references.show())
    const isHere = cell.sheet === this.page.model.view.sheet
    if (field.hidden === isHere && !isHere) field.hidden = true
    if (!isHere || field.hidden) return
    const box = grid.cellBox(cell.at)
    editor.place(box, grid.element.clientWidth + grid.element.scrollLeft - box.left - 12)
  }
}
