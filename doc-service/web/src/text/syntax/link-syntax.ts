// Wiki links and relative URLs, as in `shared/markdown/src/links.rs`.

import { tags } from '@lezer/highlight'
import type { MarkdownConfig } from '@lezer/markdown'

/** Decodes a URL component, leaving stray percent signs as they are. */
export const decode = (part: string): string =>
  part.replace(/(%[\da-f]{2})+/gi, bytes => new URLSearchParams(`it=${bytes}`).get('it')!)

/** Returns the decoded path of a relative URL, or an empty string. */
export function localPath(address: string): string {
  const path = address.split(/[#?]/)[0]!.trim()
  return /^(\/\/|[^/]*:)/.test(path) ? '' : decode(path)
}

export const isImageName = (name: string): boolean => /[^/]\.(png|jpe?g|gif|webp)$/i.test(name)

/** Splits `[[target|text]]` or `![[target|text]]` into its URL, its text, and the text's offset. */
export function wikiParts(source: string): { url: string; text: string; at: number } {
  const start = source.indexOf('[') + 2
  const target = source.slice(start, -2).split('|')[0]!
  const at = start + target.length + 3 < source.length ? start + target.length + 1 : start
  // In a table, the pipe is escaped.
  return { url: target.replace(/\\+$/, '').trim().replace(/[:?]/g, encodeURIComponent), text: source.slice(at, -2), at }
}

/** Returns the `href` for a URL. A relative one is resolved when the document's page is opened with it. */
export const hrefOf = (url: string): string => (localPath(url) === '' ? url : `?link=${encodeURIComponent(url)}`)

/** `[[1]](url)` is an ordinary link. */
const WIKI_LINK = /^!?\[\[[^[\]\n]+\]\](?!\([^\s)]*(?:\)|\s+["']))/

/** The `WikiLink` node. `![[image.png]]` is an `Image` without children. */
export const wikiSyntax: MarkdownConfig = {
  defineNodes: [{ name: 'WikiLink', style: tags.link }],
  parseInline: [
    {
      name: 'WikiLink',
      before: 'Link',
      parse(context, next, at) {
        const source = (next === 91 || next === 33) && WIKI_LINK.exec(context.slice(at, context.end))?.[0]
        const url = source && wikiParts(source).url
        if (!url) return -1
        const name = next === 33 && isImageName(localPath(url)) ? 'Image' : 'WikiLink'
        return context.addElement(context.elt(name, at, at + source.length))
      },
    },
  ],
}
