// Lines of code inside Markdown, so that they look like code.

import { syntaxTree } from '@codemirror/language'
import { RangeSetBuilder } from '@codemirror/state'
import { Decoration, type DecorationSet, type EditorView, ViewPlugin } from '@codemirror/view'

const line = Decoration.line({ class: 'is-code' })

/** Marks the visible lines of code blocks. */
export const codeLines = ViewPlugin.fromClass(
  class {
    decorations: DecorationSet
    private tree
    constructor(view: EditorView) {
      this.tree = syntaxTree(view.state)
      this.decorations = mark(view)
    }

    update({ view, docChanged, viewportChanged }: { view: EditorView; docChanged: boolean; viewportChanged: boolean }): void {
      const tree = syntaxTree(view.state)
      if (!docChanged && !viewportChanged && tree === this.tree) return
      this.tree = tree
      this.decorations = mark(view)
    }
  },
  { decorations: plugin => plugin.decorations },
)

function mark({ state, visibleRanges }: EditorView): DecorationSet {
  const marks = new RangeSetBuilder<Decoration>()
  let next = 0
  for (const { from, to } of visibleRanges) {
    syntaxTree(state).iterate({
      from,
      to,
      enter: node => {
        if (node.name !== 'FencedCode' && node.name !== 'CodeBlock') return
        for (let at = Math.max(node.from, from, next); at <= Math.min(node.to, to); ) {
          const { from: start, to: end } = state.doc.lineAt(at)
          if (start >= next) marks.add(start, start, line)
          next = at = end + 1
        }
        return false
      },
    })
  }
  return marks.finish()
}
