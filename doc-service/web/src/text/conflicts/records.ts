// Conflicts: places where a merge has produced text that nobody wrote. This directory mirrors
// `shared/document/src/text/conflicts`, and both are tested against `cases.tsv` there.

import type * as Y from 'yjs'
import type { TextConflictKind } from '../../generated/http'
import {
  type Anchor,
  characterId,
  positionOf,
  RECORD_BYTES_MAX,
  rangeAnchors,
  readRecord,
  recordIds,
  writeRecords,
} from '../annotations'

export const KIND = 'conflict'

/** The maximum number of conflicts that are listed, and that one merge can add. */
export const CONFLICTS_MAX = 100

/** The maximum number of places in a conflict. */
const PLACES_MAX = 200

/** The maximum length of the words that describe a version, in characters. */
const VALUE_CHARS_MAX = 500

const KINDS: TextConflictKind[] = ['replaced', 'deleted', 'moved', 'duplicated']

/** A place's text in each of the two versions, or `null` if it is unknown. */
export type Versions = Array<string | null>

export interface StoredPlace {
  start: Anchor
  end: Anchor
  /** The text that the merge produced. */
  text: string
  versions: Versions
}

export interface StoredConflict {
  kind: TextConflictKind
  places: StoredPlace[]
  /** The words that describe each version, and their authors. */
  values: string[]
  authors: string[]
}

/** Characters of the text, in UTF-16 code units, with both versions of them. */
export interface Place {
  from: number
  to: number
  versions: Versions
}

/** A conflict that is about to be stored. Its places are in order. */
export interface NewConflict {
  kind: TextConflictKind
  places: Place[]
  values: string[]
}

/** An unresolved conflict. */
export interface TextConflict extends NewConflict {
  id: string
  authors: string[]
}

/** Returns a range of the text. */
type Slice = (from: number, to: number) => string

/** Lists the first unresolved conflicts, in the order of the text. */
export function listConflicts(text: Y.Text, slice: Slice): TextConflict[] {
  const ids = recordIds(text.doc!, KIND).slice(0, 10 * CONFLICTS_MAX)
  const conflicts = ids.flatMap(id => openConflict(text, slice, id) ?? [])
  return conflicts.sort((one, other) => one.places[0]!.from - other.places[0]!.from).slice(0, CONFLICTS_MAX)
}

export function addConflicts(text: Y.Text, slice: Slice, conflicts: NewConflict[]): void {
  const records = conflicts.slice(0, CONFLICTS_MAX).flatMap(({ kind, places, values }) => {
    const stored = withinLimits({
      kind,
      places: places.map(({ from, to, versions }) => ({ ...rangeAnchors(text, from, to), text: slice(from, to), versions })),
      values,
      authors: ['', ''],
    })
    // Editors that find the same conflict choose the same id.
    return stored === undefined ? [] : [[characterId(stored.places[0]!.start), stored] as [string, object]]
  })
  writeRecords(text.doc!, KIND, records)
}

/** Removes the conflicts whose text has been edited, because they contain deleted text, and a dismissed one. */
export function removeConflicts(text: Y.Text, slice: Slice, dismissed?: string): void {
  const isEdited = (id: string): boolean => {
    const anchors = readConflict(text.doc!, id)?.places.flatMap(({ start, end }) => [start, end]) ?? []
    return anchors.every(anchor => positionOf(text, anchor) !== undefined) && openConflict(text, slice, id) === undefined
  }
  const ids = recordIds(text.doc!, KIND).filter(id => id === dismissed || isEdited(id))
  writeRecords(
    text.doc!,
    KIND,
    ids.map(id => [id, null]),
  )
}

/** Drops the versions of a conflict that is too large to store. Returns `undefined` if that is not enough. */
export function withinLimits(conflict: StoredConflict): StoredConflict | undefined {
  const whole = { ...conflict, values: conflict.values.map(value => truncate(value.trim())) }
  const reduced = { ...whole, places: [{ ...whole.places[0]!, versions: [null, null] }] }
  return [whole, reduced].find(
    it => it.places.length <= PLACES_MAX && new TextEncoder().encode(JSON.stringify(it)).length <= RECORD_BYTES_MAX,
  )
}

/** Returns a conflict, unless any of its places has been edited. */
function openConflict(text: Y.Text, slice: Slice, id: string): TextConflict | undefined {
  const stored = readConflict(text.doc!, id)
  if (stored === undefined) return undefined
  const places: Place[] = []
  for (const place of stored.places) {
    const from = positionOf(text, place.start)
    const to = place.text === '' ? from : positionOf(text, place.end)
    if (from === undefined || to !== from + place.text.length) return undefined
    if (from < (places.at(-1)?.to ?? 0) || slice(from, to) !== place.text) return undefined
    places.push({ from, to, versions: place.versions })
  }
  return { id, kind: stored.kind, places, values: stored.values.map(truncate), authors: stored.authors.map(truncate) }
}

/** Returns `undefined` for a malformed record. */
function readConflict(doc: Y.Doc, id: string): StoredConflict | undefined {
  const conflict = readRecord(doc, KIND, id) as StoredConflict | undefined
  const isText = (value: unknown): boolean => typeof value === 'string'
  const isPair = (pair: unknown, isValid = isText): boolean => Array.isArray(pair) && pair.length === 2 && pair.every(isValid)
  const isPlace = (place?: StoredPlace): boolean =>
    isText(place?.text) && isPair(place?.versions, it => it === null || isText(it))
  if (!conflict || !KINDS.includes(conflict.kind) || !Array.isArray(conflict.places)) return undefined
  const { places, values, authors } = conflict
  const hasPlaces = places.length > 0 && places.length <= PLACES_MAX && places.every(isPlace)
  return hasPlaces && isPair(values) && isPair(authors) ? conflict : undefined
}

function truncate(text: string): string {
  const characters = [...text]
  return characters.length > VALUE_CHARS_MAX ? `${characters.slice(0, VALUE_CHARS_MAX).join('')}…` : text
}
