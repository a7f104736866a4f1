// The browser's databases for edits that are not saved yet: one for texts, one for sheets.

import { HAS_EDITS, HAS_SHEET_EDITS, keep, STORAGE_NAME } from './storage'

const STORE = 'edits'

/** Longest wait until a database is open. */
const OPEN_MS_MAX = 5_000

/** A database with one store. Its keys begin with the id of a document. */
class Database {
  private opened: Promise<IDBDatabase> | undefined

  constructor(private readonly name: string) {}

  /** Returns the store for reading. */
  async read(): Promise<IDBObjectStore> {
    return (await this.open()).transaction(STORE).objectStore(STORE)
  }

  /** Changes the store in one transaction, and waits until the browser has it. No other tab comes between. */
  async change(edit: (store: IDBObjectStore) => void): Promise<void> {
    const transaction = (await this.open()).transaction(STORE, 'readwrite')
    const done = new Promise<void>((resolve, reject) => {
      transaction.oncomplete = () => resolve()
      transaction.onabort = () => reject(transaction.error)
    })
    edit(transaction.objectStore(STORE))
    await done
  }

  /** Returns the documents for which there are edits. */
  async documents(): Promise<string[]> {
    const keys = await result((await this.read()).getAllKeys())
    return [...new Set(keys.map(key => (key as string[])[0]!))]
  }

  private open(): Promise<IDBDatabase> {
    this.opened ??= new Promise((resolve, reject) => {
      const request = indexedDB.open(this.name, 1)
      request.onupgradeneeded = () => request.result.createObjectStore(STORE)
      request.onsuccess = () => resolve(request.result)
      request.onerror = () => reject(request.error)
      setTimeout(reject, OPEN_MS_MAX)
    })
    return this.opened
  }
}

export const textEdits = new Database(STORAGE_NAME)
export const sheetEdits = new Database(`${STORAGE_NAME}.sheets`)

/** Returns the range of all keys of a document. */
export const keysOf = (document: string): IDBKeyRange => IDBKeyRange.bound([document], [document, []])

/** Waits for the answer to a request. */
export const result = <T>(request: IDBRequest<T>): Promise<T> =>
  new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result)
    request.onerror = () => reject(request.error)
  })

/** Returns true if there are unsaved edits. */
export async function hasEdits(): Promise<boolean> {
  const documents = await Promise.all([textEdits, sheetEdits].map(async edits => await edits.documents().catch(() => [])))
  return documents.flat().length > 0
}

/** Removes all edits, so that they are not sent in the name of the next person at this browser. */
export async function forgetEdits(): Promise<void> {
  // A browser that refuses has kept none.
  await Promise.allSettled([textEdits, sheetEdits].map(async edits => await edits.change(store => store.clear())))
  for (const name of [HAS_EDITS, HAS_SHEET_EDITS]) keep(name, null)
}
