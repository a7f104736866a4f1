// Line icons on a 20x20 grid, in the text color. The desktop app draws the same paths.

import PATHS from '../../../../shared/ui/icons.json'

/** The name of an icon. */
export type IconName = keyof typeof PATHS

/** Returns true if an icon has this name. */
export const isIcon = (name: string): name is IconName => name in PATHS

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
