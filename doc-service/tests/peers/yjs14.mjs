// Rich text from Yjs 14 has its characters directly in the elements. The service must report that it cannot
// read or edit it, and must not change it.

import assert from 'node:assert/strict'
import * as Y from '@y/y'

const [token, url] = process.argv.slice(2)

async function request (status, method, path, body, type = 'application/json') {
  const headers = { Authorization: `Bearer ${token}`, 'Content-Type': type }
  const response = await fetch(`${url}/api/v1/documents${path}`, { method, headers, body })
  const bytes = Buffer.from(await response.arrayBuffer())
  assert.equal(response.status, status, `${method} ${path} ${body}: ${response.status} ${bytes}`)
  return bytes
}

const [written, stored, paragraph] = [new Y.Doc(), new Y.Doc(), new Y.Node('paragraph')]
written.get('default').insert(0, [paragraph])
paragraph.insert(0, 'Tea and cake')
paragraph.format(0, 3, { bold: {} })
await request(201, 'POST', '', '{"kind":"text","id":"new"}')
await request(200, 'PUT', '/new/content', Y.encodeStateAsUpdate(written), 'application/vnd.yjs.update')

for (const format of ['json', 'html', 'markdown']) await request(422, 'GET', `/new/content?as=${format}`)
await request(422, 'PUT', '/new/content', 'Jam', 'text/markdown')
for (const command of [
  { do: 'replace', find: 'cake', with: 'jam' },
  { do: 'replace_block', find: 'cake', markdown: 'Jam' },
  { do: 'append_rich', markdown: 'Jam' },
  { do: 'append', text: 'Jam' }
]) await request(422, 'POST', '/new/commands', JSON.stringify({ commands: [command] }))

assert.match(String(await request(200, 'GET', '/new/content?as=text')), /Tea and cake/)
Y.applyUpdate(stored, await request(200, 'GET', '/new/content?as=yjs'))
assert.deepEqual(stored.get('default').toJSON(), written.get('default').toJSON())
