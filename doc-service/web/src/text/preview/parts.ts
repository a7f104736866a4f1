// Elements shared by the live preview and the reading view: formulas, diagrams and the table of contents.

import { messages } from '../../messages'
import { h } from '../../ui/dom'
import type { Heading } from '../syntax/outline'

/** The renderer, once it has loaded. Printing measures formulas as soon as they are created. */
let math: typeof import('./math') | undefined

/**
 * Creates a formula from its source, including dollar signs. Shows the source until rendered, or if invalid.
 */
export function mathElement(source: string, onRender?: () => void): HTMLElement {
  const signs = source.startsWith('$$') ? 2 : 1
  const element = h('span', { class: signs === 2 ? 'math is-display' : 'math' }, source)
  const draw = async (): Promise<void> => {
    math ??= await import('./math')
    math.drawMath(element, source.slice(signs, -signs), signs === 2)
  }
  draw()
    .catch((error: Error) => {
      element.classList.add('is-wrong')
      element.title = error.message
    })
    .finally(onRender)
  return element
}

/** Resolves once all the diagrams created so far have been drawn or have failed. */
export let diagramsDrawn: Promise<unknown> = Promise.resolve()

/** Creates a Mermaid diagram. Shows the source until rendered, and adds the error if that fails. */
export function diagramElement(source: string, onRender?: () => void): HTMLElement {
  const element = h('span', { class: 'figure diagram' }, h('code', {}, source))
  const drawn = import('./diagrams')
    .then(({ drawDiagram }) => drawDiagram(element, source))
    .catch((error: Error) => element.append(h('span', { class: 'figure-message' }, error.message)))
    .finally(onRender)
  diagramsDrawn = diagramsDrawn.then(() => drawn)
  return element
}

/** Creates a table of contents. `go` receives the chosen heading's index. */
export function contentsElement(headings: Pick<Heading, 'level' | 'text'>[], goTo: (index: number) => void): HTMLElement {
  if (headings.length === 0) return h('span', { class: 'figure-message' }, messages.noHeadings)
  const top = Math.min(...headings.map(({ level }) => level))
  const entries = headings.map(({ level, text }, index) => {
    const entry = h('button', { type: 'button', onmousedown: event => event.preventDefault(), onclick: () => goTo(index) }, text)
    entry.style.marginLeft = `${(level - top) * 20}px`
    return entry
  })
  return h('nav', { class: 'contents', 'aria-label': messages.figures.contents }, ...entries)
}
