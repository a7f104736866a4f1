// Finds the conflicts between this client's unsaved edits and the remote updates that arrive meanwhile.
// Nobody else can have seen an edit that is not saved yet, so the two are concurrent.

import * as Y from 'yjs'
import { writeRecords } from '../annotations'
import { findConflicts } from './collisions'
import { KIND, type StoredConflict } from './records'
import { type IdSet, type MergeSides, readWeave } from './weave'

/** Characters that one user has typed within this many keystrokes may belong to the same word. */
const WORD_CLOCKS = 16

type Update = ReturnType<typeof Y.decodeUpdate>

/** Consecutive edits of one client. */
interface IdRange {
  client: number
  clock: number
  len: number
}

/** Watches the merges of a text. Its document should keep deleted content, or some versions will be unavailable. */
export class MergeWatcher {
  /** The merge that began after the last local edit. */
  private merge: MergeSides | undefined
  /** True if updates that may conflict have arrived since the last search. */
  private isDue = false
  /** True once this merge has received everything that was missed while offline. */
  private hasCaughtUp = false
  /** The conflicts that have been stored for this merge, by id. */
  private stored = new Map<string, StoredConflict>()

  constructor(private readonly doc: Y.Doc) {}

  /** Ends the current merge. Call this after a local edit, and once all local edits are saved. */
  reset(): void {
    this.merge = undefined
    this.isDue = false
    this.hasCaughtUp = false
    this.stored.clear()
  }

  /** Examines a remote update that is about to be applied. `isLive` is false for what was missed while offline. */
  observe(update: Uint8Array, unsaved: Uint8Array[], isLive: boolean): void {
    if (unsaved.length === 0) return
    const local = unsaved.map(it => Y.decodeUpdate(it))
    const remote = Y.decodeUpdate(update)

    // A search reads the whole document, which is too slow to do for every keystroke.
    const mayConflict = !isLive || isNear(remote, local)
    if (mayConflict) {
      this.merge ??= {
        known: Y.decodeStateVector(Y.encodeStateVector(this.doc)),
        deleted: Y.createDeleteSetFromStructStore(this.doc.store),
        myInsertions: idSet(local.flatMap(insertions)),
        myDeletions: idSet(local.flatMap(deletions)),
        theirDeletions: idSet([]),
      }
    }
    if (this.merge === undefined) return
    // The service sends offline edits back to their author, and those deletions are not the other users'.
    if (!this.hasCaughtUp) this.merge.theirDeletions = Y.mergeDeleteSets([this.merge.theirDeletions, remote.ds])
    this.hasCaughtUp ||= !isLive
    this.isDue ||= mayConflict
  }

  /** Stores the conflicts that the observed updates have caused. `author` is the local user's name. */
  storeConflicts(author: string, target = this.doc): void {
    if (this.merge === undefined || !this.isDue) return
    this.isDue = false
    // `getText` would fix the type of a root that another application has written.
    const content = this.doc.share.get('content') as Y.Text | undefined
    const found = findConflicts(content === undefined ? [] : readWeave(content, this.merge), author)

    // The other user's edit can arrive one keystroke at a time.
    const changed = [...new Set([...this.stored.keys(), ...found.keys()])].filter(
      id => JSON.stringify(this.stored.get(id)) !== JSON.stringify(found.get(id)),
    )
    this.stored = found
    writeRecords(
      target,
      KIND,
      changed.map(id => [id, found.get(id) ?? null]),
    )
  }
}

/**
 * Stores the conflicts between the edits of a closed tab and a document that has been downloaded since. `copy`
 * is the state that the tab had. The document must not contain the edits yet, and must get them next.
 */
export function findLateConflicts(doc: Y.Doc, copy: Uint8Array, edits: Uint8Array, author: string): void {
  const replay = new Y.Doc({ gc: false })
  Y.applyUpdate(replay, copy)
  Y.applyUpdate(replay, edits)
  const watcher = new MergeWatcher(replay)
  const missed = Y.encodeStateAsUpdate(doc, Y.encodeStateVector(replay))
  watcher.observe(missed, [edits], false)
  Y.applyUpdate(replay, missed)
  watcher.storeConflicts(author, doc)
}

function idSet(ranges: IdRange[]): IdSet {
  const set = Y.createDeleteSet()
  for (const { client, clock, len } of ranges) {
    if (!set.clients.has(client)) set.clients.set(client, [])
    set.clients.get(client)!.push({ clock, len })
  }
  // This sorts the ranges.
  return Y.mergeDeleteSets([set])
}

const insertions = ({ structs }: Update): IdRange[] =>
  structs.filter(it => it instanceof Y.Item).map(({ id, length }) => ({ ...id, len: length }))

const deletions = ({ ds }: Update): IdRange[] =>
  [...ds.clients].flatMap(([client, ranges]) => ranges.map(it => ({ client, ...it })))

/** Returns the characters that an update deletes, and those that it inserts text next to. */
function touched(update: Update): IdRange[] {
  const neighbors = update.structs.flatMap(it => (it instanceof Y.Item ? [it.origin, it.rightOrigin] : []))
  return [...neighbors.flatMap(id => (id === null ? [] : { ...id, len: 1 })), ...deletions(update)]
}

/** True if a remote update may touch a word that a local one touches. */
function isNear(remote: Update, local: Update[]): boolean {
  const { clients } = idSet(local.flatMap(touched))
  return touched(remote).some(({ client, clock, len }) =>
    clients.get(client)?.some(it => it.clock - WORD_CLOCKS < clock + len && clock < it.clock + it.len + WORD_CLOCKS),
  )
}
