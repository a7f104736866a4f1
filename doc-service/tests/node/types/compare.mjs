// Compares every readable form of a document with Yjs, for a test. Reads one JSON request per line on stdin,
// and writes one JSON reply per line on stdout. A difference is reported as an error.
//
//   node types/compare.mjs HOST:PORT

import assert from 'node:assert/strict'
import readline from 'node:readline'
import { isDeepStrictEqual } from 'node:util'
import * as Y from 'yjs'
import { ROOTS, edit, letters, pick, seeded, toJson } from './generate.mjs'

const TIMEOUT_MS = 60_000
const documents = new Map()

function request (method, path, body, type = 'application/json') {
  const options = { method, body, headers: { 'content-type': type, connection: 'close' }, signal: AbortSignal.timeout(TIMEOUT_MS) }
  return fetch(`http://${process.argv[2]}/api/v1/documents${path}`, options).then(async response => {
    if (!response.ok) assert.fail(`${method} ${path} ${body}: ${await response.text()}`)
    return response
  })
}

const get = async path => (await request('GET', path)).json()
const post = async (path, body) => (await request('POST', path, JSON.stringify(body))).json()
const patch = (id, operations) => request('PATCH', `/${id}/data`, JSON.stringify(operations), 'application/json-patch+json')
const upload = (id, doc) => request('PUT', `/${id}/content?as=yjs`, Y.encodeStateAsUpdate(doc))
const download = async (path, doc) => Y.applyUpdate(doc, new Uint8Array(await (await request('GET', `${path}?as=yjs`)).arrayBuffer()))

const isEmpty = json => json === '' || Object.keys(json).length === 0
const withoutEmpty = roots => Object.fromEntries(Object.entries(roots).filter(([, json]) => !isEmpty(json)))

/** Returns what the service must show for a document. */
function expected (doc) {
  const roots = Object.entries(ROOTS).map(([name, kind]) => [name, doc.get(name, kind)])
  const asJson = roots => withoutEmpty(Object.fromEntries(roots.map(([name, root]) => [name, toJson(root)])))
  return {
    types: asJson(roots),
    data: asJson(roots.filter(([, root]) => root instanceof Y.Map || root instanceof Y.Array)),
    letters: roots.filter(([name]) => name !== 'meta').flatMap(([, root]) => letters(root))
  }
}

/** Checks the forms of the current content or of a version. Returns the text. */
async function checkForms (path, { types, data, letters }) {
  const raw = await get(`${path}?as=raw`)
  assert.deepEqual(withoutEmpty(raw.types ?? { content: raw.text }), types, `${path}: raw`)
  if (!types.page) assert.deepEqual(await get(`${path}?as=json`), raw, `${path}: json`)
  assert.equal(await (await request('GET', `${path}?as=text`)).text(), raw.text, `${path}: text`)

  for (const run of letters) assert.ok(raw.text.includes(run), `${path}: ${run} is missing from ${raw.text}`)
  if (letters.length === 0 && (data.map || data.list)) {
    const { map, list } = JSON.parse(raw.text)
    assert.deepEqual({ map, list }, { map: data.map, list: data.list }, `${path}: data as text`)
  }

  const copy = new Y.Doc()
  await download(path, copy)
  assert.deepEqual(expected(copy).types, types, `${path}: yjs`)
  return raw.text
}

/** Yields the content and change events of a document. */
async function * events (id) {
  let buffer = ''
  for await (const text of (await request('GET', `/${id}/events`)).body.pipeThrough(new TextDecoderStream())) {
    const lines = (buffer + text).split('\n')
    buffer = lines.pop()
    const parsed = lines.filter(line => line.startsWith('data: ')).map(line => JSON.parse(line.slice(6)))
    yield * parsed.filter(event => ['content', 'change'].includes(event.type))
  }
}

/** Lists the JSON pointers inside a value, each with its parent and key. */
function places (json, path = '') {
  return Object.entries(json).flatMap(([key, value]) => {
    const own = `${path}/${key.replaceAll('~', '~0').replaceAll('/', '~1')}`
    const isEditable = value !== null && typeof value === 'object' && !value.bytes && !value.subdocument && !value[0]?.insert
    return [{ path: own, parent: json, key }, ...(isEditable ? places(value, own) : [])]
  })
}

