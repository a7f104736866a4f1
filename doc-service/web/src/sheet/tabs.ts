// The sheet tabs below the grid.

import { messages } from '../messages'
import { menuItems } from '../ui/controls'
import { promptText } from '../ui/dialog'
import { fill, h } from '../ui/dom'
import { icon } from '../ui/icons'
import { openMenu } from '../ui/menu'
import type { Tab } from './protocol'
import type { Command } from './sync/requests'

interface Handlers {
  show: (sheet: string) => void
  /** Focuses the grid. */
  focus: () => void
  add: () => void
  duplicate: (sheet: string) => void
  dispatch: (command: Command) => void
  remove: (tab: Tab) => void
}

const DRAG_TYPE = 'application/x-rustidocs-sheet'

/** The tab bar. Double-click or F2 renames, Delete deletes, and dragging reorders. */
export class Tabs {
  readonly element = h('div', { class: 'sheet-tabs' })
  private shown = ''
  private tabs: Tab[] = []
  /** The id of the sheet whose tab is being dragged. */
  private dragged: string | null = null

  constructor(private readonly on: Handlers) {}

  draw(tabs: Tab[], current: string, canWrite: boolean): void {
    const state = JSON.stringify([tabs, current, canWrite])
    if (state === this.shown) return
    this.shown = state
    this.tabs = tabs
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
        this.on.dispatch({ do: 'rename_sheet', sheet: tab.id, name }),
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
    if (!canWrite) return button
    this.makeDraggable(button, tab)
    button.addEventListener('contextmenu', event => {
      event.preventDefault()
      this.openMenu(button, tab, rename)
    })
    return button
  }

  private openMenu(button: HTMLElement, tab: Tab, renameSheet: () => void): void {
    const visible = this.tabs.filter(({ properties }) => properties?.hidden !== true)
    const [previous, next] = [-1, 1].map(by => visible[visible.indexOf(tab) + by])
    const actions = {
      renameSheet,
      duplicateSheet: () => this.on.duplicate(tab.id),
      hideSheet: () => this.on.dispatch({ do: 'change_sheet', sheet: tab.id, change: { hidden: true } }),
      deleteSheet: () => this.on.remove(tab),
      moveSheetLeft: () => this.move(tab.id, previous),
      moveSheetRight: () => this.move(tab.id, next),
    }
    const items = menuItems('tabMenu', { previous: previous !== undefined, next: next !== undefined }, actions, run => run())
    const { left, top, bottom } = button.getBoundingClientRect()
    openMenu(tab.name, items, { left, right: left, top, bottom }, { focus: this.on.focus })
  }

  private makeDraggable(button: HTMLElement, tab: Tab): void {
    button.draggable = true
    button.addEventListener('dragstart', ({ dataTransfer }) => {
      this.dragged = tab.id
      dataTransfer?.setData(DRAG_TYPE, tab.id)
    })
    button.addEventListener('dragend', () => {
      this.dragged = null
    })
    button.addEventListener('dragover', event => {
      if (this.dragged === null || this.dragged === tab.id || !event.dataTransfer?.types.includes(DRAG_TYPE)) return
      event.preventDefault()
      button.dataset.drop = this.tabs.findIndex(({ id }) => id === this.dragged) < this.tabs.indexOf(tab) ? 'after' : 'before'
    })
    button.addEventListener('dragleave', () => button.removeAttribute('data-drop'))
    button.addEventListener('drop', event => {
      event.preventDefault()
      button.removeAttribute('data-drop')
      if (this.dragged !== null) this.move(this.dragged, tab)
      this.on.focus()
    })
  }

  /** Moves a sheet to the position of another tab. */
  private move(sheet: string, target: Tab | undefined): void {
    const to = this.tabs.findIndex(({ id }) => id === target?.id)
    if (to >= 0) this.on.dispatch({ do: 'move_sheet', sheet, position: to })
  }
}
