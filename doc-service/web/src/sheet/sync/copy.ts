// The part of a sheet that the page shows, as a copy for visits without a network.

import type { OpenCopy } from '../../offline/copies'
import type { Model } from '../model'
import type { At, Update } from './requests'

/** Fields of an update that the copy needs, besides the cells. Each replaces the one before. */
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

/** Follows the updates of the service. It never has what the person typed without an answer: the journal has that. */
export class SheetCopy {
  private readonly state: Update = {}
  private readonly cells = new Map<string, NonNullable<Update['cells']>[number]>()

  constructor(
    private readonly copy: OpenCopy,
    private readonly model: Model,
  ) {}

  take(update: Update): void {
    for (const name of LASTING) if (update[name] !== undefined) Object.assign(this.state, { [name]: update[name] })
    if (update.view !== undefined) {
      this.state.view = update.view
      this.cells.clear()
    }
    for (const cell of [...(update.view?.cells ?? []), ...(update.cells ?? [])]) this.cells.set(String(cell.at), cell)
    const { view } = this.state
    if (view === undefined) return
    this.copy.changed(() => {
      const { active } = this.model.selection
      const isKnown = this.model.name(active).every(line => typeof line === 'string')
      const at: At = isKnown ? active : [view.row + (view.rows.length >> 1), view.col]
      const whole: Update = { ...this.state, view: { ...view, cells: [...this.cells.values()] }, select: [at, at] }
      return new TextEncoder().encode(JSON.stringify(whole))
    })
  }
}

/** Returns the content of a copy as the first update of a page. */
export const firstUpdate = (content: Uint8Array): Update => JSON.parse(new TextDecoder().decode(content)) as Update
