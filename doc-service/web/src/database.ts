// Browser databases for unsaved edits: one for text documents, one for spreadsheets.

import { HAS_EDITS, HAS_SHEET_EDITS, STORAGE_NAME, setStored } from './storage'

const STORE = 'edits'

/** Timeout for opening a database. */
const OPEN_MS_MAX = 5_000

/** A database with one store. Its keys start with a document id. */
class Database {
  private opened: Promise<IDBDatabase> | undefined

  constructor(private readonly name: string) {}

  /** Returns the store for reading. */
  async read(): Promise<IDBObjectStore> {
    return (await this.open()).transaction(STORE).objectStore(STORE)
  }

  /** Updates the store in one transaction, isolated from other tabs, and waits for the commit. */
  async change(edit: (store: IDBObjectStore) => void): Promise<void> {
    const transaction = (await this.open()).transaction(STORE, 'readwrite')
    const done = new Promise<void>((resolve, reject) => {
      transaction.oncomplete = () => resolve()
      transaction.onabort = () => reject(transaction.error)
    })
    edit(transaction.objectStore(STORE))
    await done
  }

  /** Returns the documents that have edits. */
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

/** Returns a document's key range. */
export const keysOf = (document: string): IDBKeyRange => IDBKeyRange.bound([document], [document, []])

/** Waits for a request's result. */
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

/** Removes all edits, so that they are not sent on behalf of this browser's next user. */
export async function deleteEdits(): Promise<void> {
  // If the browser denies access to storage, there is nothing to delete.
  await Promise.allSettled([textEdits, sheetEdits].map(async edits => await edits.change(store => store.clear())))
  for (const name of [HAS_EDITS, HAS_SHEET_EDITS]) setStored(name, null)
}
