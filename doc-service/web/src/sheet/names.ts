// Addresses of cells as spreadsheets show them.

import type { At } from './sync/requests'

/** The letters of a column: 0 is A, 26 is AA. */
export function columnName(col: number): string {
  let name = ''
  for (let rest = col + 1; rest > 0; rest = Math.floor((rest - 1) / 26)) {
    name = String.fromCharCode(65 + ((rest - 1) % 26)) + name
  }
  return name
}

/** The address of a cell, such as B12. */
export const cellName = ([row, col]: At): string => `${columnName(col)}${row + 1}`

/** The address of a range, such as A1:B2. */
export function rangeName([one, other]: [At, At]): string {
  const first = cellName([Math.min(one[0], other[0]), Math.min(one[1], other[1])])
  const last = cellName([Math.max(one[0], other[0]), Math.max(one[1], other[1])])
  return first === last ? first : `${first}:${last}`
}

/** The cell with this address, or `null`. */
export function cellNamed(name: string): At | null {
  const parts = /^\s*\$?([a-z]{1,3})\$?([1-9]\d{0,6})\s*$/i.exec(name)
  if (parts === null) return null
  const col = [...parts[1]!.toUpperCase()].reduce((sum, letter) => sum * 26 + letter.charCodeAt(0) - 64, 0) - 1
  return [Number(parts[2]) - 1, col]
}
