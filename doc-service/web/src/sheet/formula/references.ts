// The references of an open formula: they have the same colours in the text and around the cells.

import { fill, h } from '../../ui/dom'
import type { Grid } from '../grid/grid'
import { next } from '../grid/keys'
import { type Model, rectangle, type Selection } from '../model'
import { cellNamed } from '../names'
import type { At } from '../sync/requests'
import type { Editor, Step } from './editor'

/** Colours in `style/sheet-cells.css`. With more references, they repeat. */
const COLORS = 6

/** Longest formula whose references have colours. The service takes no longer one. */
const LENGTH_MAX = 8192

/** A reference in the text of a formula. */
export interface Reference {
  start: number
  end: number
  /** Name of the sheet before it. */
  sheet: string | null
  cells: Selection
  color: number
}

const SHEET = String.raw`(?:(?:'((?:[^']|'')+)'|([\p{L}_][\p{L}\p{N}_.]*))!)?`
const CELL = String.raw`\$?[a-z]{1,3}\$?[1-9]\d{0,6}`
const CELLS = String.raw`(${CELL}(?::${CELL})?|\$?[a-z]{1,3}:\$?[a-z]{1,3}|\$?[1-9]\d{0,6}:\$?[1-9]\d{0,6})`
const REFERENCE = new RegExp(`${SHEET}${CELLS}(?![\\p{L}\\p{N}_.(!$])`, 'iuy')
const WORD = /[\p{L}\p{N}_.$]+/uy
const QUOTED = /"[^"]*(?:"|$)|'[^']*(?:'|$)/uy

/** Finds the references of a formula. It may be unfinished. */
export function referencesOf(formula: string, model: Model): Reference[] {
  const found: Reference[] = []
  if (!formula.startsWith('=') || formula.length > LENGTH_MAX) return found
  const colors = new Map<string, number>()
  const match = (pattern: RegExp, at: number): RegExpExecArray | null => {
    pattern.lastIndex = at
    return pattern.exec(formula)
  }
  for (let at = 1; at < formula.length; ) {
    const reference = match(REFERENCE, at)
    const cells = reference === null ? null : cellsOf(reference[3]!, model)
    if (reference !== null && cells !== null) {
      const end = at + reference[0].length
      const sheet = reference[1]?.replaceAll("''", "'") ?? reference[2] ?? null
      const key = JSON.stringify([sheet?.toLowerCase(), rectangle(cells)])
      const color = colors.get(key) ?? colors.size % COLORS
      colors.set(key, color)
      found.push({ start: at, end, sheet, cells, color })
      at = end
    } else at += (match(QUOTED, at) ?? match(WORD, at))?.[0].length ?? 1
  }
  return found
}

/** The cells of an address such as `A1:B2`, `C:C` or `4:7`. */
function cellsOf(address: string, { rows, cols }: Model): Selection | null {
  const [one = '', other = one] = address.replaceAll('$', '').split(':')
  const last: At = [rows.count - 1, cols.count - 1]
  const corner = (name: string, isLast: boolean): At | null => {
    if (/^\d+$/.test(name)) return [Number(name) - 1, isLast ? last[1] : 0]
    const at = cellNamed(/\d/.test(name) ? name : `${name}1`)
    return at === null || /\d/.test(name) ? at : [isLast ? last[0] : 0, at[1]]
  }
  const [active, extent] = [corner(one, false), corner(other, true)]
  const isInside = (at: At | null): at is At => at !== null && at[0] <= last[0] && at[1] <= last[1]
  return isInside(active) && isInside(extent) ? { active, extent } : null
}

/** Changes the `$` of the reference at the caret, as F4 does: A1, $A$1, A$1, $A1. Returns text and caret. */
export function cycleAbsolute(formula: string, caret: number, model: Model): [string, number] | null {
  const found = referencesOf(formula, model).find(({ start, end }) => start <= caret && caret <= end)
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
    .replace(/\d+/g, number => (newRow ? `$${number}` : number))
  const start = found.start + from
  return [formula.slice(0, start) + turned + formula.slice(found.end), start + turned.length]
}

/** Shows the references of the formula in an editor. */
export class References {
  private readonly letters = new Map<HTMLTextAreaElement, HTMLElement>()

  constructor(
    private readonly editor: Editor,
    private readonly model: Model,
    private readonly grid: Grid,
  ) {}

  /** Follows the text, the shown sheet and the place of the editor. */
  show(): void {
    const { editor, model } = this
    const found = editor.isEditing ? referencesOf(editor.bar.value, model) : []
    for (const field of [editor.bar, editor.field]) this.color(field, found)
    const before = model.referred
    const named = (id: string | undefined): string | undefined => model.tabs.find(tab => tab.id === id)?.name.toLowerCase()
    const shown = named(model.view.sheet)
    model.referred = found.filter(({ sheet }) => (sheet?.toLowerCase() ?? named(editor.cell?.sheet)) === shown)
    if (before.length + model.referred.length > 0) this.grid.drawSelection()
  }

  /** The cells to point at after an arrow key. */
  next(way: NonNullable<Step>, extend: boolean): Selection {
    const from = this.editor.pointedAt ?? { active: this.editor.cell!.at, extent: this.editor.cell!.at }
    const to = next(this.model, from.extent, way)
    return { active: extend ? from.active : to, extent: to }
  }

  /** A field has only one colour. So its letters are hidden, and others lie over it. */
  private color(field: HTMLTextAreaElement, found: Reference[]): void {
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
