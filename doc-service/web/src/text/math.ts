// Draws mathematics as MathML. Only a text that has some loads this file.

import temml from 'temml'
import styles from 'temml/dist/Temml-Local.css' with { type: 'text' }

/** Largest box that a formula may ask for: em, and points. */
const SIZE_MAX: [number, number] = [50, 500]

const sheet = new CSSStyleSheet()
// The service's policy allows no fonts.
sheet.replaceSync(styles.replace(/@font-face\s*{[^}]*}/g, ''))
document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet]

/** Replaces the content of an element by a formula. Throws if it is no valid TeX. */
export function drawMath(element: HTMLElement, tex: string, displayMode: boolean): void {
  const drawn = document.createElement('span')
  temml.render(tex, drawn, { displayMode, throwOnError: true, maxSize: SIZE_MAX, annotate: true })
  element.replaceChildren(...drawn.childNodes)
}
