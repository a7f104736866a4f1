// Stores spreadsheet commands that are not yet *saved* in IndexedDB, so that they survive closing the tab.
//
// Unlike a text edit, a command must not run twice, or it would overwrite later edits by others. A tab
// therefore marks an entry as sent before sending it, and only one tab can do so. A tab that later finds a
// marked entry just shows it to the user.

import type { DocumentInfo } from '../../api'
import { keysOf, result, sheetEdits } from '../../database'
import { messages } from '../../messages'
import { randomId } from '../../random'
import { HAS_SHEET_EDITS, setStored } from '../../storage'
import { h } from '../../ui/dom'
import { type Command, upgradeCommand } from './requests'

/** A command and the data needed to deliver it later. */
export interface Entry {
  /** Document, time, tab and sequence number, so that entries are read in creation order. */
  key: [string, number, string, number]
  command: Command
  /** The command as the user saw it, such as `Sheet1!B2: 5`. The name is part of the stored format. */
  words: string
  title: string
  /** Distinguishes the document from a later one with the same id. */
  created: number
  /** Set if the command refers to a cell by position, which is valid only in this layout. */
  layout?: number
  /** True if the service may have received it. */
  isSent: boolean
}

/** A document's journal entries, with a banner that lists commands that may not have reached the service. */
export class Journal {
  readonly banner = h('div', { class: 'banner missing', role: 'alert', hidden: true })
  /** False once the browser has failed to store an entry. */
  isKept = true
  private readonly list = h('ul', { tabindex: 0 })
  private readonly tab = randomId()
  private made = 0
  /** Whether each attempted database write succeeded. */
  private readonly written = new WeakMap<Entry, Promise<boolean>>()
  private shown: Entry[] = []

  /** `failed` is called when the browser fails to store an entry. */
  constructor(
    private readonly document: Pick<DocumentInfo, 'id' | 'title' | 'created'>,
    private readonly onError: () => void = () => {},
  ) {
    const close = (): void => {
      this.discard(this.shown.splice(0))
      this.list.replaceChildren()
      this.banner.hidden = true
    }
    this.banner.append(
      h('div', {}, messages.kept.check, this.list),
      h('button', { type: 'button', onclick: close }, messages.close),
    )
  }

  /** Creates an entry without writing it. */
  entry(command: Command, description: string, layout?: number): Entry {
    const { id, title } = this.document
    const created = Date.parse(this.document.created)
    return { key: [id, Date.now(), this.tab, ++this.made], command, words: description, title, created, layout, isSent: false }
  }

  /** Returns true if an entry was submitted to the database. */
  has(entry: Entry): boolean {
    return this.written.has(entry)
  }

  /** Writes the given entries, skipping any that have already been written. */
  write(entries: Entry[]): void {
    const fresh = entries.filter(entry => !this.has(entry))
    if (fresh.length === 0) return
    setStored(HAS_SHEET_EDITS, 'yes')
    const done = sheetEdits
      .change(store => fresh.forEach(entry => store.put(entry, entry.key)))
      .then(
        () => true,
        () => {
          this.isKept = false
          this.onError()
          return false
        },
      )
    fresh.forEach(entry => this.written.set(entry, done))
  }

  /** Reads other tabs' entries. Returns the deliverable ones and shows the rest. */
  async orphanedEdits(): Promise<Entry[]> {
    const entries = (await entriesOf(this.document.id)).filter(({ key }) => key[2] !== this.tab)
    return entries.filter(entry => {
      this.written.set(entry, Promise.resolve(true))
      if (entry.created !== Date.parse(this.document.created)) this.show(entry, messages.kept.notDelivered)
      else if (entry.isSent) this.show(entry, messages.kept.unknown)
      else return true
      return false
    })
  }

  /** Marks entries as sent, skipping any that another tab has claimed. */
  async claim(entries: Entry[]): Promise<void> {
    const areWritten = await Promise.all(entries.map(async entry => await this.written.get(entry)))
    const shared = entries.filter((_, at) => areWritten[at] === true)
    const won = entries.filter((_, at) => areWritten[at] !== true)
    const mark = (store: IDBObjectStore, entry: Entry): void => {
      const request = store.get(entry.key)
      request.onsuccess = () => {
        if ((request.result as Entry | undefined)?.isSent !== false) return
        store.put({ ...entry, isSent: true }, entry.key)
        won.push(entry)
      }
    }
    const unshared = won.length
    if (shared.length > 0) {
      await sheetEdits
        .change(store => shared.forEach(entry => mark(store, entry)))
        .catch(() => {
          won.length = unshared
          shared.forEach(entry => this.show(entry, messages.kept.notDelivered))
        })
    }
    for (const entry of won) entry.isSent = true
  }

  /** Shows an entry with a reason. It stays in the database until the user dismisses the banner. */
  show(entry: Entry, why: string): void {
    if (this.shown.includes(entry)) return
    this.shown.push(entry)
    this.list.append(h('li', {}, h('strong', {}, entry.words), ` – ${why}`))
    this.banner.hidden = false
  }

  /** Removes saved entries. */
  discard(entries: Entry[]): void {
    const keys = entries.filter(entry => this.has(entry) && !this.shown.includes(entry)).map(({ key }) => key)
    // Any leftover entry is marked as sent, so it will only be shown.
    if (keys.length > 0) void sheetEdits.change(store => keys.forEach(key => store.delete(key))).catch(() => {})
  }
}

async function entriesOf(document: string): Promise<Entry[]> {
  try {
    const entries = (await result((await sheetEdits.read()).getAll(keysOf(document)))) as Entry[]
    return entries.map(entry => ({ ...entry, command: upgradeCommand(entry.command) }))
  } catch {
    return []
  }
}

/** Returns the title of a document, as recorded in its journal entries. */
export const titleOf = async (document: string): Promise<string> => (await entriesOf(document)).at(-1)?.title ?? document

/** Shows the entries of a document that can no longer be opened. */
export async function showUndeliverable(main: HTMLElement, id: string): Promise<void> {
  const journal = new Journal({ id, title: id, created: '' })
  await journal.orphanedEdits()
  main.prepend(journal.banner)
}
