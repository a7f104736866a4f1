// How a cell looks.

import { lineOf } from './formatting'
import type { Borders, ShownCell } from './protocol'

/** Space at both sides of a text, pixels. */
const PADDING = 12

/** The colours behind cells without their own, in light and dark: see `base.css`. */
const PAGES = ['#ffffff', '#18191c'] as const

/** Contrast that letters need on the colour behind them (WCAG 2). */
const CONTRAST_MIN = 4.5

const ruler = document.createElement('canvas').getContext('2d')

/** Draws a cell. `room` returns the width for a text that is longer than the cell. */
export function dress(element: HTMLElement, shown: ShownCell | undefined, width: number, room: () => number): void {
  if (shown === undefined) {
    if (element.firstChild !== null || element.className !== 'grid-cell') {
      element.replaceChildren()
      element.className = 'grid-cell'
      element.removeAttribute('title')
      element.style.background = ''
      colorLetters(element, undefined, undefined)
    }
    return
  }
  const { text = '', align, number, error, bold, italic, underline, strike, color, fill, vertical, wrap, borders } = shown
  const marks = { error, bold, italic, underline, strike, wrap }
  const names = Object.entries(marks)
    .filter(([, is]) => is === true)
    .map(([name]) => `is-${name}`)
  const places = [align, vertical].filter(place => place !== undefined).map(place => `at-${place}`)
  element.className = ['grid-cell', ...places, ...names].join(' ')
  element.style.background = isColor(fill) ? fill : ''
  colorLetters(element, color, fill)
  const length = lengthOf(text, bold === true)
  const fits = length <= width - PADDING
  const shorter = number === true && !fits ? rounded(text, Math.floor((text.length * (width - PADDING)) / length)) : null
  // A number that is cut would be another number.
  const isHidden = number === true && !fits && shorter === null
  const letters = element.firstElementChild ?? element.appendChild(document.createElement('span'))
  const content = isHidden ? '#'.repeat(Math.max(1, Math.floor((width - PADDING) / 9))) : (shorter ?? text)
  if (letters.textContent !== content) letters.textContent = content
  if (isHidden || shorter !== null) element.title = text
  else element.removeAttribute('title')
  ;(letters as HTMLElement).style.width = fits || align !== undefined || wrap === true ? '' : `${room() - PADDING / 2 - 1}px`
  drawLines(element, borders)
}

/** Rounds a number with many decimal places, such as the result of a division, to this many letters. `null` if the
 *  rest would say too little. */
export function rounded(text: string, letters: number): string | null {
  const [, whole, point, decimals] = /^(-?\d+)([.,])(\d{7,})$/.exec(text) ?? []
  if (whole === undefined || point === undefined || decimals === undefined) return null
  const places = Math.min(decimals.length, letters - whole.length - 1)
  if (places < (Number(whole) === 0 ? 6 : 1) || (Number(whole) === 0 && decimals.startsWith('00'))) return null
  return Number(`${whole}.${decimals}`).toFixed(places).replace('.', point)
}

/** Draws the borders on the lines of the grid. */
function drawLines(element: HTMLElement, borders: Borders | undefined): void {
  const known = element.children[1] as HTMLElement | undefined
  if (borders === undefined) return known?.remove()
  const lines = known ?? element.appendChild(document.createElement('i'))
  const { t, r, b, l } = borders
  const line = (border: typeof t): string => (border === undefined ? '' : lineOf(border))
  Object.assign(lines.style, { borderTop: line(t), borderRight: line(r), borderBottom: line(b), borderLeft: line(l) })
}

function colorLetters(element: HTMLElement, color: string | undefined, fill: string | undefined): void {
  const on = (page: string): string =>
    isColor(color) ? readable(color, isColor(fill) ? fill : page) : isColor(fill) ? inkOn(fill) : ''
  // The style sheet chooses one of them.
  element.style.setProperty('--in-light', on(PAGES[0]))
  element.style.setProperty('--in-dark', on(PAGES[1]))
}

/** Length of a text in pixels. A short one is only estimated, unless the length must be exact. */
export function lengthOf(text: string, isBold: boolean, isExact = false): number {
  // Most texts are short, and need no ruler.
  if (ruler === null || (!isExact && text.length * 11 < 40)) return text.length * 9
  ruler.font = `${isBold ? '700 ' : ''}14px system-ui, -apple-system, 'Segoe UI', Cantarell, 'Noto Sans', sans-serif`
  return ruler.measureText(text).width
}

const isColor = (color: string | undefined): color is string => color !== undefined && /^#[0-9a-f]{6}$/i.test(color)

const parts = (color: string): number[] => [1, 3, 5].map(at => parseInt(color.slice(at, at + 2), 16) / 255)

/** Relative luminance of WCAG 2. */
const luminance = (color: number[]): number =>
  color.reduce((sum, part, at) => sum + [0.2126, 0.7152, 0.0722][at]! * part ** 2.2, 0)

/** Black or white letters, whichever are readable on a colour. */
const inkOn = (fill: string): string => (luminance(parts(fill)) > 0.36 ? '#000000' : '#ffffff')

/** Returns a colour, made darker or lighter until it is readable on another one. */
function readable(color: string, background: string): string {
  const [from, end, behind] = [parts(color), parts(inkOn(background)), luminance(parts(background)) + 0.05]
  for (let share = 0; share <= 1; share += 0.1) {
    const shade = from.map((part, at) => part + (end[at]! - part) * share)
    const letters = luminance(shade) + 0.05
    if (Math.max(letters, behind) / Math.min(letters, behind) >= CONTRAST_MIN) {
      return `rgb(${shade.map(part => Math.round(part * 255)).join()})`
    }
  }
  return inkOn(background)
}
