// A1-style cell addresses.

import { SHEET_COLS_MAX, SHEET_NAME_CHARS_MAX, SHEET_ROWS_MAX } from '../generated/constants'
import type { CellPosition } from './sync/requests'

/** A column's letters: 0 is A, 26 is AA. */
export function columnName(col: number): string {
  let name = ''
  for (let rest = col + 1; rest > 0; rest = Math.floor((rest - 1) / 26)) {
    name = String.fromCharCode(65 + ((rest - 1) % 26)) + name
  }
  return name
}

/** The address of a cell, such as B12. */
export const cellName = ([row, col]: CellPosition): string => `${columnName(col)}${row + 1}`

/** The address of a range, such as A1:B2. */
export function rangeName([one, other]: [CellPosition, CellPosition]): string {
  const first = cellName([Math.min(one[0], other[0]), Math.min(one[1], other[1])])
  const last = cellName([Math.max(one[0], other[0]), Math.max(one[1], other[1])])
  return first === last ? first : `${first}:${last}`
}

/** The cell with this address, or `null`. */
export function parseCellName(name: string): CellPosition | null {
  const parts = /^\s*\$?([a-z]{1,3})\$?0*([1-9]\d*)\s*$/i.exec(name)
  if (parts === null) return null
  const col = [...parts[1]!.toUpperCase()].reduce((sum, letter) => sum * 26 + letter.charCodeAt(0) - 64, 0) - 1
  const row = Number(parts[2]) - 1
  return row < SHEET_ROWS_MAX && col < SHEET_COLS_MAX ? [row, col] : null
}

/** Returns whether a range can be given this name. */
export const isUsableName = (name: string): boolean =>
  [...name].length <= SHEET_NAME_CHARS_MAX &&
  /^[\p{Alphabetic}_][\p{Alphabetic}\p{N}_.]*$/u.test(name) &&
  !/^([a-z]{1,3}\d+|true|false|r|c)$/i.test(name)

/** The prefix of a reference to another sheet, quoted if necessary: `Sheet2!` or `'Q1'!`. */
export function sheetPrefix(name: string): string {
  const isPlain = /^(?!true$|false$)[\p{Alphabetic}_][\p{Alphabetic}\p{N}_]*$/iu.test(name) && parseCellName(name) === null
  return isPlain ? `${name}!` : `'${name.replaceAll("'", "''")}'!`
}
