// Comment commands that the service has not saved yet. Each command is queued in browser storage under its
// own key. The command id ensures that the service runs it only once, even if two tabs send it.

import { documentPath } from '../address'
import { isUnavailable, type RequestError, request } from '../api'
import type { Thread, ThreadUpdate } from '../generated/http'
import { randomId } from '../random'
import { getAllStored, getStored, setStored } from '../storage'
import type { Action } from './thread'

/** Maximum pending commands per document. */
const UNSENT_MAX = 500

const STORE = 'comment.'

export interface UnsentAction {
  document: string
  command: Action & { id: string; name: string }
  /** The service's rejection reason. A rejected command is kept until the user acts on it. */
  refusal?: string
}

/** Commands the browser could not store, by id. Lost when the tab closes. */
export const onlyInTab = new Map<string, UnsentAction>()

/** Storage key for the secret that lets a guest edit and delete their own comments. */
const GUEST_KEY = 'guest-key'

/** The key for this tab, in case the browser cannot store it. */
const newKey = `${randomId()}-${randomId()}`

export function guestKey(): string {
  const key = getStored(GUEST_KEY) ?? newKey
  setStored(GUEST_KEY, key)
  return key
}

export const commentsPath = (document: string): string => `${documentPath(document)}/comments`

export const threadOf = ({ command }: UnsentAction): string => (command.do === 'add' ? command.id : command.thread)

/** Returns the pending commands for one or all documents, oldest first. */
export function unsent(document?: string): UnsentAction[] {
  const kept = getAllStored(STORE).map(json => JSON.parse(json) as UnsentAction)
  return [...kept.filter(it => !onlyInTab.has(it.command.id)), ...onlyInTab.values()]
    .filter(it => document === undefined || it.document === document)
    .sort((a, b) => (a.command.id < b.command.id ? -1 : 1))
}

/** Queues a command from the named user. Returns false if the queue is full. */
export function push(document: string, name: string, action: Action): boolean {
  if (unsent(document).length >= UNSENT_MAX) return false
  put({ document, command: { ...action, name, id: `${Date.now().toString(16).padStart(12, '0')}-${randomId()}` } })
  return true
}

/** Stores a command, replacing any earlier version. */
export function put(it: UnsentAction): void {
  if (setStored(STORE + it.command.id, JSON.stringify(it))) onlyInTab.delete(it.command.id)
  else onlyInTab.set(it.command.id, it)
}

export function discard({ command }: UnsentAction): void {
  setStored(STORE + command.id, null)
  onlyInTab.delete(command.id)
}

/**
 * Sends the commands in order, stopping if the service is unavailable. `done` is called for each command,
 * with the resulting thread if the command was saved.
 */
export async function sendUnsent(done: (sent: UnsentAction, saved?: { thread: Thread | null }) => void): Promise<void> {
  for (const next of unsent().filter(it => it.refusal === undefined)) {
    const [{ document }, body] = [next, { ...next.command, key: guestKey() }]
    try {
      const saved = await request<ThreadUpdate>('POST', commentsPath(document), { body, document, isPoll: true })
      discard(next)
      done(next, { thread: saved.thread ?? null })
    } catch (error) {
      if (isUnavailable(error) || (error as RequestError).status === 408) return
      put({ ...next, refusal: (error as Error).message })
      done(next)
    }
  }
}

/**
 * Returns the threads after applying the new and edited comments from these commands, skipping duplicates.
 */
export function withUnsent(threads: Thread[], commands: UnsentAction[]): Thread[] {
  const all = new Map(threads.map(thread => [thread.id, thread]))
  for (const it of commands) {
    const [{ command }, known] = [it, all.get(threadOf(it))]
    if (!('text' in command) || known?.comments.some(({ id }) => id === command.id)) continue
    const comment = { id: command.id, author: { name: command.name }, time: '', text: command.text }
    if (known !== undefined && command.do === 'edit') {
      const comments = known.comments.map(old =>
        old.id === command.comment ? { ...old, text: command.text, edited: true } : old,
      )
      all.set(known.id, { ...known, comments })
    } else if (known !== undefined) all.set(known.id, { ...known, comments: [...known.comments, comment] })
    else if (command.do === 'add') {
      const { id, anchor, suggestion } = command
      all.set(id, { id, anchor, suggestion, state: 'open', comments: [comment] })
    }
  }
  return [...all.values()]
}
