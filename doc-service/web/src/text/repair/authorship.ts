// Determines which client inserted a character, and which edits that client had received at the time, as in
// `shared/document/src/text/authorship.rs`.

import * as Y from 'yjs'

/** Maximum number of deleted edits to skip when searching for the start of an insertion. */
const DELETED_MAX = 16

/** Queries about a shared text. Each takes time linear in the number of edits. */
export class Authorship {
  constructor(private readonly text: Y.Text) {}

  /** Returns the client that inserted the character at `at`. */
  author(at: number): number | undefined {
    return this.idAt(at)?.client
  }

  isOwn(at: number): boolean {
    return this.author(at) === this.text.doc!.clientID
  }

  /**
   * Given the character at `at`, returns the position of the next character inserted by the same client,
   * unless it has been deleted.
   */
  insertedNext(at: number): number | undefined {
    const id = this.idAt(at)
    const next = id && Y.createID(id.client, id.clock + 1)
    const position = this.position(next, 0)
    return position !== undefined && Y.compareIDs(this.idAt(position), next) ? position : undefined
  }

  /**
   * If the characters on both sides of `at` were inserted concurrently, returns the intended position of the
   * right-hand one.
   */
  collision(at: number): number | undefined {
    const [left, right] = [this.idAt(at - 1), this.idAt(at)]
    if (left === null || right === null || left.client === right.client) return undefined
    const start = this.neighbour(right, -1, at) ?? 0
    return start < at && at < (this.neighbour(left, 0, at) ?? Infinity) ? start : undefined
  }

  /** True if the character at `at` was inserted after one that has been deleted. */
  followsDeleted(at: number): boolean {
    const [id, { store }] = [this.idAt(at), this.text.doc!]
    const item = id && Y.getItem(store, id)
    return !!item?.origin && item.id.clock === id?.clock && Y.getItem(store, item.origin).deleted
  }

  /**
   * For a character adjacent to `at`, returns the position of its original neighbor at the time of insertion.
   * Skips deleted characters by the same author.
   */
  private neighbour(id: Y.ID, side: -1 | 0, at: number, skipped = 0): number | undefined {
    const item = Y.getItem(this.text.doc!.store, id)
    const origin = side < 0 ? item.origin : item.rightOrigin
    const position = this.position(origin, side)
    const isOwn = position === at && origin?.client === id.client && skipped < DELETED_MAX
    return isOwn ? this.neighbour(origin, side, at, skipped + 1) : position
  }

  private idAt(at: number): Y.ID | null {
    return at < 0 ? null : Y.createRelativePositionFromTypeIndex(this.text, at).item
  }

  private position(id: Y.ID | null, side: number): number | undefined {
    const relative = id && new Y.RelativePosition(null, null, id, side)
    return relative ? Y.createAbsolutePositionFromRelativePosition(relative, this.text.doc!, false)?.index : undefined
  }
}
