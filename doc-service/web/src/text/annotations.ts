// Records that the editors store with a text: its conflicts, and where commented text has moved. The format
// is described in `shared/document/src/text/annotations.rs`. Any writer can change them.

import * as Y from 'yjs'

/** The root type that holds the records. */
export const ANNOTATIONS = 'rustidocs.annotations'

/** The maximum size of a record, in bytes. */
export const RECORD_BYTES_MAX = 64 * 1024

/** A Yjs relative position, as JSON. */
export type Anchor = { item?: { client: number; clock: number } | null; assoc?: number }

/** Returns the ids of all records of one kind, in order. */
export function recordIds(doc: Y.Doc, kind: string): string[] {
  const keys = [...doc.getMap(ANNOTATIONS).keys()].filter(key => key.startsWith(`${kind}/`))
  return keys.map(key => key.slice(kind.length + 1)).sort()
}

/** Returns a record's JSON value, which may have any shape. */
export function readRecord(doc: Y.Doc, kind: string, id: string): unknown {
  const json = doc.getMap(ANNOTATIONS).get(`${kind}/${id}`)
  try {
    return typeof json === 'string' && json.length <= RECORD_BYTES_MAX ? JSON.parse(json) : undefined
  } catch {
    return undefined
  }
}

/** Stores records, or removes those that are `null`. */
export function writeRecords(doc: Y.Doc, kind: string, records: Array<[string, object | null]>): void {
  if (records.length === 0) return
  const map = doc.getMap(ANNOTATIONS)
  doc.transact(() => {
    for (const [id, record] of records) {
      if (record === null) map.delete(`${kind}/${id}`)
      else map.set(`${kind}/${id}`, JSON.stringify(record))
    }
  }, ANNOTATIONS)
}

/** Returns anchors that stay with the first and the last character of a range. */
export function rangeAnchors(text: Y.Text, from: number, to: number): { start: Anchor; end: Anchor } {
  const anchor = (at: number, side: number): Anchor =>
    Y.relativePositionToJSON(Y.createRelativePositionFromTypeIndex(text, at, side))
  return { start: anchor(from, 0), end: anchor(to, -1) }
}

/** Returns an anchor's position, unless its character is not in this text or has not been received yet. */
export function positionOf(text: Y.Text, anchor: Anchor | undefined): number | undefined {
  // Without an item, Yjs would create a root type with an untrusted name.
  const { client, clock } = anchor?.item ?? {}
  if (!Number.isInteger(client) || !Number.isInteger(clock) || clock! < 0) return undefined
  const relative = Y.createRelativePositionFromJSON({ item: { client, clock }, assoc: anchor!.assoc })
  const place = Y.createAbsolutePositionFromRelativePosition(relative, text.doc!)
  return place?.type === text ? place.index : undefined
}

/** Identifies the character that an anchor is attached to. */
export const characterId = ({ item }: Anchor): string => (item ? `${item.client}-${item.clock}` : 'end')
