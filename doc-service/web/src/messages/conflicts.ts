// Messages about conflicts between concurrent spreadsheet edits.

import { tr, trn } from './gettext'

type BorderSides = Record<'lost' | 'author' | 'current' | 'other', string>

export const conflicts = {
  title: (count: number) => trn('{count} conflicting edit', '{count} conflicting edits', count),
  replaced: (sides: BorderSides) => tr('{author} entered “{lost}”, and {other} entered “{current}”.', sides),
  cleared: (sides: BorderSides) => tr('{author} entered “{lost}”, and {other} cleared the cell.', sides),
  row: (sides: BorderSides) => tr('{author} entered “{lost}”, and {other} deleted the row.', sides),
  column: (sides: BorderSides) => tr('{author} entered “{lost}”, and {other} deleted the column.', sides),
  sheet: (sides: BorderSides) => tr('{author} entered “{lost}”, and {other} deleted the sheet.', sides),
  torn: (sides: BorderSides) => tr('{other} moved cells at the same time, so the range is {current} instead of {lost}.', sides),
  rows: (sides: BorderSides) => tr('{other} moved rows while someone was editing here. Check your totals.', sides),
  cols: (sides: BorderSides) => tr('{other} moved columns while someone was editing here. Check your totals.', sides),
  dismiss: tr('Dismiss'),
  someone: tr('Someone'),
  restore: (value: string) => tr('Restore “{value}”', { value }),
  keep: (value: string) => tr('Keep “{value}”', { value }),
  keepBoth: tr('Keep both rows'),
  discard: tr('Discard'),
  restoreAll: (count: number) => tr('Restore these {count}', { count }),
  keepAll: (count: number) => tr('Discard these {count}', { count }),
}
