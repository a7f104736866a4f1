// The bar below the grid that lists conflicts until a user resolves them.

import { conflicts as messages } from '../../messages/conflicts'
import { fill, h, setText } from '../../ui/dom'
import { sheetPrefix } from '../names'
import type { Conflict, ConflictSide, Conflicts } from '../protocol'

/** The maximum length of a value on a button, in characters. */
const LABEL_CHARS_MAX = 12

interface Handlers {
  /** Selects a cell by address, such as `Sheet1!B2`. */
  goTo: (address: string) => void
  resolve: (conflicts: string[], keep: ConflictSide) => void
}

/** The bar. It is hidden while there are no conflicts. */
export class ConflictBar {
  private readonly title = h('strong', { role: 'status' })
  private readonly bulk = h('div')
  private readonly list = h('ul', { tabindex: 0 })
  readonly element = h('div', { class: 'conflicts', hidden: true }, h('div', {}, this.title, this.bulk), this.list)
  private state: Conflicts = { conflicts: [], total: 0 }
  private canWrite = false

  constructor(private readonly on: Handlers) {}

  /** Redraws the bar if the conflicts or the user's permission have changed. */
  show(state = this.state, canWrite = this.canWrite): void {
    if (canWrite === this.canWrite && (state === this.state || JSON.stringify(state) === JSON.stringify(this.state))) return
    this.state = state
    this.canWrite = canWrite
    const ids = state.conflicts.map(({ id }) => id)
    this.element.hidden = state.total === 0
    setText(this.title, messages.title(state.total))
    fill(this.bulk, ids.length > 1 && this.buttons(ids, messages.restoreAll(ids.length), messages.keepAll(ids.length)))
    fill(this.list, ...state.conflicts.map(conflict => this.row(conflict)))
  }

  private row({ id, sheet, cell, deleted, moved, lost, current, can_keep_both: canKeepBoth }: Conflict): HTMLElement {
    const address = cell === null ? sheet : sheetPrefix(sheet) + cell
    const isNotice = moved !== null && lost.value === ''
    const cause = isNotice ? moved : moved !== null ? 'torn' : deleted
    const sentence = messages[cause ?? (current.value === '' ? 'cleared' : 'replaced')]({
      lost: lost.value,
      author: lost.author || messages.someone,
      current: current.value,
      other: current.author || messages.someone,
    })
    const keep = current.value === '' ? messages.discard : messages.keep(shorten(current.value))
    return h(
      'li',
      {},
      h(
        'button',
        { type: 'button', class: 'conflict-cell', disabled: cell === null, onclick: () => this.on.goTo(address) },
        address,
      ),
      h('span', {}, sentence),
      isNotice
        ? this.buttons([id], '', messages.dismiss)
        : this.buttons([id], messages.restore(shorten(lost.value)), keep, canKeepBoth),
    )
  }

  private buttons(ids: string[], restore: string, keep: string, canKeepBoth = false): HTMLElement | false {
    const button = (label: string, side: ConflictSide): HTMLElement =>
      h('button', { type: 'button', onclick: () => this.on.resolve(ids, side) }, label)
    const choices = [restore !== '' && button(restore, 'lost'), button(keep, 'current')]
    return this.canWrite && h('div', { class: 'conflict-actions' }, ...choices, canKeepBoth && button(messages.keepBoth, 'both'))
  }
}

function shorten(value: string): string {
  const characters = [...value]
  return characters.length > LABEL_CHARS_MAX ? `${characters.slice(0, LABEL_CHARS_MAX).join('')}…` : value
}
