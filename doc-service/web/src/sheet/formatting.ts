// The look of cells: messages about it, and the colours to choose from.

import table from '../../../../shared/sheet/src/palette.tsv'
import { h } from '../ui/dom'

export type Align = 'left' | 'center' | 'right'
export type Vertical = 'top' | 'middle' | 'bottom'
export type Sides = 'all' | 'outer' | 'inner' | 'top' | 'right' | 'bottom' | 'left'
export type LineKind = 'thin' | 'medium' | 'thick' | 'dashed' | 'dotted' | 'double'

/** A line at a side of a cell: its kind, and its colour if it is not that of texts. */
export interface Border { k: LineKind, c?: string }

/** The lines at the top, right, bottom and left of a cell. */
export type Borders = Partial<Record<'t' | 'r' | 'b' | 'l', Border>>

/** A change of the look of cells: see `StyleChange` in `shared/sheet/src/edit/formatting.rs`. */
export type StyleChange =
  | { color: string | null } | { fill: string | null }
  | { align: Align | null } | { vertical: Vertical | null }
  | { wrap: boolean } | { number: string | null }
  | { borders: [Sides, Border | null] }
  | 'clear'

/** What the tools do with the selected cells. */
export type Restyle =
  | { do: 'bold' | 'italic' | 'underline' | 'strike' | 'merge' | 'unmerge' }
  | { do: 'format', change: StyleChange }

/** The number formats of the menu. */
export type Choice =
  'general' | 'number' | 'currency' | 'accounting' | 'percent' | 'date' | 'time' | 'date_time' | 'duration' | 'text'

export interface NumberChoice { choice: Choice, code?: string, example: string }

/** How the active cell looks. */
export interface ToolState {
  bold: boolean
  italic: boolean
  underline: boolean
  strike: boolean
  color: string | null
  fill: string | null
  align: Align | null
  vertical: Vertical | null
  wrap: boolean
  merged: boolean
  format: string | null
  choice: Choice | null
  fewer: string | null
  more: string | null
}

/** The conditions of conditional formats. */
export type Test = 'greater' | 'atleast' | 'less' | 'atmost' | 'between' | 'equal' | 'other' | 'contains' | 'empty' | 'duplicate'

/** The colours of letters and cells, with the short names of the document. */
export interface RuleStyle { c: string, g: string }

export interface ShownRule { id: string, area: [number, number, number, number], test: Test, values: string[], fill?: string }

/** The colours to choose from: name, colour for letters, colour for cells. */
export const PALETTE = table.trim().split('\n').map(line => line.split('\t') as [string, string, string])

const STYLES: Record<LineKind, string> = {
  thin: '1px solid', medium: '2px solid', thick: '3px solid', dashed: '1px dashed', dotted: '1px dotted', double: '3px double'
}

/** The value of CSS for a line. A malformed one is thin and has the colour of texts. */
export const lineOf = ({ k, c = '' }: Border): string =>
  `${STYLES[k] ?? STYLES.thin} ${/^#[0-9a-f]{6}$/i.test(c) ? c : 'var(--ink)'}`

/** Makes a field of a colour to choose. */
export function swatch (color: string): HTMLElement {
  const field = h('i', { class: 'swatch' })
  field.style.backgroundColor = color
  return field
}
