// Detects table rows and columns that a merge has duplicated, as in `shared/markdown/src/repair/duplicates.rs`.

import { cellsOf, isDelimiterRow } from '../commands/tables'

/** Maximum number of rows or columns to compare with each other. */
const COMPARED_MAX = 500

/** The words in each cell of a row or column. */
type Words = Array<Set<string> | undefined>

/** True if the table `after` has more similar rows, or more similar columns, than `before`. */
export function hasNewDuplicate(before: string[], after: string[]): boolean {
  const counts = countSimilar(before)
  return countSimilar(after).some((count, axis) => count > counts[axis]!)
}

/** Returns the number of pairs of similar rows, and of similar columns. */
function countSimilar(lines: string[]): number[] {
  const parsed: Words[] = lines
    .filter(line => line.trimEnd().endsWith('|') && !isDelimiterRow(line))
    .slice(0, COMPARED_MAX)
    .map(line => cellsOf(line).map(([start, end]) => new Set(line.slice(start, end).match(/[\p{Alpha}\p{N}]+/gu))))
  // An incomplete row is still being typed, or is waiting for its author to repair it.
  const rows = parsed.filter(row => row.length === parsed[0]!.length)
  const columns = (rows[0] ?? []).slice(0, COMPARED_MAX).map((_, index) => rows.map(row => row[index]))
  return [rows, columns].map(all =>
    all.reduce((sum, one, at) => sum + all.slice(0, at).filter(other => isSimilar(one, other)).length, 0),
  )
}

/** True if the cells share a word wherever both have text. Users may have typed into either copy. */
function isSimilar(one: Words, other: Words): boolean {
  const isFilled = (at: number): boolean => Boolean(one[at]?.size && other[at]?.size)
  return (
    one.some((_, at) => isFilled(at)) && one.every((words, at) => !isFilled(at) || [...words!].some(word => other[at]!.has(word)))
  )
}
