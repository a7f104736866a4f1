// Names and colors of the current user and collaborators, as in the desktop app.

import { GUEST_MARK, NAME_CHARS_MAX, PALETTE } from './generated/constants'
import { messages } from './messages'
import { randomId } from './random'
import { getStored, setStored } from './storage'

/** A user as shown to collaborators. */
export interface User {
  name: string
  /** `#rrggbb`, dark enough for white text. */
  color: string
  /** The account, as identified by the user's token. */
  id?: string | undefined
  /** A random id for the browser or computer. It distinguishes guests who have the same name. */
  device?: string | undefined
}

const STORE = 'name'
const DEVICE = 'device'

/** Creates a user with a displayable name. Without a valid color, one is derived from the name. */
export function createUser(name: unknown, color?: unknown): User {
  const shown =
    [...(typeof name === 'string' ? name : '').replace(/\p{Cc}/gu, '').trim()].slice(0, NAME_CHARS_MAX).join('') ||
    messages.someone
  const isColor = typeof color === 'string' && /^#[0-9a-f]{6}$/i.test(color)
  return { name: shown, color: isColor ? color.toLowerCase() : paletteColor(shown) }
}

/** Removes the mark that the service appends to a guest's name. */
const withoutGuestMark = (name: string): string => (name.endsWith(GUEST_MARK) ? name.slice(0, -GUEST_MARK.length) : name)

/** Returns the initials for a user's avatar. */
export function initials({ name }: User): string {
  const parts = withoutGuestMark(name).split(/\s+/).filter(Boolean)
  const last = parts.length > 1 ? parts.at(-1) : undefined
  return [parts[0], last]
    .map(part => (part === undefined ? '' : [...part][0]))
    .join('')
    .toUpperCase()
}

/** Returns a key that is the same in all of a user's tabs and windows. */
export const userKey = ({ id, device, color, name }: User): string =>
  id === undefined ? `guest ${device ?? color} ${withoutGuestMark(name)}` : `account ${id}`

/** Returns this browser's random id. */
export function deviceId(): string {
  const id = getStored(DEVICE) ?? randomId()
  setStored(DEVICE, id)
  return id
}

/** Returns true if the user has entered a name in this browser. */
export const hasOwnName = (): boolean => getStored(STORE) !== null

/** Returns the user's chosen name, or a guest name. */
export const ownName = (): string => getStored(STORE) ?? messages.guest(10 + (Number(deviceId().slice(-6)) % 90))

/** Saves the name for later visits. */
export function saveOwnName(name: string): void {
  setStored(STORE, name)
}

/** Hashes a name to a color (64-bit FNV-1a), identically in every client. */
function paletteColor(name: string): string {
  let hash = 0xcbf29ce484222325n
  for (const byte of new TextEncoder().encode(name)) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n)
  }
  return PALETTE[Number(hash % BigInt(PALETTE.length))]!
}
