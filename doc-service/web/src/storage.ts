// What the browser keeps for the page. A browser may refuse to keep anything, and even to show its storage.

import { ROOT } from './address'

/** `localStorage` is for all later visits, `sessionStorage` for this tab. */
export type Place = 'localStorage' | 'sessionStorage'

/** The name of the page's database, and the beginning of its other names. Services under two paths of one host keep apart. */
export const STORAGE_NAME = `rustidocs${ROOT}`

/** Set while the database may have edits, so that the list need not look for them. */
export const HAS_EDITS = 'edits'
export const HAS_SHEET_EDITS = 'sheet-edits'

/** Has the last known comments of some documents, for a visit without a connection. */
export const THREADS = 'threads'

/** Returns what is kept under a name, or `null`. */
export function recall(name: string, place: Place = 'localStorage'): string | null {
  try {
    return window[place].getItem(`${STORAGE_NAME}.${name}`)
  } catch {
    return null
  }
}

/** Keeps a value, or forgets it for `null`. Returns false if the browser refuses. */
export function keep(name: string, value: string | null, place: Place = 'localStorage'): boolean {
  try {
    if (value === null) window[place].removeItem(`${STORAGE_NAME}.${name}`)
    else window[place].setItem(`${STORAGE_NAME}.${name}`, value)
    return true
  } catch {
    return false
  }
}

/** Returns the values of all names that begin like this. */
export function recallAll(start: string): string[] {
  try {
    const names = Object.keys(localStorage).filter(name => name.startsWith(`${STORAGE_NAME}.${start}`))
    return names.flatMap(name => localStorage.getItem(name) ?? [])
  } catch {
    return []
  }
}
