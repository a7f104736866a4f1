// Sections of the keyboard shortcuts dialog, covering toolbar shortcuts, menu shortcuts and other keys.

import { tr } from './gettext'

export const sections: Array<{ title: string; controls: string[]; others: Array<[label: string, keys: string]> }> = [
  {
    title: tr('General'),
    controls: ['formulaBar'],
    others: [
      [tr('Undo'), 'Ctrl+Z'],
      [tr('Redo'), 'Ctrl+Shift+Z'],
      [tr('Add comment'), 'Ctrl+Alt+M'],
      [tr('Print'), 'Ctrl+P'],
      [tr('Keyboard shortcuts'), 'Ctrl+/'],
    ],
  },
  {
    title: tr('Text documents'),
    controls: ['textToolbar'],
    others: [
      [tr('Headings'), 'Ctrl+Alt+1…3'],
      [tr('Increase indent'), 'Tab'],
      [tr('Decrease indent'), 'Shift+Tab'],
      [tr('Next match'), 'Ctrl+G'],
      [tr('Previous match'), 'Ctrl+Shift+G'],
    ],
  },
  {
    title: tr('Spreadsheets'),
    controls: ['sheetToolbar', 'cellMenu'],
    others: [
      [tr('Paste values only'), 'Ctrl+Shift+V'],
      [tr('Edit cell'), 'F2'],
      [tr('Go to cell'), 'Ctrl+G'],
      [tr('Insert line break in cell'), 'Alt+Enter'],
      [tr('Toggle absolute reference'), 'F4'],
      [tr('Open dropdown list'), 'Alt+Down'],
      [tr('Open context menu'), 'Shift+F10'],
    ],
  },
  {
    title: tr('Rows, columns, and sheets'),
    controls: ['moreMenu', 'rowsMenu', 'groupMenu'],
    others: [[tr('Add sheet'), 'Shift+F11']],
  },
]
