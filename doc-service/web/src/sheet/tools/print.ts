// Printing. The service renders the pages just as the desktop app does.

import { h } from '../../ui/dom'

/** Shows SVG pages in an element while the browser prints. */
export async function printPages(paper: HTMLElement, pages: string[]): Promise<void> {
  const [, width, height] = /width="(\w+)" height="(\w+)"/.exec(pages[0] ?? '') ?? []
  const pictures = pages.map(svg => h('img', { alt: '', src: URL.createObjectURL(new Blob([svg], { type: 'image/svg+xml' })) }))
  await Promise.allSettled(pictures.map(picture => picture.decode()))
  const [size, hint] = [new CSSStyleSheet(), [...paper.childNodes]]
  size.replaceSync(`@page { size: ${width} ${height}; margin: 0; }`)
  document.adoptedStyleSheets.push(size)
  paper.replaceChildren(...pictures)
  print()
  paper.replaceChildren(...hint)
  document.adoptedStyleSheets.pop()
  for (const { src } of pictures) URL.revokeObjectURL(src)
}
