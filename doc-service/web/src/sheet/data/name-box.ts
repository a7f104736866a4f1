// The field with the address of the active cell. People type an address or a name there to go to it.

import { messages } from '../../messages'
import { h } from '../../ui/dom'
import type { Model } from '../model'
import { cellNamed } from '../names'
import type { At } from '../sync/requests'

interface Handlers {
  /** Goes to a cell of the shown sheet. */
  cell: (at: At) => void
  /** Goes to something that only the service can find, or names the selected cells. */
  name: (name: string) => void
  /** Gives the focus back to the cells. */
  focus: () => void
}

/** Makes the field. */
export function nameBox(model: Model, on: Handlers): HTMLInputElement {
  const onkeydown = (event: KeyboardEvent): void => {
    if (event.isComposing || !['Enter', 'Escape'].includes(event.key)) return
    event.preventDefault()
    const [name, at] = [field.value.trim(), cellNamed(field.value)]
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
