// People as coloured discs with their initials.

import { messages } from '../messages'
import { initials, type Person } from '../person'
import { fill, h } from './dom'

/** Most discs in a header. A number counts the others. */
const DISCS_MAX = 4

/** Makes a disc. */
export function disc(person: Person): HTMLElement {
  const element = h('span', { class: 'disc', title: person.name, 'aria-hidden': 'true', 'data-initials': initials(person) })
  element.style.setProperty('--person', person.color)
  return element
}

/** Shows people in a button, and says their names. The first one is the person at this page. */
export function showDiscs(button: HTMLElement, people: Person[]): void {
  const rest = people.length - DISCS_MAX
  fill(button, ...people.slice(0, DISCS_MAX).map(disc), rest > 0 && h('span', { class: 'rest' }, `+${rest}`))
  const label = messages.whoIsHere(people.slice(1).map(({ name }) => name))
  button.setAttribute('aria-label', label)
  button.title = label
}
