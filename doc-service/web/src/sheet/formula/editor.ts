// The cell editor: an in-cell field and the formula bar, kept in sync.

import { messages } from '../../messages'
import { h } from '../../ui/dom'
import type { Selection } from '../model'
import { cellName, parseCellName, rangeName, sheetPrefix } from '../names'
import type { RebasedDraft } from '../protocol'
import type { Cell, CellPosition, Range, SheetRequest } from '../sync/requests'
import { expectsOperand } from './caret'
import { FormulaHelp } from './help'
import { cycleAbsolute } from './references'

/** The cell being edited. Its row and column ids do not change when other users insert rows. */
export interface Target {
  sheet: string
  cell: Cell
  at: CellPosition
  /** The selected cells, if there are several. */
  range?: Range | undefined
  /** The layout that the cell references in the text refer to. */
  layout: number | undefined
  /** A token identifying the values that were displayed before the editor opened over the cell. */
  seen: string | undefined
}

/** Where the selection moves after input is committed, if anywhere. */
export type Step = 'up' | 'down' | 'left' | 'right' | null

interface Handlers {
  enter: (target: Target, text: string) => void
  /** Like `enter`, but for all the cells in the range. */
  enterInto: (target: Target, range: Range, text: string) => void
  /** Called with the key that ended the edit. */
  onEnd: (target: Target, step: Step, key: string) => void
  /** Called for a key that may select the cells to reference. Returns false if it is no navigation key. */
  pointWith: (event: KeyboardEvent) => boolean
  /** Returns the entry in the cell's column that starts with this text, if there is only one. */
  complete: (target: Target, typed: string) => string | undefined
  /** Called when the formula bar has focus but the cell's content has not loaded yet. */
  needsContent: () => void
  /** Called when the field needs to be repositioned. */
  onResize: () => void
  /** Called when the caret moves. If it has left a reference, the formula can now be adjusted. */
  caretMoved: () => void
}

const ARROWS: Record<string, Step> = { ArrowUp: 'up', ArrowDown: 'down', ArrowLeft: 'left', ArrowRight: 'right' }

/** Manages the in-cell field and the formula bar. */
export class Editor {
  readonly bar = h('textarea', {
    class: 'formula',
    rows: 1,
    'aria-label': messages.grid.content,
    spellcheck: 'false',
    autocapitalize: 'off',
  })
  readonly help = new FormulaHelp(field => this.onInput(field))
  readonly field = h('textarea', {
    class: 'grid-editor',
    rows: 1,
    'aria-label': messages.grid.cell,
    hidden: true,
    spellcheck: 'false',
    autocapitalize: 'off',
  })
  /** `replace`: the user typed over the cell, and arrow keys commit. `change`: arrow keys move the caret. */
  private mode: 'idle' | 'replace' | 'change' = 'idle'
  private target: Target | null = null
  /** The cell's content, or `null` until loaded. */
  private offered: string | null = null
  /** True if editing in the bar started before the content loaded. */
  private isEarly = false
  /** The reference most recently inserted by selecting cells in the grid. */
  private pointed: { start: number; end: number; cells: Selection } | null = null
  private canWrite = false
  /** True if the cell's content is missing and cannot be loaded now. */
  private isLocked = false
  private caretSeen = 0
  /** The latest completion: the text in the field, and the entry with its own case. */
  private completion: { text: string; entry: string } | undefined

  constructor(private readonly on: Handlers) {
    for (const field of [this.bar, this.field]) {
      field.addEventListener('input', event => {
        const { inputType, isComposing } = event as InputEvent
        this.completion = undefined
        if (inputType === 'insertText' && !isComposing) this.complete()
        this.onInput(field)
      })
      field.addEventListener('keydown', event => this.onKeyDown(event))
      field.addEventListener('keyup', () => this.onCaretMove(field))
      field.addEventListener('click', () => this.onCaretMove(field))
      field.addEventListener('blur', () => this.help.hide())
    }
    this.bar.addEventListener('focus', () => {
      if (this.isEditing || this.bar.readOnly) return
      this.start('change')
      this.isEarly = this.offered === null
      if (this.isEarly) this.on.needsContent()
    })
    this.bar.readOnly = true
    void this.help.load().then(() => this.isEditing && this.help.show(this.focused))
  }

  get isEditing(): boolean {
    return this.mode !== 'idle'
  }

  /** The cell being edited. */
  get cell(): Target | null {
    return this.target
  }

  setCanWrite(canWrite: boolean): void {
    this.canWrite = canWrite
    this.updateBar()
  }

