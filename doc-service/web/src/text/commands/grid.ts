// Keeps the caret and typing inside the cells of a table whose pipes are hidden.

import { EditorSelection, EditorState, type Extension, Prec, Transaction } from '@codemirror/state'
import { type Command, keymap } from '@codemirror/view'
import { showsSource } from '../preview/live'
import { spansOf } from '../preview/markup'
import { commands } from './commands'
import { caretInCell, endOfBlock, isInOneCell, isRow, toCellEnd } from './tables'

function isInGrid(state: EditorState, at: number): boolean {
  if (state.facet(showsSource) || !isRow(state.doc.lineAt(at).text)) return false
  const { anchor, head } = state.selection.main
  return spansOf(state, at, at, [anchor, head]).some(({ kind }) => kind === 'grid')
}

const inGrid =
  (run: Command): Command =>
  view =>
    !view.state.readOnly && isInGrid(view.state, view.state.selection.main.head) && run(view)

/** Like `inGrid`, but also applies at the blank line above or below the table. */
const nearGrid =
  (run: Command): Command =>
  view => {
    const { doc, readOnly, selection } = view.state
    const positions = [0, -1, 1, -2, 2].map(offset => selection.main.head + offset)
    return !readOnly && positions.some(at => at >= 0 && at <= doc.length && isInGrid(view.state, at)) && run(view)
  }

const keepCaretInCell = EditorState.transactionFilter.of(transaction => {
  const { startState: state, newSelection, docChanged } = transaction
  const { head, empty, assoc, goalColumn } = newSelection.main
  if (docChanged || !transaction.isUserEvent('select') || !empty || newSelection.ranges.length > 1) return transaction
  if (!isInGrid(state, head)) return transaction
  // A rendered cell starts at its pipe. The last one extends to the end of the row.
  const line = state.doc.lineAt(head)
  const clicked = Math.min(head + Number(assoc >= 0 && line.text[head - line.from] === '|'), line.to - 1)
  const at = transaction.isUserEvent('select.pointer')
    ? caretInCell(state.doc, undefined, clicked)
    : caretInCell(state.doc, state.selection.main.head, head)
  if (at === undefined || at === head) return transaction
  return [transaction, { selection: EditorSelection.create([EditorSelection.cursor(at, -1, undefined, goalColumn)]) }]
})

/**
 * Adjusts typed or pasted text so that it does not break out of a cell or become part of the table above it.
 */
export function fitToTable(state: EditorState, at: number, inserted: string): string | undefined {
  if (at === 0 || !isInGrid(state, at - 1)) return undefined
  const previous = state.sliceDoc(at - 1, at)
  if (at >= endOfBlock(state.doc, at - 1))
    return /^[^|\n ]/.test(inserted) ? (previous === '\n' ? '\n' : '\n\n') + inserted : undefined
  const fitted = inserted
    .replaceAll('\n', ' ')
    .replace(/\\?\|/g, (pipe, index) => (index === 0 && previous === '\\' ? pipe : '\\|'))
  return fitted !== inserted && isInOneCell(state.doc.lineAt(at), [at]) ? fitted : undefined
}

const fitInput = EditorState.transactionFilter.of(transaction => {
  const userEvent = transaction.annotation(Transaction.userEvent)
  if (userEvent !== 'input.type' && userEvent !== 'input.paste') return transaction
  const changes: Array<{ from: number; to: number; text: string }> = []
  transaction.changes.iterChanges((from, to, _start, _end, text) => changes.push({ from, to, text: text.toString() }))
  if (changes.length !== 1) return transaction
  const { from, to, text } = changes[0]!
  const insert = fitToTable(transaction.startState, from, text)
  if (insert === undefined) return transaction
  return { changes: { from, to, insert }, selection: { anchor: from + insert.length }, userEvent, scrollIntoView: true }
})

export const gridEditing: Extension = [
  keepCaretInCell,
  fitInput,
  Prec.high(
    keymap.of([
      { key: 'Shift-Enter', run: inGrid(commands.enter) },
      { key: 'End', run: inGrid(toCellEnd) },
    ]),
  ),
  Prec.high(
    keymap.of(
      ['', 'Shift-', 'Mod-', 'Alt-'].flatMap(modifier => [
        { key: `${modifier}Backspace`, run: nearGrid(commands.backspace) },
        { key: `${modifier}Delete`, run: nearGrid(commands.delete) },
      ]),
    ),
  ),
]
