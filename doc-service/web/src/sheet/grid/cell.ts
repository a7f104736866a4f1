// Cell rendering.

import { SHRINK_MAX } from '../../generated/constants'
import { messages } from '../../messages'
import { setAttribute } from '../../ui/dom'
import type { Borders, CellView } from '../protocol'
import { lineOf } from '../tools/formatting'

/** Horizontal text padding in pixels. */
const PADDING = 12

/** Default cell background in dark mode: see `base.css`. */
const DARK_PAGE = '#18191c'

/** Minimum contrast between text and background (WCAG 2). */
const CONTRAST_MIN = 4.5

let ruler: CanvasRenderingContext2D | null = null

const FONTS = "system-ui, -apple-system, 'Segoe UI', Cantarell, 'Noto Sans', sans-serif"

/** Draws a cell. `room` returns the free width on each side, for overflowing text. */
export function renderCell(
  element: HTMLElement,
  shown: CellView | undefined,
  width: number,
  overflowSpace: () => [number, number],
): void {
  if (shown === undefined) {
    if (element.firstChild !== null || element.className !== 'grid-cell') {
      element.replaceChildren()
      element.className = 'grid-cell'
      element.removeAttribute('title')
      paint(element, {})
      colorText(element, undefined, undefined)
    }
    return
  }
  const { text = '', align, number, error, bold, italic, underline, strike, color, fill, vertical, wrap, borders, link } = shown
  const { scale = 1, font, indent = 0, decimal, shrink = false } = shown
  const marks = { error, bold, italic, underline, strike, wrap }
  const names = Object.entries(marks)
    .filter(([, is]) => is === true)
    .map(([name]) => `is-${name}`)
  const places = [align, vertical].filter(place => place !== undefined).map(place => `at-${place}`)
  element.className = ['grid-cell', ...places, ...names].join(' ')
  paint(element, shown)
  colorText(element, color, fill)
  // In a very narrow cell, the usual padding would leave no room for the shrunken text.
  const padding = shrink ? Math.min(PADDING, width / 4) : PADDING
  element.style.paddingInline = shrink ? `${padding / 2}px` : ''
  const [length, inside] = [lengthOf(text, bold === true, shrink, font) * scale, width - padding - indent]
  const isCut = (number === true || shrink) && length > inside
  const rounded =
    isCut && !shrink && decimal !== undefined ? fitNumber(text, decimal, Math.floor((text.length * inside) / length)) : null
  // A slightly smaller font is easier to read than scientific notation.
  const shorter = rounded?.includes('E') && (inside - 1) / length >= SHRINK_MAX ? null : rounded
  // A truncated number would be misread.
  const share = isCut && shorter === null ? (inside - 1) / length : 1
  const isHidden = share < (shrink ? 0 : SHRINK_MAX)
  const letters = (element.firstElementChild ?? element.appendChild(document.createElement('span'))) as HTMLElement
  const content = isHidden ? '#'.repeat(Math.max(1, Math.floor(inside / 9))) : (shorter ?? text)
  if (letters.textContent !== content) letters.textContent = content
  const title = isHidden || shorter !== null ? text : link
  if (title === undefined) element.removeAttribute('title')
  else element.title = title
  const size = scale * (isHidden ? 1 : share)
  const runs = length > inside && !isCut && wrap !== true
  const [before, after] = runs ? overflowSpace() : [0, 0]
  const free = align === 'center' ? 2 * Math.min(before, after) : align === 'right' ? before : after
  Object.assign(letters.style, {
    maxWidth: runs ? `${inside + free + PADDING / 2 - 1}px` : '',
    font:
      size === 1 && font === undefined
        ? ''
        : `${italic ? 'italic ' : ''}${bold ? '700 ' : ''}${14 * size}px/1.3 ${fontsOf(font)}`,
    margin: indent === 0 || align === 'center' ? '' : align === 'right' ? `0 ${indent}px 0 0` : `0 0 0 ${indent}px`,
  })
  drawLines(element, borders)
}

/** Marks a cell whose content is unknown, so that it neither looks nor sounds like an empty one. */
export function markUnloaded(element: HTMLElement, isUnloaded: boolean): void {
  if (element.hasAttribute('data-unloaded') === isUnloaded) return
  setAttribute(element, 'data-unloaded', isUnloaded)
  setAttribute(element, 'aria-label', isUnloaded && messages.grid.notLoaded)
  setAttribute(element, 'aria-readonly', isUnloaded && 'true')
}

/** Marks a result that may be out of date. */
export function markStale(element: HTMLElement, isStale: boolean): void {
  if (element.hasAttribute('data-stale') === isStale) return
  setAttribute(element, 'data-stale', isStale)
  setAttribute(element, 'aria-description', isStale && messages.grid.stale)
}

/** Returns a cell that shows its formula instead of the result. Only the service has the text of a long one. */
export function withFormula(cell: CellView | undefined): CellView | undefined {
  if (cell === undefined || !cell.typed?.startsWith('=')) return cell
  return { ...cell, text: cell.typed, align: 'left', number: false, error: false }
}

/** Font names that contain digits must be quoted, but generic font families must not be. */
const fontsOf = (font: string | undefined): string => font?.replace(/^[^,]*/, '"$&"') ?? FONTS

