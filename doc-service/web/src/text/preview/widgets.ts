// Live preview widgets, drawn next to or in place of the source.

import { syntaxTree, syntaxTreeAvailable } from '@codemirror/language'
import { EditorView, WidgetType } from '@codemirror/view'
import { fill, h } from '../../ui/dom'
import { embedOf } from '../embeds/embeds'
import { figuresOf } from '../embeds/figures'
import { outline } from '../syntax/outline'
import { contentsElement } from './parts'

/** Refresh interval for a table of contents. */
const CONTENTS_MS = 1_000

/** Time budget for parsing a long document. Parsing resumes at the next refresh. */
const CONTENTS_PARSE_MS = 20

/** An image, range or chart. Clicking it moves the caret to its source. */
export class EmbedWidget extends WidgetType {
  constructor(
    private readonly address: string,
    private readonly text: string,
  ) {
    super()
  }

  override eq(other: EmbedWidget): boolean {
    return this.address === other.address && this.text === other.text
  }

  toDOM({ state }: EditorView): HTMLElement {
    const figures = state.facet(figuresOf)!
    return figures.element(embedOf(this.address, figures.text)!, this.text)
  }

  override ignoreEvent(event: Event): boolean {
    return event.type !== 'mousedown'
  }
}

/** A list item's number, where it differs from the source. */
export class NumberWidget extends WidgetType {
  constructor(private readonly number: number) {
    super()
  }

  override eq(other: NumberWidget): boolean {
    return this.number === other.number
  }

  toDOM(): HTMLElement {
    return h('span', { class: 'md-prefix tok-mark' }, String(this.number))
  }

  override ignoreEvent(): boolean {
    return false
  }
}

/** A `<br>` tag. */
export class LineBreakWidget extends WidgetType {
  override eq(): boolean {
    return true
  }

  override get lineBreaks(): number {
    return 1
  }

  toDOM(): HTMLElement {
    return h('span', {}, h('br'))
  }
}

/** A formula or diagram that is rendered from its source. */
export class SourceWidget extends WidgetType {
  constructor(
    private readonly render: (source: string, onRender: () => void) => HTMLElement,
    private readonly source: string,
  ) {
    super()
  }

  override eq(other: SourceWidget): boolean {
    return this.source === other.source
  }

  toDOM(view: EditorView): HTMLElement {
    return this.render(this.source, () => view.requestMeasure())
  }

  override ignoreEvent(event: Event): boolean {
    return event.type !== 'mousedown'
  }
}

/** The table of contents. It refreshes independently, so it never delays a keystroke. */
export class ContentsWidget extends WidgetType {
  override eq(): boolean {
    return true
  }

  toDOM(view: EditorView): HTMLElement {
    const element = h('span', { class: 'figure' })
    const goTo = (index: number): void => {
      const anchor = outline(view.state)[index]?.at
      if (anchor === undefined) return
      view.dispatch({ selection: { anchor }, effects: EditorView.scrollIntoView(anchor, { y: 'start', yMargin: 24 }) })
      view.focus()
    }
    let read: unknown
    let shown = ''
    const draw = (): void => {
      const { state } = view
      const headings =
        read === syntaxTree(state) ? null : outline(state, CONTENTS_PARSE_MS).map(({ level, text }) => ({ level, text }))
      read = syntaxTreeAvailable(state) && syntaxTree(state)
      if (headings !== null && JSON.stringify(headings) !== shown) {
        shown = JSON.stringify(headings)
        fill(element, contentsElement(headings, goTo))
        view.requestMeasure()
      }
      setTimeout(() => element.isConnected && draw(), CONTENTS_MS)
    }
    draw()
    return element
  }
}
