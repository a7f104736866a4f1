// Markdown rules, tested against the same cases as the desktop app.

import './globals'
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ensureSyntaxTree } from '@codemirror/language'
import type { TransactionSpec } from '@codemirror/state'
import type { EditorView } from '@codemirror/view'
import cases from '../../../shared/markdown/cases.tsv'
import { commands } from '../src/text/commands/commands'
import { fitToTable } from '../src/text/commands/grid'
import { fixTypedFormat } from '../src/text/commands/inline'
import { caretInCell } from '../src/text/commands/tables'
import { embedOf, insertBlock } from '../src/text/embeds/embeds'
import { formatOf } from '../src/text/syntax/languages'
import { outline } from '../src/text/syntax/outline'
import { read, visibleText } from './notation'

for (const line of cases.split('\n').filter(line => line !== '' && !line.startsWith('#'))) {
  const [name, before, after] = line.split('\t') as [string, string, string]
  test(line, () => {
    if (name === 'title') return assert.equal(formatOf(before) === 'markdown', after === 'markdown')
    if (name === 'outline')
      return assert.equal(
        outline(read(before))
          .map(({ level, text }) => `${level} ${text}`)
          .join('¶'),
        after,
      )
    if (name === 'embed') return assert.equal(embedOf(before, 'a/b')?.path ?? 'no rule', after)
    if (name === 'block') {
      const state = read(before)
      return assert.deepEqual(state.update(insertBlock(state, state.selection.main.to, 'X')).state.toJSON(), read(after).toJSON())
    }
    if (name.startsWith('insert ')) {
      const state = read(before)
      const fitted = fitToTable(state, state.selection.main.head, name.slice('insert '.length).replaceAll('¶', '\n'))
      return assert.equal(fitted?.replaceAll('\n', '¶') ?? 'no rule', after)
    }
    if (name === 'caret') {
      const { doc, selection } = read(before)
      const { anchor, head, empty } = selection.main
      return assert.equal(caretInCell(doc, empty ? undefined : anchor, head), read(after).selection.main.head)
    }
    if (name === 'typed') {
      const state = read(before.replace(/[⟨⟩]/g, ''))
      const typed = read(before.replace(/[‸«»]/g, '').replace('⟨', '«').replace('⟩', '»')).selection.main
      const fix = fixTypedFormat(state, typed)
      return assert.deepEqual(fix && state.update(fix).state.toJSON(), after === 'no rule' ? undefined : read(after).toJSON())
    }
    if (name === 'see') return assert.equal(visibleText(read(before)), after)
    const view = {
      state: read(before),
      focus: () => {},
      dispatch: (...specs: TransactionSpec[]) => {
        view.state = view.state.update(...specs).state
      },
    }
    const applies = commands[name as keyof typeof commands](view as unknown as EditorView)
    assert.deepEqual(applies && view.state.toJSON(), after !== 'no rule' && read(after).toJSON())
  })
}

test('typing the closing delimiter turns the paragraphs above into a comment', () => {
  for (const opener of ['%%', 'a %%', '- %%', 'a %%b', '%%¶```¶%% a¶```']) {
    const before = read(`${opener}¶${'¶words¶'.repeat(100)}%‸`)
    const tree = (state: typeof before): string => String(ensureSyntaxTree(state, state.doc.length, 10_000))
    assert.doesNotMatch(tree(before), /Comment\)+$/)
    assert.match(tree(before.update(before.replaceSelection('%')).state), /Comment\)+$/)
  }
})