/** Draws a cell's fill, which hides the gridlines, and its data bar. */
function paint({ style }: HTMLElement, { fill, bar }: Pick<CellView, 'fill' | 'bar'>): void {
  style.setProperty('--light-fill', isColor(fill) ? fill : '')
  style.setProperty('--dark-fill', isColor(fill) ? darkFill(fill) : '')
  style.backgroundColor = style.borderColor = isColor(fill) ? 'var(--fill)' : ''
  style.backgroundImage =
    bar === undefined ? '' : `linear-gradient(90deg, #0000 ${bar.from * 100}%, ${bar.color}b3 0 ${bar.to * 100}%, #0000 0)`
}

/** Creating a format is slow, and there are only a few dozen different ones. */
const formats = new Map<string, Intl.NumberFormat>()

/** Unlike `toFixed`, this rounds the decimal digits that users see: 1.005 becomes 1.01. */
function round(number: number, notation: 'standard' | 'scientific', maximumFractionDigits: number): string {
  const key = `${notation} ${maximumFractionDigits}`
  if (!formats.has(key)) formats.set(key, new Intl.NumberFormat('en-US', { notation, maximumFractionDigits, useGrouping: false }))
  const text = formats.get(key)!.format(number)
  return text.replace(/E(-?)(\d+)/, (_, sign: string, digits: string) => `E${sign || '+'}${digits.padStart(2, '0')}`)
}

/**
 * Shortens an unformatted number to `width` characters, or returns `null` if it cannot fit.
 * `shared/sheet/src/format/fitting.tsv` keeps this in sync with the desktop app.
 */
export function fitNumber(text: string, decimal: string, width: number): string | null {
  const number = Number(text.replace(decimal, '.'))
  const attempts = [
    ['standard', text.includes('E') ? -1 : 19],
    ['scientific', text.includes('E-') ? 14 : 4],
  ] as const
  for (const [notation, placesMax] of attempts) {
    for (let places = Math.min(placesMax, width); places >= 0; places--) {
      const rounded = round(number, notation, places)
      if (rounded.length <= width && (Number(rounded) !== 0 || number === 0)) return rounded.replace('.', decimal)
    }
  }
  return null
}

/** Draws the borders over the gridlines. */
function drawLines(element: HTMLElement, borders: Borders | undefined): void {
  const known = element.children[1] as HTMLElement | undefined
  if (borders === undefined) return known?.remove()
  const lines = known ?? element.appendChild(document.createElement('i'))
  const { t, r, b, l } = borders
  const line = (border: typeof t): string => (border === undefined ? '' : lineOf(border))
  Object.assign(lines.style, { borderTop: line(t), borderRight: line(r), borderBottom: line(b), borderLeft: line(l) })
}

function colorText(element: HTMLElement, color: string | undefined, fill: string | undefined): void {
  // Keep explicit colors, as other apps do. Only adjust them for dark mode backgrounds, which the user did
  // not choose.
  const own = isColor(color) ? color : isColor(fill) ? textColorOn(fill) : ''
  element.style.setProperty('--in-light', own)
  const behind = isColor(fill) ? darkFill(fill) : DARK_PAGE
  const inDark = own === '' || behind === fill ? own : isColor(color) ? readable(color, behind) : textColorOn(behind)
  element.style.setProperty('--in-dark', inDark)
}

/**
 * Converts a fill color for dark mode, as the desktop app does. Pale colors are darkened but keep their hue,
 * and white becomes the background color.
 */
function darkFill(fill: string): string {
  const color = parts(fill)
  const shift = (Math.max(...color) + Math.min(...color) - 1) * (1 - parts(DARK_PAGE)[1]!)
  const hex = (part: number): string =>
    Math.round((part - shift) * 255)
      .toString(16)
      .padStart(2, '0')
  return shift > 0 ? `#${color.map(hex).join('')}` : fill
}

/** Text width in pixels. Estimated for short strings, unless it must be exact. */
export function lengthOf(text: string, isBold: boolean, isExact = false, font?: string): number {
  ruler ??= document.createElement('canvas').getContext('2d')
  // Most strings are short and need no measuring.
  if (ruler === null || (!isExact && text.length * 11 < 40)) return text.length * 9
  ruler.font = `${isBold ? '700 ' : ''}14px ${fontsOf(font)}`
  return ruler.measureText(text).width
}

const isColor = (color: string | undefined): color is string => color !== undefined && /^#[0-9a-f]{6}$/i.test(color)

const parts = (color: string): number[] => [1, 3, 5].map(at => parseInt(color.slice(at, at + 2), 16) / 255)

/** WCAG 2 relative luminance. */
const luminance = (color: number[]): number =>
  color.reduce((sum, part, at) => sum + [0.2126, 0.7152, 0.0722][at]! * part ** 2.2, 0)

/** Black or white text, whichever is readable on a color. */
const textColorOn = (fill: string): string => (luminance(parts(fill)) > 0.36 ? '#000000' : '#ffffff')

/** Darkens or lightens a color until it is readable on a background. */
function readable(color: string, background: string): string {
  const [from, end, behind] = [parts(color), parts(textColorOn(background)), luminance(parts(background)) + 0.05]
  for (let share = 0; share <= 1; share += 0.1) {
    const shade = from.map((part, at) => part + (end[at]! - part) * share)
    const letters = luminance(shade) + 0.05
    if (Math.max(letters, behind) / Math.min(letters, behind) >= CONTRAST_MIN) {
      return `rgb(${shade.map(part => Math.round(part * 255)).join()})`
    }
  }
  return textColorOn(background)
}
