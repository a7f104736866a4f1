// The people in an open document, by their awareness states.

import type { Awareness } from 'y-protocols/awareness'
import { PALETTE } from './generated/constants'
import { type Person, person } from './person'

/** Another open window or page on the document. */
export interface Peer {
  /** Its Yjs client id. */
  client: number
  person: Person
  /** Its whole awareness state. */
  state: Record<string, unknown>
}

/**
 * Returns the person at this page and all others, each with a colour of their own.
 *
 * The default colour depends on the name, so two people may have the same one. Every window and page gives
 * out colours by this rule (`shared/document/src/people/colors.rs`), so all show the same: the smallest
 * client id keeps its colour, and the others get the next free one of the palette.
 */
export function everybody(awareness: Awareness): { self: Person; peers: Peer[] } {
  const all: Peer[] = [...awareness.getStates()]
    .filter(([client, state]) => client === awareness.clientID || state.user !== undefined)
    .map(([client, state]) => {
      const user = (state.user ?? {}) as Record<string, unknown>
      return { client, state, person: person(user.name, user.color) }
    })
    .sort((one, other) => one.client - other.client)
  const said = new Set(all.map(({ person }) => person.color))
  const given = new Map<string, string>()
  const taken = new Set<string>()
  for (const peer of all) {
    // Windows of one person have the same name and the same colour.
    const key = `${peer.person.color} ${peer.person.name}`
    const color = given.get(key) ?? freeColor(peer.person.color, taken, said)
    taken.add(color)
    given.set(key, color)
    peer.person = { ...peer.person, color }
  }
  const self = all.find(peer => peer.client === awareness.clientID)?.person ?? person('')
  return { self, peers: all.filter(peer => peer.client !== awareness.clientID) }
}

/** Returns people for the header: this person first, and everybody once. */
export function once(self: Person, peers: Peer[]): Person[] {
  const people = new Map([self, ...peers.map(peer => peer.person)].map(one => [`${one.color} ${one.name}`, one]))
  return [...people.values()]
}

function freeColor(wanted: string, taken: Set<string>, said: Set<string>): string {
  if (!taken.has(wanted)) return wanted
  const start = Math.max(0, PALETTE.indexOf(wanted))
  const free = [...PALETTE.slice(start), ...PALETTE.slice(0, start)].filter(color => !taken.has(color))
  // Colours that nobody wants come first, so that nobody else has to change.
  return free.find(color => !said.has(color)) ?? free[0] ?? wanted
}
