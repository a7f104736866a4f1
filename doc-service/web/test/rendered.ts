// Renders Markdown with Preview, into just enough of a DOM to print its structure.

import { Preview } from '../src/text/preview/preview'

/**
 * Elements that have no counterpart in the parser events used for export, where tight lists contain no
 * paragraphs.
 */
const TRANSPARENT = new Set(['article', 'div', 'span', 'label', 'thead', 'tbody', 'p'])

class Element {
  children: Array<Element | string> = []
  dataset = {}
  attributes: Record<string, string> = {}
  addEventListener = () => {}
  removeAttribute = () => {}
  scrollTop = 0
  setAttribute = (name: string, value: string) => Object.assign(this.attributes, { [name]: value })
  append = (...children: Element[]) => this.children.push(...children)
  replaceChildren = (...children: Element[]) => Object.assign(this, { children })

  constructor(readonly tagName: string) {}

  get childNodes() {
    return this.children
  }

  toString(): string {
    const { href, start, checked, class: name } = this.attributes
    const content = this.children.join('')
    if (this.tagName === 'input') return checked === undefined ? '☐' : '☑'
    if (name?.startsWith('callout ')) return `<callout ${name.replace('callout is-', '')}>${content}</>`
    if (TRANSPARENT.has(this.tagName)) return content
    return `<${this.tagName} ${href ?? start ?? name?.replace(/md-|callout-title/, '') ?? ''}>${content}</>`
  }
}

export function renderHtml(source: string): string {
  const document = { createElement: (tag: string) => new Element(tag), createTextNode: (text: string) => text }
  Object.assign(globalThis, { document, HTMLElement: Element, Text: class {} })
  const preview = new Preview()
  preview.show(source)
  return String(preview.element)
}
