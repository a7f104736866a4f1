// Copies the documents of a Hocuspocus SQLite database (@hocuspocus/extension-sqlite) to RustiDocs, and
// verifies each one by reading it back. The database is only read. It is safe to run this again.
//
//   RUSTIDOCS_TOKEN=TOKEN node import.mjs DATABASE URL
//
// Exits with 0 if every document is there, with 1 if some failed, and with 2 if the import could not
// continue.

import { once } from 'node:events'
import { existsSync } from 'node:fs'
import http from 'node:http'
import https from 'node:https'
import { buffer } from 'node:stream/consumers'
import { isDeepStrictEqual } from 'node:util'
import sqlite from 'node-sqlite3-wasm'
import * as Y from 'yjs'

const TIMEOUT_MS = 120_000

/** An error that affects all documents. */
class FatalError extends Error {}

const [file, url] = process.argv.slice(2)
const token = process.env.RUSTIDOCS_TOKEN

/** Sends an API request. Returns the response body, or null for the `tolerated` error code. */
async function call (method, path, { body, type = 'application/vnd.yjs.update', tolerated } = {}) {
  const service = new URL(url)
  const headers = { ...(body && { 'content-type': type }), ...(token && { authorization: `Bearer ${token}` }) }
  // Unlike `fetch`, this does not normalize the path, so it also works for a document named "..".
  const options = {
    method,
    headers,
    path: `${service.pathname.replace(/\/$/, '')}/api/v1${path}`,
    signal: AbortSignal.timeout(TIMEOUT_MS)
  }
  const request = (service.protocol === 'https:' ? https : http).request(service, options).end(body)
  const [response] = await once(request, 'response')
  const bytes = await buffer(response)
  if (response.statusCode < 300) return bytes

  if (!response.headers['content-type']?.includes('problem+json')) {
    throw new Error(`the response (${response.statusCode}) is not from RustiDocs`)
  }
  const { code, detail } = JSON.parse(bytes)
  if (code === tolerated) return null
  if (response.statusCode === 401) throw new FatalError(`${detail}. Check RUSTIDOCS_TOKEN.`)
  throw new Error(detail)
}

/** Returns a document with these updates. It retains all deleted content that they have. */
function load (...updates) {
  const doc = new Y.Doc({ gc: false })
  for (const update of updates) Y.applyUpdate(doc, update)
  return doc
}

/** Returns the visible content of a shared type, whatever its kind. */
function contents (type) {
  const values = item => {
    if (item.content instanceof Y.ContentType) return [contents(item.content.type)]
    if (item.content instanceof Y.ContentDoc) return [item.content.doc.guid]
    if (item.content instanceof Y.ContentFormat) return [[item.content.key, item.content.value]]
    return item.content.getContent()
  }
  const children = Y.getTypeChildren(type).filter(item => !item.deleted).flatMap(values)
  const entries = [...type._map].filter(([, item]) => !item.deleted).map(([key, item]) => [key, values(item).at(-1)])
  return { name: type.nodeName, children, entries: new Map(entries) }
}

/** Returns true if the service's state has every edit and deletion of the original, with the same content. */
function includes (state, original) {
  // A Buffer would not compare equal to a Uint8Array.
  const copy = load(new Uint8Array(state))
  if (!Y.snapshotContainsUpdate(Y.snapshot(copy), original)) return false
  // Users may have edited the copy since an earlier run.
  const expected = load(original, new Uint8Array(state))
  return [...expected.share].every(([name, root]) => isDeepStrictEqual(contents(root), contents(copy.get(name))))
}

/** Parses a row of the database. */
function parse (data) {
  let doc
  try {
    doc = load(data)
  } catch {
    throw new Error('the row does not contain a valid Yjs update')
  }
  // These updates depend on edits that never arrived, so they are not visible in Hocuspocus either.
  const hasPending = doc.store.pendingStructs !== null || doc.store.pendingDs !== null
  doc.store.pendingStructs = null
  doc.store.pendingDs = null

  const isRetained = item => item instanceof Y.Item && item.deleted && !(item.content instanceof Y.ContentDeleted)
  const keepsDeleted = [...doc.store.clients.values()].some(items => items.some(isRetained))
  return { update: Y.encodeStateAsUpdate(doc), clients: doc.store.clients, hasPending, keepsDeleted }
}

/** Copies one document. Returns the outcome, and a remark if there is one. */
async function copy (name, data) {
  const { update, clients, hasPending, keepsDeleted } = parse(data)
  const remark = hasPending ? ' (without the pending updates, whose dependencies are missing)' : ''
  const path = `/documents/${encodeURIComponent(name)}/content?as=yjs`

  const document = { kind: 'text', id: name, title: name.trim() || 'Untitled', keep_deleted: keepsDeleted }
  const creation = { body: JSON.stringify(document), type: 'application/json', tolerated: 'exists' }
  if (await call('POST', '/documents', creation) === null) {
    const existing = await call('GET', path)
    if (includes(existing, update)) return { outcome: 'already there', remark }
    const authors = [...load(existing).store.clients.keys()]
    if (authors.length > 0 && !authors.some(client => clients.has(client))) {
      throw new Error('a different document has this id')
    }
  }

  await call('PUT', path, { body: update })
  if (!includes(await call('GET', path), update)) throw new Error('the copy differs from the original')
  return { outcome: 'copied', remark }
}

/** Opens the database, and returns it with the names and row ids of its documents. */
function openDatabase () {
  if (!existsSync(file)) throw new FatalError(`${file} does not exist.`)
  try {
    const database = new sqlite.Database(file, { readOnly: true })
    // A subdocument comes after its parent.
    return { database, rows: database.all('SELECT rowid AS id, name FROM documents ORDER BY name') }
  } catch (error) {
    throw new FatalError(
      `cannot read ${file} as a Hocuspocus database: ${error.message}. If it uses write-ahead logging, ` +
      `import a copy instead: sqlite3 ${file} "VACUUM INTO 'copy.sqlite'"`
    )
  }
}

async function main () {
  if (!/^https?:\/\//.test(url ?? '')) throw new FatalError('usage: node import.mjs DATABASE http://HOST:PORT')
  const { database, rows } = openDatabase()
  await call('GET', '/access').catch(error => {
    throw new FatalError(`cannot use ${url}: ${error.message || error.code}`)
  })

  const counts = { copied: 0, 'already there': 0, failed: 0 }
  for (const { id, name } of rows) {
    try {
      const { data } = database.get('SELECT data FROM documents WHERE rowid = ?', [id])
      const { outcome, remark } = await copy(name, data)
      counts[outcome]++
      console.log(`${outcome} ${JSON.stringify(name)}${remark}`)
    } catch (error) {
      if (error instanceof FatalError) throw error
      counts.failed++
      console.error(`failed ${JSON.stringify(name)}: ${error.message || error.code}`)
    }
  }
  database.close()
  console.log(Object.entries(counts).map(([outcome, count]) => `${count} ${outcome}`).join(', '))
  return counts.failed > 0 ? 1 : 0
}

process.exitCode = await main().catch(error => {
  console.error(`error: ${error.message}`)
  return 2
})
