// Formula help: function name completion, and argument hints for the function at the caret.

import { messages } from '../../messages'
import { fill, h, setAttribute } from '../../ui/dom'
import type { NamedRangeView } from '../protocol'
import { caretContext, parameterAt } from './caret'
import type { FormulaFunction } from './functions'

/** Maximum number of suggestions. */
const OFFERED_MAX = 7

const LIST_ID = 'formula-functions'

/** A function, or a named range, which has no parameters. */
type Suggestions = Omit<FormulaFunction, 'parameters'> & { parameters: string[] | null }

/** A list below the formula field. */
export class FormulaHelp {
  readonly element = h('div', { class: 'formula-help', hidden: true, onpointerdown: event => this.onClick(event) })
  /**
   * Empty until loaded. The help text is large, so it is loaded separately to avoid delaying the spreadsheet.
   */
  private functions: FormulaFunction[] = []
  private offered: Suggestions[] = []
  private chosen = 0
  /** Start of the name that is being typed. */
  private start = 0
  private field: HTMLTextAreaElement | null = null
  /** The input text at the time the user dismissed the help with Escape. */
  private unwanted: string | null = null

  /** User-defined names for ranges and formulas. */
  names: () => NamedRangeView[] = () => []

  /** `completed` is called after a name is inserted into a field. */
  constructor(private readonly onComplete: (field: HTMLTextAreaElement) => void) {}

  /** Loads the functions. On failure, formulas work without help. */
  async load(): Promise<void> {
    this.functions = (await import('./functions').catch(() => undefined))?.FUNCTIONS ?? []
  }

  /** Shows help for a field's caret position. */
  show(field: HTMLTextAreaElement): void {
    this.field = field
    if (!field.value.startsWith('=')) return this.hide()
    if (field.value === this.unwanted) return
    this.unwanted = null
    const before = field.value.slice(0, field.selectionStart)
    let place = caretContext(before)
    if (place?.kind === 'name') {
      const { start, letters } = place
      const own = this.names().map(({ name, formula }) => ({ name, parameters: null, result: formula.replace('=', '') }))
      // If a defined name is fully typed, Enter must commit the formula.
      const isComplete = own.some(({ name }) => name.toUpperCase() === letters)
      const offered = isComplete ? [] : [...own, ...this.functions].filter(({ name }) => name.toUpperCase().startsWith(letters))
      this.start = start
      if (offered.length > 0) return this.suggest(offered.slice(0, OFFERED_MAX))
      // There are no suggestions, so treat the text as a cell reference in an argument.
      place = caretContext(before.slice(0, start))
    }
    if (place?.kind === 'arguments') this.explain(place.name, place.argument)
    else this.hide()
  }

  hide(): void {
    this.element.hidden = true
    this.offered = []
    this.announce()
    this.field = null
  }

  /** Handles a key in the field. Returns false if unhandled. */
  onKeyDown(event: KeyboardEvent): boolean {
    if (this.element.hidden || event.shiftKey || event.ctrlKey || event.metaKey || event.altKey) return false
    if (event.key === 'Escape') {
      this.unwanted = this.field?.value ?? null
      this.hide()
      return true
    }
    const count = this.offered.length
    if (count === 0) return false
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key]
    if (step !== undefined) {
      this.chosen = (this.chosen + step + count) % count
      this.drawList()
      return true
    }
    if (event.key !== 'Tab' && event.key !== 'Enter') return false
    this.complete(this.offered[this.chosen]!)
    return true
  }

  private suggest(names: Suggestions[]): void {
    this.offered = names
    this.chosen = 0
    this.drawList()
  }

  private drawList(): void {
    fill(
      this.element,
      h(
        'ul',
        { id: LIST_ID, role: 'listbox', 'aria-label': messages.grid.functions },
        ...this.offered.map(({ name, result }, index) =>
          h(
            'li',
            { role: 'option', id: `${LIST_ID}-${index}`, 'aria-selected': String(index === this.chosen) },
            h('b', {}, name),
            h('span', {}, result),
          ),
        ),
      ),
    )
    this.open()
  }

  private explain(name: string, argument: number): void {
    const found = this.functions.find(one => one.name === name)
    if (found === undefined) return this.hide()
    this.offered = []
    const { parameters, result } = found
    const current = parameterAt(parameters, argument)
    const list = parameters.flatMap((parameter, index) => [
      index > 0 ? ', ' : '',
      index === current ? h('b', {}, parameter) : parameter,
    ])
    fill(this.element, h('p', {}, `${name}(`, ...list, ')'), h('p', { class: 'quiet' }, result))
    this.open()
  }

  private open(): void {
    this.element.hidden = false
    this.announce()
    this.place()
  }

  /** Positions the help below or above the field. */
  place(): void {
    const { element, field } = this
    if (field === null || element.hidden) return
    const { left, top, bottom } = field.getBoundingClientRect()
    const { width, height } = element.getBoundingClientRect()
    const below = bottom + 4
    element.style.left = `${Math.max(8, Math.min(left, innerWidth - width - 8))}px`
    element.style.top = `${below + height <= innerHeight ? below : Math.max(8, top - height - 4)}px`
  }

  /** Focus stays in the field, which references the active option. */
  private announce(): void {
    const isOffered = this.offered.length > 0
    if (this.field === null) return
    setAttribute(this.field, 'aria-controls', isOffered && LIST_ID)
    setAttribute(this.field, 'aria-activedescendant', isOffered && `${LIST_ID}-${this.chosen}`)
  }

  private complete({ name, parameters }: Suggestions): void {
    const { field } = this
    if (field === null) return
    const hasBracket = field.value[field.selectionStart] === '('
    field.setRangeText(`${name}${hasBracket || parameters === null ? '' : '('}`, this.start, field.selectionStart, 'end')
    if (hasBracket) field.setSelectionRange(field.selectionStart + 1, field.selectionStart + 1)
    else if (parameters?.length === 0) field.setRangeText(')', field.selectionStart, field.selectionStart, 'end')
    this.onComplete(field)
  }

  private onClick(event: Event): void {
    // Keep focus in the field.
    event.preventDefault()
    const option = (event.target as Element).closest('[role=option]')
    const index = option === null ? -1 : [...option.parentElement!.children].indexOf(option)
    if (this.offered[index] !== undefined) this.complete(this.offered[index])
  }
}
