// An open document's collaborators, from their awareness states.

import type { Awareness } from 'y-protocols/awareness'
import { PALETTE } from './generated/constants'
import { createUser, type User, userKey } from './user'

/** Another client that has the document open. */
export interface Peer {
  /** The peer's Yjs client id. */
  client: number
  person: User
  /** The peer's full awareness state. */
  state: Record<string, unknown>
}

/**
 * Returns the person at this page and all others, each with a colour of their own.
 *
 * The default colour depends on the name, so two people may have the same one. Every window and page gives
 * out colours by this rule (`shared/document/src/users/colors.rs`), so all show the same: the smallest
 * client id keeps its colour, and the others get the next free one of the palette.
 */
export function allUsers(awareness: Awareness): { self: User; peers: Peer[] } {
  const all: Peer[] = [...awareness.getStates()]
    .filter(([client, state]) => client === awareness.clientID || state.user !== undefined)
    .map(([client, state]) => {
      const user = (state.user ?? {}) as Record<string, unknown>
      const [id, device] = [user.id, user.device].map(field => (typeof field === 'string' ? field : undefined))
      return { client, state, person: { ...createUser(user.name, user.color), id, device } }
    })
    .sort((one, other) => one.client - other.client)
  const requested = new Set(all.map(({ person }) => person.color))
  const given = new Map<string, string>()
  const taken = new Set<string>()
  for (const peer of all) {
    const key = userKey(peer.person)
    const color = given.get(key) ?? freeColor(peer.person.color, taken, requested)
    taken.add(color)
    given.set(key, color)
    peer.person = { ...peer.person, color }
  }
  const self = all.find(peer => peer.client === awareness.clientID)?.person ?? createUser('')
  return { self, peers: all.filter(peer => peer.client !== awareness.clientID) }
}

/** Returns the collaborators for the header, deduplicated, current user first. */
export function uniqueUsers(self: User, peers: Peer[]): User[] {
  const people = new Map([self, ...peers.map(peer => peer.person)].map(user => [userKey(user), user]))
  return [...people.set(userKey(self), self).values()]
}

function freeColor(wanted: string, taken: Set<string>, requested: Set<string>): string {
  if (!taken.has(wanted)) return wanted
  const start = Math.max(0, PALETTE.indexOf(wanted))
  const free = [...PALETTE.slice(start), ...PALETTE.slice(0, start)].filter(color => !taken.has(color))
  // Prefer unused colors, so that no other user's color has to change.
  return free.find(color => !requested.has(color)) ?? free[0] ?? wanted
}
