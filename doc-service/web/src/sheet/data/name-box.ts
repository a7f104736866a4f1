// The name box: shows the active cell's address, and jumps to a typed address or name.

import { messages } from '../../messages'
import { h } from '../../ui/dom'
import type { Model } from '../model'
import { parseCellName } from '../names'
import type { CellPosition } from '../sync/requests'

interface Handlers {
  /** Goes to a cell on the active sheet. */
  cell: (at: CellPosition) => void
  /** Navigates to a target that only the service can resolve, or defines a name for the selection. */
  name: (name: string) => void
  /** Returns focus to the grid. */
  focus: () => void
}

/** Creates the name box. */
export function nameBox(model: Model, on: Handlers): HTMLInputElement {
  const onkeydown = (event: KeyboardEvent): void => {
    if (event.isComposing || !['Enter', 'Escape'].includes(event.key)) return
    event.preventDefault()
    const [name, at] = [field.value.trim(), parseCellName(field.value)]
    on.focus()
    if (event.key === 'Escape') return
    if (at === null || at[0] >= model.rows.count || at[1] >= model.cols.count) on.name(name)
    else on.cell(at)
  }
  const field = h('input', {
    type: 'text',
    class: 'name-box',
    'aria-label': messages.grid.goTo,
    autocomplete: 'off',
    spellcheck: 'false',
    onkeydown,
    onfocus: () => field.select(),
  })
  return field
}
