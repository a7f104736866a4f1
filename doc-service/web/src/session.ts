// The session: the current user, their permissions on the document, and its displayed status.

import type { Access, AccessRole } from './generated/http'
import { messages } from './messages'
import { protocolsFor, tokenFor } from './tokens'
import { createUser, deviceId, ownName, saveOwnName, type User } from './user'

/** Returns true if a role can edit documents. */
export const roleCanWrite = (role: AccessRole): boolean => role === 'write' || role === 'admin'

/** Returns the notice for a user without write access. */
export const readOnlyMessage = (role: AccessRole): string => (role === 'comment' ? messages.onlyComment : messages.onlyRead)

/** The status of an open document, displayed by `document/status.ts`. */
export interface Status {
  /** `ended` means that the service closed the connection permanently. See `reason`. */
  connection: 'connecting' | 'online' | 'offline' | 'ended'
  /** Number of this page's changes that are not *saved* (on disk and on a replica) yet. */
  unsaved: number
  /** Number of the user's comments that the service has not saved. */
  unsent?: number
  /** True if unsaved changes survive closing the tab. */
  kept: boolean
  /** User-facing reason for `ended`, or for `offline` if the service is at capacity. */
  reason: string
  /** User-facing reason why editing is disabled; empty if it is enabled. */
  notice: string
  /** Everyone who has the document open, current user first. */
  people: User[]
  /** A short document summary, such as the word count. */
  summary: string
  /** The state of a spreadsheet's calculation, or an empty string. */
  calculation?: string
}

/** Passed to `open` in `text/` and `sheet/`. */
export interface Session {
  /** WebSocket subprotocols. They carry the token, keeping it out of URLs and logs. */
  readonly protocols: string[]
  readonly role: AccessRole
  readonly canWrite: boolean
  /** The user's name. It can change while the document is open. */
  readonly name: string
  readonly color: string
  /** Identifies the account and the browser. See `User`. */
  readonly id: string | undefined
  readonly device: string
  /** True if the name comes from the token and cannot be changed. */
  readonly hasFixedName: boolean
  /** Reports a document status change to the page. */
  report: (change: Partial<Status>) => void
  /** Calls `listener` when the name or color changes. Returns an unsubscribe function. */
  onUserChange: (listener: () => void) => () => void
  /** Changes the user's name and saves it for later visits. */
  rename: (name: string) => void
}

/** Creates a document session. */
export function session(document: string, access: Access, report: Session['report']): Session {
  let self = createUser(access.name ?? ownName())
  const listeners = new Set<() => void>()
  const token = tokenFor(document)
  return {
    protocols: protocolsFor(token),
    role: access.role,
    canWrite: roleCanWrite(access.role),
    get name() {
      return self.name
    },
    get color() {
      return self.color
    },
    id: access.user ?? undefined,
    device: deviceId(),
    hasFixedName: access.name !== null,
    report,
    onUserChange(listener) {
      listeners.add(listener)
      return () => listeners.delete(listener)
    },
    rename(name) {
      self = createUser(name)
      saveOwnName(self.name)
      listeners.forEach(listener => listener())
    },
  }
}
