// The weave of a merge: every character that either user has, in the order of the merged text.

import * as Y from 'yjs'

export type IdSet = ReturnType<typeof Y.createDeleteSet>

/** The local user, or the other users. */
export type Side = 0 | 1
export const MINE = 0
export const THEIRS = 1

/** The edits on both sides of a merge. */
export interface MergeSides {
  /** The insertions and deletions that the local user had before the merge. */
  known: Map<number, number>
  deleted: IdSet
  myInsertions: IdSet
  myDeletions: IdSet
  /** After a reconnect, this includes all earlier deletions. */
  theirDeletions: IdSet
}

/** A character of the weave. */
export interface Character {
  id: Y.ID
  /** `null` if the character was deleted and then discarded. */
  value: string | null
  /** True if both users had the character before their edits. */
  isBase: boolean
  /** Whether each side has the character after its edits. */
  isIn: [boolean, boolean]
}

export const isUnchanged = ({ isBase, isIn }: Character): boolean => isBase && isIn[MINE] && isIn[THEIRS]
export const isInsertedBy = ({ isBase, isIn }: Character, side: Side): boolean => !isBase && isIn[side]
export const isDeletedBy = ({ isBase, isIn }: Character, side: Side): boolean => isBase && !isIn[side]

/** Reads the weave from a merged text. It is empty unless the text is plain. */
export function readWeave(text: Y.Text, sides: MergeSides): Character[] {
  const weave: Character[] = []
  for (let item = text._start; item !== null; item = item.right) {
    const { content, deleted } = item
    if (!(content instanceof Y.ContentString || content instanceof Y.ContentDeleted)) return []
    let { clock } = item.id
    for (const value of content instanceof Y.ContentString ? content.str : Array<null>(item.length).fill(null)) {
      const character = classify(sides, Y.createID(item.id.client, clock), value, deleted)
      if (character !== undefined) weave.push(character)
      clock += value?.length ?? 1
    }
  }
  return weave
}

/** Returns `undefined` for a character that is in no version. */
function classify(sides: MergeSides, id: Y.ID, value: string | null, isDeleted: boolean): Character | undefined {
  const character = (isBase: boolean, isIn: [boolean, boolean]): Character => ({ id, value, isBase, isIn })
  if (id.clock >= (sides.known.get(id.client) ?? 0)) return isDeleted ? undefined : character(false, [false, true])

  const isMine = Y.isDeleted(sides.myInsertions, id)
  if (Y.isDeleted(sides.deleted, id)) {
    const wasBase = Y.isDeleted(sides.myDeletions, id) && !isMine
    return wasBase ? character(true, [false, !Y.isDeleted(sides.theirDeletions, id)]) : undefined
  }
  // A user who has deleted a local insertion has seen it after all.
  return isMine && !isDeleted ? character(false, [true, false]) : character(true, [true, !isDeleted])
}
