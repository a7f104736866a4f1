// The sheet settings menu.

import { messages } from '../../messages'
import type { MenuItem } from '../../ui/menu'
import type { Model } from '../model'
import type { PageSetup, SheetChange } from '../protocol'
import type { Command } from '../sync/requests'

const USUAL_PAGE: PageSetup = { landscape: false, paper: 0, fit: null, scale: null, margins: null }

/** Menu items for the active sheet, plus one per hidden sheet. */
export function settingsOf(model: Model, dispatch: (command: Command) => void): MenuItem[] {
  const labels = messages.formatting
  const { hides_grid = false, page = USUAL_PAGE } = model.properties ?? {}
  const iterates = model.tabs.some(({ properties }) => properties?.iterates === true)
  const entry = (label: string, change: SheetChange, sheet = model.view.sheet): MenuItem => ({
    label,
    run: () => dispatch({ do: 'change_sheet', sheet, change }),
  })
  const hidden = model.tabs.filter(({ properties }) => properties?.hidden === true)
  return [
    entry(hides_grid ? labels.showGrid : labels.hideGrid, { hides_grid: !hides_grid }),
    entry(labels.tabColor, { tab_color: model.cell(...model.selection.active)?.fill ?? null }),
    entry(page.landscape ? labels.portrait : labels.landscape, { page: { ...page, landscape: !page.landscape } }),
    entry(page.fit === null ? labels.onePageWide : labels.fullSize, {
      page: { ...page, fit: page.fit === null ? [1, 0] : null, scale: null },
    }),
    entry(iterates ? labels.stopIterating : labels.iterate, { iterates: !iterates }),
    entry(labels.hideSheet, { hidden: true }),
    ...hidden.map(({ id, name }) => entry(labels.showSheet(name), { hidden: false }, id)),
  ]
}

/** The current date or time, as cell input. */
export function now(isTime: boolean): string {
  const local = new Date(Date.now() - new Date().getTimezoneOffset() * 60_000).toISOString()
  return isTime ? local.slice(11, 16) : local.slice(0, 10)
}
