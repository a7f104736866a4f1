// One document in the list.

import { pagePath } from '../address'
import type { DocumentInfo } from '../api'
import { askToDelete, changes, downloads, rename } from '../document/actions'
import { messages } from '../messages'
import type { Role } from '../session'
import { askForText } from '../ui/dialog'
import { h, say } from '../ui/dom'
import { icon } from '../ui/icons'
import { type MenuItem, menuButton } from '../ui/menu'
import { ago, exactly } from '../ui/when'

/** A row, which stays the same element while its document changes. */
export class Row {
  readonly element: HTMLElement
  private readonly title = h('span', { class: 'name' })
  // The exact time is a hint for the mouse. `Intl` writes it, whose first use takes a tenth of a second.
  private readonly time = h('time', {
    onpointerenter: () => {
      this.time.title = exactly(this.info.modified)
    },
  })

  /** `changed` is called when the document was renamed or deleted here. */
  constructor(
    public info: DocumentInfo,
    private readonly role: Role,
    private readonly changed: () => Promise<void>,
  ) {
    const kind = info.kind === 'sheet' ? messages.sheet : messages.text
    const link = h(
      'a',
      { href: pagePath(info.id) },
      icon(info.kind),
      this.title,
      h('span', { class: 'unseen' }, `, ${kind}, `),
      this.time,
    )
    this.element = h(
      'li',
      { class: `row is-${info.kind}` },
      link,
      menuButton(messages.moreAbout(info.title), () => this.items()),
    )
  }

  /** Shows the document as it is now. */
  show(info: DocumentInfo, now: number): void {
    const menu = this.element.querySelector('.more')
    if (info.title !== this.info.title) menu?.setAttribute('aria-label', messages.moreAbout(info.title))
    this.info = info
    say(this.title, info.title)
    say(this.time, ago(info.modified, now))
    if (this.time.dateTime === '' || Date.parse(this.time.dateTime) !== info.modified) {
      this.time.dateTime = new Date(info.modified).toISOString()
    }
  }

  private items(): MenuItem[] {
    const { info, changed } = this
    const done = async (title: string): Promise<void> => {
      await rename(info, title)
      await changed()
    }
    const askToRename = (): void => askForText(messages.renameTitle, messages.title, info.title, messages.rename, done)
    return [
      ...downloads(info),
      ...changes(this.role, askToRename, () =>
        askToDelete(info, () => {
          void changed()
        }),
      ),
    ]
  }
}
