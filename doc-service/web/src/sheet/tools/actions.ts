// The actions behind the toolbar, the cell menu and their shortcuts.

import { messages } from '../../messages'
import { type Actions, menuItems, withShortcut } from '../../ui/controls'
import { type MenuItem, openMenu } from '../../ui/menu'
import { runInOrder } from '../../ui/type-ahead'
import type { Charts } from '../data/charts'
import { openRules } from '../data/rules'
import type { Tables } from '../data/tables'
import type { Editor } from '../formula/editor'
import type { Grid } from '../grid/grid'
import type { Model } from '../model'
import { rangeName } from '../names'
import type { SidePanel } from '../panel/side-panel'
import type { Axis } from '../protocol'
import type { Command, Range, Restyle, SheetRequest } from '../sync/requests'
import type { CellTools } from './cell-tools'
import type { ClipboardController } from './copy-paste'
import { dimensionActions, selectionConditions } from './menu'

interface Page {
  model: Model
  grid: Grid
  editor: Editor
  tables: Tables
  cellTools: CellTools
  copying: ClipboardController
  charts: Charts
  panel: SidePanel
  canWrite: () => boolean
  canComment: () => boolean
  dispatch: (command: Command) => boolean
  request: (request: SheetRequest) => void
  notify: (text: string) => void
  /** Commits any input and focuses the grid, then runs an action. */
  inGrid: (run: () => void) => void
  onPainterChange: (isOn: boolean) => void
}

/** The browser turns the clipboard shortcuts into events, and the comments pane has its own shortcut. */
const HANDLED_ELSEWHERE = new Set(['cut', 'copy', 'paste', 'pasteValues', 'comment'])

/** The cells whose formatting the format painter copies. */
interface PainterSource {
  from_sheet: string
  from: Range
}

/** Actions on the selected cells. */
export class SheetActions {
  private painter: PainterSource | null = null

  constructor(private readonly page: Page) {}

  /** Formats the selected cells. */
  restyle(change: Restyle): void {
    const { model } = this.page
    runInOrder(() => {
      const { active, extent } = model.selection
      if (change.do === 'merge' && String(active) === String(extent)) return this.page.notify(messages.formatting.mergeHint)
      this.page.editor.enter()
      for (const range of this.ranges()) this.page.dispatch({ ...change, sheet: model.view.sheet, range })
    })
  }

  /** True while the format painter is on. */
  get isPainting(): boolean {
    return this.painter !== null
  }

  /** Turns the format painter on or off. */
  setPainter(source: PainterSource | null): void {
    this.painter = source
    this.page.onPainterChange(source !== null)
    this.page.grid.element.classList.toggle('is-painting', source !== null)
  }

  /** Applies the format painter to the selection, if it is on. */
  paintFormat(): void {
    const { model } = this.page
    if (this.painter === null) return
    this.page.dispatch({ do: 'paint_format', sheet: model.view.sheet, range: model.range(), ...this.painter })
    this.setPainter(null)
  }

  private openRules(): void {
    const { model } = this.page
    const {
      view: { sheet },
      rules,
      selectedCells: { active, extent },
    } = model
    const range = model.range()
    openRules(rangeName([active, extent]), rules, {
      add: (test, operands, style) => this.page.dispatch({ do: 'add_rule', sheet, range, test, operands, style }),
      remove: rule => this.page.dispatch({ do: 'remove_rule', sheet, rule }),
    })
  }

  /** Fills the selection from its first row or column. */
  private fill(axis: Axis): void {
    const { model } = this.page
    this.page.dispatch({ do: 'fill', sheet: model.view.sheet, range: model.range(), axis })
  }

  /** Sets a row's height or a column's width. */
  resize(axis: Axis, at: number, pixels: number): void {
    const { model } = this.page
    const cell = model.name(axis === 'rows' ? [at, 0] : [0, at])
    this.page.dispatch({ do: 'resize', sheet: model.view.sheet, range: [cell, cell], axis, pixels })
  }

