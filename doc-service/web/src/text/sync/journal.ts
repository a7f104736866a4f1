// Stores local edits that are not yet *saved* in IndexedDB. They survive closing the tab and are merged when
// the document is reopened.

import { mergeUpdates } from 'yjs'
import { keysOf, result, textEdits } from '../../database'
import { randomId } from '../../random'
import { HAS_EDITS, setStored } from '../../storage'

/** Delay before journaling an edit while online. Most edits are saved sooner. */
const WRITE_WAIT_MS = 300

/** Maximum number of entries before they are merged into one. */
const ENTRIES_MAX = 500

/** An edit, or several that were merged. */
interface Edit {
  /** Sequence number of the last edit in this entry. */
  number: number
  update: Uint8Array
  written: boolean
}

/** Unsaved edits recovered from a previous browser tab. */
export interface OrphanedEdits {
  update: Uint8Array
  keys: IDBValidKey[]
}

/** One tab's unsaved edits to a document. */
export class Journal {
  private edits: Edit[] = []
  private timer: ReturnType<typeof setTimeout> | undefined
  private readonly tab = randomId()

  /** `failed` is called when the browser fails to store edits. */
  constructor(
    private readonly document: string,
    private readonly onError: () => void,
  ) {}

  /** Adds an edit. Writes it immediately if offline. */
  add(number: number, update: Uint8Array, isOnline: boolean): void {
    this.edits.push({ number, update, written: false })
    if (this.edits.length >= ENTRIES_MAX) this.merge()
    if (!isOnline) this.write()
    else this.timer ??= setTimeout(() => this.write(), WRITE_WAIT_MS)
  }

  /** The updates that are not saved yet. */
  get updates(): Uint8Array[] {
    return this.edits.map(edit => edit.update)
  }

  /** Discards all edits up to this number. */
  markSaved(number: number): void {
    const done = this.edits.filter(edit => edit.number <= number)
    if (done.length === 0) return
    this.edits = this.edits.slice(done.length)
    this.discard(done.filter(edit => edit.written).map(edit => this.key(edit)))
  }

  /** Flushes unwritten edits. */
  write(): void {
    clearTimeout(this.timer)
    this.timer = undefined
    const edits = this.edits.filter(edit => !edit.written)
    if (edits.length === 0) return
    edits.forEach(edit => {
      edit.written = true
    })
    setStored(HAS_EDITS, 'yes')
    void textEdits.change(store => edits.forEach(edit => store.put(edit.update, this.key(edit)))).catch(this.onError)
  }

  /** Reads this document's unsaved edits from previous browser tabs. */
  async orphanedEdits(): Promise<OrphanedEdits | null> {
    const range = keysOf(this.document)
    try {
      const store = await textEdits.read()
      const [keys, updates] = await Promise.all([result(store.getAllKeys(range)), result(store.getAll(range))])
      return updates.length === 0 ? null : { keys, update: mergeUpdates(updates as Uint8Array[]) }
    } catch {
      this.onError()
      return null
    }
  }

  /** Removes entries. */
  discard(keys: IDBValidKey[]): void {
    if (keys.length === 0) return
    // A leftover entry is merged again later, which is harmless.
    void textEdits.change(store => keys.forEach(key => store.delete(key))).catch(() => {})
  }

  private merge(): void {
    const written = this.edits.filter(edit => edit.written).map(edit => this.key(edit))
    const update = mergeUpdates(this.edits.map(edit => edit.update))
    this.edits = [{ number: this.edits.at(-1)!.number, update, written: false }]
    this.write()
    this.discard(written)
  }

  private readonly key = (edit: Edit): IDBValidKey => [this.document, this.tab, edit.number]
}