  /** Shows the active cell's content, unless editing. `null` if not loaded, and `isLocked` if it cannot be. */
  show(target: Target | null, text: string | null, isLocked: boolean): void {
    if (this.isEarly && isLocked) this.stop()
    if (this.isEditing && (!this.isEarly || text === null)) return
    // Any text already in the formula bar must be IME input.
    this.set((text ?? '') + (this.isEarly ? this.bar.value : ''))
    this.isEarly = false
    this.target = target
    this.offered = text
    this.isLocked = isLocked
    this.updateBar()
  }

  /** Focuses the open field. */
  focus(): void {
    this.focused.focus()
  }

  /** Starts editing. `text` replaces the cell's content. */
  begin(text: string | null): void {
    if (!this.canWrite || this.target === null) return
    if (text !== null) this.set(text)
    this.start(text === null ? 'change' : 'replace')
    this.field.hidden = false
    this.on.onResize()
    this.field.focus()
    this.field.setSelectionRange(this.field.value.length, this.field.value.length)
    this.help.show(this.field)
    if (text !== null) this.complete()
  }

  /** Reopens the editor with input that was rejected. */
  reopen(target: Target, text: string): void {
    this.target = target
    this.offered = null
    this.set(text)
    this.begin(null)
  }

  /** Positions the field over its cell. It grows with its text, up to `most` pixels wide. */
  place({ left, top, width, height }: { left: number; top: number; width: number; height: number }, most: number): void {
    const {
      field,
      field: { style },
    } = this
    style.transform = `translate(${left}px, ${top}px)`
    style.width = `${width + 1}px`
    style.height = `${height + 1}px`
    style.width = `${Math.min(Math.max(width + 1, field.scrollWidth + 4), Math.max(width, most))}px`
    style.height = `${Math.max(height + 1, field.scrollHeight + 2)}px`
    this.help.place()
  }

  /** Commits the input and moves the selection. */
  enter(step: Step = null, key = ''): void {
    if (!this.isEditing || this.target === null) return
    const [target, text, isNew] = [this.target, this.typedText, this.mode === 'replace']
    this.stop()
    // Skip the commit if nothing changed, to preserve other users' edits. Retyped input is always committed,
    // because a string can look identical to a number.
    if (isNew || text !== (this.offered ?? '')) this.on.enter(target, text)
    this.on.onEnd(target, step, key)
  }

  /** Commits the input to all selected cells, which stay selected. */
  private enterIntoSelection(): void {
    const { target } = this
    if (target?.range === undefined) return this.enter()
    const text = this.typedText
    this.stop()
    this.on.enterInto(target, target.range, text)
    this.on.onEnd(target, null, '')
  }

  cancel(): void {
    this.stop()
    if (this.target !== null) this.on.onEnd(this.target, null, '')
  }

  /** True if clicking a cell inserts a reference to it. */
  get expectsReference(): boolean {
    return this.isEditing && (this.pointed !== null || expectsOperand(this.bar.value.slice(0, this.caret)))
  }

  /** The range most recently inserted into the formula by selecting cells. */
  get pointedAt(): Selection | null {
    return this.pointed?.cells ?? null
  }

  /** Inserts a range reference. If no sheet is given, it refers to the sheet that contains the formula. */
  point(range: [CellPosition, CellPosition], sheet: string | null): void {
    const { start, end } = this.pointed ?? { start: this.caret, end: this.caret }
    const text = this.bar.value
    const reference = (sheet === null ? '' : sheetPrefix(sheet)) + rangeName(range)
    const field = this.focused
    this.set(text.slice(0, start) + reference + text.slice(end))
    field.focus()
    field.setSelectionRange(start + reference.length, start + reference.length)
    this.pointed = { start, end: start + reference.length, cells: { active: range[0], extent: range[1] } }
    this.on.onResize()
    this.help.show(field)
  }

  /**
   * Handles moved rows or columns. If a formula is being edited, returns a request for its updated
   * references.
   */
  moveTo(layout: number): SheetRequest | null {
    const {
      target,
      focused: { value: text, selectionStart: from, selectionEnd: to },
    } = this
    if (target === null || target.layout === layout) return null
    if (!this.isEditing || !text.startsWith('=')) {
      target.layout = layout
      return null
    }
    const mark = (index: number): number => [...text.slice(0, index)].length
    return {
      do: 'draft',
      sheet: target.sheet,
      text,
      marks: [mark(from), mark(to), mark(this.pointed?.start ?? 0)],
      layout_id: target.layout,
    }
  }

