// Groups of rows and columns: brackets in the headers, and buttons that collapse and expand.

import { messages } from '../../messages'
import { h, isMac } from '../../ui/dom'
import type { MenuItem } from '../../ui/menu'
import type { Model } from '../model'
import type { Axis, OutlineChange } from '../protocol'
import type { Range, ShownGroup } from '../sync/requests'
import type { Grid } from './grid'

/** Width of one level beside the numbers of the rows, pixels. */
const LEVEL = 15

/** A group, with the visible line beside which its button is. */
export interface Group {
  first: number
  last: number
  level: number
  isCollapsed: boolean
  button: number
}

/** Finds the places of the buttons. That of a collapsed group is beside the line after it. */
export function placed(groups: ShownGroup[], lines: Model['rows']): Group[] {
  return groups.map(([first, last, level, isCollapsed]) => ({
    first,
    last,
    level,
    isCollapsed,
    button: lines.lineAt(lines.offset(first)),
  }))
}

/** Width of the groups beside the numbers of the rows, pixels. */
export const widthOf = (groups: Group[]): number => LEVEL * Math.max(0, ...groups.map(({ level }) => level))

/** Draws the groups in the header of a line. */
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

/** Keys, clicks and menu entries for groups. */
export class Outline {
  constructor(
    private readonly model: Model,
    grid: Grid,
    private readonly change: (change: OutlineChange, axis: Axis, range: Range) => void,
  ) {
    const { element } = grid
    // A button lies in a header, and a press there would select the line.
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

  /** Acts on a key. Returns false if it is not for groups. */
  pressed({ key, altKey, shiftKey, ctrlKey, metaKey }: KeyboardEvent): boolean {
    const change = ({ ArrowRight: 'group', ArrowLeft: 'ungroup', ArrowUp: 'collapse', ArrowDown: 'expand' } as const)[key]
    if (change === undefined || !altKey || !shiftKey || ctrlKey || metaKey) return false
    this.act(change)
    return true
  }

  /** The entries of the menu. */
  items(): MenuItem[] {
    const { outline } = messages
    const entry = (label: string, change: OutlineChange, arrow: string, axis?: Axis): MenuItem => ({
      label,
      run: () => this.act(change, axis),
      keys: `${isMac ? '⌥⇧' : 'Alt+⇧+'}${arrow}`,
    })
    return [
      entry(outline.groupRows, 'group', '→', 'rows'),
      entry(outline.ungroupRows, 'ungroup', '←', 'rows'),
      entry(outline.groupCols, 'group', '→', 'cols'),
      entry(outline.ungroupCols, 'ungroup', '←', 'cols'),
      entry(outline.collapse, 'collapse', '↑'),
      entry(outline.expand, 'expand', '↓'),
    ]
  }

  /** Without an axis, it is for columns if whole columns are selected, else for rows. */
  private act(change: OutlineChange, axis?: Axis): void {
    const isWhole = this.model.isWhole('cols') && !this.model.isWhole('rows')
    this.change(change, axis ?? (isWhole ? 'cols' : 'rows'), this.model.range())
  }
}
