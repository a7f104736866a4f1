// Cell formatting: the color palette and borders.

import table from '../../../../../shared/sheet/src/style/palette.tsv'
import { h } from '../../ui/dom'
import type { Border, BorderLine } from '../protocol'

/** The palette: name, text color, fill color. */
export const PALETTE = table
  .trim()
  .split('\n')
  .map(line => line.split('\t') as [string, string, string])

const STYLES: Record<BorderLine, string> = {
  thin: '1px solid',
  medium: '2px solid',
  thick: '3px solid',
  dashed: '1px dashed',
  dotted: '1px dotted',
  double: '3px double',
}

/** Returns the CSS value for a border. An invalid border falls back to a thin line in the text color. */
export const lineOf = ({ k, c = '' }: Border): string =>
  `${STYLES[k] ?? STYLES.thin} ${/^#[0-9a-f]{6}$/i.test(c) ? c : 'var(--ink)'}`

/** Creates a color swatch. */
export function swatch(color: string): HTMLElement {
  const field = h('i', { class: 'swatch' })
  field.style.backgroundColor = color
  return field
}
