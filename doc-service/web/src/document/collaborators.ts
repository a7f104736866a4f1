// Collaborators: avatars in the header, and a dialog that lists all names and lets the user change their own.

import { NAME_CHARS_MAX } from '../generated/constants'
import { messages } from '../messages'
import type { Session } from '../session'
import { avatar, showAvatars } from '../ui/avatars'
import { openDialog } from '../ui/dialog'
import { h } from '../ui/dom'
import type { User } from '../user'

/** The button with the avatars. */
export class UserList {
  readonly button = h('button', { type: 'button', class: 'plain people', onclick: () => this.open() })
  private people: User[]
  private shown = ''

  constructor(private readonly session: Session) {
    this.people = [{ name: session.name, color: session.color }]
    this.show(this.people)
  }

  /** Shows these collaborators, current user first. */
  show(people: User[]): void {
    const key = JSON.stringify(people)
    if (people.length === 0 || key === this.shown) return
    this.shown = key
    this.people = people
    showAvatars(this.button, people)
  }

  private open(): void {
    const { session } = this
    const others = this.people.slice(1).map(person => h('li', {}, avatar(person), person.name))
    const input = h('input', {
      type: 'text',
      value: session.name,
      maxlength: NAME_CHARS_MAX,
      readonly: session.hasFixedName,
      autocomplete: 'name',
      autofocus: true,
    })
    const content = [
      h('label', { class: 'field' }, messages.yourName, input),
      session.hasFixedName && h('p', { class: 'hint' }, messages.nameIsFixed),
      others.length > 0
        ? h('ul', { class: 'people-list', 'aria-label': messages.others }, ...others)
        : h('p', { class: 'hint' }, messages.onlyYou),
    ]
    const run = async (): Promise<void> => session.rename(input.value)
    openDialog(messages.people, content, session.hasFixedName ? undefined : { label: messages.useName, run })
    if (!session.hasFixedName) input.select()
  }
}
