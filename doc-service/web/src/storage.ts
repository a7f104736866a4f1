// Browser storage. A browser may reject all writes, or even deny access entirely.

import { ROOT } from './address'

/** `localStorage` persists across visits; `sessionStorage` is per tab. */
export type StorageArea = 'localStorage' | 'sessionStorage'

/**
 * The database name and the prefix for other storage keys. It separates services under different paths on one
 * host.
 */
export const STORAGE_NAME = `rustidocs${ROOT}`

/** Set while the database may contain edits. If it is not set, the document list skips checking for them. */
export const HAS_EDITS = 'edits'
export const HAS_SHEET_EDITS = 'sheet-edits'

/** Storage key for the most recently loaded comments of some documents, cached for offline use. */
export const THREADS = 'threads'

/** Storage key for the user's personal filters in recently filtered spreadsheets. */
export const FILTERS = 'filters'

/** Returns the value stored under a key, or `null`. */
export function getStored(name: string, place: StorageArea = 'localStorage'): string | null {
  try {
    return window[place].getItem(`${STORAGE_NAME}.${name}`)
  } catch {
    return null
  }
}

/** Stores a value, or removes it if `null`. Returns false on failure. */
export function setStored(name: string, value: string | null, place: StorageArea = 'localStorage'): boolean {
  try {
    if (value === null) window[place].removeItem(`${STORAGE_NAME}.${name}`)
    else window[place].setItem(`${STORAGE_NAME}.${name}`, value)
    return true
  } catch {
    return false
  }
}

/** Returns the values of all keys with this prefix. */
export function getAllStored(start: string): string[] {
  try {
    const names = Object.keys(localStorage).filter(name => name.startsWith(`${STORAGE_NAME}.${start}`))
    return names.flatMap(name => localStorage.getItem(name) ?? [])
  } catch {
    return []
  }
}
