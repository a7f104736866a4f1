// Messages about images, ranges, charts and footnotes in documents.

import { tr } from './gettext'

export const figures = {
  loading: tr('Loading…'),
  cut: tr('Too large to show in full'),
  stale: tr('May be out of date'),
  noAccess: tr('You don’t have access to the linked spreadsheet.'),
  gone: tr('The linked spreadsheet or range doesn’t exist.'),
  noPicture: tr('Image not found.'),
  unreadable: tr('Your browser can’t display this image.'),
  sending: tr('Uploading…'),
  tooLarge: tr('This image is too large. The limit is 10 MB and 50 megapixels.'),
  notInserted: tr('Nothing was inserted because this document can’t be edited right now.'),
  properties: tr('Properties'),
  noDiagram: tr('Couldn’t draw the diagram. Check your connection and reload the page.'),
  contents: tr('Table of contents'),
  insertFromSheet: tr('Insert from spreadsheet'),
  staysLive: tr('Updates automatically for anyone with access to the spreadsheet.'),
  noSheet: tr('You don’t have access to any spreadsheets.'),
  noCells: tr('Invalid range. Try A1:C9, Sheet2!B:B, a named range, or a sheet name.'),
  sheet: tr('Spreadsheet'),
  show: tr('Show'),
  cells: tr('Range'),
  chartChoice: (caption: string) => tr('Chart: {caption}', { caption }),
  chart: tr('Chart'),
  insert: tr('Insert'),
  backToText: tr('Back to text'),
}
