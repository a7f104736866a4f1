// Property tests for text undo, seeded through `RUSTIDOCS_SEED`.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as prng from 'lib0/prng'
import * as Y from 'yjs'
import { TextUndoManager } from '../src/text/editor/undo-manager'

const FIRST_SEED = Number(BigInt(process.env.RUSTIDOCS_SEED ?? 0) % 1_000_000_000n)
const CASES = process.env.RUSTIDOCS_DEEP ? 1_000 : 40
const RUNS = 30

type Action = 'edit' | 'undo' | 'redo'

/** A replica whose user never types the same character twice. */
class User {
  readonly doc = new Y.Doc()
  readonly text = this.doc.getText()
  readonly history = new TextUndoManager(this.text, { captureTimeout: Infinity })
  readonly typed = new Set<string>()
  /** Characters deleted by this user's edits, not by undo or redo. */
  readonly deleted = new Set<string>()
  private lastChangeAt = 0

  constructor(client: number) {
    this.doc.clientID = client
  }

  perform(action: Action, random: prng.PRNG) {
    const before = this.text.toString()
    if (action === 'edit') this.edit(random)
    else this.history[action]()

    const after = [...this.text.toString()]
    const difference = after.findIndex((character, index) => character !== before[index])
    this.lastChangeAt = difference < 0 ? after.length : difference
  }

  sendTo(other: User) {
    Y.applyUpdate(other.doc, Y.encodeStateAsUpdate(this.doc, Y.encodeStateVector(other.doc)), 'remote')
  }

  /** Records one undo step, which always changes the text. */
  private edit(random: prng.PRNG) {
    const before = this.text.toString()
    do {
      this.splice(random)
    } while (prng.bool(random) || this.text.toString() === before)
    this.history.stopCapturing()
  }

  /** Favors small offsets, which hit the middle and the edges of text that was just restored. */
  private splice(random: prng.PRNG) {
    const offset = prng.int32(random, 0, prng.real53(random) < 0.75 ? 3 : 99)
    const at = (this.lastChangeAt + offset) % (this.text.length + 1)
    const deleted = this.text.toString().slice(at, at + prng.int32(random, 0, 3))
    for (const character of deleted) this.deleted.add(character)

    const inserted = Array.from({ length: prng.int32(random, 0, 4) }, () => this.nextCharacter())
    this.doc.transact(() => {
      this.text.delete(at, deleted.length)
      this.text.insert(at, inserted.join(''))
    })
  }

  private nextCharacter(): string {
    const character = String.fromCodePoint(0x4000 + 0x1000 * this.doc.clientID + this.typed.size)
    this.typed.add(character)
    return character
  }
}

/** Offsets the seed, because a xorshift generator seeded with zero only returns zeros. */
function createRandom(seed: number): prng.PRNG {
  return prng.create(seed + 1)
}

/** Generates edits mixed with runs of undos and redos, then undoes and redoes everything. */
function* actions(random: prng.PRNG): Generator<Action> {
  for (let run = 0; run < RUNS; run++) {
    const action = prng.oneOf<Action>(random, ['edit', 'edit', 'edit', 'undo', 'undo', 'redo'])
    yield action
    if (action !== 'edit' && prng.bool(random)) yield action
  }
  yield* Array<Action>(RUNS).fill('undo')
  yield* Array<Action>(RUNS).fill('redo')
}

test('undo removes restored text that was edited in the middle', () => {
  const { text, history } = new User(1)
  text.insert(0, 'Pay 1')
  history.stopCapturing()
  text.insert(5, '500')
  history.stopCapturing()
  text.delete(5, 3)
  history.undo()
  text.delete(6, 1)

  history.undo()
  assert.equal(text.toString(), 'Pay 1500')
  history.undo()
  assert.equal(text.toString(), 'Pay 1')
})

test('undo and redo visit exactly the earlier states', () => {
  for (let seed = FIRST_SEED; seed < FIRST_SEED + CASES; seed++) {
    const random = createRandom(seed)
    const user = new User(1)
    const stacks: { undo: string[]; redo: string[] } = { undo: [], redo: [] }
    for (const action of actions(random)) {
      const before = user.text.toString()
      user.perform(action, random)
      if (action === 'edit') {
        stacks.undo.push(before)
        stacks.redo = []
        continue
      }

      const restored = stacks[action].pop()
      const opposite = action === 'undo' ? stacks.redo : stacks.undo
      if (restored !== undefined) opposite.push(before)
      assert.equal(user.text.toString(), restored ?? before, `seed ${seed}: wrong text after ${action}`)
    }
  }
})

test("undo and redo preserve the other user's text", () => {
  for (let seed = FIRST_SEED; seed < FIRST_SEED + CASES; seed++) {
    const random = createRandom(seed)
    const local = new User(prng.oneOf(random, [1, 3]))
    const remote = new User(2)
    for (const action of actions(random)) {
      const before = local.text.toString()
      local.perform(action, random)
      const after = local.text.toString()
      for (const character of before) {
        if (!remote.typed.has(character) || local.deleted.has(character)) continue
        assert.ok(after.includes(character), `seed ${seed}: ${action} removed the other user's ${character}`)
      }

      if (prng.bool(random)) local.sendTo(remote)
      if (prng.real53(random) < 0.25) remote.perform('edit', random)
      if (prng.bool(random)) remote.sendTo(local)
    }

    local.sendTo(remote)
    remote.sendTo(local)
    assert.equal(local.text.toString(), remote.text.toString(), `seed ${seed}: the replicas diverged`)
  }
})
