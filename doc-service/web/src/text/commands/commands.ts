// Markdown commands and their shortcuts. They match the desktop app's, and `shared/markdown/cases.tsv` tests
// both.

import { syntaxTree } from '@codemirror/language'
import type { Command, KeyBinding } from '@codemirror/view'
import type { SyntaxNode } from '@lezer/common'
import { insertBlock } from '../embeds/embeds'
import * as formats from './formats'
import * as inline from './inline'
import * as lists from './lists'
import * as tables from './tables'

/** Runs the first applicable command. In a code block, keys keep their default behavior. */
const inProse =
  (...commands: Command[]): Command =>
  view => {
    let node: SyntaxNode | null = syntaxTree(view.state).resolveInner(view.state.selection.main.head, -1)
    while (node !== null && node.name !== 'FencedCode' && node.name !== 'CodeBlock') node = node.parent
    return node === null && view.state.selection.ranges.length === 1 && commands.some(run => run(view))
  }

const enter: Command = view => {
  const hasMoved = inline.leave(view)
  if (tables.down(view) || lists.continueList(view)) return true
  if (hasMoved) lists.change(view, { from: view.state.selection.main.head, insert: '\n' })
  return hasMoved
}

const leaveCell = (forward: boolean): Command =>
  tables.inTable(view => {
    inline.leave(view)
    return tables.walk(forward)(view)
  })

/** Commands by name. */
export const commands = {
  bold: inline.toggle('**'),
  italic: inline.toggle('*'),
  strike: inline.toggle('~~'),
  code: formats.code,
  link: formats.link,
  heading: formats.heading,
  heading1: formats.before('# '),
  heading2: formats.before('## '),
  heading3: formats.before('### '),
  list: formats.before('- '),
  numbers: formats.before(line => `${line + 1}. `),
  task: formats.before('- [ ] '),
  quote: formats.before('> '),
  table: tables.insert,
  pageBreak: inProse(view => {
    view.dispatch(insertBlock(view.state, view.state.selection.main.to, '<div style="page-break-after: always"></div>'))
    view.focus()
    return true
  }),
  rowAbove: inProse(tables.insertRow(false)),
  rowBelow: inProse(tables.insertRow(true)),
  columnLeft: inProse(tables.insertColumn(false)),
  columnRight: inProse(tables.insertColumn(true)),
  moveRowUp: inProse(tables.moveRow(false)),
  moveRowDown: inProse(tables.moveRow(true)),
  moveColumnLeft: inProse(tables.moveColumn(false)),
  moveColumnRight: inProse(tables.moveColumn(true)),
  deleteRow: inProse(tables.deleteRow),
  deleteColumn: inProse(tables.deleteColumn),
  alignLeft: inProse(tables.align('left')),
  alignCenter: inProse(tables.align('center')),
  alignRight: inProse(tables.align('right')),
  backspace: inProse(tables.guardBorder(false), tables.guardMargin(false)),
  delete: inProse(tables.guardBorder(true), tables.guardMargin(true)),
  enter: inProse(enter),
  tab: inProse(leaveCell(true), lists.indent(true)),
  backtab: inProse(leaveCell(false), lists.indent(false)),
} satisfies Record<string, Command>

/** Command shortcuts. */
const KEYS: Partial<Record<keyof typeof commands, string>> = {
  heading1: 'Mod-Alt-1',
  heading2: 'Mod-Alt-2',
  heading3: 'Mod-Alt-3',
  bold: 'Mod-b',
  italic: 'Mod-i',
  strike: 'Mod-Shift-x',
  code: 'Mod-e',
  link: 'Mod-k',
  numbers: 'Mod-Shift-7',
  list: 'Mod-Shift-8',
  task: 'Mod-Shift-9',
  pageBreak: 'Mod-Enter',
  enter: 'Enter',
  tab: 'Tab',
  backtab: 'Shift-Tab',
}

/** The editor's key bindings. They are no-ops when read-only. */
export const bindings: KeyBinding[] = Object.entries(KEYS).map(([name, key]) => ({
  key,
  run: view => !view.state.readOnly && commands[name as keyof typeof commands](view),
}))
