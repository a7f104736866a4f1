// The undo history of a shared text, as in `shared/document/src/undo.rs`.

import * as Y from 'yjs'

type Step = Y.UndoManager['undoStack'][number]

/**
 * Undoing a deletion inserts a copy of the text. To undo the earlier insertion too, Yjs looks up that copy,
 * but removes only its first part if it has been split since. This class gives it the ids of all parts.
 */
export class TextUndoManager extends Y.UndoManager {
  override undo(): Step | null {
    for (const step of this.undoStack) this.followCopies(step)
    return super.undo()
  }

  override redo(): Step | null {
    for (const step of this.redoStack) this.followCopies(step)
    return super.redo()
  }

  /** Replaces the characters that a step has inserted with their latest copies. */
  private followCopies(step: Step): void {
    const pending = [...step.insertions.clients].flatMap(([client, ranges]) => ranges.map(range => ({ client, ...range })))
    const latest = Y.createDeleteSet()
    for (const { client, clock, len } of pending) {
      const item = Y.getItem(this.doc.store, Y.createID(client, clock))
      const offset = clock - item.id.clock
      const covered = Math.min(len, item.length - offset)
      if (covered < len) pending.push({ client, clock: clock + covered, len: len - covered })

      if (item.redone) {
        pending.push({ client: item.redone.client, clock: item.redone.clock + offset, len: covered })
      } else {
        const ranges = latest.clients.get(client) ?? []
        ranges.push({ clock, len: covered })
        latest.clients.set(client, ranges)
      }
    }
    // This sorts the ranges.
    step.insertions = Y.mergeDeleteSets([latest])
  }
}
