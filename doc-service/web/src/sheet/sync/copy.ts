// An offline copy of the visible part of a spreadsheet.

import type { OpenCopy } from '../../offline/copies'
import type { Model } from '../model'
import type { CellPosition, Update } from './requests'

/**
 * The fields of an update that are stored in the offline copy in addition to the cells. Only the latest value
 * is kept.
 */
const LASTING = [
  'sheets',
  'names',
  'sizes',
  'used',
  'rules',
  'frozen',
  'groups',
  'filter',
  'formats',
  'layout_id',
  'seen',
  'conflicts',
  'write',
] as const

/** Tracks the service's updates. Never contains unacknowledged input, which is in the journal. */
export class SheetCopy {
  private readonly state: Update = {}
  private readonly cells = new Map<string, NonNullable<Update['cells']>[number]>()

  constructor(
    private readonly copy: OpenCopy,
    private readonly model: Model,
  ) {}

  applyUpdate(update: Update): void {
    for (const name of LASTING) if (update[name] !== undefined) Object.assign(this.state, { [name]: update[name] })
    if (update.view !== undefined) {
      this.state.view = update.view
      this.cells.clear()
    }
    for (const cell of [...(update.view?.cells ?? []), ...(update.cells ?? [])]) this.cells.set(String(cell.at), cell)
    const { view } = this.state
    if (view === undefined) return
    this.copy.onChange(() => {
      const { active } = this.model.selection
      const at: CellPosition = this.model.isLoaded(active) ? active : [view.row + (view.rows.length >> 1), view.col]
      const whole: Update = { ...this.state, view: { ...view, cells: [...this.cells.values()] }, select: [at, at] }
      return new TextEncoder().encode(JSON.stringify(whole))
    })
  }
}

/** Decodes an offline copy into the initial update for the page. */
export const firstUpdate = (content: Uint8Array): Update => JSON.parse(new TextDecoder().decode(content)) as Update
