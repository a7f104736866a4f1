// Clients that use Yjs 14, in which every type has children, text and attributes.

import { element, formats, letters, value } from './values.mjs'

const ROOTS = ['content', 'default', 'list', 'data', 'meta', 'mixed']

export const makePeople14 = (Y, random) => doc => {
  const roots = ROOTS.map(name => doc.get(name))
  const undo = new Y.UndoManager(roots, { captureTimeout: 0, trackedOrigins: new Set(['me']) })
  return {
    undo: again => again ? undo.redo() : undo.undo(),
    edit: () => doc.transact(() => {
      for (let left = 1 + random.below(3); left > 0; left--) editOne(Y, random, somewhere(random, random.pick(roots)))
    }, 'me')
  }
}

function somewhere (random, type) {
  while (!random.chance(3)) {
    const nested = []
    type._map.forEach(item => { if (!item.deleted && item.content.type) nested.push(item.content.type) })
    for (let item = type._start; item !== null; item = item.right) {
      if (!item.deleted && item.content.type) nested.push(item.content.type)
    }
    if (nested.length === 0) break
    type = random.pick(nested)
  }
  return type
}

const made = (Y, random) => random.chance(5) ? new Y.Doc() : new Y.Node(random.pick([null, 'paragraph', 'image']))

function editOne (Y, random, type) {
  const at = random.below(type.length + 1)
  const some = Math.min(1 + random.below(4), type.length - at)
  switch (random.below(8)) {
    case 0: if (some > 0) type.delete(at, some); break
    case 1: if (some > 0) type.format(at, some, formats(random)); break
    case 2: type.setAttr(random.pick(['a', 'b', 'title']), random.chance(3) ? made(Y, random) : value(random)); break
    case 3: type.deleteAttr(random.pick(['a', 'b', 'title'])); break
    case 4: type.insert(at, [made(Y, random)]); break
    case 5: type.insert(at, [element(random), element(random)]); break
    case 6: type.insert(at, letters(random), formats(random)); break
    default: type.insert(at, letters(random))
  }
}
