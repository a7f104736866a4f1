// Detects table rows and columns that a merge has duplicated, as in `shared/markdown/src/repair/duplicates.rs`.

import { cellsOf, isDelimiterRow } from '../commands/tables'
import type { NewConflict } from '../conflicts/records'

/** Maximum number of rows or columns to compare with each other. */
const COMPARED_MAX = 500

/** Some text, and its position in the document. */
interface Piece {
  from: number
  text: string
}

/** A row or a column. */
interface Part {
  /** The words in each cell. */
  words: Array<Set<string>>
  /** The text of its cells, for the user. */
  label: string
  /** The characters to delete in order to remove it. */
  pieces: Piece[]
}

/**
 * Returns a conflict for each pair of similar rows or columns that a table has gained. `restored` is the text that an
 * undo has inserted, or null after any other change.
 */
export function newDuplicates(before: string[], after: Piece[], restored: string | null): NewConflict[] {
  const old = parts(before.map(text => ({ from: 0, text }))).map(similarPairs)
  const isRestored = ({ pieces }: Part): boolean => Boolean(restored?.includes(pieces[0]!.text.trim().replace(/^\|+/, '')))
  return parts(after).flatMap((axis, index) => {
    const labels = (pair: Part[]): string => JSON.stringify(pair.map(({ label }) => label))
    const known = new Set(old[index]!.map(labels))
    const isKnown = (pair: Part[]): boolean => known.has(labels(pair)) && !pair.some(isRestored)
    const pairs = similarPairs(axis).sort((one, other) => Number(isKnown(one)) - Number(isKnown(other)))
    // An undo can replace one copy with another, whereas typing only changes the text of a copy.
    const replaced = restored === null ? 0 : pairs.filter(pair => !isKnown(pair)).length
    return pairs.slice(0, Math.max(replaced, pairs.length - old[index]!.length)).map(conflict)
  })
}

function conflict(copies: Part[]): NewConflict {
  const places = copies.flatMap(({ pieces }, index) =>
    pieces.map(({ from, text }) => ({ from, to: from + text.length, versions: index === 0 ? [text, ''] : ['', text] })),
  )
  return { kind: 'duplicated', places: places.sort((one, other) => one.from - other.from), values: copies.map(it => it.label) }
}

/** Returns a table's rows without the header, and its columns. */
function parts(table: Piece[]): Part[][] {
  const lines = table.filter(line => line.text.trimEnd().endsWith('|')).slice(0, COMPARED_MAX)
  const parsed = lines.map(({ from, text }) => ({ from, text, cells: cellsOf(text) }))
  // An incomplete row is still being typed, or is waiting for its author to repair it.
  const grid = parsed.filter(({ cells }) => cells.length === parsed[0]!.cells.length)
  const content = grid.filter(({ text }) => !isDelimiterRow(text))

  const rows = content.slice(1).map(({ from, text, cells }) =>
    part(
      cells.map(cell => text.slice(...cell)),
      [{ from: from - 1, text: `\n${text}` }],
    ),
  )
  const columns = (grid[0]?.cells ?? []).slice(0, COMPARED_MAX).map((_, index) => {
    const pieces = grid.map(({ from, text, cells }) => {
      const start = Math.max(0, cells[index]![0] - 1)
      return { from: from + start, text: text.slice(start, cells[index]![1]) }
    })
    return part(
      content.map(({ text, cells }) => text.slice(...cells[index]!)),
      pieces,
    )
  })
  return [rows, columns]
}

function part(cells: string[], pieces: Piece[]): Part {
  const words = cells.map(cell => new Set(cell.match(/[\p{Alpha}\p{N}]+/gu)))
  return { words, label: cells.map(cell => cell.trim()).join(', '), pieces }
}

function similarPairs(all: Part[]): Part[][] {
  const pairs = all.flatMap((one, at) => all.slice(0, at).flatMap(earlier => (isSimilar(earlier, one) ? [[earlier, one]] : [])))
  return pairs.slice(0, COMPARED_MAX)
}

/** True if the cells share a word wherever both have text. Users may have typed into either copy. */
function isSimilar({ words: one }: Part, { words: other }: Part): boolean {
  const isFilled = (at: number): boolean => Boolean(one[at]?.size && other[at]?.size)
  return (
    one.some((_, at) => isFilled(at)) && one.every((words, at) => !isFilled(at) || [...words].some(word => other[at]!.has(word)))
  )
}
