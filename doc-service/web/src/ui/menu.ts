// Button menus and context menus.

import { messages } from '../messages'
import { type Child, h } from './dom'
import { type IconName, icon } from './icons'

/** A menu item. */
export interface MenuItem {
  label: string
  icon?: IconName
  isDangerous?: boolean
  /** Its keyboard shortcut. */
  keys?: string
  /** True if a separator precedes it. */
  startsGroup?: boolean
  /** Items that replace the menu when this one is chosen. */
  submenu?: MenuItem[]
  /** True if this item navigates back to the parent menu. */
  isBack?: boolean
  run: () => void
}

/** Joins groups of items with separators. */
export const groupItems = (...groups: MenuItem[][]): MenuItem[] =>
  groups.flatMap(group => group.map((item, at) => (at === 0 ? { ...item, startsGroup: true } : item)))

/** Margin between the menu and the viewport edge, in pixels. */
const EDGE = 8

/** A menu's anchor rectangle, in viewport pixels. */
export type MenuPosition = Pick<DOMRect, 'left' | 'right' | 'top' | 'bottom'>

interface Handlers {
  /** Restores keyboard focus. */
  focus: () => void
  onClose?: () => void
  /** Returns true if a click on the given target should leave the menu open. */
  owns?: (target: Node) => boolean
}

/** Returns a menu's top edge. If there is no room below, a button's menu flips and a context menu shifts up. */
export function menuTop(place: MenuPosition, height: number, viewportHeight: number): number {
  const [below, above, lowest] = [place.bottom + 4, place.top - height - 4, viewportHeight - height - EDGE]
  const flips = below > lowest && place.top !== place.bottom && above >= EDGE
  return flips ? above : Math.max(EDGE, Math.min(below, lowest))
}

/** Opens a menu below or above an anchor, with one item focused. Returns a function that closes it. */
export function openMenu(label: string, items: MenuItem[], place: MenuPosition, on: Handlers, focused = 0): () => void {
  const entries = items.map((item, at) =>
    h(
      'button',
      {
        type: 'button',
        role: 'menuitem',
        tabindex: -1,
        class: item.isDangerous === true ? 'dangerous' : false,
        'aria-haspopup': item.submenu !== undefined && 'menu',
        onclick: () => {
          close()
          if (item.submenu !== undefined) {
            const run = (): void => void openMenu(label, items, place, on, at)
            const back: MenuItem = { label: messages.back, icon: 'back', isBack: true, run }
            return void openMenu(item.label, groupItems([back], item.submenu), place, on, 1)
          }
          if (item.isBack !== true) on.focus()
          item.run()
        },
        onkeydown: (event): void => {
          const goesBack = event.key === 'ArrowLeft' && items[0]?.isBack === true
          const opens = event.key === 'ArrowRight' && item.submenu !== undefined
          if (!goesBack && !opens) return
          event.preventDefault()
          event.stopPropagation()
          entries[goesBack ? 0 : at]?.click()
        },
      },
      item.icon !== undefined && icon(item.icon),
      item.label,
      item.keys !== undefined && h('span', { class: 'keys', 'aria-hidden': 'true' }, item.keys),
      item.submenu !== undefined && icon('forward'),
    ),
  )
  const content = entries.flatMap((entry, at) => (at > 0 && items[at]?.startsGroup === true ? [h('hr'), entry] : [entry]))
  const close = openPanel(label, content, entries, place, on)
  entries[focused]?.focus()
  return close
}

/**
 * Opens a menu with custom content. Arrow keys move between its buttons. Returns a function that closes it.
 */
export function openPanel(
  label: string,
  content: Child[],
  entries: HTMLButtonElement[],
  place: MenuPosition,
  on: Handlers,
): () => void {
  const close = (): void => {
    menu.remove()
    cancelAnimationFrame(frame)
    removeEventListener('pointerdown', onOutsideClick, true)
    removeEventListener('scroll', onScroll, true)
    removeEventListener('resize', close)
    on.onClose?.()
  }
  const onOutsideClick = (event: Event): void => {
    const target = event.target as Node
    if (!menu.contains(target) && on.owns?.(target) !== true) close()
  }
  const onScroll = (event: Event): void => {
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
  // A menu anchored at a point opens to its right.
  const left = place.left === place.right ? place.left : place.right - size.width
  menu.style.left = `${Math.max(EDGE, Math.min(left, innerWidth - size.width - EDGE))}px`
  menu.style.top = `${menuTop(place, size.height, innerHeight)}px`
  entries[0]?.focus({ preventScroll: true })
  addEventListener('pointerdown', onOutsideClick, true)
  // A scroll from before the menu opened fires its event in the next frame, and must not close the menu.
  const frame = requestAnimationFrame(() => addEventListener('scroll', onScroll, true))
  addEventListener('resize', close)
  return close
}

/** Creates a menu button. `items` is called when it opens. */
export function menuButton(label: string, items: () => MenuItem[]): HTMLButtonElement {
  let close: (() => void) | null = null
  const open = (): void => {
    button.setAttribute('aria-expanded', 'true')
    close = openMenu(label, items(), button.getBoundingClientRect(), {
      focus: () => button.focus(),
      owns: target => button.contains(target),
      onClose: () => {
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
