// Runs a round of `shared/markdown/src/tests/intent_test.rs` with the web app's commands and Yjs.

import { ChangeSet, Text, type TransactionSpec } from '@codemirror/state'
import type { EditorView } from '@codemirror/view'
import * as Y from 'yjs'
import { commands } from '../src/text/commands/commands'
import { listConflicts } from '../src/text/conflicts/records'
import { TextUndoManager } from '../src/text/editor/undo-manager'
import { repair } from '../src/text/repair'
import { TableMemory } from '../src/text/repair/memory'
import { parseState } from './notation'

/** Anchor, head, an optional command name, and the text typed afterward. */
type Action = [number, number, keyof typeof commands | '', string]

interface Round {
  text: string
  users: Action[][]
  undoing: number[]
}

class User {
  readonly doc = new Y.Doc()
  readonly text = this.doc.getText('content')
  readonly undoManager = new TextUndoManager(this.text, { captureTimeout: Infinity })
  readonly memory = new TableMemory(this.text)
  outbox: Uint8Array[] = []

  constructor(client: number) {
    this.doc.clientID = client
    this.doc.on('update', (update, origin, _, { changed }) => {
      if (origin === 'remote') return
      // The update of a transaction that changed nothing holds the insertions of a later one.
      if (changed.size === 0 && !this.undoManager.undoing) throw new Error('half of a repair was sent')
      this.outbox.push(update)
    })
  }

  dispatch([anchor, head, command, typed]: Action): void {
    const view = {
      state: parseState(this.text.toString(), { anchor, head }),
      focus: () => {},
      dispatch: (...specs: TransactionSpec[]) => {
        const { startState, state, changes } = view.state.update(...specs)
        view.state = state
        this.doc.transact(() =>
          changes.iterChanges((from, to, at, _, inserted) => {
            this.text.delete(at, to - from)
            this.text.insert(at, inserted.toString())
          }),
        )
        this.memory.record(startState.doc, changes)
      },
    }
    if (command !== '') commands[command](view as unknown as EditorView)
    const { from, to } = view.state.selection.main
    view.dispatch({ changes: { from: command === '' ? from : to, to, insert: typed } })
  }

  /** Makes a change, and repairs the text as the editor does. */
  change(run: () => void, isReconnect = false): void {
    const before = Text.of(this.text.toString().split('\n'))
    const specs: Array<{ from: number; to: number; insert: string }> = []
    const observer = ({ delta }: Y.YTextEvent): void => {
      let from = 0
      for (const { retain = 0, delete: deleted = 0, insert = '' } of delta) {
        specs.push({ from, to: from + deleted, insert: String(insert) })
        from += retain + deleted
      }
    }
    this.text.observe(observer)
    this.doc.once('afterTransaction', () => {
      this.text.unobserve(observer)
      const changes = ChangeSet.of(specs, before.length)
      repair(this, before, changes.apply(before), changes, this.undoManager.currStackItem, isReconnect)
    })
    run()
  }
}

/** Returns each user's final text, and whether they see a conflict. */
export function play({ text, users: actions, undoing }: Round): Array<[string, boolean]> {
  const creator = new User(99)
  creator.text.insert(0, text)
  const users = actions.map((_, index) => new User(index + 1))
  const synchronize = (users: User[]): void => {
    while (users.some(user => user.outbox.length > 0)) {
      for (const sender of users) {
        for (const update of sender.outbox.splice(0))
          for (const user of users) user.change(() => Y.applyUpdate(user.doc, update, 'remote'))
      }
    }
  }
  users.forEach((user, index) => {
    Y.applyUpdate(user.doc, creator.outbox[0]!, 'remote')
    for (const action of actions[index]!) user.dispatch(action)
  })
  // The last user comes online once the others are in sync.
  const offline = users.at(-1)!
  synchronize(users.slice(0, -1))
  offline.outbox = [Y.mergeUpdates(offline.outbox)]
  offline.change(() => Y.applyUpdate(offline.doc, Y.encodeStateAsUpdate(users[0]!.doc), 'remote'), true)
  synchronize(users)
  for (const index of undoing) {
    users[index]!.change(() => users[index]!.undoManager.undo())
    synchronize(users)
  }
  return users.map(({ text }) => [text.toString(), listConflicts(text, (from, to) => text.toString().slice(from, to)).length > 0])
}
