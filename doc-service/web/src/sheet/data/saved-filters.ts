// Stores the user's personal filters in the browser, so that they survive a reload.

import { FILTERS, getStored, setStored } from '../../storage'
import type { Command } from '../protocol'

/** Maximum number of spreadsheets whose filters are stored. */
const DOCUMENTS_MAX = 50

function loadAll(): Map<string, Command[]> {
  try {
    return new Map(JSON.parse(getStored(FILTERS) ?? '[]'))
  } catch {
    return new Map()
  }
}

/** Returns the commands that restore the filters in a spreadsheet. */
export const loadFilters = (document: string): Command[] => loadAll().get(document) ?? []

/** Stores the commands for `loadFilters`. */
export function saveFilters(document: string, filters: Command[]): void {
  const all = loadAll()
  all.delete(document)
  if (filters.length > 0) all.set(document, filters)
  setStored(FILTERS, JSON.stringify([...all].slice(-DOCUMENTS_MAX)))
}
