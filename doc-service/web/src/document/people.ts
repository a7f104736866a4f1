// The people in the document: discs in the header, and all names in a dialog, where this person can change
// their own.

import { NAME_CHARS_MAX } from '../generated/constants'
import { messages } from '../messages'
import type { Person } from '../person'
import type { Session } from '../session'
import { openDialog } from '../ui/dialog'
import { disc, showDiscs } from '../ui/discs'
import { h } from '../ui/dom'

/** The button with the discs. */
export class People {
  readonly button = h('button', { type: 'button', class: 'plain people', onclick: () => this.open() })
  private people: Person[]
  private shown = ''

  constructor(private readonly session: Session) {
    this.people = [{ name: session.name, color: session.color }]
    this.show(this.people)
  }

  /** Shows these people; this person is the first. */
  show(people: Person[]): void {
    const key = JSON.stringify(people)
    if (people.length === 0 || key === this.shown) return
    this.shown = key
    this.people = people
    showDiscs(this.button, people)
  }

  private open(): void {
    const { session } = this
    const others = this.people.slice(1).map(person => h('li', {}, disc(person), person.name))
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
