// Writes hocuspocus.sqlite with a real Hocuspocus server. The extension needs a native module, so a
// dump of the database is checked in. To write it again, copy this script to an empty directory and run:
//
//   npm install @hocuspocus/server@4.8.0 @hocuspocus/extension-sqlite@4.7.0 yjs y-protocols
//   node write.mjs
//   sqlite3 hocuspocus.sqlite .dump > database.sql

import { SQLite } from '@hocuspocus/extension-sqlite'
import { Server } from '@hocuspocus/server'
import * as Y from 'yjs'

const server = new Server({ port: 0, quiet: true, extensions: [new SQLite({ database: 'hocuspocus.sqlite' })] })
await server.listen()

async function write (name, edit) {
  const connection = await server.hocuspocus.openDirectConnection(name)
  await connection.transact(edit)
  await connection.disconnect()
}

const names = ['team/2027/plan', 'Café ☕ 100% a+b?c#d&e', '..', ' padded ', '42', 'taken', 'page{1}', 'x'.repeat(201)]
for (const name of names) {
  await write(name, doc => {
    doc.getText('content').insert(0, `Draft of ${name}`)
    doc.getText('content').delete(0, 'Draft of '.length)
  })
}

await write('tiptap', doc => {
  const paragraph = new Y.XmlElement('paragraph')
  paragraph.insert(0, [new Y.XmlText('Tea and cake')])
  doc.getXmlFragment('default').insert(0, [paragraph])
  paragraph.get(0).format(0, 3, { bold: {} })
})

await write('board', doc => {
  doc.getMap('settings').set('drink', 'tea')
  doc.getMap('settings').set('drink', 'quince')
  doc.getArray('cards').push([new Y.Map([['title', 'Plan']]), Uint8Array.of(1, 2), { id: 2n ** 60n }])
})

// An app with Yjs snapshots turns garbage collection off.
await write('versions', doc => {
  doc.gc = false
  doc.getText('content').insert(0, 'old new')
  doc.getText('content').delete(0, 4)
})

// Hocuspocus stores an update whose predecessor never arrived.
await write('incomplete', doc => {
  doc.getText('content').insert(0, 'visible')
  const other = new Y.Doc()
  other.getText('content').insert(0, 'lost ')
  other.once('update', update => Y.applyUpdate(doc, update))
  other.getText('content').insert(5, 'pending')
})

await server.destroy()
