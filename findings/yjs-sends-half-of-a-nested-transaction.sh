#!/usr/bin/env bash
# yjs 13.6.33, Y.Text:
# An observer reacts to a remote change by replacing "teh" with "the" in one transaction. Peers get that as one
# update. But if the observer has first read `event.delta`, as editor bindings do, Yjs emits an extra update with a
# null origin, which has the insertion and not the deletion. Providers send it, so peers briefly see both words.
# Seen: without delta [ 'the' ]; with delta [ 'tehthe', 'the' ].
# Do instead: make the change in `afterAllTransactions`.
set -euo pipefail
folder=$(mktemp -d); trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm install --silent --no-audit --no-fund --prefix . yjs@13.6.33
node --input-type=module <<'JS'
import assert from 'node:assert/strict'
import * as Y from 'yjs'
for (const [name, expected] of [['without delta', ['the']], ['with delta', ['tehthe', 'the']]]) {
  const ana = new Y.Doc()
  const ben = new Y.Doc()
  const seen = []
  ben.on('update', (update, origin) => {
    if (origin === 'network') return
    Y.applyUpdate(ana, update)
    seen.push(ana.getText().toString())
  })
  const text = ben.getText()
  text.observe(event => {
    if (event.transaction.local) return
    if (name === 'with delta') void event.delta
    ben.transact(() => {
      text.delete(0, 3)
      text.insert(0, 'the')
    }, 'autocorrect')
  })
  ana.getText().insert(0, 'teh')
  Y.applyUpdate(ben, Y.encodeStateAsUpdate(ana), 'network')
  console.log(name, seen)
  assert.deepEqual(seen, expected)
}
JS
