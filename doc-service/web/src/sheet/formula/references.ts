// Highlights the references in the formula being edited, using matching colors in the text and on the grid.
// `shared/sheet/src/formula/editing.tsv` keeps these rules in sync with the desktop app.

import { FORMULA_BYTES_MAX, REFERENCE_COLORS, SHEET_COLS_MAX, SHEET_ROWS_MAX } from '../../generated/constants'
import { fill, h } from '../../ui/dom'
import type { Grid } from '../grid/grid'
import { type Model, rectangle, type Selection } from '../model'
import { columnName, parseCellName } from '../names'
import type { Tab } from '../protocol'
import type { CellPosition } from '../sync/requests'
import { literalLength } from './caret'
import type { Editor } from './editor'

/** A reference in the text of a formula. */
interface Reference {
  start: number
  end: number
  /** The sheet name prefix, unquoted. */
  sheet: string | null
  cells: Selection
}

/** A highlighted reference. Its `color` selects a class in `style/sheet-cells.css`. */
type Highlight = Reference & { sheetId: string; color: number }

const WORD_CHARACTER = String.raw`[\p{Alphabetic}\p{N}_.$\\]`
const SHEET = `(?:(?:'((?:[^']|'')+)'|(${WORD_CHARACTER}+))!)?`
const COLUMN = String.raw`\$?[A-Za-z]{1,3}`
const ROW = String.raw`\$?\d+`
const CELLS = `(${COLUMN}${ROW}(?::${COLUMN}${ROW})?|${COLUMN}:${COLUMN}|${ROW}:${ROW})`
const REFERENCE = new RegExp(`${SHEET}${CELLS}(?!${WORD_CHARACTER}|[(![])`, 'uy')
const WORD = new RegExp(`${WORD_CHARACTER}+`, 'uy')

/** Finds the references in a possibly incomplete formula. */
function scan(formula: string): Reference[] {
  const found: Reference[] = []
  if (!formula.startsWith('=') || formula.length > FORMULA_BYTES_MAX) return found
  const match = (pattern: RegExp, at: number): RegExpExecArray | null => {
    pattern.lastIndex = at
    return pattern.exec(formula)
  }
  for (let at = 1; at < formula.length;) {
    const reference = match(REFERENCE, at)
    const cells = reference === null ? null : cellsOf(reference[3]!)
    if (reference !== null && cells !== null) {
      const end = at + reference[0].length
      found.push({ start: at, end, sheet: reference[1]?.replaceAll("''", "'") ?? reference[2] ?? null, cells })
      at = end
    } else at += literalLength(formula, at) ?? match(WORD, at)?.[0].length ?? 1
  }
  return found
}

/**
 * Returns the references to highlight in a formula on the sheet with id `home`. Equal ranges share a color.
 */
export function highlights(formula: string, tabs: Tab[], home: string | undefined): Highlight[] {
  const colors = new Map<string, number>()
  return scan(formula).flatMap(reference => {
    const { sheet, cells } = reference
    const sheetId = sheet === null ? home : tabs.find(({ name }) => name.toLowerCase() === sheet.toLowerCase())?.id
    if (sheetId === undefined) return []
    const key = JSON.stringify([sheetId, rectangle(cells)])
    const color = colors.get(key) ?? colors.size % REFERENCE_COLORS
    colors.set(key, color)
    return { ...reference, sheetId, color }
  })
}

/** Parses an address such as `A1:B2`, `C:C` or `4:7`. */
function cellsOf(address: string): Selection | null {
  const [one = '', other = one] = address.replaceAll('$', '').split(':')
  const corner = (name: string, [row, col]: CellPosition): CellPosition | null =>
    parseCellName(/^\d/.test(name) ? columnName(col) + name : /\d/.test(name) ? name : `${name}${row + 1}`)
  const [active, extent] = [corner(one, [0, 0]), corner(other, [SHEET_ROWS_MAX - 1, SHEET_COLS_MAX - 1])]
  return active && extent && { active, extent }
}

/**
 * Cycles the `$` of the reference at the caret, as F4 does: A1, $A$1, A$1, $A1. Returns the text and caret.
 */
export function cycleAbsolute(formula: string, caret: number): [string, number] | null {
  const found = scan(formula).find(({ start, end }) => start <= caret && caret <= end)
  if (found === undefined) return null
  const text = formula.slice(found.start, found.end)
  const from = text.lastIndexOf('!') + 1
  const address = text.slice(from)
  const [, first = '', letters = '', second = '', digits = ''] = /^(\$?)([a-z]*)(\$?)(\d*)/i.exec(address) ?? []
  const isWhole = letters === '' || digits === ''
  const [col, row] = [first !== '', isWhole ? first !== '' : second !== '']
  const newCol = col === row ? !col : row
  const newRow = isWhole ? newCol : col === row
  const turned = address
    .replaceAll('$', '')
    .toUpperCase()
    .replace(/[A-Z]+/g, name => (newCol ? `$${name}` : name))
    .replace(/0*(\d+)/g, (_, number) => (newRow ? `$${number}` : number))
  const start = found.start + from
  return [formula.slice(0, start) + turned + formula.slice(found.end), start + turned.length]
}

/** Highlights the formula references in an editor. */
export class References {
  private readonly letters = new Map<HTMLTextAreaElement, HTMLElement>()

  constructor(
    private readonly editor: Editor,
    private readonly model: Model,
    private readonly grid: Grid,
  ) {}

  /** Redraws for the current text, sheet and editor position. */
  show(): void {
    const { editor, model } = this
    const found = editor.isEditing ? highlights(editor.bar.value, model.tabs, editor.cell?.sheet) : []
    for (const field of [editor.bar, editor.field]) this.color(field, found)
    const before = model.referred
    model.referred = found.filter(({ sheetId }) => sheetId === model.view.sheet)
    if (before.length + model.referred.length > 0) this.grid.drawSelection()
  }

  /** A field has only one text color, so hide its text and overlay a colored copy. */
  private color(field: HTMLTextAreaElement, found: Highlight[]): void {
    const known = this.letters.get(field)
    const isColored = found.length > 0 && !field.hidden
    field.classList.toggle('is-colored', isColored)
    if (!isColored) {
      known?.remove()
      this.letters.delete(field)
      return
    }
    const letters = known ?? h('div', { class: 'formula-letters', 'aria-hidden': 'true' })
    if (known === undefined) {
      this.letters.set(field, letters)
      field.after(letters)
      const { font, padding, borderWidth, whiteSpace } = getComputedStyle(field)
      Object.assign(letters.style, { font, padding, borderWidth, whiteSpace })
      field.addEventListener('scroll', () => {
        letters.scrollLeft = field.scrollLeft
      })
    }
    const { value } = field
    let end = 0
    const parts = found.flatMap(reference => {
      const plain = value.slice(end, reference.start)
      end = reference.end
      return [plain, h('span', { class: `reference-${reference.color}` }, value.slice(reference.start, end))]
    })
    fill(letters, ...parts, value.slice(end))
    const { offsetLeft, offsetTop, offsetWidth, offsetHeight } = field
    const pixels = { left: offsetLeft, top: offsetTop, width: offsetWidth, height: offsetHeight }
    for (const [name, size] of Object.entries(pixels)) letters.style.setProperty(name, `${size}px`)
    letters.style.transform = field.style.transform
    letters.scrollLeft = field.scrollLeft
  }
}
