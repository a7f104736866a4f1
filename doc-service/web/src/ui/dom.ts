// DOM helpers.

/** An element's child. Strings are never parsed as HTML. */
export type Child = Node | string | null | undefined | false

type Handlers = { [K in keyof HTMLElementEventMap as `on${K}`]?: (event: HTMLElementEventMap[K]) => void }

/** Attributes and event handlers. `true` sets a boolean attribute, `false` omits it. */
export type Props = Handlers & { [attribute: string]: unknown }

/** Creates an element. */
export function h<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  props: Props = {},
  ...children: Child[]
): HTMLElementTagNameMap[K] {
  const element = document.createElement(tag)
  for (const [name, value] of Object.entries(props)) {
    if (typeof value === 'function') {
      element.addEventListener(name.slice(2), value as EventListener)
    } else {
      setAttribute(element, name, value)
    }
  }
  fill(element, ...children)
  return element
}

/** Sets or removes an attribute. */
export function setAttribute(element: Element, name: string, value: unknown): void {
  if (value === false || value === null || value === undefined) element.removeAttribute(name)
  else element.setAttribute(name, value === true ? '' : String(value))
}

/** Replaces the content of an element. */
export function fill(element: Element, ...children: Child[]): void {
  element.replaceChildren(...children.filter((child): child is Node | string => Boolean(child) || child === ''))
}

/** Sets an element's text only if it changed, so that screen readers do not repeat it. */
export function setText(element: Element, text: string): void {
  if (element.textContent !== text) element.textContent = text
}

/** Shortcuts use Ctrl, or Command on a Mac. */
export const isMac = /Mac|iPhone|iPad/.test(navigator.platform)

/** True on a touch device, which has an on-screen keyboard. */
export const isTouch = matchMedia('(pointer: coarse)').matches
