// Steps of undo in a text, as in the window.

import type { Extension } from '@codemirror/state'
import { ViewPlugin } from '@codemirror/view'
import type * as Y from 'yjs'

/**
 * Makes a typed word with the spaces after it one step, however long it takes. Other edits are one step until
 * there is a pause. It must come before the extension that changes the shared text.
 */
export function undoByWords(manager: Y.UndoManager): Extension {
  let last: { isSpace: boolean; end: number } | null = null
  return ViewPlugin.define(() => ({
    update({ changes, transactions }) {
      if (!transactions.some(one => one.isUserEvent('input.type'))) {
        if (last !== null) last = changes.touchesRange(last.end) === false ? { ...last, end: changes.mapPos(last.end) } : null
        return
      }
      changes.iterChanges((_from, to, _start, end, inserted) => {
        const isSpace = inserted.toString().trim() === ''
        if (last === null || (last.isSpace && !isSpace)) manager.stopCapturing()
        else if (last.end === to && manager.lastChange > 0) manager.lastChange = Date.now()
        last = { isSpace, end }
      })
    },
  }))
}