  /** Clears all selected ranges. */
  clear(): void {
    for (const range of this.ranges()) this.page.dispatch({ do: 'clear', sheet: this.page.model.view.sheet, range })
  }

  private ranges(): Range[] {
    const { model } = this.page
    return [...model.moreRanges(), model.range()]
  }

  /** Opens a URL or jumps to a cell. */
  follow(link: string): void {
    if (link.startsWith('#')) this.page.request({ do: 'go', name: link.slice(1) })
    else open(link, '_blank', 'noopener,noreferrer')
  }

  /** Handlers for the toolbar and the cell menu. */
  handlers(): Actions {
    const { model, charts } = this.page
    return {
      ...dimensionActions(model, command => this.page.dispatch(command)),
      ...this.page.tables.actions(),
      ...this.page.cellTools.actions(),
      undo: () => this.page.dispatch({ do: 'undo' }),
      redo: () => this.page.dispatch({ do: 'redo' }),
      ...this.page.copying.actions(),
      painter: () => this.setPainter(this.painter === null ? { from_sheet: model.view.sheet, from: model.range() } : null),
      clear: () => this.clear(),
      autoSum: () => this.page.dispatch({ do: 'auto_sum', sheet: model.view.sheet, range: model.range() }),
      showFormulas: () => {
        model.showsFormulas = !model.showsFormulas
        this.page.grid.draw(true)
      },
      fillDown: () => this.fill('rows'),
      fillRight: () => this.fill('cols'),
      openLink: () => this.link !== undefined && this.follow(this.link),
      removeLink: () => this.restyle({ do: 'format', style: { link: null } }),
      conditions: () => this.openRules(),
      chart: () => charts.insert(),
      pivot: () => this.page.panel.openPivotTable(),
      editPivot: () => this.page.panel.openPivotTable(),
      goToChart: () => charts.first?.focus(),
      table: () => this.page.dispatch({ do: 'make_table', sheet: model.view.sheet, range: model.range() }),
      freeze: () => this.page.dispatch({ do: 'freeze_panes', sheet: model.view.sheet, cell: model.name(model.selection.active) }),
    }
  }

  /** Runs the action whose shortcut in `controls.tsv` is this key press. Returns false if there is none. */
  runShortcut(event: KeyboardEvent): boolean {
    const { model } = this.page
    const isWhole = (axis: Axis, other: Axis): boolean => model.isWhole(axis) && !model.isWhole(other)
    const conditions: Record<string, boolean> = { rows: isWhole('rows', 'cols'), cols: isWhole('cols', 'rows') }
    const control = ['sheetToolbar', 'cellMenu']
      .flatMap(name => withShortcut(name, event))
      .find(({ id, needs }) => !HANDLED_ELSEWHERE.has(id) && needs.every(need => conditions[need] ?? true))
    const action = control && this.handlers()[control.id]
    action?.()
    return action !== undefined
  }

  /** The active cell's link. */
  private get link(): string | undefined {
    return this.page.model.cell(...this.page.model.selection.active)?.link
  }

  /** The cell menu's items for the current selection. */
  items(): MenuItem[] {
    const conditions = {
      ...selectionConditions(this.page.model),
      edit: this.page.canWrite(),
      comment: this.page.canComment(),
      link: this.link !== undefined,
      chart: this.page.charts.first !== undefined,
      pivot: this.page.model.activeContent?.in_pivot_table === true,
    }
    return menuItems('cellMenu', conditions, this.handlers(), action => this.page.inGrid(action))
  }

  /** Opens the cell menu at a screen position. */
  openMenu(x: number, y: number): void {
    openMenu(
      messages.grid.actions,
      this.items(),
      { left: x, right: x, top: y, bottom: y },
      { focus: () => this.page.grid.focus() },
    )
  }

  /** Opens the cell menu below the active cell. */
  openMenuAtCell(): void {
    const { grid, model } = this.page
    const { left, bottom } = grid.positionOf(model.selection.active)
    this.openMenu(left + 8, bottom)
  }
}
