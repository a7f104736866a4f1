// Commands of a sheet that are not *saved* yet, in the browser's own database. So they survive the closing of
// the tab.
//
// Unlike an edit of a text, a command must not be carried out twice: it would overwrite what others wrote since.
// So a tab marks an entry as sent before it sends it, and only one tab can. Whoever finds a marked entry later
// shows it to the person in words.

import type { DocumentInfo } from '../../api'
import { keysOf, result, sheetEdits } from '../../database'
import { messages } from '../../messages'
import { randomId } from '../../random'
import { HAS_SHEET_EDITS, keep } from '../../storage'
import { h } from '../../ui/dom'
import type { Command } from './requests'

/** A command, and what is needed to deliver it later. */
export interface Entry {
  /** The document, the time, the tab and a number. So entries are read in the order in which they were made. */
  key: [string, number, string, number]
  command: Command
  /** The command as the person saw it, such as `Sheet1!B2: 5`. */
  words: string
  title: string
  /** Tells the document from a later one with the same id. */
  created: number
  /** Set if the command names a cell by its position. It means that cell only in this layout. */
  layout?: number
  /** True if the service may have it. */
  isSent: boolean
}

/** The entries of one document, and the banner about those that did not arrive for certain. */
export class Journal {
  readonly banner = h('div', { class: 'banner missing', role: 'alert', hidden: true })
  /** False after the browser has refused to keep an entry. */
  isKept = true
  private readonly list = h('ul', { tabindex: 0 })
  private readonly tab = randomId()
  private made = 0
  /** For each entry that went to the database: true if that has taken it. */
  private readonly written = new WeakMap<Entry, Promise<boolean>>()
  private shown: Entry[] = []

  /** `failed` is called when the browser refuses to keep an entry. */
  constructor(
    private readonly document: Pick<DocumentInfo, 'id' | 'title' | 'created'>,
    private readonly failed: () => void = () => {},
  ) {
    const close = (): void => {
      this.forget(this.shown.splice(0))
      this.list.replaceChildren()
      this.banner.hidden = true
    }
    this.banner.append(
      h('div', {}, messages.kept.check, this.list),
      h('button', { type: 'button', onclick: close }, messages.close),
    )
  }

  /** Makes an entry. It is not written yet. */
  entry(command: Command, words: string, layout?: number): Entry {
    const { id, title, created } = this.document
    return { key: [id, Date.now(), this.tab, ++this.made], command, words, title, created, layout, isSent: false }
  }

  /** Returns true if an entry went to the database. */
  has(entry: Entry): boolean {
    return this.written.has(entry)
  }

  /** Writes those of these entries that are not written yet. */
  write(entries: Entry[]): void {
    const fresh = entries.filter(entry => !this.has(entry))
    if (fresh.length === 0) return
    keep(HAS_SHEET_EDITS, 'yes')
    const done = sheetEdits
      .change(store => fresh.forEach(entry => store.put(entry, entry.key)))
      .then(
        () => true,
        () => {
          this.isKept = false
          this.failed()
          return false
        },
      )
    fresh.forEach(entry => this.written.set(entry, done))
  }

  /** Reads the entries of other tabs. Returns those that can be delivered, and shows the rest. */
  async leftovers(): Promise<Entry[]> {
    const entries = (await entriesOf(this.document.id)).filter(({ key }) => key[2] !== this.tab)
    return entries.filter(entry => {
      this.written.set(entry, Promise.resolve(true))
      if (entry.created !== this.document.created) this.show(entry, messages.kept.notDelivered)
      else if (entry.isSent) this.show(entry, messages.kept.unknown)
      else return true
      return false
    })
  }

  /** Marks entries as sent. Those that another tab has taken meanwhile stay as they are. */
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

  /** Shows an entry with a reason. It stays in the database until the person closes the banner. */
  show(entry: Entry, why: string): void {
    if (this.shown.includes(entry)) return
    this.shown.push(entry)
    this.list.append(h('li', {}, h('strong', {}, entry.words), ` – ${why}`))
    this.banner.hidden = false
  }

  /** Removes entries that are saved. */
  forget(entries: Entry[]): void {
    const keys = entries.filter(entry => this.has(entry) && !this.shown.includes(entry)).map(({ key }) => key)
    // An entry that stays is marked as sent, so it is only shown.
    if (keys.length > 0) void sheetEdits.change(store => keys.forEach(key => store.delete(key))).catch(() => {})
  }
}

async function entriesOf(document: string): Promise<Entry[]> {
  try {
    return (await result((await sheetEdits.read()).getAll(keysOf(document)))) as Entry[]
  } catch {
    return []
  }
}

/** Returns the title that a document with entries had. */
export const titleOf = async (document: string): Promise<string> => (await entriesOf(document)).at(-1)?.title ?? document

/** Shows the entries of a document that does not open any more. */
export async function showUndeliverable(main: HTMLElement, id: string): Promise<void> {
  const journal = new Journal({ id, title: id, created: Number.NaN })
  await journal.leftovers()
  main.prepend(journal.banner)
}
