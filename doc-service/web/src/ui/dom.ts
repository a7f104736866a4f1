// Elements of the page.

/** What an element can hold. Text is never read as HTML. */
export type Child = Node | string | null | undefined | false

type Handlers = { [K in keyof HTMLElementEventMap as `on${K}`]?: (event: HTMLElementEventMap[K]) => void }

/** Attributes and event handlers. `true` sets an attribute without a value, `false` leaves it out. */
export type Props = Handlers & { [attribute: string]: unknown }

/** Makes an element. */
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

/** Sets an attribute, or removes it. */
export function setAttribute(element: Element, name: string, value: unknown): void {
  if (value === false || value === null || value === undefined) element.removeAttribute(name)
  else element.setAttribute(name, value === true ? '' : String(value))
}

/** Replaces the content of an element. */
export function fill(element: Element, ...children: Child[]): void {
  element.replaceChildren(...children.filter((child): child is Node | string => Boolean(child) || child === ''))
}

/** Sets the text of an element if it is another one, so that a screen reader hears no repetition. */
export function say(element: Element, words: string): void {
  if (element.textContent !== words) element.textContent = words
}

/** Keys with Ctrl, or with Command on a Mac. */
export const isMac = /Mac|iPhone|iPad/.test(navigator.platform)

/** True on a device that is used with fingers. Its keyboard is on the screen. */
export const isTouch = matchMedia('(pointer: coarse)').matches
