// Edits a pivot table in the side panel. Changes are shown at once, and then confirmed by the service.

import { pivot as text } from '../../messages/pivot'
import { type Child, h } from '../../ui/dom'
import { icon } from '../../ui/icons'
import { openMenu } from '../../ui/menu'
import type { Options } from '../../ui/panel'
import type { CellRef, ColumnRef, PivotFilter, PivotForm, PivotGroup, PivotValue, SourceColumn } from '../protocol'
import type { Command, Update } from '../sync/requests'
import { checkbox, choice, optionsOf, replaceFields, textField } from './fields'
import type { PanelEditor, PanelPage } from './side-panel'

/** Delay before the settings are read again after the sheet has changed, in milliseconds. */
const REFRESH_DELAY_MS = 200

type List = keyof typeof text.lists
type Change = Omit<Extract<Command, { do: 'change_pivot_table' }>, 'do' | 'cell'>

/** Serializes the parts of a form that the panel shows, regardless of the order of their keys. */
function fingerprint({ table: { cell, range, ...settings }, columns, items }: PivotForm): string {
  const sorted = (value: object): unknown => (Array.isArray(value) ? value : Object.entries(value).sort())
  return JSON.stringify([settings, columns, items], (_, value) => (value instanceof Object ? sorted(value) : value))
}

/** The editor for the pivot table that contains a cell of the active sheet. */
export class PivotEditor implements PanelEditor {
  readonly title = text.title
  readonly element = h('div', { class: 'panel-form' })
  private readonly sheet: string
  /** The displayed settings, including changes that the service has not confirmed yet. */
  private form: PivotForm | null = null
  /** `outdated` means that the awaited reply may predate a change. */
  private request: 'none' | 'sent' | 'outdated' = 'none'
  private timer: number | undefined

  constructor(
    private readonly page: PanelPage,
    private cell: CellRef,
  ) {
    this.sheet = page.model.view.sheet
    this.refresh()
  }

  applyUpdate({ pivot, view, cells, notes, layout_id }: Update): boolean {
    if (pivot === null) return false
    if (pivot !== undefined) this.receive(pivot)
    // A rejected request gets no reply, and neither does one that was sent on an earlier connection.
    else if (notes !== undefined || layout_id !== undefined) this.request = 'none'
    if (view ?? cells ?? notes) {
      clearTimeout(this.timer)
      this.timer = window.setTimeout(() => this.element.isConnected && this.refresh(), REFRESH_DELAY_MS)
    }
    return true
  }

  private refresh(): void {
    if (this.request === 'none') this.page.ask({ do: 'table', what: 'pivot', sheet: this.sheet, cell: this.cell })
    this.request = this.request === 'none' ? 'sent' : 'outdated'
  }

  private receive(form: PivotForm): void {
    const isOutdated = this.request === 'outdated'
    this.request = 'none'
    this.cell = form.cell
    if (isOutdated) return this.refresh()
    if (this.form !== null && fingerprint(this.form) === fingerprint(form)) return
    this.form = form
    this.draw(form)
  }

  private send(change: Change): void {
    this.page.dispatch({ do: 'change_pivot_table', sheet: this.sheet, cell: this.cell, ...change })
    this.refresh()
  }

  /** Sends a list that the user has changed in place. */
  private sendList(form: PivotForm, list: List): void {
    this.send({ [list]: structuredClone(form.table[list]) })
  }

  private draw(form: PivotForm): void {
    const { table } = form
    const totals = table.totals ?? { subtotals: true, row: true, column: true }
    const changeSource = (source: string): void => {
      table.source = source
      this.send({ source })
    }
    replaceFields(
      this.element,
      textField(text.source, table.source, changeSource),
      this.section(form, 'rows', table.rows ?? [], (group, name) => this.groupFields(form, 'rows', group, name)),
      this.section(form, 'columns', table.columns ?? [], (group, name) => this.groupFields(form, 'columns', group, name)),
      this.section(form, 'values', table.values ?? [], (value, name) => this.valueFields(form, value, name)),
      this.section(form, 'filters', table.filters ?? [], (filter, name) => this.filterFields(form, filter, name)),
      ...optionsOf(text.totals).map(([total, label]) =>
        checkbox(label, totals[total], isOn => {
          totals[total] = isOn
          this.send({ totals: { ...totals } })
        }),
      ),
    )
  }

  private section<T extends { column: ColumnRef }>(
    form: PivotForm,
    list: List,
    fields: T[],
    settings: (field: T, name: string) => Child[],
  ): HTMLElement {
    const rearrange = (change: () => void): void => {
      change()
      this.sendList(form, list)
      this.draw(form)
    }
    const card = (field: T, index: number): HTMLElement => {
      const name = sourceColumn(form, field.column)?.name ?? ''
      const moveUp = (): void => rearrange(() => fields.splice(index - 1, 0, ...fields.splice(index, 1)))
      const remove = (): void =>
        rearrange(() => {
          fields.splice(index, 1)
          if (list === 'filters') form.items.splice(index, 1)
        })
      const canMove = index > 0 && list !== 'filters'
      const buttons = [canMove && iconButton('up', text.moveUp(name), moveUp), iconButton('close', text.remove(name), remove)]
      return h('li', {}, h('header', {}, h('strong', {}, name), ...buttons), ...settings(field, name))
    }

    const label = text.addTo(text.lists[list])
    const openColumns = (): void => {
      const items = form.columns.map(column => ({ label: column.name, run: () => rearrange(() => addField(form, list, column)) }))
      openMenu(label, items, add.getBoundingClientRect(), { focus: () => add.focus() })
    }
    const add = h(
      'button',
      { type: 'button', 'aria-label': label, 'aria-haspopup': 'menu', 'data-key': label, onclick: openColumns },
      text.add,
    )
    add.disabled = form.columns.length === 0
    return h('section', {}, h('header', {}, h('h3', {}, text.lists[list]), add), h('ul', {}, ...fields.map(card)))
  }

