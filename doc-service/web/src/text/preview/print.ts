// Adapts the reading view to paper, where nothing can be scrolled or expanded. See also `style/print.css`.

import { h } from '../../ui/dom'

/** The width between the margins of A4 paper, which is narrower than Letter, in CSS pixels. */
const PAGE_WIDTH = 672

/** The smallest scale of a wide table. If it still does not fit, words are broken across lines. */
const TABLE_SCALE_MIN = 0.4

/** Expands collapsed callouts until printing ends, and scales wide tables and equations to fit the page. */
export function preparePrint(preview: HTMLElement): void {
  for (const callout of preview.querySelectorAll('details.callout:not([open])')) {
    callout.setAttribute('open', '')
    addEventListener('afterprint', () => callout.removeAttribute('open'), { once: true })
  }
  // One long URL should wrap instead of shrinking its table.
  for (const cell of preview.querySelectorAll('td')) cell.classList.toggle('has-long-word', /\S{30}/.test(cell.textContent))
  // Print styles do not apply yet and the preview may be hidden, so measure copies.
  const parts = [...preview.querySelectorAll<HTMLElement>('table, .math')]
  const ruler = h('div', { class: 'preview print-ruler' }, ...parts.map(part => part.cloneNode(true)))
  document.body.append(ruler)
  const widths = [...ruler.children].map(copy => copy.scrollWidth)
  ruler.remove()
  parts.forEach((part, index) => {
    const columns = part.querySelector('tr')?.cells.length ?? 0
    let available = PAGE_WIDTH - columns
    for (let it = part.parentElement!; it !== preview; it = it.parentElement!)
      if (it.matches('li, blockquote, .callout')) available -= 36
    const scale = Math.min(1, available / widths[index]!)
    part.style.setProperty('--scale', String(columns > 0 ? Math.max(scale, TABLE_SCALE_MIN) : scale))
    part.classList.toggle('is-too-wide', scale < TABLE_SCALE_MIN)
  })
}
