// Links to documents and attachments: opens them and lists backlinks. The service resolves each link.

import { StateEffect } from '@codemirror/state'
import { EditorView } from '@codemirror/view'
import { documentPath, pagePath, ROOT } from '../../address'
import { requestAll, requestBlob, WAIT_MS } from '../../api'
import { save } from '../../files'
import type { LinkedDocument, LinkedDocumentPage } from '../../generated/http'
import { messages } from '../../messages'
import { openMenu } from '../../ui/menu'
import { Notice } from '../../ui/notice'
import { filePath } from '../embeds/embeds'
import type { Preview } from '../preview/preview'
import { decode, localPath } from '../syntax/link-syntax'
import { outline } from '../syntax/outline'
import { completeLinks } from './link-completion'

/** The links of the open document. */
export class Links {
  readonly notice = new Notice()

  constructor(
    private readonly id: string,
    private readonly view: EditorView,
    private readonly preview: Preview,
  ) {
    view.dispatch({ effects: StateEffect.appendConfig.of(completeLinks(suggest => this.fetch({ suggest }))) })
    view.dom.addEventListener('link', event => this.open((event as CustomEvent<string>).detail))
    preview.element.addEventListener('click', event => {
      const href = (event.target as Element).closest('a')?.getAttribute('href') ?? ''
      if (href.startsWith('#') && !href.includes(':')) this.showAnchor(href)
      if (!href.startsWith('?link=') || event.ctrlKey || event.metaKey || event.shiftKey) return
      event.preventDefault()
      this.open(new URLSearchParams(href).get('link')!)
    })
    // Exported files and new tabs open a link through the document that contains it.
    const link = new URLSearchParams(location.search).get('link')
    if (link !== null) history.replaceState(null, '', location.pathname)
    requestAnimationFrame(() => (link === null ? this.showAnchor(location.hash) : this.open(link, 'replace')))
  }

  /** Opens a menu of the documents that link to this one. */
  showBacklinks(button: HTMLElement): void {
    const show = (found: LinkedDocument[]): void => {
      const { backlinks, noBacklinks } = messages.linking
      const items = found.map(({ id, title, folder }) => ({
        label: folder ? `${title} · ${folder}` : title,
        run: () => location.assign(pagePath(id)),
      }))
      if (items.length === 0) items.push({ label: noBacklinks, run: () => {} })
      openMenu(backlinks, items, button.getBoundingClientRect(), { focus: () => button.focus() })
    }
    this.fetch({}).then(show, this.report)
  }

  private open(url: string, how: 'assign' | 'replace' = 'assign'): void {
    const [path, fragment] = [localPath(url), /#.*/.exec(url)?.[0] ?? '']
    const open = async (): Promise<void> => {
      // A share link carries its own token.
      if (url.startsWith('/d/')) return location[how](ROOT + url)
      if (path === '') return this.showAnchor(url)
      const mayBeFile = /^files\/|\.(?!md$)[^./]+$/.test(path)
      const file = mayBeFile && (await requestBlob(filePath(this.id, path), this.id).catch(() => null))
      if (file) return save(file, path.split('/').at(-1)!)
      const [target] = await this.fetch({ link: url })
      if (target === undefined) this.notice.notify(messages.linking.missing(path))
      else if (target.id === this.id) this.showAnchor(url)
      else location[how](pagePath(target.id) + fragment)
    }
    open().catch(this.report)
  }

  /** Scrolls to the heading or block id in a URL's fragment, like `find_anchor` in `shared/markdown`. */
  private showAnchor(url: string): void {
    const fragment = decode(/#([^#]*)$/.exec(url)?.[1] ?? '')
    if (fragment === '') return
    const { state } = this.view
    const key = (text: string): string => text.toLowerCase().replace(/[^\p{L}\p{N}]/gu, '')
    const find = (name = '', index = 0) => outline(state).filter(({ text }) => key(text) === key(name))[index]?.at
    const [, name, index] = /(.*)-(\d+)$/.exec(fragment) ?? []
    const anchor = fragment.startsWith('^')
      ? `${state.doc}\n`.indexOf(`${fragment}\n`)
      : (find(fragment) ?? find(name, Number(index)) ?? -1)
    if (anchor < 0) return
    this.view.dispatch({ selection: { anchor }, effects: EditorView.scrollIntoView(anchor, { y: 'start', yMargin: 24 }) })
    this.preview.reveal(state.doc.lineAt(anchor).from)
  }

  private async fetch(query: Record<string, string>): Promise<LinkedDocument[]> {
    const path = `${documentPath(this.id)}/references?${new URLSearchParams(query)}`
    return (await requestAll<LinkedDocumentPage>(path, { document: this.id, wait: WAIT_MS.work })).data
  }

  private readonly report = (error: Error): void => this.notice.notify(error.message)
}
