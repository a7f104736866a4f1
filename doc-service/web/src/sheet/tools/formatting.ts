// The look of cells: the colours to choose from, and borders.

import table from '../../../../../shared/sheet/src/style/palette.tsv'
import { h } from '../../ui/dom'
import type { Border, BorderLine } from '../protocol'

/** The colours to choose from: name, colour for letters, colour for cells. */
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

/** The value of CSS for a line. A malformed one is thin and has the colour of texts. */
export const lineOf = ({ k, c = '' }: Border): string =>
  `${STYLES[k] ?? STYLES.thin} ${/^#[0-9a-f]{6}$/i.test(c) ? c : 'var(--ink)'}`

/** Makes a field of a colour to choose. */
export function swatch(color: string): HTMLElement {
  const field = h('i', { class: 'swatch' })
  field.style.backgroundColor = color
  return field
}
