// The editor's live preview: decorates spans near the viewport. Styles are in `style/text.css`.

import { syntaxTree } from '@codemirror/language'
import { type Extension, Facet, type Line, type Range } from '@codemirror/state'
import { Decoration, type DecorationSet, EditorView, ViewPlugin, type ViewUpdate, WidgetType } from '@codemirror/view'
import type { SyntaxNode } from '@lezer/common'
import { h, isMac } from '../../ui/dom'
import { localPath, wikiParts } from '../syntax/link-syntax'
import { autolinkTarget } from '../syntax/syntax'
import { fencedPanels, gridRow, type Span, spansOf } from './markup'
import { diagramElement, mathElement } from './parts'
import { ContentsWidget, EmbedWidget, LineBreakWidget, NumberWidget, SourceWidget } from './widgets'

/** True in the source view, which shows all markup. */
export const showsSource = Facet.define<boolean, boolean>({ combine: values => values.includes(true) })

/** Width of a prefix character, in em. */
const PREFIX_LETTER_EM = 0.53

const hidden = Decoration.replace({})

/** Toggles the task at a position. */
export function toggleTask(view: EditorView, at: number): void {
  const mark = /^\[([ xX])\]$/.exec(view.state.sliceDoc(at, at + 3))?.[1]
  if (mark === undefined || view.state.readOnly) return
  view.dispatch({ changes: { from: at + 1, to: at + 2, insert: mark === ' ' ? 'x' : ' ' }, userEvent: 'input' })
}

class TaskBox extends WidgetType {
  constructor(
    private readonly isDone: boolean,
    private readonly text: string,
  ) {
    super()
  }

  override eq(other: TaskBox): boolean {
    return this.isDone === other.isDone && this.text === other.text
  }

  toDOM(view: EditorView): HTMLElement {
    const box = h('input', {
      type: 'checkbox',
      checked: this.isDone,
      tabindex: -1,
      'aria-label': this.text,
      // Leave the caret in place. The checkbox state comes from the text.
      onmousedown: event => event.preventDefault(),
      onclick: event => {
        event.preventDefault()
        toggleTask(view, view.posAtDOM(box))
      },
    })
    return h('span', { class: 'md-task' }, box)
  }
}

class LivePreview {
  decorations: DecorationSet = Decoration.none
  /** Cells must wrap all other decorations of their text. */
  cells: DecorationSet = Decoration.none
  /** True while the mouse button is down. Revealing markup now would shift the text under the pointer. */
  private isHeld = false
  private isLate = false

  constructor(private readonly view: EditorView) {
    this.draw()
  }

  update({ state, startState, docChanged, viewportChanged, selectionSet }: ViewUpdate): void {
    this.isLate ||= selectionSet
    const isNew = syntaxTree(state) !== syntaxTree(startState) || state.facet(showsSource) !== startState.facet(showsSource)
    const hasMoved = this.isLate && !this.isHeld
    if (hasMoved && !docChanged) {
      this.skipClosingMarkup()
      this.deselectLeadingMarkup()
    }
    if (docChanged || viewportChanged || isNew || hasMoved) this.draw()
  }

  /** Moves a caret that only appears to be at the end of its line past the hidden markup that follows it. */
  private skipClosingMarkup(): void {
    const { doc, selection } = this.view.state
    const { head, empty } = selection.main
    const line = doc.lineAt(head)
    const isBeforeWidget = head === line.from || doc.sliceString(head, head + 2) === '!['
    if (!empty || selection.ranges.length > 1 || head === line.to || isBeforeWidget) return
    const end = this.skipHidden(head)
    if (end !== line.to) return
    // The view cannot be changed during an update.
    queueMicrotask(() => this.view.state.selection.eq(selection) && this.view.dispatch({ selection: { anchor: end } }))
  }

  /** Shortens a selection that only appears to end at the start of a line, so that deleting it keeps that line's markup. */
  private deselectLeadingMarkup(): void {
    const { doc, selection } = this.view.state
    const { from, to, head } = selection.main
    const start = doc.lineAt(to).from
    if (selection.ranges.length > 1 || from >= start || to === start || this.skipHidden(start) < to) return
    const shortened = head === to ? { anchor: from, head: start } : { anchor: start, head: from }
    queueMicrotask(() => this.view.state.selection.eq(selection) && this.view.dispatch({ selection: shortened }))
  }

  /** Returns the end of the hidden markup that starts at a position. */
  private skipHidden(from: number): number {
    let end = from
    for (const span = this.decorations.iter(from); span.value !== null && span.from <= end; span.next())
      if (span.value === hidden) end = Math.max(end, span.to)
    return end
  }

  hold(): void {
    this.isHeld = true
    const done = new AbortController()
    const release = (): void => {
      done.abort()
      this.isHeld = false
      this.view.dispatch({})
    }
    for (const name of ['mouseup', 'dragend', 'keydown']) addEventListener(name, release, { signal: done.signal })
  }

