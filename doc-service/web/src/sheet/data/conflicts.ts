// Lists a spreadsheet's conflicts below the grid.

import { conflicts as messages } from '../../messages/conflicts'
import { type Choice, ConflictBar, type ConflictRow, shorten } from '../../ui/conflict-bar'
import { sheetPrefix } from '../names'
import type { Conflict, ConflictSide, Conflicts } from '../protocol'

interface Handlers {
  /** Selects a cell by address, such as `Sheet1!B2`. */
  goTo: (address: string) => void
  resolve: (conflicts: string[], keep: ConflictSide) => void
}

export class SheetConflicts {
  private readonly bar = new ConflictBar()
  readonly element = this.bar.element
  private state: Conflicts = { conflicts: [], total: 0 }
  private canWrite = false

  constructor(private readonly on: Handlers) {}

  /** Redraws the bar if the conflicts or the user's permission have changed. */
  show(state = this.state, canWrite = this.canWrite): void {
    if (canWrite === this.canWrite && (state === this.state || JSON.stringify(state) === JSON.stringify(this.state))) return
    this.state = state
    this.canWrite = canWrite
    const ids = state.conflicts.map(({ id }) => id)
    const bulk = [
      this.choice(messages.restoreAll(ids.length), ids, 'lost'),
      this.choice(messages.keepAll(ids.length), ids, 'current'),
    ]
    const rows = state.conflicts.map(conflict => this.row(conflict))
    this.bar.show(rows, canWrite, ids.length > 1 ? bulk : [], state.total)
  }

  private row(conflict: Conflict): ConflictRow {
    const { id, sheet, cell, lost, current, can_keep_both: canKeepBoth } = conflict
    const place = cell === null ? sheet : sheetPrefix(sheet) + cell
    const keep = current.value === '' ? messages.discard : messages.keep(shorten(current.value))
    const choices = isNotice(conflict)
      ? [this.choice(messages.dismiss, [id], 'current')]
      : [this.choice(messages.restore(shorten(lost.value)), [id], 'lost'), this.choice(keep, [id], 'current')]
    if (canKeepBoth) choices.push(this.choice(messages.keepBoth, [id], 'both'))
    return { place, go: cell === null ? undefined : () => this.on.goTo(place), sentence: describe(conflict), choices }
  }

  private choice(label: string, ids: string[], side: ConflictSide): Choice {
    return [label, () => this.on.resolve(ids, side)]
  }
}

/** True if there is nothing to restore. An offline copy from an earlier release has no `actions`. */
const isNotice = ({ moved, actions = [], lost }: Conflict): boolean => (moved !== null || actions.length > 0) && lost.value === ''

function describe(conflict: Conflict): string {
  const { deleted, moved, actions = [], lost, current } = conflict
  const authors = { author: lost.author || messages.someone, other: current.author || messages.someone }
  const [first, second] = actions.map(kind => messages.actionNames[kind])
  if (first !== undefined && second !== undefined) return messages.actions({ ...authors, first, second })
  const cause = moved === null ? deleted : isNotice(conflict) ? moved : 'torn'
  return messages[cause ?? (current.value === '' ? 'cleared' : 'replaced')]({
    ...authors,
    lost: lost.value,
    current: current.value,
  })
}
