// Makes comments follow text that is cut and pasted, as in `shared/editor/src/comments/cut.rs`.

import type * as Y from 'yjs'
import type { Range } from '../../comments/anchor'
import { type Anchor, characterId, positionOf, rangeAnchors, readRecord, writeRecords } from '../annotations'

const KIND = 'moved'

/** The anchors that a comment was created with. */
export interface Anchors {
  start: Anchor
  end: Anchor
}

const recordId = ({ start, end }: Anchors): string => `${characterId(start)}/${characterId(end)}`

/** Returns the range that a comment's text was last moved to, unless it has been deleted there. */
export function movedRange(text: Y.Text, anchors: Anchors): Range | undefined {
  const moved = readRecord(text.doc!, KIND, recordId(anchors)) as Partial<Anchors> | undefined
  const [from, to] = [positionOf(text, moved?.start), positionOf(text, moved?.end)]
  return from !== undefined && to !== undefined && from < to ? [from, to] : undefined
}

/** Remembers the commented text that the user has deleted last, until it is pasted. */
export class CutComments {
  /** The text without surrounding white space, which pasting may change, and each comment's range in it. */
  private cut: { text: string; comments: Array<[Anchors, Range]> } | undefined

  constructor(private readonly text: Y.Text) {}

  /** Notes a deletion. `comments` have their ranges from before it. */
  onDelete(from: number, deleted: string, comments: Array<[Anchors, Range]>): void {
    const text = deleted.trim()
    const inside = comments.filter(([, [start, end]]) => from <= start && end <= from + deleted.length)
    if (text === '' || inside.length === 0) return
    const offset = (at: number): number => Math.min(Math.max(0, at - from - deleted.indexOf(text)), text.length)
    this.cut = { text, comments: inside.map(([anchors, [start, end]]) => [anchors, [offset(start), offset(end)]]) }
  }

  /** Notes an insertion that the shared text already contains. */
  onInsert(at: number, inserted: string): void {
    if (inserted.trim() !== this.cut?.text) return
    const start = at + inserted.indexOf(this.cut.text)
    const records = this.cut.comments.map(([anchors, [from, to]]): [string, object] => [
      recordId(anchors),
      rangeAnchors(this.text, start + from, start + to),
    ])
    this.cut = undefined
    writeRecords(this.text.doc!, KIND, records)
  }
}
