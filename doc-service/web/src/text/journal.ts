// Edits of this page that are not *saved* yet, in the browser's own database. So they survive the closing of
// the tab, and are merged when the document is opened again.

import { mergeUpdates } from 'yjs'
import { keysOf, result, textEdits } from '../database'
import { randomId } from '../random'
import { HAS_EDITS, keep } from '../storage'

/** Time before an edit is written while the connection stands. Most edits are saved sooner. */
const WRITE_WAIT_MS = 300

/** Most entries before they are merged into one. */
const ENTRIES_MAX = 500

/** An edit, or several that were merged. */
interface Edit {
  /** Number of the last edit in it. */
  number: number
  update: Uint8Array
  written: boolean
}

/** Edits that an earlier page left. */
export interface Leftovers {
  update: Uint8Array
  keys: IDBValidKey[]
}

/** The unsaved edits of one page for one document. */
export class Journal {
  private edits: Edit[] = []
  private timer: ReturnType<typeof setTimeout> | undefined
  private readonly tab = randomId()

  /** `failed` is called when the browser refuses to keep edits. */
  constructor(
    private readonly document: string,
    private readonly failed: () => void,
  ) {}

  /** Adds an edit. Without a connection it is written at once. */
  add(number: number, update: Uint8Array, isOnline: boolean): void {
    this.edits.push({ number, update, written: false })
    if (this.edits.length >= ENTRIES_MAX) this.merge()
    if (!isOnline) this.write()
    else this.timer ??= setTimeout(() => this.write(), WRITE_WAIT_MS)
  }

  /** Forgets all edits up to this number. */
  saved(number: number): void {
    const done = this.edits.filter(edit => edit.number <= number)
    if (done.length === 0) return
    this.edits = this.edits.slice(done.length)
    this.forget(done.filter(edit => edit.written).map(edit => this.key(edit)))
  }

  /** Writes what is not written yet. */
  write(): void {
    clearTimeout(this.timer)
    this.timer = undefined
    const edits = this.edits.filter(edit => !edit.written)
    if (edits.length === 0) return
    edits.forEach(edit => {
      edit.written = true
    })
    keep(HAS_EDITS, 'yes')
    void textEdits.change(store => edits.forEach(edit => store.put(edit.update, this.key(edit)))).catch(this.failed)
  }

  /** Reads the edits that earlier pages left for this document. */
  async leftovers(): Promise<Leftovers | null> {
    const range = keysOf(this.document)
    try {
      const store = await textEdits.read()
      const [keys, updates] = await Promise.all([result(store.getAllKeys(range)), result(store.getAll(range))])
      return updates.length === 0 ? null : { keys, update: mergeUpdates(updates as Uint8Array[]) }
    } catch {
      this.failed()
      return null
    }
  }

  /** Removes entries. */
  forget(keys: IDBValidKey[]): void {
    if (keys.length === 0) return
    // An entry that stays is merged again later, which changes nothing.
    void textEdits.change(store => keys.forEach(key => store.delete(key))).catch(() => {})
  }

  private merge(): void {
    const written = this.edits.filter(edit => edit.written).map(edit => this.key(edit))
    const update = mergeUpdates(this.edits.map(edit => edit.update))
    this.edits = [{ number: this.edits.at(-1)!.number, update, written: false }]
    this.write()
    this.forget(written)
  }

  private readonly key = (edit: Edit): IDBValidKey => [this.document, this.tab, edit.number]
}
