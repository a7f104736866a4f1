// What belongs to single cells: notes, comments, lists to choose from, and names.

import { review } from '../../comments/subject'
import { messages } from '../../messages'
import { openDialog } from '../../ui/dialog'
import { h } from '../../ui/dom'
import { icon } from '../../ui/icons'
import { type MenuItem, openMenu } from '../../ui/menu'
import { CommentedCells } from '../data/comments'
import { isNewName, openNames } from '../data/names-list'
import { Notes } from '../data/notes'
import type { Grid } from '../grid/grid'
import type { Model } from '../model'
import { rangeName } from '../names'
import type { ShownValidation } from '../protocol'
import type { Command, Update } from '../sync/requests'

interface Page {
  model: Model
  grid: Grid
  canWrite: () => boolean
  /** The name of the person. */
  name: () => string
  act: (command: Command) => boolean
  /** Asks the service for the cells with a name. */
  find: (name: string) => void
  say: (text: string) => void
  /** Runs something when the service has told about the active cell. */
  whenKnown: (run: () => void) => void
}

/** These tools, for one page. */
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

  take({ view, cell_notes: notes, layout_id: layout, sheets }: Update): void {
    review.touch(layout !== undefined || sheets !== undefined)
    if (view !== undefined || notes !== undefined) this.notes.take(notes ?? [])
    this.draw()
  }

  /** Follows the grid. */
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

  /** Handles a key in the grid. Returns false if it has no meaning here. */
  pressed({ key, altKey, ctrlKey, metaKey }: KeyboardEvent): boolean {
    if (!altKey) return false
    const isAlone = key === 'ArrowDown' && !ctrlKey && !metaKey
    if (isAlone) this.page.whenKnown(() => this.choose())
    else if (key.toLowerCase() === 'c' && (ctrlKey || metaKey)) this.page.whenKnown(() => this.note())
    else return false
    return true
  }

  /** Goes to cells of any sheet, or gives a new name to the selected ones. */
  go(name: string): void {
    const { model, grid, canWrite, act, find, say } = this.page
    grid.focus()
    if (!canWrite() || !isNewName(name, model.names)) return find(name)
    if (act({ do: 'name_cells', sheet: model.view.sheet, range: model.range(), name })) say(messages.grid.named(name))
  }

  items(): MenuItem[] {
    const { model, canWrite, act } = this.page
    // The dialog shows the formulas as they are now.
    const { layout } = model
    const names = {
      label: messages.grid.names,
      run: () =>
        openNames(model.names, rangeName([model.selection.active, model.selection.extent]), canWrite(), {
          go: name => this.go(name),
          define: (name, formula) => {
            act({ do: 'define_name', sheet: model.view.sheet, name, formula, layout_id: layout })
          },
        }),
    }
    if (!canWrite()) return [names]
    return [
      { label: messages.grid.note, keys: `${messages.ctrl}+Alt+C`, run: () => this.page.whenKnown(() => this.note()) },
      {
        label: messages.grid.deleteNotes,
        run: () => {
          act({ do: 'delete_notes', sheet: model.view.sheet, range: model.range() })
        },
      },
      { label: messages.grid.choices, run: () => this.page.whenKnown(() => this.askChoices()) },
      names,
    ]
  }

  /** The list of the active cell. In the header of a filter, the filter is opened instead. */
  private get choices(): ShownValidation | undefined {
    const {
      filter,
      selection: {
        active: [row, col],
      },
    } = this.page.model
    const isHeader = filter?.row === row && col >= filter.cols[0] && col <= filter.cols[1]
    return isHeader ? undefined : this.page.model.known?.choices
  }

  private note(): void {
    const { model, canWrite, act, name, say } = this.page
    if (model.known === undefined) return say(messages.grid.notOffline)
    const [sheet, at] = [model.view.sheet, model.name(model.selection.active)]
    if (canWrite())
      this.notes.edit(name(), model.known.note ?? '', text => {
        act({ do: 'note', sheet, at, text })
      })
  }

  private choose(): void {
    const { model, grid, act, canWrite } = this.page
    const { choices } = this
    if (choices === undefined || !canWrite()) return
    const [sheet, at] = [model.view.sheet, model.name(model.selection.active)]
    const items = choices.words.map(([label, text]) => ({
      label,
      run: () => {
        act({ do: 'type', sheet, at, text })
      },
    }))
    const { left, top, bottom } = grid.placeOf(model.selection.active)
    openMenu(messages.grid.choose, items, { left, right: left, top, bottom }, { focus: () => grid.focus() })
  }

  private askChoices(): void {
    const { model, act } = this.page
    const known = model.known?.choices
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
