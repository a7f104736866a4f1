// The session: who is at this page, what they may do with the document, and what the page shows of its state.

import type { Access, Role } from './generated/http'
import { messages } from './messages'
import { keepOwnName, ownName, type Person, person } from './person'
import { protocolsFor, tokenFor } from './tokens'

/** Returns true if a role may change documents. */
export const mayWrite = (role: Role): boolean => role === 'write' || role === 'admin'

/** Returns the sentence that tells a person who may not write so. */
export const onlyRead = (role: Role): string => (role === 'comment' ? messages.onlyComment : messages.onlyRead)

/** The state of an open document. The page shows it in words: see `document/status.ts`. */
export interface Status {
  /** `ended`: the service closed it for good, and `reason` says why. */
  connection: 'connecting' | 'online' | 'offline' | 'ended'
  /** Number of this page's changes that are not *saved* (on disk and on a replica) yet. */
  unsaved: number
  /** Number of this person's comments that the service has not saved. */
  unsent?: number
  /** True if this browser keeps the unsaved changes when the tab is closed. */
  kept: boolean
  /** The reason for `ended`, as a sentence. Also for `offline`, if the service has no place now. */
  reason: string
  /** Why the document cannot be edited here, as a sentence; empty if it can. */
  notice: string
  /** Everybody who has the document open, this person first. */
  people: Person[]
  /** A few words about the document, such as the number of words. */
  summary: string
}

/** Handed to `open` of `text/` and `sheet/`. */
export interface Session {
  /** The subprotocols of a WebSocket. They carry the token, so it stands in no address and no log. */
  readonly protocols: string[]
  readonly role: Role
  readonly canWrite: boolean
  /** The name of this person. It may change while the document is open. */
  readonly name: string
  readonly color: string
  /** True if the token gives the name, so that nobody can choose it. */
  readonly hasFixedName: boolean
  /** Tells the page what has changed in the state of the document. */
  report: (change: Partial<Status>) => void
  /** Calls `listener` when name or colour change. Returns how to end that. */
  onPerson: (listener: () => void) => () => void
  /** Changes the person's name, and keeps it for later visits. */
  rename: (name: string) => void
}

/** Makes the session of a document. */
export function session(document: string, access: Access, report: Session['report']): Session {
  let self = person(access.name ?? ownName())
  const listeners = new Set<() => void>()
  const token = tokenFor(document)
  return {
    protocols: protocolsFor(token),
    role: access.role,
    canWrite: mayWrite(access.role),
    get name() {
      return self.name
    },
    get color() {
      return self.color
    },
    hasFixedName: access.name !== null,
    report,
    onPerson(listener) {
      listeners.add(listener)
      return () => listeners.delete(listener)
    },
    rename(name) {
      self = person(name)
      keepOwnName(self.name)
      listeners.forEach(listener => listener())
    },
  }
}