  /** Applies the adjusted formula, unless the user has edited it since. */
  follow({ sent, sent_in: layout, text, marks, layout_id: now }: RebasedDraft): void {
    const { target, focused, pointed } = this
    if (!this.isEditing || target?.layout !== layout || focused.value !== sent) return
    target.layout = now
    if (text === sent) return
    const [from = 0, to = 0, start = 0] = marks.map(mark => [...text].slice(0, mark).join('').length)
    if (this.offered === sent) this.offered = text
    this.set(text)
    focused.setSelectionRange(from, to)
    // Arrow keys continue from the range's new position.
    const [active = null, extent = active] = text.slice(start, to).replace(/^.*!/, '').split(':').map(parseCellName)
    this.pointed = pointed === null ? null : { start, end: to, cells: active && extent ? { active, extent } : pointed.cells }
    this.on.onResize()
  }

  /** The field with the caret. */
  private get focused(): HTMLTextAreaElement {
    return this.field.hidden ? this.bar : this.field
  }

  private get typedText(): string {
    return this.completion?.text === this.bar.value ? this.completion.entry : this.bar.value
  }

  /** Adds the rest of a matching entry. It is selected, so the next key replaces or deletes it. */
  private complete(): void {
    const { value: typed, selectionStart } = this.field
    const isAtEnd = this.mode === 'replace' && document.activeElement === this.field && selectionStart === typed.length
    const entry = isAtEnd && this.target !== null ? this.on.complete(this.target, typed) : undefined
    if (entry === undefined) return
    this.completion = { text: typed + entry.slice(typed.length), entry }
    this.set(this.completion.text)
    this.field.setSelectionRange(typed.length, entry.length)
    this.on.onResize()
  }

  private get caret(): number {
    return this.focused.selectionStart
  }

  private start(mode: 'replace' | 'change'): void {
    this.mode = mode
    this.pointed = null
    this.isLocked = false
    this.updateBar()
  }

  private updateBar(): void {
    this.bar.readOnly = !this.canWrite || this.isLocked
    this.bar.placeholder = this.isLocked ? messages.grid.notLoaded : ''
  }

  private stop(): void {
    this.mode = 'idle'
    this.completion = undefined
    this.isEarly = false
    this.pointed = null
    this.field.hidden = true
    this.help.hide()
  }

  private set(text: string): void {
    if (this.bar.value !== text || this.field.value !== text) this.bar.value = this.field.value = text
  }

  private onInput(field: HTMLTextAreaElement): void {
    if (!this.isEditing) this.start('change')
    this.pointed = null
    const other = field === this.bar ? this.field : this.bar
    other.value = field.value
    this.caretSeen = field.selectionStart
    this.on.onResize()
    this.help.show(field)
    this.on.caretMoved()
  }

  /** The caret may now be in another argument. */
  private onCaretMove(field: HTMLTextAreaElement): void {
    if (this.isEditing && field.selectionStart !== this.caretSeen) {
      this.help.show(field)
      this.on.caretMoved()
    }
    this.caretSeen = field.selectionStart
  }

  private onKeyDown(event: KeyboardEvent): void {
    // Leave composition keys to the IME.
    if (event.isComposing || !this.isEditing) return
    const step = this.stepOf(event)
    const canPoint = this.mode === 'replace' && this.expectsReference
    if (this.help.onKeyDown(event)) this.caretSeen = this.caret
    else if (event.key === 'Escape') this.cancel()
    else if (event.key === 'Enter' && event.altKey) this.insertLine()
    else if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) this.enterIntoSelection()
    else if (event.key === 'F2') this.mode = this.mode === 'replace' ? 'change' : 'replace'
    else if (event.key === 'F4') this.cycleAbsolute()
    else if (canPoint && this.on.pointWith(event)) this.caretSeen = this.caret
    else if (step !== undefined) this.enter(step, event.key)
    else return
    event.preventDefault()
    event.stopPropagation()
  }

  private stepOf({ key, shiftKey }: KeyboardEvent): Step | undefined {
    if (key === 'Enter') return shiftKey ? 'up' : 'down'
    if (key === 'Tab') return shiftKey ? 'left' : 'right'
    return this.mode === 'replace' && !shiftKey ? ARROWS[key] : undefined
  }

  private cycleAbsolute(): void {
    const field = this.focused
    const turned = cycleAbsolute(field.value, field.selectionStart)
    if (turned === null) return
    field.value = turned[0]
    field.setSelectionRange(turned[1], turned[1])
    this.onInput(field)
  }

  private insertLine(): void {
    const field = this.focused
    field.setRangeText('\n', field.selectionStart, field.selectionEnd, 'end')
    this.onInput(field)
  }
}

/** A target's label in the name box. */
export const targetName = (target: Target | null): string => (target === null ? '' : cellName(target.at))
