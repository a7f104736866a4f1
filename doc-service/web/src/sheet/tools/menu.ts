// The context menu for selected cells, rows or columns.

import { messages } from '../../messages'
import { promptText } from '../../ui/dialog'
import { isMac } from '../../ui/dom'
import { groupItems, type MenuItem } from '../../ui/menu'
import { type Model, rectangle } from '../model'
import type { Axis } from '../protocol'

/** Menu item handlers. */
interface Actions {
  copy: (cut: boolean) => void
  paste: () => void
  clear: () => void
  lines: (what: 'fill' | 'insert' | 'delete' | 'hide' | 'show', axis: Axis) => void
  /** Sets the width of the selected columns. */
  widen: (pixels: number) => void
}

/** Formats a shortcut for display, such as `Ctrl+B`. */
export const shortcut = (key: string): string => (isMac ? `⌘${key}` : `${messages.ctrl}+${key}`)

/** Returns the menu items for the selection. Read-only users can only copy. */
export function menuOf(model: Model, canWrite: boolean, does: Actions): MenuItem[] {
  const item = (label: string, run: () => void, key?: string): MenuItem => ({
    label,
    run,
    ...(key === undefined ? {} : { keys: shortcut(key) }),
  })
  const copy = item(messages.copy, () => does.copy(false), 'C')
  if (!canWrite) return [copy]
  const { grid } = messages
  const [wholeRows, wholeCols] = [model.isWhole('rows'), model.isWhole('cols')]
  const lines = (axis: Axis, isWhole: boolean, [insert, remove, hide, show]: [string, string, string, string]): MenuItem[] => [
    item(insert, () => does.lines('insert', axis)),
    item(remove, () => does.lines('delete', axis)),
    ...(isWhole ? [item(hide, () => does.lines('hide', axis)), item(show, () => does.lines('show', axis))] : []),
  ]
  return groupItems(
    [
      item(grid.cut, () => does.copy(true), 'X'),
      copy,
      item(grid.paste, does.paste, 'V'),
      item(grid.clear, does.clear),
      item(grid.fillDown, () => does.lines('fill', 'rows'), 'D'),
      item(grid.fillRight, () => does.lines('fill', 'cols'), 'R'),
    ],
    [
      ...(wholeCols && !wholeRows
        ? []
        : lines('rows', wholeRows, [grid.insertRows, grid.deleteRows, grid.hideRows, grid.showRows])),
      ...(wholeRows && !wholeCols
        ? []
        : lines('cols', wholeCols, [grid.insertCols, grid.deleteCols, grid.hideCols, grid.showCols])),
      item(grid.colWidth, () => promptWidth(model, does.widen)),
    ],
  )
}

function promptWidth(model: Model, widen: Actions['widen']): void {
  const width = String(model.cols.size(rectangle(model.selection).left))
  promptText(messages.grid.colWidth, messages.grid.pixels, width, messages.grid.apply, async text => {
    const pixels = Number(text)
    if (!(pixels >= 20 && pixels <= 2_000)) throw new Error(messages.grid.widthRange)
    widen(pixels)
  })
}
