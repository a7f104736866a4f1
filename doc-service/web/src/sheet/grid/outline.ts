// Row and column groups: header brackets and collapse/expand buttons.

import type { Actions } from '../../ui/controls'
import { h } from '../../ui/dom'
import type { Model } from '../model'
import type { Axis } from '../protocol'
import type { Range, ShownGroup } from '../sync/requests'
import type { Grid } from './grid'

/** The commands that change the grouping of rows or columns. */
type OutlineChange = 'group' | 'ungroup' | 'collapse' | 'expand'

/** Width of one outline level in the row headers, in pixels. */
const LEVEL = 15

/** A group, and the visible row or column that displays its collapse/expand button. */
export interface Group {
  first: number
  last: number
  level: number
  isCollapsed: boolean
  button: number
}

/** Positions the buttons. A collapsed group's button is on the next row or column. */
export function layoutGroups(groups: ShownGroup[], lines: Model['rows']): Group[] {
  return groups.map(([first, last, level, isCollapsed]) => ({
    first,
    last,
    level,
    isCollapsed,
    button: lines.lineAt(lines.offset(first)),
  }))
}

/** Width of the outline in the row headers, in pixels. */
export const widthOf = (groups: Group[]): number => LEVEL * Math.max(0, ...groups.map(({ level }) => level))

/** Draws the groups in a row or column header. */
export function drawGroups(header: HTMLElement, axis: Axis, at: number, groups: Group[]): void {
  if (groups.length === 0 && header.childElementCount === 0) return
  header.querySelectorAll('.grid-group').forEach(part => part.remove())
  const here = groups.filter(({ first, last, button }) => button === at || (first <= at && at <= last))
  let besides = 0
  for (const { first, last, level, isCollapsed, button } of here) {
    const place = (part: HTMLElement, across: number): void => {
      part.style[axis === 'rows' ? 'left' : 'top'] = `${across}px`
      header.append(part)
    }
    if (!isCollapsed && at <= last) {
      const isEnd = at === last ? ' is-end' : ''
      place(
        h('i', { class: `grid-group of-${axis}${isEnd}`, 'aria-hidden': 'true' }),
        axis === 'rows' ? (level - 1) * LEVEL + 7 : (level - 1) * 3 + 1,
      )
    }
    if (button !== at) continue
    const sign = h(
      'b',
      {
        class: 'grid-group',
        'aria-hidden': 'true',
        'data-group': [axis, first, last, isCollapsed ? 'expand' : 'collapse'].join(),
      },
      isCollapsed ? '+' : '−',
    )
    sign.style.left = `${axis === 'rows' ? (level - 1) * LEVEL + 2 : besides++ * LEVEL + 3}px`
    header.append(sign)
  }
}

/** Shortcuts, clicks and menu items for groups. */
export class Outline {
  constructor(
    private readonly model: Model,
    grid: Grid,
    private readonly change: (change: OutlineChange, axis: Axis, range: Range) => void,
  ) {
    const { element } = grid
    // The buttons are inside headers, where a press would select the row or column.
    for (const name of ['pointerdown', 'click', 'dblclick'] as const) {
      element.addEventListener(
        name,
        event => {
          const group = (event.target as Element).closest<HTMLElement>('[data-group]')?.dataset.group
          if (group === undefined) return
          event.preventDefault()
          event.stopPropagation()
          if (name !== 'click') return
          const [axis, first, last, what] = group.split(',') as [Axis, string, string, OutlineChange]
          const cell = (at: string): Range[0] => this.model.name(axis === 'rows' ? [Number(at), 0] : [0, Number(at)])
          this.change(what, axis, [cell(first), cell(last)])
        },
        true,
      )
    }
  }

  /** Handles a key. Returns false if it is not a group shortcut. */
  onKeyDown({ key, altKey, shiftKey, ctrlKey, metaKey }: KeyboardEvent): boolean {
    const change = ({ ArrowRight: 'group', ArrowLeft: 'ungroup', ArrowUp: 'collapse', ArrowDown: 'expand' } as const)[key]
    if (change === undefined || !altKey || !shiftKey || ctrlKey || metaKey) return false
    this.dispatch(change)
    return true
  }

  /** The menu items. */
  actions(): Actions {
    return {
      groupRows: () => this.dispatch('group', 'rows'),
      ungroupRows: () => this.dispatch('ungroup', 'rows'),
      groupCols: () => this.dispatch('group', 'cols'),
      ungroupCols: () => this.dispatch('ungroup', 'cols'),
      collapse: () => this.dispatch('collapse'),
      expand: () => this.dispatch('expand'),
    }
  }

  /** The axis defaults to columns if entire columns are selected, otherwise rows. */
  private dispatch(change: OutlineChange, axis?: Axis): void {
    const isWhole = this.model.isWhole('cols') && !this.model.isWhole('rows')
    this.change(change, axis ?? (isWhole ? 'cols' : 'rows'), this.model.range())
  }
}
