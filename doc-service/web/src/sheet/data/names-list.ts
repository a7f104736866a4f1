// The dialog for creating, editing and deleting named ranges.

import { messages } from '../../messages'
import { openDialog } from '../../ui/dialog'
import { h } from '../../ui/dom'
import { icon } from '../../ui/icons'
import { isUsableName } from '../names'
import type { NamedRangeView } from '../protocol'

interface Handlers {
  goTo: (name: string) => void
  /** Sets a name's formula. An empty formula deletes the name. */
  define: (name: string, formula: string) => void
}

/** Longest formula that the service sends untruncated. */
const LENGTH_MAX = 500

/** True if name box input is a new name for the selection rather than a navigation target. */
export function isNewName(text: string, known: NamedRangeView[]): boolean {
  return isUsableName(text) && !known.some(({ name }) => name.toLowerCase() === text.toLowerCase())
}

/** Opens the list. `selected` is the default range for a new name. */
export function openNames(names: NamedRangeView[], selected: string, canWrite: boolean, on: Handlers): void {
  const row = ({ name, formula }: NamedRangeView): HTMLElement => {
    const cells = h('input', {
      type: 'text',
      value: formula,
      readonly: !canWrite || formula.length >= LENGTH_MAX,
      'aria-label': messages.grid.cellsOf(name),
      spellcheck: 'false',
      // Intercept Enter, which would otherwise submit the form for adding a new name.
      onkeydown: event => {
        if (event.key !== 'Enter') return
        event.preventDefault()
        cells.blur()
      },
      onchange: () => {
        if (cells.value.trim() !== '') on.define(name, cells.value)
      },
    })
    const element = h(
      'li',
      {},
      h(
        'button',
        {
          type: 'button',
          onclick: () => {
            dialog.close()
            on.goTo(name)
          },
        },
        name,
      ),
      cells,
      canWrite &&
        h(
          'button',
          {
            type: 'button',
            class: 'plain',
            'aria-label': messages.grid.deleteName(name),
            title: messages.grid.deleteName(name),
            onclick: () => {
              on.define(name, '')
              element.remove()
            },
          },
          icon('trash'),
        ),
    )
    return element
  }
  const name = h('input', { type: 'text', required: true, autocomplete: 'off', spellcheck: 'false' })
  const formula = h('input', { type: 'text', required: true, value: `=${selected}`, spellcheck: 'false' })
  const fields = [
    h('label', { class: 'field' }, messages.grid.newName, name),
    h('label', { class: 'field' }, messages.grid.standsFor, formula),
  ]
  const dialog = openDialog(
    messages.grid.names,
    [
      h('p', { class: 'hint' }, messages.grid.namesHint),
      names.length > 0 && h('ul', { class: 'cell-names' }, ...names.map(row)),
      ...(canWrite ? fields : []),
    ],
    canWrite
      ? { label: messages.grid.addName, dismiss: messages.close, run: async () => on.define(name.value.trim(), formula.value) }
      : undefined,
  )
}
