// Commands for comments that the service has not saved. Each waits in the browser's storage under a name of its own.
// It has an id, so the service carries it out once, also if two tabs send it.

import { documentPath } from '../address'
import { isAway, type RequestError, request } from '../api'
import type { ChangedThread, Thread } from '../generated/http'
import { randomId } from '../random'
import { keep, recallAll } from '../storage'
import type { Action } from './thread'

/** Most commands that wait for one document. */
const UNSENT_MAX = 500

const STORE = 'comment.'

export interface Unsent {
  document: string
  command: Action & { id: string; name: string }
  /** The reason why the service has refused it. It then stays until the person decides. */
  refusal?: string
}

/** The commands that the browser refuses to keep, by their ids. They end with the tab. */
export const onlyInTab = new Map<string, Unsent>()

export const commentsPath = (document: string): string => `${documentPath(document)}/comments`

export const threadOf = ({ command }: Unsent): string => (command.do === 'add' ? command.id : command.thread)

/** Returns the commands that wait, for one document or for all. The oldest is first. */
export function unsent(document?: string): Unsent[] {
  const kept = recallAll(STORE).map(json => JSON.parse(json) as Unsent)
  return [...kept.filter(it => !onlyInTab.has(it.command.id)), ...onlyInTab.values()]
    .filter(it => document === undefined || it.document === document)
    .sort((a, b) => (a.command.id < b.command.id ? -1 : 1))
}

/** Adds the command of the person with this name. Returns false if too many wait. */
export function push(document: string, name: string, action: Action): boolean {
  if (unsent(document).length >= UNSENT_MAX) return false
  put({ document, command: { ...action, name, id: `${Date.now().toString(16).padStart(12, '0')}-${randomId()}` } })
  return true
}

/** Keeps a command, in place of its earlier form. */
export function put(it: Unsent): void {
  if (keep(STORE + it.command.id, JSON.stringify(it))) onlyInTab.delete(it.command.id)
  else onlyInTab.set(it.command.id, it)
}

export function discard({ command }: Unsent): void {
  keep(STORE + command.id, null)
  onlyInTab.delete(command.id)
}

/** Sends the commands in their order, until the service is away. `done` gets each with its thread, if that was saved. */
export async function sendUnsent(done: (sent: Unsent, saved?: { thread: Thread | null }) => void): Promise<void> {
  for (const next of unsent().filter(it => it.refusal === undefined)) {
    const { document, command: body } = next
    try {
      const saved = await request<ChangedThread>('POST', commentsPath(document), { body, document, isPoll: true })
      discard(next)
      done(next, { thread: saved.thread ?? null })
    } catch (error) {
      if (isAway(error) || (error as RequestError).status === 408) return
      put({ ...next, refusal: (error as Error).message })
      done(next)
    }
  }
}

/** Returns threads with the new comments of these commands, unless they have them already. */
export function withUnsent(threads: Thread[], commands: Unsent[]): Thread[] {
  const all = new Map(threads.map(thread => [thread.id, thread]))
  for (const it of commands) {
    const [{ command }, known] = [it, all.get(threadOf(it))]
    if (!('text' in command) || known?.comments.some(({ id }) => id === command.id)) continue
    const comment = { id: command.id, author: { name: command.name }, time: 0, text: command.text }
    if (known !== undefined) all.set(known.id, { ...known, comments: [...known.comments, comment] })
    else if (command.do === 'add') {
      const { id, anchor, suggestion } = command
      all.set(id, { id, anchor, suggestion, state: 'open', comments: [comment] })
    }
  }
  return [...all.values()]
}
