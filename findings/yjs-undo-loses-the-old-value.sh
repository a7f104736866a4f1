#!/usr/bin/env bash
# yjs 13.6.27, Y.UndoManager on a Y.Map:
# An entry is "old". Ana and Ben replace it at the same time, and Ana's value wins. Then Ana undoes. The entry is now neither "old"
# nor Ben's value: it is gone, for both. Without Ben's write, which nobody sees any more, "old" comes back.
# Seen: alone [ 'old', 'old' ]; with Ben [ undefined, undefined ].
# Do instead: keep the old values of map entries yourself, and write them again.
set -euo pipefail
folder=$(mktemp -d); trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm install --silent --no-audit --no-fund --prefix . yjs@13.6.27
node --input-type=module <<'JS'
import assert from 'node:assert/strict'
import * as Y from 'yjs'
for (const [name, expected] of [['alone', 'old'], ['with Ben', undefined]]) {
  // The higher id wins.
  const docs = [2, 1].map(clientID => Object.assign(new Y.Doc(), { clientID }))
  const [ana, ben] = docs.map(doc => doc.getMap('cells'))
  const sync = () => docs.forEach((doc, at) => Y.applyUpdate(docs[1 - at], Y.encodeStateAsUpdate(doc), 'network'))
  ana.set('A1', 'old')
  sync()
  const manager = new Y.UndoManager(ana)
  ana.set('A1', 'Ana')
  if (name === 'with Ben') ben.set('A1', 'Ben')
  sync()
  assert.equal(ben.get('A1'), 'Ana')
  manager.undo()
  sync()
  const seen = [ana.get('A1'), ben.get('A1')]
  console.log(name, seen)
  assert.deepEqual(seen, [expected, expected])
}
JS
