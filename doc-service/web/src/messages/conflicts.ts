// Messages about conflicts between concurrent edits.

import { tr, trn } from './gettext'

type Sides = Record<'lost' | 'author' | 'current' | 'other', string>

export const conflicts = {
  title: (count: number) => trn('{count} conflicting edit', '{count} conflicting edits', count),
  replaced: (sides: Sides) => tr('{author} entered “{lost}”, and {other} entered “{current}”.', sides),
  cleared: (sides: Sides) => tr('{author} entered “{lost}”, and {other} cleared the cell.', sides),
  row: (sides: Sides) => tr('{author} entered “{lost}”, and {other} deleted the row.', sides),
  column: (sides: Sides) => tr('{author} entered “{lost}”, and {other} deleted the column.', sides),
  sheet: (sides: Sides) => tr('{author} entered “{lost}”, and {other} deleted the sheet.', sides),
  torn: (sides: Sides) => tr('{other} moved cells at the same time, so the range is {current} instead of {lost}.', sides),
  rows: (sides: Sides) => tr('{other} moved rows while someone was editing here. Check your totals.', sides),
  cols: (sides: Sides) => tr('{other} moved columns while someone was editing here. Check your totals.', sides),
  deleted: (sides: Sides) => tr('{author} entered “{lost}”, and {other} deleted the passage.', sides),
  moved: (sides: Sides) => tr('{author} entered “{lost}”, and {other} moved the passage.', sides),
  duplicated: (sides: Sides) =>
    sides.lost === sides.current
      ? tr('Simultaneous edits left two copies of “{lost}”.', sides)
      : tr('Simultaneous edits left both “{lost}” and “{current}” in the table.', sides),
  actions: (sides: Record<'author' | 'first' | 'other' | 'second', string>) =>
    tr('{author} ({first}) and {other} ({second}) worked on these cells at the same time. Check the result.', sides),
  actionNames: {
    cut: tr('cut and paste'),
    sort: tr('sorting'),
    remove_records: tr('removing rows'),
    move: tr('moving rows or columns'),
    insert: tr('inserting rows or columns'),
    delete: tr('deleting rows or columns'),
    merge: tr('merging'),
    format: tr('formatting'),
    note: tr('a note'),
    clear: tr('clearing'),
    formula: tr('a formula'),
    chart_or_rule: tr('a chart or rule'),
    table: tr('a table'),
    rename: tr('renaming the sheet'),
    undo: tr('undo or redo'),
    edit: tr('entering data'),
  },
  line: (line: number) => tr('Line {line}', { line }),
  restorePassage: tr('Restore passage'),
  moveWords: tr('Move the words too'),
  keepCopy: [tr('Keep the first'), tr('Keep the second')],
  keepCopies: tr('Keep both'),
  delete: tr('Delete'),
  someoneElse: tr('someone else'),
  dismiss: tr('Dismiss'),
  someone: tr('Someone'),
  restore: (value: string) => tr('Restore “{value}”', { value }),
  keep: (value: string) => tr('Keep “{value}”', { value }),
  keepBoth: tr('Keep both rows'),
  discard: tr('Discard'),
  restoreAll: (count: number) => tr('Restore these {count}', { count }),
  keepAll: (count: number) => tr('Discard these {count}', { count }),
}
