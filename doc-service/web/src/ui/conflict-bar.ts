// The bar below a document that lists conflicts until a user resolves them.

import { conflicts as messages } from '../messages/conflicts'
import { fill, h, setText } from './dom'

/** The maximum length of a value on a button, in characters. */
const LABEL_CHARS_MAX = 12

/** A button's label and action. */
export type Choice = [string, () => void]

/** One conflict in the bar. */
export interface ConflictRow {
  /** The cell or line, and the action that shows it if it still exists. */
  place: string
  go: (() => void) | undefined
  sentence: string
  choices: Choice[]
}

/** The bar. It is hidden while there are no conflicts. */
export class ConflictBar {
  private readonly title = h('strong', { role: 'status' })
  private readonly bulk = h('div')
  private readonly list = h('ul', { tabindex: 0 })
  readonly element = h('div', { class: 'conflicts', hidden: true }, h('div', {}, this.title, this.bulk), this.list)

  /** `bulk` resolves all listed conflicts. `total` includes those that are not listed. */
  show(rows: ConflictRow[], canWrite: boolean, bulk: Choice[] = [], total = rows.length): void {
    const buttons = (choices: Choice[]): HTMLElement | false =>
      canWrite &&
      choices.length > 0 &&
      h(
        'div',
        { class: 'conflict-actions' },
        ...choices.map(([label, onclick]) => h('button', { type: 'button', onclick }, label)),
      )
    const item = ({ place, go, sentence, choices }: ConflictRow): HTMLElement =>
      h(
        'li',
        {},
        h('button', { type: 'button', class: 'conflict-cell', disabled: go === undefined, onclick: () => go?.() }, place),
        h('span', {}, sentence),
        buttons(choices),
      )
    this.element.hidden = total === 0
    setText(this.title, messages.title(total))
    fill(this.bulk, buttons(bulk))
    fill(this.list, ...rows.map(item))
  }
}

/** Shortens a value so that it fits on a button. */
export function shorten(value: string): string {
  const characters = [...value]
  return characters.length > LABEL_CHARS_MAX ? `${characters.slice(0, LABEL_CHARS_MAX).join('')}…` : value
}
