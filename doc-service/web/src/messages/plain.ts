// Numbers and lists in words. `Intl` does the same, but takes a tenth of a second at its first use, for which
// every page would wait.

/** Returns a whole number with a separator between thousands. */
export const grouped = (count: number, separator: string): string => String(count).replace(/\B(?=(\d{3})+$)/g, separator)

/** Returns names as a list, such as `Ana, Ben and Cleo`. */
export const listed = (names: string[], and: string): string =>
  names.length < 2 ? names.join() : `${names.slice(0, -1).join(', ')} ${and} ${names.at(-1)!}`
