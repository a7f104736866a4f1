// Find and replace. Cells are matched by their displayed text.

import { messages } from '../../messages'
import { h, setText } from '../../ui/dom'
import { icon } from '../../ui/icons'
import type { Query } from '../sync/requests'

interface Handlers {
  /** Finds the next matching cell. If `isNew` is set, the search includes the active cell. */
  find: (query: Query, back: boolean, isNew: boolean) => void
  /** Replaces the text in the active cell or in all cells. */
  replace: (query: Query, text: string, isAll: boolean) => void
  onClose: () => void
}

/** Appends the number of hidden cells that were skipped. */
const withHidden = (text: string, cells: number): string => (cells === 0 ? text : `${text}, ${messages.grid.hiddenCells(cells)}`)

type Option = Exclude<keyof Query, 'find'>

/** The find bar. Enter goes to the next match, Escape closes it. */
export class FindBar {
  readonly element: HTMLElement
  private readonly input = this.field(
    messages.grid.find,
    () => this.find(false, true),
    event => this.find(event.shiftKey, false),
  )
  private readonly with = this.field(
    messages.grid.replaceWith,
    () => {},
    () => this.replace(false),
  )
  private readonly result = h('span', { class: 'quiet', role: 'status' })
  private readonly options: Record<Option, HTMLInputElement> = {
    match_case: this.option(),
    whole_cell: this.option(),
    formulas: this.option(),
    all_sheets: this.option(),
  }

  private readonly writing: HTMLElement
  /** True if the last action was "Replace all". A late search response must not hide its result. */
  private replacedAll = false

  constructor(private readonly on: Handlers) {
    const button = (label: string, name: 'up' | 'down' | 'close', run: () => void): HTMLElement =>
      h('button', { type: 'button', class: 'plain', 'aria-label': label, title: label, onclick: run }, icon(name))
    const { replace, options } = messages.grid
    this.writing = h(
      'div',
      { class: 'find-row' },
      this.with,
      h('button', { type: 'button', onclick: () => this.replace(false) }, replace.one),
      h('button', { type: 'button', onclick: () => this.replace(true) }, replace.all),
    )
    const closeOnEscape = (event: KeyboardEvent): void => {
      if (event.key === 'Escape') {
        event.preventDefault()
        this.close()
      }
    }
    this.element = h(
      'div',
      { class: 'sheet-find', role: 'search', hidden: true, onkeydown: closeOnEscape },
      h(
        'div',
        { class: 'find-row' },
        this.input,
        this.result,
        button(messages.editor.previous!, 'up', () => this.find(true, false)),
        button(messages.editor.next!, 'down', () => this.find(false, false)),
        button(messages.close, 'close', () => this.close()),
      ),
      this.writing,
      h(
        'div',
        { class: 'find-row' },
        ...Object.entries(this.options).map(([name, box]) => h('label', {}, box, options[name as Option])),
      ),
    )
  }

  /** Read-only users cannot replace. */
  open(canWrite: boolean): void {
    this.writing.hidden = !canWrite
    this.element.hidden = false
    this.input.focus()
    this.input.select()
  }

  /** Shows the current match number (1-based) and the total. */
  show([number, count, hidden]: [number, number, number]): void {
    if (this.replacedAll) return
    const found = count === 0 ? messages.grid.notFound : messages.grid.found(number, count)
    setText(this.result, this.input.value === '' ? '' : withHidden(found, hidden))
  }

  /** Shows how many cells have changed. */
  showReplaced([cells, hidden]: [number, number]): void {
    if (this.replacedAll) setText(this.result, withHidden(messages.grid.replaced(cells), hidden))
  }

  private field(label: string, onInput: () => void, onEnter: (event: KeyboardEvent) => void): HTMLInputElement {
    const onKeyDown = (event: KeyboardEvent): void => {
      if (event.isComposing) return
      if (event.key === 'Enter') onEnter(event)
      else return
      event.preventDefault()
    }
    return h('input', {
      type: 'text',
      'aria-label': label,
      placeholder: label,
      autocomplete: 'off',
      spellcheck: 'false',
      oninput: onInput,
      onkeydown: onKeyDown,
    })
  }

  private option(): HTMLInputElement {
    return h('input', { type: 'checkbox', onchange: () => this.find(false, true) })
  }

  private get query(): Query {
    const chosen = Object.entries(this.options).map(([name, box]) => [name, box.checked])
    return { find: this.input.value, ...(Object.fromEntries(chosen) as Record<Option, boolean>) }
  }

  private find(back: boolean, isNew: boolean): void {
    this.replacedAll = false
    this.on.find(this.query, back, isNew)
  }

  private replace(isAll: boolean): void {
    if (this.input.value === '') return
    this.replacedAll = isAll
    this.on.replace(this.query, this.with.value, isAll)
  }

  private close(): void {
    this.element.hidden = true
    this.on.onClose()
  }
}
