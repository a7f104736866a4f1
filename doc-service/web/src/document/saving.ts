// Tracks save progress. The test cases in `desktop-client/src/session/saving.tsv` keep this logic in sync
// with the desktop app.
//
// While the user types, the document is fully saved for only a few tens of milliseconds between keystrokes.
// These brief intervals are ignored so that the status text does not flicker.

/** Time after the last edit before the status can change to `settled`. */
const SETTLED_AFTER_MS = 500

/** Time without a response after which saving is reported as delayed. */
const LATE_AFTER_MS = 3_000

/** Save progress. */
export type Progress = 'settled' | 'under way' | 'late'

/** Tracks the number of unsaved changes. */
export class SaveTracker {
  private unsaved = 0
  private editedMs = -Infinity
  private waitsSinceMs = Infinity

  /** Updates the number of unsaved changes. */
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

  /** Returns the delay until the next timed transition, or `null`. */
  changesInMs(nowMs: number): number | null {
    const next = this.unsaved > 0 ? this.waitsSinceMs + LATE_AFTER_MS : this.editedMs + SETTLED_AFTER_MS
    return next > nowMs && next !== Infinity ? next - nowMs : null
  }
}
