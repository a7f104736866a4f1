// Pictures, ranges, charts and footnotes in texts.

import { tr } from './gettext'

export const figures = {
  loading: tr('Loading…'),
  cut: tr('Only a part is shown'),
  stale: tr('This may be out of date'),
  barred: tr('This comes from a sheet that you may not see.'),
  gone: tr('This comes from a sheet or from cells that do not exist.'),
  noPicture: tr('This text has no such picture.'),
  unreadable: tr('This browser cannot show this picture.'),
  sending: tr('Sending the picture…'),
  tooLarge: tr('This picture is too large: it may have 10 MB and 50 million pixels.'),
  notInserted: tr('This text cannot be edited now. Nothing was inserted.'),
  contents: tr('Table of contents'),
  fromSheet: tr('Cells or chart of a sheet'),
  insertFromSheet: tr('Insert from a sheet'),
  staysLive: tr('It stays up to date, for readers who may see the sheet.'),
  noSheet: tr('There is no sheet that you may see.'),
  noCells: tr('There are no such cells. Write A1:C9, Sheet2!B:B, a name, or the name of a sheet.'),
  sheet: tr('Sheet'),
  show: tr('Show'),
  cells: tr('Cells'),
  chart: tr('Chart'),
  insert: tr('Insert'),
  backToText: tr('Back to the text'),
}
