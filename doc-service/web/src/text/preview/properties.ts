// Front matter, shown as a collapsible list of properties.

import { messages } from '../../messages'
import { h } from '../../ui/dom'
import { PROPERTY } from '../syntax/extensions'
import { hrefOf, wikiParts } from '../syntax/link-syntax'

/** Renders front matter. Flat lists and quoted strings lose their YAML syntax, and anything else is shown as written. */
export function propertiesElement(source: string): HTMLElement {
  const properties: Array<[string, string[]]> = []
  for (const line of source.split(/\r?\n/).slice(1, -1)) {
    const name = PROPERTY.exec(line)?.[0] ?? ''
    if (name !== '') properties.push([name.slice(0, -1), []])
    if (line.slice(name.length).trim() !== '' && line[0] !== '#') properties.at(-1)?.[1].push(line.slice(name.length))
  }
  const rows = properties.flatMap(([name, lines]) => {
    const text = lines.join('\n').trim()
    const items = lines.every(line => /^\s*- /.test(line))
      ? lines.map(line => line.replace('- ', ''))
      : /^\[[^[{]*\]$/.test(text) && (text.slice(1, -1).match(/\s*("[^"]*"|'[^']*'|[^,]+)/g) ?? [])
    return [
      h('dt', {}, unquote(name)),
      h('dd', {}, ...(items ? items.map(it => h('span', {}, linked(unquote(it)))) : [linked(unquote(text))])),
    ]
  })
  return h('details', { class: 'properties' }, h('summary', {}, messages.figures.properties), h('dl', {}, ...rows))
}

const unquote = (text: string): string => text.trim().replace(/^(["'])(.*)\1$/, '$2')

/** Turns a value such as `[[Plan]]` into a link. */
const linked = (value: string): Node | string =>
  /^!?\[\[[^[\]]+\]\]$/.test(value) ? h('a', { href: hrefOf(wikiParts(value).url) }, wikiParts(value).text) : value
