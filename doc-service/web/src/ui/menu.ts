// Menus: of a button, or at a place.

import { type Child, h } from './dom'
import { type IconName, icon } from './icons'

/** One entry. */
export interface MenuItem {
  label: string
  icon?: IconName
  isDangerous?: boolean
  /** The shortcut that does the same. */
  keys?: string
  /** True if a line is drawn above it. */
  startsGroup?: boolean
  run: () => void
}

/** Joins groups of entries, with a line between each two. */
export const grouped = (...groups: MenuItem[][]): MenuItem[] =>
  groups.flatMap(group => group.map((item, at) => (at === 0 ? { ...item, startsGroup: true } : item)))

/** Space between the menu and the edge of the window, pixels. */
const EDGE = 8

/** The place that a menu belongs to, in pixels of the window. */
export type Place = Pick<DOMRect, 'left' | 'right' | 'top' | 'bottom'>

interface Handlers {
  /** Takes the keyboard focus back. */
  focus: () => void
  closed?: () => void
  /** True if a click there does not close the menu. */
  owns?: (target: Node) => boolean
}

/** Opens a menu below a place, or above it. Returns how to close it. */
export function openMenu(label: string, items: MenuItem[], place: Place, on: Handlers): () => void {
  const entries = items.map(item =>
    h(
      'button',
      {
        type: 'button',
        role: 'menuitem',
        tabindex: -1,
        class: item.isDangerous === true ? 'dangerous' : false,
        onclick: () => {
          close()
          on.focus()
          item.run()
        },
      },
      item.icon !== undefined && icon(item.icon),
      item.label,
      item.keys !== undefined && h('span', { class: 'keys', 'aria-hidden': 'true' }, item.keys),
    ),
  )
  const content = entries.flatMap((entry, at) => (at > 0 && items[at]?.startsGroup === true ? [h('hr'), entry] : [entry]))
  const close = openPanel(label, content, entries, place, on)
  return close
}

/** Opens a menu with any content. Arrow keys go through its buttons. Returns how to close it. */
export function openPanel(label: string, content: Child[], entries: HTMLButtonElement[], place: Place, on: Handlers): () => void {
  const close = (): void => {
    menu.remove()
    cancelAnimationFrame(frame)
    removeEventListener('pointerdown', outside, true)
    removeEventListener('scroll', scrolled, true)
    removeEventListener('resize', close)
    on.closed?.()
  }
  const outside = (event: Event): void => {
    const target = event.target as Node
    if (!menu.contains(target) && on.owns?.(target) !== true) close()
  }
  const scrolled = (event: Event): void => {
    if (!menu.contains(event.target as Node)) close()
  }
  const keys = (event: KeyboardEvent): void => {
    const at = entries.indexOf(document.activeElement as HTMLButtonElement)
    const next = { ArrowDown: at + 1, ArrowRight: at + 1, ArrowUp: at - 1, ArrowLeft: at - 1, Home: 0, End: entries.length - 1 }[
      event.key
    ]
    if (next !== undefined) {
      event.preventDefault()
      entries[(next + entries.length) % entries.length]?.focus()
    } else if (event.key === 'Escape' || event.key === 'Tab') {
      event.preventDefault()
      close()
      on.focus()
    }
  }
  const menu = h('div', { class: 'menu', role: 'menu', 'aria-label': label, onkeydown: keys }, ...content)
  document.body.append(menu)
  const size = menu.getBoundingClientRect()
  // At a point, the menu opens to the right of it.
  const left = place.left === place.right ? place.left : place.right - size.width
  const top = place.bottom + size.height + EDGE <= innerHeight ? place.bottom + 4 : place.top - size.height - 4
  menu.style.left = `${Math.max(EDGE, Math.min(left, innerWidth - size.width - EDGE))}px`
  menu.style.top = `${Math.max(EDGE, top)}px`
  entries[0]?.focus({ preventScroll: true })
  addEventListener('pointerdown', outside, true)
  // What was scrolled before the menu opened is told of in the next frame. It must not close the menu.
  const frame = requestAnimationFrame(() => addEventListener('scroll', scrolled, true))
  addEventListener('resize', close)
  return close
}

/** Makes a button with a menu. `items` is called when it opens. */
export function menuButton(label: string, items: () => MenuItem[]): HTMLButtonElement {
  let close: (() => void) | null = null
  const open = (): void => {
    button.setAttribute('aria-expanded', 'true')
    close = openMenu(label, items(), button.getBoundingClientRect(), {
      focus: () => button.focus(),
      owns: target => button.contains(target),
      closed: () => {
        close = null
        button.setAttribute('aria-expanded', 'false')
      },
    })
  }
  const button = h(
    'button',
    {
      type: 'button',
      class: 'plain more',
      'aria-label': label,
      title: label,
      'aria-haspopup': 'menu',
      'aria-expanded': 'false',
      onclick: () => {
        if (close === null) open()
        else close()
      },
      onkeydown: event => {
        if (event.key === 'ArrowDown' && close === null) {
          event.preventDefault()
          open()
        }
      },
    },
    icon('more'),
  )
  return button
}
