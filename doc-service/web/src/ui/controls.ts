// Toolbars and menus, built from the table that the desktop app also uses.

import table from '../../../../shared/ui/controls.tsv'
import { messages } from '../messages'
import { tr } from '../messages/gettext'
import { type Child, h, isMac } from './dom'
import { icon, isIcon } from './icons'
import { groupItems, type MenuItem } from './menu'

/** A toolbar button or menu item. */
export interface Control {
  id: string
  label: string
  /** The keyboard shortcut, formatted for display, or an empty string if there is none. */
  keys: string
  /** The conditions under which it is available. */
  needs: string[]
}

/** Handlers by control id. */
export type Actions = Record<string, () => void>

const KEY_NAMES: Record<string, string> = {
  Up: '↑',
  Down: '↓',
  Left: '←',
  Right: '→',
  ...(isMac ? { Ctrl: '⌘', Shift: '⇧', Alt: '⌥' } : { Shift: messages.shift }),
}

/** Formats a shortcut such as `Ctrl+Shift+X` for the user's platform and language. */
export const shortcut = (keys: string): string =>
  keys
    .split('+')
    .map(key => KEY_NAMES[key] ?? key)
    .join(isMac ? '' : '+')

/** Returns the groups of controls in a toolbar or menu. */
export function controls(name: string): Control[][] {
  const parse = (line: string): Control => {
    const [id = '', label = '', keys = '', needs] = line.split('\t')
    return { id, label: tr(label), keys: shortcut(keys), needs: needs?.split(' ') ?? [] }
  }
  const section = table.split(`\n[${name}]\n`)[1]?.split('\n[')[0] ?? ''
  const groups = section.split('\n\n').map(group => group.split('\n').filter(line => line.includes('\t')))
  return groups.filter(lines => lines.length > 0).map(lines => lines.map(parse))
}

/**
 * Returns the controls in a toolbar or menu, and in its submenus, whose shortcut is this key press. Only
 * shortcuts that end in a character are found.
 */
export function withShortcut(name: string, { key, ctrlKey, metaKey, altKey, shiftKey }: KeyboardEvent): Control[] {
  // On many keyboards, `=` or `+` needs Shift. A US keyboard has both on one key.
  const isEquals = key === '+' || (key === '=' && altKey)
  const held = { Ctrl: ctrlKey || metaKey, Alt: altKey, Shift: isEquals ? !altKey : shiftKey }
  const modifiers = Object.entries(held).flatMap(([modifier, isHeld]) => (isHeld ? [modifier] : []))
  const keys = shortcut([...modifiers, isEquals ? '=' : key.toUpperCase()].join('+'))
  const all = controls(name).flat()
  return [...all, ...all.flatMap(({ id }) => controls(id).flat())].filter(control => control.keys === keys)
}

/**
 * Throws if a control has no handler, so that tests catch controls that are implemented only in the desktop
 * app.
 */
export function handlerFor<T>(handlers: Record<string, T>, { id }: Control): T {
  const handler = handlers[id]
  if (handler === undefined) throw new Error(`no handler for the control "${id}"`)
  return handler
}

/** Builds a toolbar's button groups. */
export const toolGroups = (name: string, button: (control: Control) => Child): HTMLElement[] =>
  controls(name).map(group => h('div', { class: 'tools' }, ...group.map(button)))

/**
 * Creates a toolbar button. Clicking it does not move focus out of the document or close the on-screen
 * keyboard.
 */
export function toolButton({ id, label, keys }: Control, onclick: () => void): HTMLButtonElement {
  const title = keys === '' ? label : `${label} (${keys})`
  return h(
    'button',
    { type: 'button', class: 'tool', 'aria-label': label, title, onmousedown: event => event.preventDefault(), onclick },
    isIcon(id) && icon(id),
  )
}

/** Builds a menu from the items whose conditions hold. `run` receives the chosen item's handler. */
export function menuItems(
  name: string,
  conditions: Record<string, boolean>,
  actions: Actions,
  run: (action: () => void) => void,
): MenuItem[] {
  const item = (control: Control): MenuItem[] => {
    const { id, label, keys, needs } = control
    const submenu = controls(id).length > 0 ? menuItems(id, conditions, actions, run) : undefined
    const action = submenu === undefined ? handlerFor(actions, control) : () => {}
    return needs.every(need => conditions[need]) ? [{ label, keys, submenu, run: () => run(action) }] : []
  }
  return groupItems(...controls(name).map(group => group.flatMap(item)))
}
