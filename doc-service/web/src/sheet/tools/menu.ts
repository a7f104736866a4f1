// The context menu for selected cells, rows or columns.

import { messages } from '../../messages'
import type { Actions } from '../../ui/controls'
import { promptText } from '../../ui/dialog'
import { type Model, rectangle } from '../model'
import type { Axis } from '../protocol'
import type { Command } from '../sync/requests'

/** The conditions of `controls.tsv` that depend on the shape of the selection. */
export function selectionConditions(model: Model): Record<string, boolean> {
  const [wholeRows, wholeCols] = [model.isWhole('rows'), model.isWhole('cols')]
  const header = wholeRows || wholeCols
  return { rows: wholeRows || !wholeCols, cols: wholeCols || !wholeRows, header, cell: !header }
}

/** Handlers for the items that change rows and columns. */
export function dimensionActions(model: Model, dispatch: (command: Command) => void): Actions {
  const target = () => ({ sheet: model.view.sheet, range: model.range() })
  const action = (what: 'insert' | 'delete' | 'hide' | 'show', axis: Axis) => () => dispatch({ do: what, ...target(), axis })
  return {
    insertRows: action('insert', 'rows'),
    insertCols: action('insert', 'cols'),
    deleteRows: action('delete', 'rows'),
    deleteCols: action('delete', 'cols'),
    hideRows: action('hide', 'rows'),
    hideCols: action('hide', 'cols'),
    showRows: action('show', 'rows'),
    showCols: action('show', 'cols'),
    width: () => promptWidth(model, pixels => dispatch({ do: 'resize', ...target(), axis: 'cols', pixels })),
  }
}

function promptWidth(model: Model, widen: (pixels: number) => void): void {
  const width = String(model.cols.size(rectangle(model.selection).left))
  promptText(messages.grid.colWidth, messages.grid.pixels, width, messages.grid.apply, async text => {
    const pixels = Number(text)
    if (!(pixels >= 20 && pixels <= 2_000)) throw new Error(messages.grid.widthRange)
    widen(pixels)
  })
}