  private groupFields(form: PivotForm, list: List, group: PivotGroup, name: string): Child[] {
    const change = (settings: Partial<PivotGroup>): void => {
      Object.assign(group, settings)
      this.sendList(form, list)
    }
    const orders: Options<string> = [
      ['', text.ascending],
      ['descending', text.descending],
    ]
    const keys: Options<string> = (form.table.values ?? []).map((value, index) => [String(index), valueName(form, value)])
    return [
      choice(
        text.order,
        orders,
        group.descending ? 'descending' : '',
        order => change({ descending: order !== '', order: [] }),
        `${text.order}: ${name}`,
      ),
      choice(
        text.sortBy,
        [['', name], ...keys],
        String(group.sort_by_value ?? ''),
        index => change({ sort_by_value: index === '' ? null : Number(index) }),
        `${text.sortBy}: ${name}`,
      ),
      periodField(form, group, name, by => change({ by, number_format: null, order: [] })),
    ]
  }

  private valueFields(form: PivotForm, value: PivotValue, name: string): Child[] {
    // The heading and the number format were chosen for the previous settings.
    const change = (settings: Partial<PivotValue>): void => {
      Object.assign(value, settings, { name: null, number_format: null })
      this.sendList(form, 'values')
      this.draw(form)
    }
    const { summarizeBy, showAs } = text
    const label = `${text.formula}: ${name}`
    const attributes = { placeholder: text.formulaExample, 'aria-label': label, 'data-key': label }
    const formula = textField(text.formula, value.formula ?? '', it => change({ formula: it || null }), attributes)
    return [
      !value.formula &&
        choice(summarizeBy, optionsOf(text.functions), value.function, it => change({ function: it }), `${summarizeBy}: ${name}`),
      choice(showAs, optionsOf(text.shares), value.show_as ?? '', it => change({ show_as: it || null }), `${showAs}: ${name}`),
      h('div', {}, formula),
    ]
  }

  private filterFields(form: PivotForm, filter: PivotFilter, name: string): Child[] {
    const [items, hasMore] = form.items[form.table.filters?.indexOf(filter) ?? 0] ?? [[], false]
    const change = (settings: Partial<PivotFilter>): void => {
      Object.assign(filter, settings)
      for (const item of items) item.is_included = filter.items.includes(item.value) !== filter.exclude
      this.sendList(form, 'filters')
    }
    const isAll = (): boolean => filter.exclude && filter.items.length === 0
    const selectAll = (isOn: boolean): void => {
      change({ items: [], exclude: isOn })
      this.draw(form)
    }
    const all = checkbox(text.selectAll, isAll(), selectAll, `${name} ${text.selectAll}`)
    const boxes = items.map(({ value, label, is_included }) => {
      const toggle = (isOn: boolean): void => {
        const others = filter.items.filter(item => item !== value)
        change({ items: isOn === filter.exclude ? others : [...others, value] })
        all.querySelector('input')!.checked = isAll()
      }
      return checkbox(label || text.blanks, is_included, toggle, `${name}: ${value}`)
    })
    return [
      periodField(form, filter, name, by => change({ by, items: [], exclude: true })),
      h('div', { class: 'panel-items', role: 'group', 'aria-label': name }, all, ...boxes),
      hasMore && h('p', { class: 'hint' }, text.moreItems),
    ]
  }
}

const sourceColumn = (form: PivotForm, column: ColumnRef): SourceColumn | undefined =>
  form.columns.find(other => JSON.stringify(other.column) === JSON.stringify(column))

const valueName = (form: PivotForm, value: PivotValue): string =>
  value.name ?? value.formula ?? `${text.functions[value.function]}: ${sourceColumn(form, value.column)?.name ?? ''}`

function addField({ table }: PivotForm, list: List, { column, function: aggregate, has_dates }: SourceColumn): void {
  const by = has_dates ? 'month' : null
  if (list === 'values') table.values?.push({ column, function: aggregate, show_as: null, name: null, number_format: null })
  else if (list === 'filters') table.filters?.push({ column, by, items: [], exclude: true })
  else table[list]?.push({ column, by, descending: false, sort_by_value: null, order: [], number_format: null })
}

/** Creates the dropdown that groups dates, if the field has any. */
function periodField(
  form: PivotForm,
  { column, by }: PivotGroup | PivotFilter,
  name: string,
  apply: (by: NonNullable<PivotGroup['by']> | null) => void,
): Child {
  if (!by && sourceColumn(form, column)?.has_dates !== true) return null
  return choice(text.groupBy, optionsOf(text.periods), by ?? '', period => apply(period || null), `${text.groupBy}: ${name}`)
}

const iconButton = (name: 'up' | 'close', label: string, onclick: () => void): HTMLElement =>
  h('button', { type: 'button', class: 'plain', 'aria-label': label, title: label, 'data-key': label, onclick }, icon(name))
