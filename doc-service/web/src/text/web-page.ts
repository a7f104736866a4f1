// A Markdown text as a page of its own, which any browser and any word processor opens.

import { locale } from '../messages'
import { h } from '../ui/dom'
import { Preview } from './preview'

const STYLE = `body { max-width: 46rem; margin: 2rem auto; padding: 0 1rem; font: 17px/1.6 system-ui, sans-serif }
pre, code { font-family: ui-monospace, monospace; font-size: .9em; white-space: pre-wrap }
blockquote { margin-left: 0; padding-left: 1rem; border-left: 3px solid #ccc }
table { border-collapse: collapse } th, td { padding: .3rem .8rem; border: 1px solid #ccc; text-align: left }`

/** Returns the HTML of the page. */
export function webPage(title: string, source: string): string {
  const preview = new Preview()
  preview.show(source)
  for (const element of preview.element.querySelectorAll('[data-from], [data-at], [tabindex]')) {
    element.removeAttribute('data-from')
    element.removeAttribute('data-at')
    element.removeAttribute('tabindex')
  }
  const name = h('title', {}, title).innerHTML
  return `<!doctype html>
<html lang="${locale}"><head><meta charset="utf-8"><title>${name}</title><style>${STYLE}</style></head>
<body>${preview.element.innerHTML}</body></html>
`
}
