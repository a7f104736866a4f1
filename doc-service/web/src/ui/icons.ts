// Line icons on a 20x20 grid, in the text color.

const PATHS = {
  back: 'M12 4.5 6.5 10l5.5 5.5',
  more: 'M4.5 10h.01M10 10h.01M15.5 10h.01',
  plus: 'M10 4v12M4 10h12',
  up: 'M5 12.5l5-5 5 5',
  down: 'M5 7.5l5 5 5-5',
  search: 'M9 14.5a5.5 5.5 0 1 0 0-11 5.5 5.5 0 0 0 0 11ZM13 13l4 4',
  text: 'M5 2.75h7L15.5 6.5v10.75H5ZM7.75 8.5h5M7.75 11.25h5M7.75 14h3',
  sheet: 'M3.5 4h13v12h-13ZM3.5 8h13M3.5 12h13M8 4v12',
  share:
    'M5 12a2 2 0 1 0 0-4 2 2 0 0 0 0 4ZM14.5 7a2 2 0 1 0 0-4 2 2 0 0 0 0 4ZM14.5 17a2 2 0 1 0 0-4 2 2 0 0 0 0 4ZM6.8 9l5.9-3M6.8 11l5.9 3',
  saved: 'M5 13.8a3.3 3.3 0 0 1 .3-6.5 5 5 0 0 1 9.6 1.2 2.8 2.8 0 0 1 .3 5.3M7.5 12.6l2 2 3.6-4',
  saving: 'M15.6 8.2A6 6 0 0 0 4.8 7M4.4 11.8A6 6 0 0 0 15.2 13M15.8 4.5v3.7h-3.7M4.2 15.5v-3.7h3.7',
  offline: 'M5 13.8a3.3 3.3 0 0 1 .3-6.5 5 5 0 0 1 9.6 1.2 2.8 2.8 0 0 1 .3 5.3M8 11.5l4 4M12 11.5l-4 4',
  warning: 'M10 3.2 17.4 16H2.6ZM10 8v3.8M10 13.9v.01',
  close: 'M5 5l10 10M15 5 5 15',
  bold: 'M6.5 4h4.2a2.9 2.9 0 0 1 0 5.8H6.5ZM6.5 9.8h5a3.1 3.1 0 0 1 0 6.2h-5Z',
  italic: 'M8.5 4H14M6 16h5.5M11.7 4 8.3 16',
  underline: 'M6 3.5v5.8a4 4 0 0 0 8 0V3.5M5 16.5h10',
  strike:
    'M14 6.2c-.5-1.6-2-2.4-4-2.4-2.2 0-3.9 1-3.9 2.9 0 1.5 1.2 2.4 3.3 3M3.5 10.3h13M6 13.6c.4 1.7 2 2.6 4.1 2.6 2.3 0 4-1.1 4-3 0-1.2-.6-2-1.7-2.6',
  letters: 'M5.5 13 10 3l4.5 10M7.2 9.4h5.6',
  bucket: 'M9.5 3 4 8.5 9 13.5l5.5-5.5ZM4.3 8.6h9.6M16 10.5c.8 1.2 1.3 1.9 1.3 2.5a1.3 1.3 0 0 1-2.6 0c0-.6.5-1.3 1.3-2.5Z',
  borders: 'M3.5 3.5h13v13h-13ZM10 3.5v13M3.5 10h13',
  sortUp: 'M5.5 4v12M3 13.5 5.5 16 8 13.5M10.5 5.5H13M10.5 10H15M10.5 14.5H17',
  sortDown: 'M5.5 4v12M3 13.5 5.5 16 8 13.5M10.5 5.5H17M10.5 10H15M10.5 14.5H13',
  filter: 'M3.5 4h13l-5 6v5l-3 1.5V10Z',
  freeze: 'M3.5 16.5v-13h13M3.5 7h13M7 3.5v13M11 11l5 5M16 11l-5 5',
  chart: 'M3.5 3.5v13h13M7.5 10v4M11 5.5V14M14.5 8v6',
  settings: 'M3.5 6h13M3.5 14h13M8 3.8v4.4M12.5 11.8v4.4',
  lessIndent: 'M3.5 4.5h13M9.5 10h7M3.5 15.5h13M6.5 7.8 4 10l2.5 2.2',
  moreIndent: 'M3.5 4.5h13M9.5 10h7M3.5 15.5h13M4 7.8 6.5 10 4 12.2',
  alignLeft: 'M3.5 5h13M3.5 10h8M3.5 15h11',
  alignCenter: 'M3.5 5h13M6 10h8M4.5 15h11',
  alignRight: 'M3.5 5h13M8.5 10h8M5.5 15h11',
  atTop: 'M3.5 3.5h13M6 7.5h8M6 11h5',
  inMiddle: 'M3.5 4v12M16.5 4v12M6.5 8.2h7M6.5 11.8h4.5',
  atBottom: 'M3.5 16.5h13M6 9h8M6 12.5h5',
  wrap: 'M3.5 5h13M3.5 10H14a2.7 2.7 0 0 1 0 5.5h-3M12.8 13.5l-2 2 2 2M3.5 15.5h4',
  merge: 'M3 4.5h14v11H3ZM4.8 10h3.4M6.8 8.4 8.4 10l-1.6 1.6M15.2 10h-3.4M13.2 8.4 11.6 10l1.6 1.6',
  conditions: 'M3 3.5h14v13H3ZM3 10h14M6 6.8h5M6 13.2l1.7 1.5 3.3-3',
  eraser: 'M8 16h8.5M4.2 11.6l7.2-7.2 5 5L9.8 16H7.2l-3-3a1 1 0 0 1 0-1.4ZM7.8 8l5 5',
  heading: 'M5 4v12M15 4v12M5 10h10',
  list: 'M7.5 5.5h9M7.5 10h9M7.5 14.5h9M3.8 5.5h.01M3.8 10h.01M3.8 14.5h.01',
  numbers: 'M8.5 5.5h8M8.5 10h8M8.5 14.5h8M3.2 4.2l1.3-.7v4M3 11.7c.4-1 2.4-1 2.2.3-.1.9-2.1 1.8-2.2 2.9h2.4',
  task: 'M11 4H4v12h12v-5.5M7.3 9.3l3 3L17 4',
  code: 'M7 6 3 10l4 4M13 6l4 4-4 4',
  quote: 'M8 10H4V5.5h4V12l-3 3M16 10h-4V5.5h4V12l-3 3',
  table: 'M3 4h14v12H3ZM3 8.5h14M10 4v12',
  picture: 'M3 4h14v12H3ZM3 14.5 8 9l3.5 4 2-2 3.5 3.5M13.3 7.3h.01',
  fromSheet: 'M3.5 3.5v13h13M7.5 16.5V10M11 16.5V5.5M14.5 16.5v-8',
  outline: 'M3.5 4.5H13M7 8.2h9.5M3.5 11.8H13M7 15.5h9.5',
  source: 'M8 3.5l-2 13M14 3.5l-2 13M4 7.5h12.5M3.5 12.5H16',
  link: 'M8.2 11.8l3.6-3.6M9 6.3l1.3-1.3a3.3 3.3 0 0 1 4.7 4.7L13.7 11M11 13.7 9.7 15A3.3 3.3 0 0 1 5 10.3L6.3 9',
  write: 'M4 16l.8-3.4L13.4 4a1.6 1.6 0 0 1 2.3 0l.3.3a1.6 1.6 0 0 1 0 2.3L7.4 15.2Z',
  both: 'M10 3v14M2.5 6.5H7M2.5 10H7M2.5 13.5h3M13 6.5h4.5v7H13Z',
  read: 'M10 5.6C8.3 4.3 5.8 4 3 4.3v10.9c2.8-.3 5.3 0 7 1.3 1.7-1.3 4.2-1.6 7-1.3V4.3c-2.8-.3-5.3 0-7 1.3ZM10 5.6v10.9',
  undo: 'M7 4.5 3.5 8 7 11.5M3.8 8h7.7a4 4 0 0 1 0 8H8',
  redo: 'M13 4.5 16.5 8 13 11.5M16.2 8H8.5a4 4 0 0 0 0 8H12',
  copy: 'M7.5 7.5h9v9h-9ZM12.5 7.5v-4h-9v9h4',
  trash: 'M3.5 5.5h13M8 5.5V3.5h4v2M5 5.5l.8 11h8.4l.8-11M8.3 8.8v4.7M11.7 8.8v4.7',
  comment: 'M3.5 4h13v9.5H9.5L6 16.5v-3H3.5Z',
  history: 'M3.6 8A6.7 6.7 0 1 1 4 13M3.3 4v4h4M10 6.5V10l2.5 1.8',
  star: 'M10 3l2.1 4.5 4.9.6-3.6 3.4.9 4.9L10 14l-4.3 2.4.9-4.9L3 8.1l4.9-.6Z',
  folder: 'M3 5h5l1.5 2H17v8.5H3Z',
  person: 'M10 9.5a3 3 0 1 0 0-6 3 3 0 0 0 0 6ZM4 16.5c.5-3 3-4.5 6-4.5s5.5 1.5 6 4.5',
  print: 'M6 7.5V3.5h8v4M6 14H3.5V7.5h13V14H14M6 11.5h8v5H6Z',
  download: 'M10 3.5v9M6.5 9.5 10 13l3.5-3.5M4 16.5h12',
}

/** The name of an icon. */
export type IconName = keyof typeof PATHS

const SVG = 'http://www.w3.org/2000/svg'

/** Creates an icon. It is hidden from screen readers, which use the adjacent text or label. */
export function icon(name: IconName): SVGSVGElement {
  const svg = document.createElementNS(SVG, 'svg')
  svg.setAttribute('viewBox', '0 0 20 20')
  svg.setAttribute('class', `icon icon-${name}`)
  svg.setAttribute('aria-hidden', 'true')
  const path = document.createElementNS(SVG, 'path')
  path.setAttribute('d', PATHS[name])
  svg.append(path)
  return svg
}
