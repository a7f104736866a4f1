// The popover for editing a column's filter.

import { messages } from '../../messages'
import { h } from '../../ui/dom'
import type { FilterChoices, TypedCondition } from '../protocol'

/** Condition kinds, in display order. */
const KINDS = ['chosen', 'contains', 'greater', 'less', 'between', 'empty', 'filled'] as const

/** Margin from the screen edge, in pixels. */
const EDGE = 8

/** Opens the popover below a cell. `done` receives the condition and whether it applies to everyone. */
export function openFilter(
  at: { left: number; bottom: number },
  { values, more, condition, own }: FilterChoices,
  canWrite: boolean,
  onClose: () => void,
  sort: (down: boolean) => void,
  done: (condition: TypedCondition | null, everybody: boolean) => void,
): void {
  const { tables } = messages
  const now: Record<string, unknown> = typeof condition === 'string' ? { [condition]: true } : { ...condition }
  const kind = h(
    'select',
    { 'aria-label': tables.condition, onchange: () => show() },
    ...KINDS.map(name => h('option', { selected: name in now }, tables.conditions[name])),
  )
  const limits = [now.contains ?? now.greater ?? now.less ?? now.between ?? ''].flat().map(String)
  const hasComma = (1.5).toLocaleString(navigator.language).includes(',')
  const input = (index: number): HTMLInputElement =>
    h('input', {
      type: 'text',
      'aria-label': tables.limit,
      autocomplete: 'off',
      // The service sends numbers unformatted, but parses the numbers that it receives as user input.
      value: 'contains' in now || !hasComma ? (limits[index] ?? '') : (limits[index] ?? '').replace('.', ','),
    })
  const inputs = [input(0), input(1)]
  const boxes = values.map(([, , chosen]) => h('input', { type: 'checkbox', checked: chosen, onchange: () => mark() }))
  const rows = values.map(([, text], index) =>
    h('label', { class: 'check' }, boxes[index]!, text === '' ? tables.emptyCell : text),
  )
  const all = h('input', { type: 'checkbox', checked: !('values' in now), onchange: () => checkMatches() })
  const search = h('input', {
    type: 'search',
    'aria-label': tables.search,
    placeholder: tables.search,
    autocomplete: 'off',
    oninput: () => {
      all.checked = true
      checkMatches()
    },
  })
  // Lists only the values that match the search, and sets their checkboxes to match "All values".
  const checkMatches = (): void => {
    rows.forEach((row, index) => {
      row.hidden = !row.textContent.toLowerCase().includes(search.value.trim().toLowerCase())
      boxes[index]!.checked = all.checked && !row.hidden
    })
    mark()
  }
  const isAllChecked = (): boolean => boxes.every((box, index) => box.checked || rows[index]!.hidden)
  // Shows the select-all checkbox as indeterminate if only some values are selected.
  const mark = (): void => {
    all.indeterminate = all.checked && !isAllChecked()
  }
  mark()
  const list = h(
    'div',
    { class: 'filter-values' },
    h('label', { class: 'check' }, all, tables.allValues),
    ...rows,
    more && h('p', { class: 'quiet' }, tables.moreValues),
  )
  const everybody = h('input', { type: 'checkbox', checked: !own && canWrite, disabled: !canWrite })
  const show = (): void => {
    const chosen = kind.selectedIndex
    inputs[0]!.hidden = chosen < 1 || chosen > 4
    inputs[1]!.hidden = chosen !== 4
    list.hidden = search.hidden = chosen !== 0
  }
  const selectedCondition = (): TypedCondition | null => {
    const [first, second, searched] = [...inputs, search].map(({ value }) => value.trim()) as [string, string, string]
    const valuesWith = (isChecked: boolean): string[] =>
      values.filter((_, index) => boxes[index]!.checked === isChecked).map(([value]) => value)
    switch (KINDS[kind.selectedIndex]) {
      case 'contains':
        return first === '' ? null : { contains: first }
      case 'greater':
        return { greater: first }
      case 'less':
        return { less: first }
      case 'between':
        return { between: [first, second] }
      case 'empty':
        return 'empty'
      case 'filled':
        return 'filled'
      default:
        // The search must also find the values that are not listed.
        if (searched !== '' && more && isAllChecked()) return { contains: searched }
        // Values added later are shown, unless the user searched or started with nothing selected.
        if (searched !== '' || !all.checked) return { only: valuesWith(true) }
        return isAllChecked() ? null : { except: valuesWith(false) }
    }
  }
  const close = (): void => {
    removeEventListener('pointerdown', onOutsideClick, true)
    popover.remove()
    onClose()
  }
  const onOutsideClick = (event: Event): void => {
    if (!popover.contains(event.target as Node)) close()
  }
  const sortButton = (label: string, down: boolean): HTMLElement => {
    const onclick = (): void => {
      close()
      sort(down)
    }
    return h('button', { type: 'button', onclick }, label)
  }
  const popover = h(
    'form',
    {
      class: 'filter-popover',
      role: 'dialog',
      'aria-label': tables.condition,
      onsubmit: event => {
        event.preventDefault()
        done(selectedCondition(), everybody.checked)
        close()
      },
      onkeydown: event => {
        event.stopPropagation()
        if (event.key === 'Escape') close()
      },
    },
    canWrite && h('div', { class: 'filter-sort' }, sortButton(tables.sortUp, false), sortButton(tables.sortDown, true)),
    kind,
    ...inputs,
    search,
    list,
    h('label', { class: 'check' }, everybody, tables.forEverybody),
    h('button', { class: 'primary' }, messages.grid.apply),
  )
  document.body.append(popover)
  const size = popover.getBoundingClientRect()
  popover.style.left = `${Math.max(EDGE, Math.min(at.left, innerWidth - size.width - EDGE))}px`
  popover.style.top = `${Math.max(EDGE, Math.min(at.bottom + 2, innerHeight - size.height - EDGE))}px`
  show()
  kind.focus()
  addEventListener('pointerdown', onOutsideClick, true)
}
