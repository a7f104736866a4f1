// Remote carets and selections. They are drawn in layers above and below the text, so that they do not
// interfere with IMEs or screen readers.

import { Annotation, EditorSelection, type Extension } from '@codemirror/state'
import { type EditorView, type LayerMarker, layer, RectangleMarker, ViewPlugin, type ViewUpdate } from '@codemirror/view'
import type { Awareness } from 'y-protocols/awareness'
import * as Y from 'yjs'
import { allUsers, type Peer } from '../../collaborators'
import { h } from '../../ui/dom'
import type { User } from '../../user'

/** How long a name is shown after its caret moves, before shrinking to a dot. */
const NAME_SHOWN_MS = 4_000

/** Minimum interval between local caret updates. */
const CARET_WAIT_MS = 50

/** Marks a view update that only changes remote carets. */
const moved = Annotation.define<true>()

/** A collaborator's caret and selection. */
interface CaretPosition {
  person: User
  anchor: number
  head: number
  movedAt: number
}

/** Shows remote carets and broadcasts the local one. */
export function carets(text: Y.Text, awareness: Awareness): Extension {
  const places = new CaretPositions(text, awareness)
  const hasChanged = (update: ViewUpdate): boolean =>
    update.docChanged ||
    update.geometryChanged ||
    update.viewportChanged ||
    update.transactions.some(transaction => transaction.annotation(moved) === true)
  const selections = layer({
    above: false,
    class: 'cm-selections-of-others',
    update: hasChanged,
    markers: view => places.of(view).flatMap(place => selectionOf(view, place)),
  })
  const heads = layer({
    above: true,
    class: 'cm-carets-of-others',
    update: hasChanged,
    markers: view => places.of(view).flatMap(place => caretOf(view, place)),
  })
  return [selections, heads, listener(places, awareness), reporter(text, awareness)]
}

/** Positions of all carets. */
class CaretPositions {
  private readonly known = new Map<number, { state: string; movedAt: number }>()

  constructor(
    private readonly text: Y.Text,
    private readonly awareness: Awareness,
  ) {}

  of(view: EditorView): CaretPosition[] {
    return allUsers(this.awareness).peers.flatMap(peer => {
      const cursor = peer.state.cursor as { anchor?: unknown; head?: unknown } | null | undefined
      if (cursor === null || typeof cursor !== 'object') return []
      const [anchor, head] = [this.index(cursor.anchor), this.index(cursor.head)]
      if (anchor === null || head === null) return []
      const length = view.state.doc.length
      return [
        { person: peer.person, anchor: Math.min(anchor, length), head: Math.min(head, length), movedAt: this.movedAt(peer) },
      ]
    })
  }

  /** Removes collaborators who have left. */
  retain(clients: Map<number, unknown>): void {
    for (const client of this.known.keys()) if (!clients.has(client)) this.known.delete(client)
  }

  private movedAt(peer: Peer): number {
    const state = JSON.stringify(peer.state.cursor)
    let known = this.known.get(peer.client)
    if (known?.state !== state) {
      known = { state, movedAt: Date.now() }
      this.known.set(peer.client, known)
    }
    return known.movedAt
  }

  /** Resolves a position. Other clients can send arbitrary data. */
  private index(json: unknown): number | null {
    try {
      const position = Y.createRelativePositionFromJSON(json)
      const found = Y.createAbsolutePositionFromRelativePosition(position, this.text.doc!)
      return found?.type === this.text ? found.index : null
    } catch {
      return null
    }
  }
}

/** Redraws when a collaborator moves, joins or leaves. */
const listener = (places: CaretPositions, awareness: Awareness): Extension =>
  ViewPlugin.define(view => {
    const onChange = ({ added, updated, removed }: Record<'added' | 'updated' | 'removed', number[]>): void => {
      if ([...added, ...updated, ...removed].every(client => client === awareness.clientID)) return
      places.retain(awareness.getStates())
      // The change may arrive during a view update.
      queueMicrotask(() => view.dispatch({ annotations: moved.of(true) }))
    }
    awareness.on('change', onChange)
    return { destroy: () => awareness.off('change', onChange) }
  })

/** Broadcasts the local caret position, throttled. */
const reporter = (text: Y.Text, awareness: Awareness): Extension =>
  ViewPlugin.define(view => {
    let timer: ReturnType<typeof setTimeout> | undefined
    let isClosed = false
    const report = (): void => {
      timer = undefined
      if (isClosed) return
      const { anchor, head } = view.state.selection.main
      const at = (index: number): unknown =>
        Y.relativePositionToJSON(Y.createRelativePositionFromTypeIndex(text, Math.min(index, text.length)))
      const cursor = { anchor: at(anchor), head: at(head) }
      if (JSON.stringify(cursor) !== JSON.stringify(awareness.getLocalState()?.cursor)) {
        awareness.setLocalStateField('cursor', cursor)
      }
    }
    return {
      update(update) {
        const isOwn = update.selectionSet || update.focusChanged || update.docChanged
        // Until the first click or keystroke, the user is only viewing.
        if (isOwn && (view.hasFocus || awareness.getLocalState()?.cursor !== undefined)) {
          timer ??= setTimeout(report, CARET_WAIT_MS)
        }
      },
      destroy() {
        isClosed = true
        clearTimeout(timer)
      },
    }
  })

function selectionOf(view: EditorView, { person, anchor, head }: CaretPosition): LayerMarker[] {
  if (anchor === head) return []
  const range = EditorSelection.range(anchor, head)
  return RectangleMarker.forRange(view, '', range).map(area => new CaretMarker(area, person, 'selection', 0))
}

function caretOf(view: EditorView, { person, head, movedAt }: CaretPosition): LayerMarker[] {
  const [area] = RectangleMarker.forRange(view, '', EditorSelection.cursor(head))
  return area === undefined ? [] : [new CaretMarker(area, person, 'caret', movedAt)]
}

/** A labeled caret, or part of a selection. */
class CaretMarker implements LayerMarker {
  constructor(
    private readonly area: RectangleMarker,
    private readonly person: User,
    private readonly kind: 'caret' | 'selection',
    private readonly movedAt: number,
  ) {}

  eq(other: CaretMarker): boolean {
    return (
      this.area.eq(other.area) &&
      this.kind === other.kind &&
      this.movedAt === other.movedAt &&
      this.person.name === other.person.name &&
      this.person.color === other.person.color
    )
  }

  draw(): HTMLElement {
    const isCaret = this.kind === 'caret'
    const element = h('div', { class: `of-other ${this.kind}` }, isCaret && h('span', { class: 'name' }, this.person.name))
    const { left, top, width, height } = this.area
    const { style } = element
    style.setProperty('--person', this.person.color)
    style.left = `${left}px`
    style.top = `${top}px`
    style.height = `${height}px`
    if (width !== null) style.width = `${width}px`
    // A redrawn element resumes fading where the old one left off.
    style.setProperty('--shown', `${Math.min(0, this.movedAt - Date.now())}ms`)
    style.setProperty('--name-time', `${NAME_SHOWN_MS}ms`)
    return element
  }
}
