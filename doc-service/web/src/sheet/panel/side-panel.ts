// The panel beside the grid, which edits a pivot table or a chart. Its editors load when they are first needed.

import { messages } from '../../messages'
import { fill, h } from '../../ui/dom'
import { icon } from '../../ui/icons'
import type { Model } from '../model'
import type { CellRef, ChartDescriptor } from '../protocol'
import type { Command, SheetRequest, Update } from '../sync/requests'

/** The parts of the page that the panel and its editors use. */
export interface PanelPage {
  model: Model
  dispatch: (command: Command) => boolean
  /** Sends a request without holding back the user's input. */
  ask: (request: SheetRequest) => void
  /** Sends a command that adds a sheet, and shows that sheet. */
  addSheet: (command: Command, then: () => void) => void
  /** Runs a callback once the active cell has loaded. */
  whenLoaded: (run: () => void) => void
  notify: (text: string) => void
  focus: () => void
}

/** The content of the panel. */
export interface PanelEditor {
  readonly title: string
  readonly element: HTMLElement
  /** Returns false if the object that is being edited no longer exists. */
  applyUpdate: (update: Update) => boolean
}

/** The side panel. It closes when the user switches sheets. */
export class SidePanel {
  readonly element = h('aside', {
    class: 'side-panel',
    hidden: true,
    tabindex: -1,
    onkeydown: event => event.key === 'Escape' && this.close(),
  })

  private open: { sheet: string; editor: PanelEditor; onClose: () => void } | null = null

  constructor(private readonly page: PanelPage) {}

  /** Edits the pivot table at the active cell. Elsewhere, first inserts one for the selected data. */
  openPivotTable(): void {
    const { model } = this.page
    const edit = (cell: CellRef): void =>
      void this.load(import('./pivot-editor'), ({ PivotEditor }) => new PivotEditor(this.page, cell), this.page.focus)
    this.page.whenLoaded(() => {
      if (model.activeContent?.in_pivot_table === true) return edit(model.activeCell)
      this.page.addSheet({ do: 'insert_pivot_table', sheet: model.view.sheet, range: model.range() }, () => edit([0, 0]))
    })
  }

  /** Edits a chart, and keeps its element in view. */
  async openChart(chart: ChartDescriptor, element: HTMLElement): Promise<void> {
    await this.load(
      import('./chart-editor'),
      ({ ChartEditor }) => new ChartEditor(this.page, chart),
      () => element.focus(),
    )
    element.scrollIntoView({ block: 'nearest', inline: 'nearest' })
  }

  applyUpdate(update: Update): void {
    if (this.open === null) return
    const { sheet, editor } = this.open
    if (sheet !== this.page.model.view.sheet || update.write === false || !editor.applyUpdate(update)) this.close()
  }

  private async load<T>(module: Promise<T>, create: (loaded: T) => PanelEditor, onClose: () => void): Promise<void> {
    const { sheet } = this.page.model.view
    const loaded = await module.catch(() => this.page.notify(messages.grid.notOffline))
    if (!loaded || sheet !== this.page.model.view.sheet) return

    const editor = create(loaded)
    const close = h('button', { type: 'button', class: 'plain', 'aria-label': messages.close, onclick: () => this.close() })
    close.append(icon('close'))
    fill(this.element, h('header', {}, h('h2', {}, editor.title), close), editor.element)
    this.element.setAttribute('aria-label', editor.title)
    this.element.hidden = false
    this.open = { sheet, editor, onClose }
    const first = editor.element.querySelector<HTMLElement>('input, textarea') ?? this.element
    first.focus()
  }

  private close(): void {
    const onClose = this.open?.onClose
    this.open = null
    if (this.element.contains(document.activeElement)) {
      // Leaving a text field applies it.
      this.page.focus()
      onClose?.()
    }
    this.element.hidden = true
    fill(this.element)
  }
}
