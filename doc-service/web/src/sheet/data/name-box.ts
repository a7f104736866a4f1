// The name box: shows the active cell's address, and jumps to a typed address or name.

import { messages } from '../../messages'
import { h } from '../../ui/dom'
import { type Model, rectangle, type Selection } from '../model'
import { parseCellName } from '../names'
import type { CellPosition } from '../sync/requests'

interface Handlers {
  /** Selects cells on the active sheet. */
  select: (selection: Selection) => void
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
    const name = field.value.trim()
    on.focus()
    if (event.key === 'Escape') return
    const isOnSheet = (at: CellPosition | null): at is CellPosition =>
      at !== null && at[0] < model.rows.count && at[1] < model.cols.count
    const corners = name.split(':').map(parseCellName)
    if (corners.length > 2 || !corners.every(isOnSheet)) return on.name(name)
    const { top, left, bottom, right } = rectangle({ active: corners[0]!, extent: corners.at(-1)! })
    on.select({ active: [top, left], extent: [bottom, right] })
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
