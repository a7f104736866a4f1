// The progress of saving. `desktop-client/src/session/saving.tsv` keeps it in sync with the desktop app.
//
// Between two letters of a typist, everything is saved for some hundredths of a second. The progress leaves
// out such short moments, so that the words on the screen do not flicker.

/** Time after the last edit before saving counts as settled. */
const SETTLED_AFTER_MS = 500

/** Time without an answer after which saving counts as late. */
const LATE_AFTER_MS = 3_000

/** The progress of saving. */
export type Progress = 'settled' | 'under way' | 'late'

/** Follows the number of unsaved changes. */
export class Saving {
  private unsaved = 0
  private editedMs = -Infinity
  private waitsSinceMs = Infinity

  /** Records a new number of unsaved changes. */
  record(unsaved: number, nowMs: number): void {
    if (unsaved > this.unsaved) {
      this.editedMs = nowMs
      if (this.unsaved === 0) this.waitsSinceMs = nowMs
    } else if (unsaved < this.unsaved) {
      this.waitsSinceMs = unsaved > 0 ? nowMs : Infinity
    }
    this.unsaved = unsaved
  }

  /** Returns the progress at this time. */
  progress(nowMs: number): Progress {
    if (this.unsaved > 0) return nowMs >= this.waitsSinceMs + LATE_AFTER_MS ? 'late' : 'under way'
    return nowMs >= this.editedMs + SETTLED_AFTER_MS ? 'settled' : 'under way'
  }

  /** Returns the time until the progress changes by itself, or `null`. */
  changesInMs(nowMs: number): number | null {
    const next = this.unsaved > 0 ? this.waitsSinceMs + LATE_AFTER_MS : this.editedMs + SETTLED_AFTER_MS
    return next > nowMs && next !== Infinity ? next - nowMs : null
  }
}
