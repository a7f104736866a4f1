// Tab-separated text, as spreadsheets put it on the clipboard.

/** A quoted or plain field, and what ends it. */
const FIELD = /(?:"((?:[^"]|"")*)"|([^\t\n]*))(\t|\n|$)/y

export function parseTsv(text: string): string[][] {
  const source = text.replace(/\n$/, '')
  const rows: string[][] = [[]]
  FIELD.lastIndex = 0
  for (;;) {
    const [, quoted, plain, end] = FIELD.exec(source)!
    rows.at(-1)!.push(quoted?.replaceAll('""', '"') ?? plain!)
    if (end === '') return rows
    if (end === '\n') rows.push([])
  }
}

export function toTsv(rows: string[][]): string {
  const field = (text: string): string => (/^"|[\t\n\r]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text)
  return rows.map(row => row.map(field).join('\t')).join('\n')
}
