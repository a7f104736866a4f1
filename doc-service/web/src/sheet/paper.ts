// The whole sheet for the printer. The grid has only the visible cells.

import { h } from '../ui/dom'

/** Makes a table from the HTML of copied cells. Only texts and looks are taken from it. */
export function tableOf(html: string): HTMLTableElement {
  const table = h('table')
  for (const row of new DOMParser().parseFromString(html, 'text/html').querySelectorAll('tr')) {
    table.append(
      h(
        'tr',
        {},
        ...[...row.cells].map(cell => {
          // biome-ignore lint/performance/useDomNodeTextContent: what is printed is the text as it is shown
          const element = h('td', {}, cell.innerText)
          const { style } = element
          style.textAlign = cell.align || (cell.hasAttribute('sdval') ? 'right' : '')
          style.backgroundColor = cell.bgColor
          style.color = cell.querySelector('font')?.color ?? ''
          if (cell.querySelector('b') !== null) style.fontWeight = '700'
          if (cell.querySelector('i') !== null) style.fontStyle = 'italic'
          style.textDecoration = ['u', 's']
            .filter(tag => cell.querySelector(tag) !== null)
            .map(tag => (tag === 'u' ? 'underline' : 'line-through'))
            .join(' ')
          return element
        }),
      ),
    )
  }
  return table
}
