// Clients that use Yjs 13.

import { element as listed, formats, letters, value } from './values.mjs'

const ROOTS = ['content', 'default', 'quill', 'list', 'data', 'meta', 'mixed']

export const makePeople13 = (Y, random) => {
  // Different apps can use the same name for different types.
  const usual = { content: Y.Text, default: Y.XmlFragment, quill: Y.Text, list: Y.Array, data: Y.Map, meta: Y.Map }
  return doc => {
    const roots = ROOTS.map(name => {
      const kind = random.chance(8) ? undefined : usual[name]
      const wanted = kind ?? random.pick([Y.Text, Y.Map, Y.Array, Y.XmlFragment])
      return doc.get(name, wanted)
    })
    const undo = new Y.UndoManager(roots, { captureTimeout: 0, trackedOrigins: new Set(['me']) })
    return {
      undo: again => again ? undo.redo() : undo.undo(),
      edit: () => doc.transact(() => {
        for (let left = 1 + random.below(3); left > 0; left--) editOne(Y, random, somewhere(Y, random, random.pick(roots)))
      }, 'me')
    }
  }
}

/** Returns the given shared type or one of its nested types. */
function somewhere (Y, random, type) {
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

/** Creates a shared type, possibly with content. */
function made (Y, random) {
  switch (random.below(7)) {
    case 0: return new Y.Text(letters(random))
    case 1: return Y.Array.from([1, listed(random)])
    case 2: return new Y.Map([['title', letters(random)], ['value', value(random)]])
    case 3: return new Y.Doc({ autoLoad: random.chance(2), meta: random.chance(2) ? { title: 'Sub', order: 1 } : null })
    case 4: return new Y.Text()
    case 5: return new Y.XmlText(letters(random))
    default: return element(Y, random)
  }
}

function element (Y, random) {
  if (random.chance(8)) return new Y.XmlHook('widget')
  const element = new Y.XmlElement(random.pick(['paragraph', 'heading', 'tableCell']))
  element.setAttribute('level', random.pick(['1', 2, { a: 1, b: null }]))
  if (random.chance(2)) element.insert(0, [new Y.XmlText(letters(random)), new Y.XmlElement('hardBreak')])
  return element
}

function editOne (Y, random, type) {
  const length = type.length ?? 0
  const at = random.below(length + 1)
  const some = Math.min(1 + random.below(4), length - at)
  if (type instanceof Y.Text) {
    switch (random.below(6)) {
      case 0: if (some > 0) type.delete(at, some); break
      case 1: if (some > 0) type.format(at, some, formats(random)); break
      case 2: type.insertEmbed(at, random.chance(3) ? made(Y, random) : { image: letters(random), width: value(random, true) }); break
      case 3: type.insert(at, letters(random), formats(random)); break
      default: type.insert(at, letters(random))
    }
  } else if (type instanceof Y.Map) {
    const key = random.pick(['a', 'b', 'title', '😀'])
    if (random.chance(4)) type.delete(key)
    else type.set(key, random.chance(3) ? made(Y, random) : value(random))
  } else if (type instanceof Y.Array) {
    if (random.chance(3) && some > 0) type.delete(at, some)
    else type.insert(at, Array.from({ length: 1 + random.below(3) }, () => random.chance(4) ? made(Y, random) : listed(random)))
  } else {
    if (random.chance(3) && some > 0) type.delete(at, some)
    else if (type instanceof Y.XmlElement && random.chance(4)) type.setAttribute('id', value(random))
    else type.insert(at, [random.chance(4) ? new Y.XmlText(letters(random)) : element(Y, random)])
  }
}