  private draw(): void {
    this.isLate = false
    const { state, viewport } = this.view
    const { doc } = state
    const carets = state.facet(showsSource) ? null : state.selection.ranges.flatMap(({ anchor, head }) => [anchor, head])
    const spans = spansOf(state, viewport.from, viewport.to, carets).concat(fencedPanels(state, viewport.from, viewport.to))
    const all: Range<Decoration>[] = []
    const cells: Range<Decoration>[] = []
    const hide = (from: number, to: number): unknown => from < to && all.push(hidden.range(from, to))
    const style = (line: Line, name: string): unknown => all.push(Decoration.line({ class: name }).range(line.from))
    const linesOf = ({ from, to }: Span): Line[] => {
      const [first, last] = [doc.lineAt(Math.max(from, viewport.from)).number, doc.lineAt(Math.min(to, viewport.to)).number]
      return Array.from({ length: last - first + 1 }, (_, index) => doc.line(first + index))
    }
    // End of the longest prefix, keyed by line start.
    const prefixes = new Map<number, number>()
    for (const span of spans) {
      const { from, to, kind } = span
      if (kind === 'hidden') hide(from, to)
      else if (kind === 'panel') for (const line of linesOf(span)) style(line, `md-panel ${span.style}`)
      else if (kind === 'lineBreak') all.push(Decoration.replace({ widget: new LineBreakWidget() }).range(from, to))
      else if (kind === 'number') all.push(Decoration.replace({ widget: new NumberWidget(span.number!) }).range(from, to))
      else if (kind === 'prefix') prefixes.set(from, Math.max(to, prefixes.get(from) ?? to))
      else if (kind === 'task' || kind === 'done') {
        const widget = new TaskBox(kind === 'done', doc.sliceString(to, doc.lineAt(to).to).trim() || '…')
        all.push(Decoration.replace({ widget }).range(from, to))
      } else if (kind === 'embed' || kind === 'contents') {
        const widget = span.embed === undefined ? new ContentsWidget() : new EmbedWidget(...span.embed)
        if (carets !== null) all.push(Decoration.widget({ widget, side: 1 }).range(to))
      } else if (kind === 'math' || kind === 'diagram') {
        // A plugin cannot replace a line break.
        const first = doc.lineAt(from)
        const widget =
          kind === 'math'
            ? new SourceWidget(mathElement, doc.sliceString(from, to))
            : new SourceWidget(diagramElement, doc.sliceString(first.to + 1, doc.lineAt(to).from - 1))
        all.push(Decoration.replace({ widget }).range(from, Math.min(to, first.to)))
        for (const line of linesOf(span).filter(line => line.from > from)) {
          hide(line.from, Math.min(to, line.to))
          if (line.to <= to) style(line, 'md-gone')
        }
      } else if (kind === 'codeBlock' || kind === 'table') {
        for (const line of linesOf(span)) style(line, kind === 'table' ? 'md-table' : 'is-code')
      } else if (kind === 'grid') {
        const dashes = doc.line(doc.lineAt(from).number + 1)
        for (const line of linesOf(span)) {
          style(line, line.from === from ? 'md-row md-head' : line.from === dashes.from ? 'md-row md-dashes' : 'md-row')
          for (const cell of gridRow(line, dashes.text, carets ?? [])) {
            cells.push(Decoration.mark({ class: `md-cell md-${cell.align}` }).range(cell.from, cell.to))
            all.push(Decoration.mark({ class: 'md-pipe' }).range(cell.from, cell.content[0]))
            if (cell.content[1] < cell.to) all.push(Decoration.mark({ class: 'md-pipe' }).range(cell.content[1], cell.to))
          }
        }
      } else all.push(Decoration.mark({ class: span.style ?? `md-${kind}` }).range(from, to))
    }
    for (const [from, to] of prefixes) {
      const gone = spans.filter(span => span.kind === 'hidden' && span.from >= from && span.from < to)
      const letters = gone.reduce((left, span) => left - (span.to - span.from), to - from)
      const attributes = { class: 'md-hang', style: `--hang: ${Math.min(letters, 40) * PREFIX_LETTER_EM}em` }
      all.push(Decoration.line({ attributes }).range(from))
      if (from < to) all.push(Decoration.mark({ class: 'md-prefix' }).range(from, to))
    }
    this.decorations = Decoration.set(all, true)
    this.cells = Decoration.set(cells, true)
  }
}

/** Opens the link under the pointer. These URLs are untrusted, so they must not run scripts. */
function follow(event: MouseEvent, view: EditorView): boolean {
  const at = view.posAtCoords(event)
  let node: SyntaxNode | null = at === null ? null : syntaxTree(view.state).resolveInner(at)
  while (
    node !== null &&
    node.name !== 'URL' &&
    node.name !== 'WikiLink' &&
    (node.name !== 'BareLink' || node.parent?.getChild('URL'))
  )
    node = node.getChild('URL') !== null && node.name === 'Link' ? node.getChild('URL') : node.parent
  const written = node === null ? '' : view.state.sliceDoc(node.from, node.to)
  const address =
    node?.name === 'BareLink'
      ? autolinkTarget(written)
      : node?.name === 'WikiLink'
        ? wikiParts(written).url
        : written.replace(/^<|>$/g, '')
  if (address.startsWith('#') || localPath(address) !== '')
    return view.dom.dispatchEvent(new CustomEvent('link', { detail: address }))
  if (!/^(https?:\/\/|mailto:)/.test(address)) return false
  open(address, '_blank', 'noopener,noreferrer')
  return true
}

/** Renders Markdown in place. */
export const live: Extension = ViewPlugin.fromClass(LivePreview, {
  decorations: plugin => plugin.decorations,
  provide: plugin => EditorView.outerDecorations.of(view => view.plugin(plugin)?.cells ?? Decoration.none),
  eventHandlers: {
    mousedown(event, view) {
      if (event.button !== 0) return false
      if ((isMac ? event.metaKey : event.ctrlKey) && follow(event, view)) return true
      this.hold()
      return false
    },
  },
})
