// Random edits to all shared types, and the JSON that the service documents for them. Both use only the
// public API of Yjs.

import * as Y from 'yjs'

const WORDS = ['tea', 'quince ', 'é', '中文 ', 'two\nlines']
const KEYS = ['a', 'b', 'x/y~']

/** The root types. `meta` and `content` are the names that the service itself uses. */
export const ROOTS = { content: Y.Text, quill: Y.Text, page: Y.XmlFragment, map: Y.Map, meta: Y.Map, list: Y.Array }

/** Returns a function that gives a seeded random integer below its argument. */
export function seeded (seed) {
  let state = seed % 2147483646 + 1
  return bound => {
    state = state * 48271 % 2147483647
    return (state >> 7) % bound
  }
}

export const pick = (below, from) => from[below(from.length)]

function plain (below) {
  return pick(below, [null, true, below(2000) - 1000, 0.25, '🍵', { z: [1, { y: null }], big: 7n }, [new Uint8Array([1])]])
}

function xml (below) {
  if (below(3) === 0) return new Y.XmlText(pick(below, WORDS))
  const element = new Y.XmlElement(pick(below, ['paragraph', 'listItem']))
  element.insert(0, [new Y.XmlText(pick(below, WORDS))])
  return element
}

function value (below) {
  return pick(below, [
    () => plain(below),
    () => plain(below),
    () => plain(below),
    () => new Y.Map([['a', plain(below)]]),
    () => Y.Array.from([plain(below)]),
    () => new Uint8Array([0, below(256)]),
    () => new Y.Doc({ guid: `sub-${below(1e6)}` }),
    () => new Y.Text(pick(below, ['', ...WORDS])),
    () => new Y.XmlFragment(),
    () => xml(below)
  ])()
}

function nestedTypes (type) {
  const children = type instanceof Y.Map ? [...type.values()] : type instanceof Y.Text ? [] : type.toArray()
  return children.filter(child => child instanceof Y.AbstractType)
}

/** Makes one random edit in a root or in a type inside it. */
export function edit (below, root) {
  let type = root
  while (below(2) === 0 && nestedTypes(type).length > 0) type = pick(below, nestedTypes(type))

  if (type instanceof Y.Map) {
    const key = pick(below, KEYS)
    return below(5) === 0 ? type.delete(key) : type.set(key, value(below))
  }
  const at = below(type.length + 1)
  const length = below(type.length - at + 1)
  const choice = below(6)
  if (choice === 0) return type.delete(at, length)
  if (type instanceof Y.Text) {
    if (choice === 1) return type.format(at, length, { bold: pick(below, [true, null]) })
    if (choice === 2 && !(type instanceof Y.XmlText)) {
      return type.insertEmbed(at, type === root || below(2) ? { image: 'a.png' } : new Y.Map([['a', 1]]))
    }
    return type.insert(at, pick(below, WORDS))
  }
  // A root array that has only XML cannot be told from a fragment.
  if (type instanceof Y.Array) return type.insert(at, [type === root ? new Y.Map([['a', value(below)]]) : value(below), plain(below)])
  if (type instanceof Y.XmlElement && choice === 1) return type.setAttribute('level', `${below(3)}`)
  type.insert(at, [xml(below)])
}

/** Returns the runs of a text. Yjs also splits them at redundant formats. */
function runs (text) {
  const merged = []
  for (const { insert, attributes } of text.toDelta()) {
    const last = merged.at(-1)
    if (typeof insert === 'string' && typeof last?.insert === 'string' && last.attributes?.bold === attributes?.bold) last.insert += insert
    else merged.push({ insert: toJson(insert), ...(attributes && { attributes }) })
  }
  return merged
}

export function toJson (value) {
  if (value instanceof Y.XmlText || value instanceof Y.XmlFragment) return value.toString()
  if (value instanceof Y.Text) {
    const all = runs(value)
    return all.every(run => typeof run.insert === 'string' && !run.attributes) ? value.toString() : all
  }
  if (value instanceof Y.Map) return toJson(Object.fromEntries(value.entries()))
  if (value instanceof Y.Array) return toJson(value.toArray())
  if (value instanceof Y.Doc) return { subdocument: value.guid }
  if (value instanceof Uint8Array) return { bytes: Buffer.from(value).toString('hex') }
  if (typeof value === 'bigint') return Number(value)
  if (Array.isArray(value)) return value.map(toJson)
  if (value === null || typeof value !== 'object') return value
  return Object.fromEntries(Object.entries(value).map(([key, member]) => [key, toJson(member)]))
}

/** Returns the runs of characters in a type and in the types inside it. */
export function letters (type) {
  if (!(type instanceof Y.Text)) return nestedTypes(type).flatMap(letters)
  return type.toDelta().map(run => run.insert).filter(insert => typeof insert === 'string' && insert.trim() !== '')
}
