// Renders math as MathML. Loaded only by documents that contain math.

import temml from 'temml'
import styles from 'temml/dist/Temml-Local.css' with { type: 'text' }

/** Maximum size a formula can request, in em and points. */
const SIZE_MAX: [number, number] = [50, 500]

const sheet = new CSSStyleSheet()
// The service's CSP blocks fonts.
sheet.replaceSync(styles.replace(/@font-face\s*{[^}]*}/g, ''))
document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet]

/** Replaces an element's content with a formula. Throws on invalid TeX. */
export function drawMath(element: HTMLElement, tex: string, displayMode: boolean): void {
  const drawn = document.createElement('span')
  temml.render(tex, drawn, { displayMode, throwOnError: true, maxSize: SIZE_MAX, annotate: true })
  element.replaceChildren(...drawn.childNodes)
}
