// Per-cell features: notes, comments, dropdowns and names.

import { review } from '../../comments/subject'
import { messages } from '../../messages'
import type { Actions } from '../../ui/controls'
import { openDialog } from '../../ui/dialog'
import { h } from '../../ui/dom'
import { icon } from '../../ui/icons'
import { openMenu } from '../../ui/menu'
import { CommentedCells } from '../data/comments'
import { isNewName, openNames } from '../data/names-list'
import { Notes } from '../data/notes'
import type { Grid } from '../grid/grid'
import type { Model } from '../model'
import { rangeName } from '../names'
import type { ValidationView } from '../protocol'
import type { Command, Update } from '../sync/requests'

interface Page {
  model: Model
  grid: Grid
  canWrite: () => boolean
  /** The user's name. */
  name: () => string
  dispatch: (command: Command) => boolean
  /** Asks the service to resolve a named range. */
  find: (name: string) => void
  notify: (text: string) => void
  /** Runs a callback once the active cell is loaded. */
  whenLoaded: (run: () => void) => void
}

/** A page's cell tools. */
export class CellTools {
  private readonly notes: Notes
  private readonly comments: CommentedCells
  private readonly arrow = h(
    'button',
    {
      type: 'button',
      class: 'cell-arrow',
      tabindex: -1,
      hidden: true,
      'aria-label': messages.grid.choose,
      title: `${messages.grid.choose} (Alt+↓)`,
      onpointerdown: event => {
        event.preventDefault()
        event.stopPropagation()
      },
      onclick: () => this.choose(),
    },
    icon('down'),
  )

  constructor(private readonly page: Page) {
    this.notes = new Notes(page.grid, () => page.model.selection.active)
    this.comments = new CommentedCells(page.grid, page.model, page.find)
    page.grid.sheet.append(this.arrow)
  }

  applyUpdate({ view, cell_notes: notes, layout_id: layout, sheets }: Update): void {
    review.touch(layout !== undefined || sheets !== undefined)
    if (view !== undefined || notes !== undefined) this.notes.applyUpdate(notes ?? [])
    this.draw()
  }

  /** Called whenever the grid is redrawn. */
  draw(): void {
    this.notes.draw()
    this.comments.draw()
    const {
      grid,
      canWrite,
      model: {
        selection: { active },
      },
    } = this.page
    this.arrow.hidden = !canWrite() || this.choices === undefined
    if (this.arrow.hidden) return
    const { left, top, width, height } = grid.cellBox(active)
    const corner = { left: left + width - 21, top: top + 2 }
    this.arrow.hidden = grid.covers(active, corner)
    this.arrow.style.transform = `translate(${corner.left}px, ${corner.top}px)`
    this.arrow.style.height = `${height - 4}px`
  }

  /** Handles a key in the grid. Returns false if unhandled. */
  onKeyDown({ key, altKey, ctrlKey, metaKey }: KeyboardEvent): boolean {
    if (!altKey) return false
    const isAlone = key === 'ArrowDown' && !ctrlKey && !metaKey
    if (isAlone) this.page.whenLoaded(() => this.choose())
    else if (key.toLowerCase() === 'c' && (ctrlKey || metaKey)) this.page.whenLoaded(() => this.note())
    else return false
    return true
  }

  /** Jumps to a range on any sheet, or names the selection. */
  goTo(name: string): void {
    const { model, grid, canWrite, dispatch: act, find, notify } = this.page
    grid.focus()
    if (!canWrite() || !isNewName(name, model.names)) return find(name)
    if (act({ do: 'name_cells', sheet: model.view.sheet, range: model.range(), name })) notify(messages.grid.named(name))
  }

  /** Handlers for the cell menu. */
  actions(): Actions {
    const { model, canWrite, dispatch: act } = this.page
    // The dialog shows formulas in the current layout.
    const { layout } = model
    return {
      names: () =>
        openNames(model.names, rangeName([model.selectedCells.active, model.selectedCells.extent]), canWrite(), {
          goTo: name => this.goTo(name),
          define: (name, formula) => {
            act({ do: 'define_name', sheet: model.view.sheet, name, formula, layout_id: layout })
          },
        }),
      comment: () => review.begin(),
      note: () => this.page.whenLoaded(() => this.note()),
      deleteNotes: () => act({ do: 'delete_notes', sheet: model.view.sheet, range: model.range() }),
      dropdown: () => this.page.whenLoaded(() => this.promptChoices()),
    }
  }

  /** The active cell's dropdown. In a filter header, the filter opens instead. */
  private get choices(): ValidationView | undefined {
    const {
      filter,
      selection: {
        active: [row, col],
      },
    } = this.page.model
    const isHeader = filter?.row === row && col >= filter.cols[0] && col <= filter.cols[1]
    return isHeader ? undefined : this.page.model.activeContent?.choices
  }

  private note(): void {
    const { model, canWrite, dispatch: act, name, notify } = this.page
    if (model.activeContent === undefined) return notify(messages.grid.notOffline)
    const [sheet, at] = [model.view.sheet, model.name(model.selection.active)]
    if (canWrite())
      this.notes.edit(name(), model.activeContent.note ?? '', text => {
        act({ do: 'note', sheet, cell: at, text })
      })
  }

  private choose(): void {
    const { model, grid, dispatch: act, canWrite } = this.page
    const { choices } = this
    if (choices === undefined || !canWrite()) return
    const { sheet } = model.view
    const at = model.activeCell
    const items = choices.options.map(([label, text]) => ({
      label,
      run: () => {
        act({ do: 'type', sheet, cell: at, text })
      },
    }))
    const { left, top, bottom } = grid.positionOf(model.selection.active)
    openMenu(messages.grid.choose, items, { left, right: left, top, bottom }, { focus: () => grid.focus() })
  }

  private promptChoices(): void {
    const { model, dispatch: act } = this.page
    const known = model.activeContent?.choices
    const [sheet, range, layout] = [model.view.sheet, model.range(), model.layout]
    const source = h('input', {
      type: 'text',
      value: known?.source ?? '',
      autocomplete: 'off',
      autofocus: true,
      placeholder: messages.grid.choicesExample,
    })
    const strict = h('input', { type: 'checkbox', checked: known?.strict ?? true })
    openDialog(
      messages.grid.choices,
      [
        h('label', { class: 'field' }, messages.grid.choicesHint, source),
        h('label', { class: 'choice' }, strict, messages.grid.strict),
      ],
      {
        label: messages.grid.apply,
        run: async () => {
          act({ do: 'choices', sheet, range, source: source.value, strict: strict.checked, layout_id: layout })
        },
      },
    )
  }
}
