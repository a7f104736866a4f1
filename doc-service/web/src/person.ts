// The person at this page, and others: name and colour, as in the desktop window.

import { NAME_CHARS_MAX, PALETTE } from './generated/constants'
import { messages } from './messages'
import { keep, recall } from './storage'

/** A person as the others see them. */
export interface Person {
  name: string
  /** `#rrggbb`. White letters are readable on it. */
  color: string
}

const STORE = 'name'

/** Makes a person with a name that can be shown. Without a valid colour, the colour depends on the name. */
export function person(name: unknown, color?: unknown): Person {
  const shown =
    [...(typeof name === 'string' ? name : '').replace(/\p{Cc}/gu, '').trim()].slice(0, NAME_CHARS_MAX).join('') ||
    messages.someone
  const isColor = typeof color === 'string' && /^#[0-9a-f]{6}$/i.test(color)
  return { name: shown, color: isColor ? color.toLowerCase() : paletteColor(shown) }
}

/** Returns the letters on a person's disc. */
export function initials({ name }: Person): string {
  const parts = name.split(/\s+/).filter(Boolean)
  const last = parts.length > 1 ? parts.at(-1) : undefined
  return [parts[0], last]
    .map(part => (part === undefined ? '' : [...part][0]))
    .join('')
    .toUpperCase()
}

/** Returns the name that this person chose, or one that tells guests apart. */
export function ownName(): string {
  let name = recall(STORE)
  if (name === null) {
    name = messages.guest(10 + (crypto.getRandomValues(new Uint8Array(1))[0]! % 90))
    keepOwnName(name)
  }
  return name
}

/** Keeps the name for later visits. */
export function keepOwnName(name: string): void {
  keep(STORE, name)
}

/** The colour of a name (FNV-1a, 64 bits), the same in every window and page. */
function paletteColor(name: string): string {
  let hash = 0xcbf29ce484222325n
  for (const byte of new TextEncoder().encode(name)) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n)
  }
  return PALETTE[Number(hash % BigInt(PALETTE.length))]!
}
