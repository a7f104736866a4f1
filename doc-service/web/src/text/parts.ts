// Elements that the live preview and the text for readers share: formulas, and the table of contents.

import { messages } from '../messages'
import { h } from '../ui/dom'
import type { Heading } from './outline'

/** Makes a formula from its source with the dollar signs. It shows that source until it is drawn, or if it is wrong. */
export function mathElement(source: string, drawn?: () => void): HTMLElement {
  const signs = source.startsWith('$$') ? 2 : 1
  const element = h('span', { class: signs === 2 ? 'math is-display' : 'math' }, source)
  import('./math')
    .then(({ drawMath }) => drawMath(element, source.slice(signs, -signs), signs === 2))
    .catch((error: Error) => {
      element.classList.add('is-wrong')
      element.title = error.message
    })
    .finally(drawn)
  return element
}

/** Makes a table of contents. `go` gets the number of the chosen heading. */
export function contentsElement(headings: Pick<Heading, 'level' | 'words'>[], go: (index: number) => void): HTMLElement {
  if (headings.length === 0) return h('span', { class: 'figure-words' }, messages.noHeadings)
  const top = Math.min(...headings.map(({ level }) => level))
  const entries = headings.map(({ level, words }, index) => {
    const entry = h('button', { type: 'button', onmousedown: event => event.preventDefault(), onclick: () => go(index) }, words)
    entry.style.marginLeft = `${(level - top) * 20}px`
    return entry
  })
  return h('nav', { class: 'contents', 'aria-label': messages.figures.contents }, ...entries)
}
