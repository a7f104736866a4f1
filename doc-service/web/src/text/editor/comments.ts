// Highlights commented text. Highlights move with the text, so they do not have to be located again after
// each keystroke.

import { StateEffect, StateField } from '@codemirror/state'
import { Decoration, type DecorationSet, EditorView, type ViewUpdate } from '@codemirror/view'
import type * as Y from 'yjs'
import { locate, quotation, type Range } from '../../comments/anchor'
import { review } from '../../comments/subject'
import type { Thread } from '../../generated/http'
import { positionOf, rangeAnchors } from '../annotations'
import { type Anchors, CutComments, movedRange } from './cut-comments'

/** Width of the Comment button and a scrollbar, in pixels. */
const BUTTON_ROOM = 52

const setMarks = StateEffect.define<DecorationSet>()

const marks = StateField.define<DecorationSet>({
  create: () => Decoration.none,
  update: (set, { effects, changes }) => effects.find(effect => effect.is(setMarks))?.value ?? set.map(changes),
  provide: field => EditorView.decorations.from(field),
})

/** Reports the user's own deletions and insertions. Dragging text makes both at once. */
function followCut({ transactions, changes, startState }: ViewUpdate, cut: CutComments): void {
  if (!transactions.some(it => ['input', 'delete', 'move'].some(kind => it.isUserEvent(kind)))) return
  changes.iterChangedRanges((from, to) => {
    const comments: Array<[Anchors, Range]> = []
    startState.field(marks).between(from, to, (start, end, { spec }) => void comments.push([spec.anchors, [start, end]]))
    if (comments.length > 0) cut.onDelete(from, startState.sliceDoc(from, to), comments)
  })
  changes.iterChanges((_from, _to, at, _end, inserted) => cut.onInsert(at, inserted.toString()))
}

/** Registers a document with the comments panel. `show` makes the editor visible. */
export function enableComments(view: EditorView, text: Y.Text, show: () => void): void {
  const cut = new CutComments(text)
  const listener = EditorView.updateListener.of(update => {
    const { docChanged, selectionSet } = update
    followCut(update, cut)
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
  const find = (thread: Thread, whole: string): Range | undefined => {
    if (!('text' in thread.anchor)) return undefined
    const anchor = thread.anchor.text
    const moved = movedRange(text, anchor)
    if (moved !== undefined) return moved
    const [start, end] = [positionOf(text, anchor.start), positionOf(text, anchor.end)]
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
      if (from === to) return undefined
      return { text: { ...quotation(view.state.doc.toString(), [from, to]), ...rangeAnchors(text, from, to) } }
    },
    mark(threads) {
      const [known, decorations] = [highlights(), [] as Array<ReturnType<Decoration['range']>>]
      let [whole, stands]: [string | undefined, boolean] = [undefined, true]
      const places = threads.map(thread => {
        const { id, suggestion, anchor } = thread
        let range = known.get(id)
        if (range === undefined || !isQuoted(thread, range)) {
          whole ??= view.state.doc.toString()
          range = find(thread, whole)
        }
        if (range === undefined) return undefined
        stands &&= String(range) === String(known.get(id))
        const anchors = 'text' in anchor ? anchor.text : undefined
        decorations.push(
          Decoration.mark({ id, anchors, class: suggestion === undefined ? 'commented' : 'commented suggested' }).range(...range),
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