/** Changes the JSON at random, and returns the operation that does the same. */
function randomOperation (below, data) {
  const inside = places(data).filter(place => place.parent !== data)
  if (inside.length === 0) return undefined
  const { path, parent, key } = pick(below, inside)
  const value = pick(below, [below(100), [true, 0.5], { a: [1] }])
  const op = pick(below, ['test', 'remove', 'replace', 'copy'])
  if (op === 'test') return { op, path, value: structuredClone(parent[key]) }
  if (op === 'replace') {
    parent[key] = below(100)
    return { op, path, value: parent[key] }
  }
  if (op === 'remove') {
    Array.isArray(parent) ? parent.splice(key, 1) : delete parent[key]
    return { op, path }
  }
  data.map ??= {}
  const name = `new${below(1e6)}`
  const isCopy = below(2) === 0
  data.map[name] = structuredClone(isCopy ? parent[key] : value)
  return isCopy ? { op, from: path, path: `/map/${name}` } : { op: 'add', path: `/map/${name}`, value, shared: below(2) === 0 }
}

const requests = {
  /** Edits a new document in two rounds, with a version in between, while following its events. */
  async create ({ id, seed }) {
    const below = seeded(seed)
    const doc = new Y.Doc()
    doc.clientID = 1
    const names = Array.from({ length: 1 + below(3) }, () => pick(below, Object.keys(ROOTS)))
    const round = async () => {
      if (seed === 0) doc.getMap('map').set('a', doc.getMap('map').has('a') ? 'quince' : 'tea')
      for (let left = seed === 0 ? 0 : 2 + below(20); left > 0; left--) {
        const name = pick(below, names)
        edit(below, doc.get(name, ROOTS[name]))
      }
      await upload(id, doc)
      return expected(doc)
    }

    await post('', { kind: 'text', id })
    const earlier = await round()
    const { revision } = await post(`/${id}/revisions`, { name: 'earlier' })
    const stream = events(id)
    const first = (await stream.next()).value
    assert.deepEqual(first.data ?? {}, earlier.data, `${id}: content event`)
    assert.equal(first.text, await checkForms(`/${id}/content`, earlier), `${id}: content event`)
    const current = await round()
    documents.set(id, { doc, below, earlier, current, revision })

    // The patches of events can be applied to another document.
    await post('', { kind: 'text', id: `${id}-mirror` })
    await patch(`${id}-mirror`, [{ op: 'replace', path: '', value: earlier.data }])
    while (!isDeepStrictEqual(await get(`/${id}-mirror/data`), current.data)) {
      await patch(`${id}-mirror`, (await stream.next()).value.patch ?? [])
    }
    await stream.return()
  },

  /** Checks the current content and the version. Returns the current text. */
  async check ({ id }) {
    const { earlier, current, revision } = documents.get(id)
    await checkForms(`/${id}/revisions/${revision}`, earlier)
    const text = await checkForms(`/${id}/content`, current)
    assert.deepEqual(await get(`/${id}/data`), current.data, `${id}: data`)
    return text
  },

  /** Restores the version, and then applies a random patch. Yjs must arrive at the same content. */
  async restoreAndPatch ({ id }) {
    const document = documents.get(id)
    const { doc, below, earlier, revision } = document
    await post(`/${id}/revisions/${revision}/restore`)
    await download(`/${id}/content`, doc)
    assert.deepEqual(expected(doc).types, earlier.types, `${id}: restore`)

    const data = structuredClone(earlier.data)
    const operations = Array.from({ length: 6 }, () => randomOperation(below, data)).filter(Boolean)
    await patch(id, operations)
    await download(`/${id}/content`, doc)
    document.current = expected(doc)
    assert.deepEqual(document.current.data, withoutEmpty(data), `${id}: ${JSON.stringify(operations)}`)
  }
}

for await (const line of readline.createInterface({ input: process.stdin })) {
  const message = JSON.parse(line)
  let answer
  try {
    answer = { ok: await requests[message.op](message) ?? null }
  } catch (error) {
    answer = { error: `${message.id}: ${error.stack} ${JSON.stringify([error.actual, error.expected])}` }
  }
  process.stdout.write(JSON.stringify(answer) + '\n')
}
process.exit(0)
