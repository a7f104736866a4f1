// Highlights commented text. Highlights move with the text, so they do not have to be located again after
// each keystroke.

import { StateEffect, StateField } from '@codemirror/state'
import { Decoration, type DecorationSet, EditorView } from '@codemirror/view'
import * as Y from 'yjs'
import { locate, quotation, type Range } from '../../comments/anchor'
import { review } from '../../comments/subject'
import type { Thread } from '../../generated/http'

/** Width of the Comment button and a scrollbar, in pixels. */
const BUTTON_ROOM = 52

const setMarks = StateEffect.define<DecorationSet>()

const marks = StateField.define<DecorationSet>({
  create: () => Decoration.none,
  update: (set, { effects, changes }) => effects.find(effect => effect.is(setMarks))?.value ?? set.map(changes),
  provide: field => EditorView.decorations.from(field),
})

/** Registers a document with the comments panel. `show` makes the editor visible. */
export function enableComments(view: EditorView, text: Y.Text, show: () => void): void {
  const listener = EditorView.updateListener.of(({ docChanged, selectionSet }) => {
    if (docChanged || selectionSet) review.touch()
    review.align()
  })
  view.scrollDOM.addEventListener('scroll', () => review.align(), { passive: true })
  new ResizeObserver(() => review.align()).observe(view.scrollDOM)
  view.dispatch({ effects: StateEffect.appendConfig.of([marks, listener]) })

  /** Returns the highlights in a range, by thread id. */
  const highlights = (from = 0, to = view.state.doc.length): Map<string, Range> => {
    const found = new Map<string, Range>()
    view.state.field(marks).between(from, to, (start, end, { spec }) => void found.set(spec.id, [start, end]))
    return found
  }
  const position = (json: { item?: unknown }): number | undefined => {
    // Without an item, Yjs would create a root type with an untrusted name.
    const place = json.item
      ? Y.createAbsolutePositionFromRelativePosition(Y.createRelativePositionFromJSON(json), text.doc!)
      : null
    return place?.type === text ? place.index : undefined
  }
  const find = (thread: Thread, whole: string): Range | undefined => {
    if (!('text' in thread.anchor)) return undefined
    const anchor = thread.anchor.text
    const [start, end] = [position(anchor.start), position(anchor.end)]
    return locate(whole, anchor, start === undefined || end === undefined ? undefined : [start, Math.max(start, end)])
  }
  const isQuoted = ({ anchor }: Thread, [from, to]: Range): boolean =>
    'text' in anchor && to - from === anchor.text.quote.length && view.state.sliceDoc(from, to) === anchor.text.quote
  /** Lines far off screen only have an estimated position. */
  const topOf = (at: number | undefined): number | undefined =>
    at === undefined || view.dom.offsetParent === null
      ? undefined
      : (view.coordsAtPos(at)?.top ?? view.documentTop + view.lineBlockAt(at).top)

  review.subject = {
    show,
    lines(ids) {
      const ranges = highlights()
      return ids.map(id => topOf(ranges.get(id)?.[0]))
    },
    besideSelection() {
      const { empty, head } = view.state.selection.main
      const top = empty || !view.hasFocus ? undefined : topOf(head)
      if (top === undefined) return undefined
      const visible = view.scrollDOM.getBoundingClientRect()
      const left = Math.min(view.contentDOM.getBoundingClientRect().right, visible.right - BUTTON_ROOM)
      return top >= visible.top && top < visible.bottom ? { left, top } : undefined
    },
    selected() {
      const { from, to } = view.state.selection.main
      const relative = (at: number, side: number): Record<string, unknown> =>
        Y.relativePositionToJSON(Y.createRelativePositionFromTypeIndex(text, at, side))
      if (from === to) return undefined
      return { text: { ...quotation(view.state.doc.toString(), [from, to]), start: relative(from, 0), end: relative(to, -1) } }
    },
    mark(threads) {
      const [known, decorations] = [highlights(), [] as Array<ReturnType<Decoration['range']>>]
      let [whole, stands]: [string | undefined, boolean] = [undefined, true]
      const places = threads.map(thread => {
        const { id, suggestion } = thread
        let range = known.get(id)
        if (range === undefined || !isQuoted(thread, range)) {
          whole ??= view.state.doc.toString()
          range = find(thread, whole)
        }
        if (range === undefined) return undefined
        stands &&= String(range) === String(known.get(id))
        decorations.push(
          Decoration.mark({ id, class: suggestion === undefined ? 'commented' : 'commented suggested' }).range(...range),
        )
        return { at: range[0], changed: !isQuoted(thread, range) }
      })
      if (!stands || decorations.length !== known.size) view.dispatch({ effects: setMarks.of(Decoration.set(decorations, true)) })
      return places
    },
    atCaret() {
      const { head } = view.state.selection.main
      return [...highlights(head, head)].sort(([, a], [, b]) => a[1] - a[0] - (b[1] - b[0]))[0]?.[0]
    },
    reveal(thread) {
      const [head, anchor] = find(thread, view.state.doc.toString()) ?? []
      if (head === undefined || anchor === undefined) return
      show()
      view.dispatch({ selection: { anchor, head }, effects: EditorView.scrollIntoView(head, { y: 'center' }) })
    },
  }
  review.touch()
}
