// The sheet tabs below the grid.

import { messages } from '../messages'
import { promptText } from '../ui/dialog'
import { fill, h } from '../ui/dom'
import { icon } from '../ui/icons'
import type { Tab } from './protocol'

interface Handlers {
  show: (sheet: string) => void
  /** Focuses the grid. */
  focus: () => void
  add: () => void
  rename: (sheet: string, name: string) => void
  remove: (tab: Tab) => void
}

/** The tab bar. Double-click or F2 renames, Delete deletes. */
export class Tabs {
  readonly element = h('div', { class: 'sheet-tabs' })
  private shown = ''

  constructor(private readonly on: Handlers) {}

  draw(tabs: Tab[], current: string, canWrite: boolean): void {
    const state = JSON.stringify([tabs, current, canWrite])
    if (state === this.shown) return
    this.shown = state
    const hadFocus = this.element.contains(document.activeElement)
    const buttons = tabs
      .filter(tab => tab.properties?.hidden !== true)
      .map(tab => this.button(tab, tab.id === current, canWrite, tabs.length > 1))
    const list = h('div', { class: 'tab-list', role: 'tablist', 'aria-label': messages.grid.sheets }, ...buttons)
    const add = h(
      'button',
      {
        type: 'button',
        class: 'plain',
        'aria-label': messages.grid.addSheet,
        title: messages.grid.addSheet,
        onclick: () => this.on.add(),
      },
      icon('plus'),
    )
    fill(this.element, canWrite && add, list)
    const selected = buttons.find(button => button.getAttribute('aria-selected') === 'true')
    selected?.scrollIntoView({ block: 'nearest', inline: 'nearest' })
    if (hadFocus) selected?.focus()
  }

  private button(tab: Tab, isShown: boolean, canWrite: boolean, canDelete: boolean): HTMLElement {
    const rename = (): void => {
      if (!canWrite) return
      promptText(messages.grid.renameSheet, messages.grid.sheetName, tab.name, messages.rename, async name =>
        this.on.rename(tab.id, name),
      )
    }
    const keys = (event: KeyboardEvent): void => {
      const next = { ArrowLeft: 'previousElementSibling', ArrowRight: 'nextElementSibling' }[event.key] as
        | 'nextElementSibling'
        | undefined
      if (event.key === 'F2') rename()
      else if (event.key === 'Delete' && canWrite && canDelete) this.on.remove(tab)
      else if (next !== undefined) (button[next] as HTMLElement | null)?.click()
      else return
      event.preventDefault()
    }
    const button = h(
      'button',
      {
        type: 'button',
        role: 'tab',
        'aria-selected': String(isShown),
        tabindex: isShown ? 0 : -1,
        title: canWrite ? messages.grid.tabHint : false,
        onclick: ({ detail: clicks }) => {
          this.on.show(tab.id)
          // Keyboard users may want to move on to the next tab.
          if (clicks > 0) this.on.focus()
        },
        ondblclick: rename,
        onkeydown: keys,
      },
      tab.name,
    )
    if (tab.properties?.tab_color != null) button.style.boxShadow = `inset 0 -4px ${tab.properties.tab_color}`
    return button
  }
}
