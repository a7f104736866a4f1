// Undo for text, as in the desktop app.

import type { Extension } from '@codemirror/state'
import { EditorView, ViewPlugin } from '@codemirror/view'
import type * as Y from 'yjs'

/**
 * The browser has one undo history for the whole page, so it sends Undo and Redo to the editor even if the
 * focus is elsewhere. Must be registered before the extension that handles them.
 */
export const undoOnlyWithFocus: Extension = EditorView.domEventHandlers({
  beforeinput: ({ inputType }, view) => inputType.startsWith('history') && !view.hasFocus,
})

/**
 * Groups a typed word and its trailing spaces into one undo step, regardless of typing speed. Other edits are
 * grouped until the user pauses. Must be registered before the extension that changes the shared text.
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
