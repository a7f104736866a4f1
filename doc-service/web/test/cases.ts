// Reads the tables of test cases that the web app shares with the Rust code.

/** Splits a table into rows of columns, skipping comments and blank lines. */
export const rows = (table: string): string[][] =>
  table
    .split('\n')
    .filter(line => line !== '' && !line.startsWith('#'))
    .map(line => line.split('\t'))
