// Adapts the reading view to paper, where nothing can be scrolled or expanded. See also `style/print.css`.

import { h } from '../ui/dom'

/** The width between the margins of A4 paper, which is narrower than Letter, in CSS pixels. */
const PAGE_WIDTH = 672

/** The smallest scale of a wide table. If it still does not fit, words are broken across lines. */
const TABLE_SCALE_MIN = 0.4

/** Expands collapsed callouts until printing ends, and scales wide tables to fit the page. */
export function preparePrint(preview: HTMLElement): void {
  for (const callout of preview.querySelectorAll('details.callout:not([open])')) {
    callout.setAttribute('open', '')
    addEventListener('afterprint', () => callout.removeAttribute('open'), { once: true })
  }
  // One long URL should wrap instead of shrinking its table.
  for (const cell of preview.querySelectorAll('td')) cell.classList.toggle('has-long-word', /\S{30}/.test(cell.textContent))
  // Print styles do not apply yet and the preview may be hidden, so measure copies.
  const tables = [...preview.querySelectorAll('table')]
  const ruler = h('div', { class: 'preview print-ruler' }, ...tables.map(table => table.cloneNode(true)))
  document.body.append(ruler)
  const widths = [...ruler.children].map(copy => copy.scrollWidth)
  ruler.remove()
  tables.forEach((table, index) => {
    let available = PAGE_WIDTH - (table.rows[0]?.cells.length ?? 0)
    for (let it = table.parentElement!; it !== preview; it = it.parentElement!)
      if (it.matches('li, blockquote, .callout')) available -= 36
    const scale = Math.min(1, available / widths[index]!)
    table.style.setProperty('--scale', String(Math.max(scale, TABLE_SCALE_MIN)))
    table.classList.toggle('is-too-wide', scale < TABLE_SCALE_MIN)
  })
}
