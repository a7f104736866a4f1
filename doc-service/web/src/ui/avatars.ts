// Avatars: colored circles with initials.

import { messages } from '../messages'
import { initials, type User } from '../user'
import { fill, h } from './dom'

/** Maximum number of avatars in the header. The remaining users are shown as a count. */
const DISCS_MAX = 4

/** Creates an avatar. */
export function avatar(person: User): HTMLElement {
  const element = h('span', { class: 'disc', title: person.name, 'aria-hidden': 'true', 'data-initials': initials(person) })
  element.style.setProperty('--person', person.color)
  return element
}

/** Shows avatars in a button labeled with their names. The current user is first. */
export function showAvatars(button: HTMLElement, people: User[]): void {
  const rest = people.length - DISCS_MAX
  fill(button, ...people.slice(0, DISCS_MAX).map(avatar), rest > 0 && h('span', { class: 'rest' }, `+${rest}`))
  const label = messages.whoIsHere(people.slice(1).map(({ name }) => name))
  button.setAttribute('aria-label', label)
  button.title = label
}
