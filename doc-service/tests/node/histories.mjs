// Generates edit histories of well-behaved clients from a seed, for a test. Reads one JSON request per line
// on stdin, and writes one JSON reply per line on stdout.
//
//   node histories.mjs yjs|y14
//
// `make` simulates a few users who edit, sync, go offline, undo and reconnect, and returns the updates that
// they would have sent. `compare` reads a document built from those updates, and returns its differences from
// the document that Yjs builds. `deliver` sends the updates to running services, and `compareWith` compares
// the document that a service returns.

import readline from 'node:readline'
import * as Y13 from 'yjs'
import * as Y14 from '@y/y'
import { makePeople13 } from './people13.mjs'
import { makePeople14 } from './people14.mjs'
import { deliver, download } from './providers/deliver.mjs'

const is14 = process.argv[2] === 'y14'
const Y = is14 ? Y14 : Y13
const makePeople = is14 ? makePeople14 : makePeople13

/** Seeded random numbers (mulberry32). */
export class Random {
  constructor (seed) { this.state = seed >>> 0 }
  next () {
    this.state = (this.state + 0x6D2B79F5) >>> 0
    let t = this.state
    t = Math.imul(t ^ (t >>> 15), t | 1)
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61)
    return ((t ^ (t >>> 14)) >>> 0) / 4294967296
  }
  below (bound) { return Math.floor(this.next() * bound) }
  chance (oneIn) { return this.below(oneIn) === 0 }
  pick (from) { return from[this.below(from.length)] }
}

const hex = bytes => Buffer.from(bytes).toString('hex')
const bytes = text => new Uint8Array(Buffer.from(text, 'hex'))
let everything = null
// Yjs replaces an unpaired surrogate in a format or embed if the update passes through its pending queue.
let replacesSurrogates = false

/** A user's document, and the updates it would have sent. */
class Desk {
  constructor (random, people) {
    this.random = random
    this.people = people
    this.sent = []
    this.open()
  }

  /** Starts a new session with a new client id and the stored document. */
  open () {
    const stored = this.doc ? Y.encodeStateAsUpdate(this.doc) : null
    // Yjs 13.6 and 14 use 53-bit client ids.
    this.doc = new Y.Doc({ gc: !this.random.chance(5) })
    this.doc.clientID = this.random.chance(2) ? this.random.below(2 ** 32) : 2 ** 52 + this.random.below(2 ** 32)
    if (stored) Y.applyUpdate(this.doc, stored, 'others')
    this.doc.on('update', (update, origin) => { if (origin !== 'others') this.sent.push(update) })
    this.person = this.people(this.doc, this.random)
  }

  meet (other) {
    Y.applyUpdate(this.doc, Y.encodeStateAsUpdate(other.doc, Y.encodeStateVector(this.doc)), 'others')
  }
}

const requests = {
  make ({ seed, steps }) {
    const random = new Random(seed)
    const people = makePeople(Y, random)
    const desks = Array.from({ length: 2 + random.below(3) }, () => new Desk(random, people))
    const sent = []
    for (let step = 0; step < steps; step++) {
      const desk = random.pick(desks)
      switch (random.below(12)) {
        case 0: case 1: desk.meet(random.pick(desks)); break
        case 2: if (random.chance(4)) desk.open(); break
        case 3: desk.person.undo(random.chance(3)); break
        case 4:
          // A client that reconnects sends its whole document, including the edits of others.
          if (random.chance(3)) desk.sent.push(Y.encodeStateAsUpdate(desk.doc))
          break
        case 5:
          // Some clients merge several updates into one. Any updates missing from the sequence become gaps in
          // the merged update.
          if (desk.sent.length > 2 && random.chance(2)) {
            desk.sent.push(Y.mergeUpdates(desk.sent.filter(() => random.chance(2)).concat(desk.sent.slice(-1))))
          }
          break
        default: desk.person.edit()
      }
    }
    desks.forEach(desk => sent.push(...desk.sent))
    everything = new Y.Doc()
    Y.applyUpdate(everything, Y.mergeUpdates(sent.concat(desks.map(desk => Y.encodeStateAsUpdate(desk.doc)))))
    return { updates: sent.map(hex), vector: hex(Y.encodeStateVector(everything)) }
  },

  deliver ({ seed, addresses, document, updates }) {
    replacesSurrogates = true
    return deliver(new Random(seed), addresses, document, updates.map(bytes))
  },

  async compareWith ({ address, document }) {
    return requests.compare({ state: hex(await download(address, document)) })
  },

  compare ({ state }) {
    const made = new Y.Doc()
    Y.applyUpdate(made, bytes(state))
    const names = [...new Set([...everything.share.keys(), ...made.share.keys()])].sort()
    for (const name of names) {
      const [theirs, ours] = [everything, made].map(doc => JSON.stringify(contents(root(doc, name))))
      if (theirs !== ours) return { name, theirs, ours }
    }
    return null
  }
}

const root = (doc, name) => is14 ? doc.get(name) : doc.share.get(name) ?? doc.get(name)

/** Returns a type's full content. Any two observably different types give different results. */
function contents (type) {
  const children = []
  const formats = new Map()
  for (let item = type._start; item !== null; item = item.right) {
    if (item.deleted) continue
    const kind = item.content.constructor.name
    if (kind === 'ContentFormat') {
      if (item.content.value === null) formats.delete(item.content.key)
      else formats.set(item.content.key, serialize(item.content.value))
      continue
    }
    // Each client cleans up redundant formatting independently, so only the effective formatting is compared.
    const look = JSON.stringify([...formats].sort())
    // If a surrogate pair is split, each client replaces both halves when it sees the split.
    const values = kind === 'ContentString' ? [...item.content.str.replace(/[\ud800-\udfff]/g, '\ufffd')] : held(item.content, kind).map(serialize)
    children.push(...values.map(value => [value, look]))
  }
  const attributes = [...type._map].filter(([, item]) => !item.deleted).sort(([a], [b]) => a < b ? -1 : 1)
    .map(([key, item]) => [key, held(item.content, item.content.constructor.name).map(serialize).pop()])
  return { name: type.nodeName ?? type.hookName ?? type.name ?? null, children, attributes }
}

const held = (content, kind) => kind === 'ContentDoc'
  ? [{ guid: content.guid ?? content.doc.guid, opts: content.opts }]
  : content.getContent()

/** Serializes a value, distinguishing BigInt from numbers, -0 from 0, undefined from null, and key orders. */
function serialize (value) {
  if (value === undefined) return 'undefined'
  if (typeof value === 'bigint') return `${value}n`
  if (typeof value === 'number') return Object.is(value, -0) ? '-0' : String(value)
  if (typeof value === 'string' && replacesSurrogates) return JSON.stringify(Buffer.from(value).toString())
  if (value === null || typeof value !== 'object') return JSON.stringify(value)
  if (value instanceof Uint8Array) return `bytes ${hex(value)}`
  if (Array.isArray(value)) return value.map(serialize)
  if (value._map !== undefined) return contents(value)
  return Object.entries(value).map(([key, value]) => [key, serialize(value)])
}

for await (const line of readline.createInterface({ input: process.stdin })) {
  const request = JSON.parse(line)
  let answer
  try {
    answer = { ok: await requests[request.op](request) ?? null }
  } catch (error) {
    answer = { error: String(error.stack) }
  }
  process.stdout.write(JSON.stringify(answer) + '\n')
}
process.exit(0)
