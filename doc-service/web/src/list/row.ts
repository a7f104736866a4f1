// One document in the list.

import { documentPath, pagePath } from '../address'
import { request } from '../api'
import { changes, confirmDelete, copyMenuItem, downloads, rename } from '../document/actions'
import type { DocumentSummary } from '../generated/http'
import { messages } from '../messages'
import { roleCanWrite } from '../session'
import { openDialog, promptText } from '../ui/dialog'
import { h, setAttribute, setText } from '../ui/dom'
import { icon } from '../ui/icons'
import { type MenuItem, menuButton } from '../ui/menu'
import { formatTimestamp, timeAgo } from '../ui/time'

/** A row. Its element is reused when the document changes. */
export class Row {
  readonly element: HTMLElement
  private readonly title = h('span', { class: 'name' })
  private readonly facts = h('span', { class: 'facts' })
  private readonly star = h('button', { type: 'button', class: 'plain star', onclick: () => this.toggleStar() }, icon('star'))
  // The exact time is shown in a tooltip. It is formatted with `Intl`, which takes 100 ms on first use.
  private readonly time = h('time', {
    onpointerenter: () => {
      this.time.title = formatTimestamp(this.info.modified)
    },
  })

  /** `changed` is called after a local change to the document. */
  constructor(
    public info: DocumentSummary,
    private readonly canCreate: () => boolean,
    private readonly onChange: () => Promise<void>,
    private readonly move: (info: DocumentSummary) => void,
  ) {
    const kind = info.kind === 'sheet' ? messages.sheet : messages.text
    const link = h(
      'a',
      { href: pagePath(info.id) },
      icon(info.kind),
      h('span', { class: 'about' }, this.title, h('span', { class: 'unseen' }, `, ${kind}, `), this.facts),
      this.time,
    )
    this.element = h(
      'li',
      { class: `row is-${info.kind}` },
      link,
      this.star,
      menuButton(messages.moreAbout(info.title), () => this.items()),
    )
  }

  /** Renders the document's current state. `isKept` means it is available offline. */
  show(info: DocumentSummary, now: number, isKept: boolean): void {
    const menu = this.element.querySelector('.more')
    if (info.title !== this.info.title) menu?.setAttribute('aria-label', messages.moreAbout(info.title))
    this.info = info
    setText(this.title, info.title)
    const by = info.changed_by && messages.finding.changedBy(info.changed_by)
    setText(
      this.facts,
      info.damaged
        ? messages.finding.damaged
        : (info.excerpt ??
            [info.quarantined && messages.finding.quarantined, isKept && messages.kept.available, info.folder, by]
              .filter(Boolean)
              .join(' · ')),
    )
    setAttribute(this.star, 'aria-label', messages.finding.star(info.title))
    setAttribute(this.star, 'aria-pressed', info.starred === true ? 'true' : 'false')
    setText(this.time, timeAgo(info.modified, now))
    setAttribute(this.time, 'datetime', info.modified)
  }

  private toggleStar(): void {
    void request(this.info.starred ? 'DELETE' : 'PUT', `${documentPath(this.info.id)}/star`).then(this.onChange, (error: Error) =>
      openDialog(messages.finding.star(this.info.title), [h('p', {}, error.message)]),
    )
  }

  private items(): MenuItem[] {
    const { info, onChange: changed } = this
    const done = async (title: string): Promise<void> => {
      await rename(info, title)
      await changed()
    }
    const promptRename = (): void => promptText(messages.renameTitle, messages.title, info.title, messages.rename, done)
    return [
      ...downloads(info),
      ...(this.canCreate() ? [copyMenuItem(info)] : []),
      ...(!roleCanWrite(info.role)
        ? []
        : [{ label: messages.finding.move, icon: 'folder', run: () => this.move(info) } as const]),
      ...changes(info.role, promptRename, () =>
        confirmDelete(info, () => {
          void changed()
        }),
      ),
    ]
  }
}
