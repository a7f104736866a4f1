// Completes typed text from the other entries in its column, as in `shared/sheet/src/data/completion.rs`.

/** The maximum number of cells that are examined above a cell, and below it. */
const ROWS_MAX = 1_000

/** Scripts from U+1100 on are typed with an input method, which shows its own suggestions. */
const WORD = /^\p{Alpha}(?<![^ -\u10ff])[ -\u10ff]*$/u

/**
 * Returns the only entry that starts with `typed`, ignoring case, among the cells that are connected to a row.
 * `entryAt` returns `undefined` for a blank cell, and an empty string for one that is not plain text.
 */
export function completeEntry(typed: string, row: number, entryAt: (row: number) => string | undefined): string | undefined {
  if (!WORD.test(typed)) return undefined
  const matches: string[] = []
  for (const step of [-1, 1]) {
    for (let distance = 1; distance <= ROWS_MAX; distance++) {
      const entry = entryAt(row + step * distance)
      if (entry === undefined) break
      if (entry.toLowerCase().startsWith(typed.toLowerCase())) matches.push(entry)
    }
  }
  const [entry = ''] = matches
  const isUnique = matches.every(other => other.toLowerCase() === entry.toLowerCase())
  return isUnique && entry.length > typed.length && !entry.includes('\n') ? entry : undefined
}
