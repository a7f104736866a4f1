// Stores the user's personal filters in the browser, so that they survive a reload.

import { FILTERS, getStored, setStored } from '../../storage'
import type { SavedFilter } from '../protocol'

/** Maximum number of spreadsheets whose filters are stored. */
const DOCUMENTS_MAX = 50

function loadAll(): Map<string, SavedFilter[]> {
  try {
    return new Map(JSON.parse(getStored(FILTERS) ?? '[]'))
  } catch {
    return new Map()
  }
}

/** Returns the personal filters in a spreadsheet. */
export const loadFilters = (document: string): SavedFilter[] => loadAll().get(document) ?? []

/** Stores the filters for `loadFilters`. */
export function saveFilters(document: string, filters: SavedFilter[]): void {
  const all = loadAll()
  all.delete(document)
  if (filters.length > 0) all.set(document, filters)
  setStored(FILTERS, JSON.stringify([...all].slice(-DOCUMENTS_MAX)))
}
