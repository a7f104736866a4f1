// Edits a chart in the side panel. Each field sends only its own change, so other users' changes are kept.

import { messages } from '../../messages'
import { type Child, h } from '../../ui/dom'
import { withLabel } from '../../ui/panel'
import { isBare } from '../data/charts'
import { parseCellName, rangeName } from '../names'
import type { ChartDescriptor, ChartOptions, DataLayout } from '../protocol'
import type { CellPosition, ChartChange, Update } from '../sync/requests'
import { checkbox, choice, optionsOf, replaceFields, textField } from './fields'
import type { PanelEditor, PanelPage } from './side-panel'

const text = messages.chart

/** The editor for a chart, an image or a text box on the active sheet. */
export class ChartEditor implements PanelEditor {
  readonly title: string
  readonly element = h('div', { class: 'panel-form' })
  private readonly sheet: string

  constructor(
    private readonly page: PanelPage,
    private chart: ChartDescriptor,
  ) {
    this.title = isBare(chart.kind) ? text.kinds[chart.kind] : text.edit
    this.sheet = page.model.view.sheet
    this.draw()
  }

  applyUpdate({ charts }: Update): boolean {
    if (charts === undefined) return true
    const chart = charts.find(({ id }) => id === this.chart.id)
    if (chart === undefined) return false
    const series = ({ swatches }: ChartDescriptor): string => String(swatches.map(({ key }) => key))
    // Drawing the fields again would interrupt a user who is editing them.
    if (this.element.contains(document.activeElement) && series(chart) === series(this.chart)) return true
    this.chart = chart
    this.draw()
    return true
  }

  private change(change: ChartChange): void {
    this.page.dispatch({ do: 'change_chart', sheet: this.sheet, chart: this.chart.id, ...change })
  }

  private changeOptions(options: Partial<ChartOptions>): void {
    const unchanged = { category_axis: {}, value_axis: {}, secondary_axis: {}, data_labels: null, colors: {} }
    this.change({ options: { ...unchanged, ...options } })
  }

  private draw(): void {
    const { kind, title } = this.chart
    if (isBare(kind)) {
      const field = h('textarea', { rows: 6, onchange: () => this.change({ title: field.value }) }, title)
      return replaceFields(this.element, withLabel(text.title, field))
    }
    const kinds = optionsOf(text.kinds).filter(([other]) => !isBare(other))
    replaceFields(
      this.element,
      textField(text.title, title, title => this.change({ title })),
      choice(text.kind, kinds, kind, kind => this.change({ kind })),
      ...this.dataFields(),
      ...this.axisFields(),
      ...this.chart.swatches.map(swatch => this.colorField(swatch)),
    )
  }

  private dataFields(): Child[] {
    const { range, stacking } = this.chart
    const layout = { ...this.chart.layout }
    const layoutField = (label: string, flag: keyof DataLayout): HTMLElement =>
      checkbox(label, layout[flag], isOn => {
        layout[flag] = isOn
        this.change({ layout: { ...layout } })
      })
    // A single cell stands for the pivot table that starts there, which has a layout of its own.
    const hasLayout = range === undefined || String(range[0]) !== String(range[1])
    return [
      textField(text.cells, range === undefined ? '' : rangeName(range), address => this.changeRange(address)),
      hasLayout && layoutField(text.headerRow, 'header_row'),
      hasLayout && layoutField(text.headerCol, 'header_col'),
      hasLayout && layoutField(text.seriesInRows, 'series_in_rows'),
      checkbox(text.stacked, stacking !== 'none', isOn => this.change({ stacking: isOn ? 'stacked' : 'none' })),
    ]
  }

  /** Applies a range such as `A1:C9`. */
  private changeRange(address: string): void {
    const { model } = this.page
    const corners = address.split(':').map(parseCellName)
    const [one, other = one] = corners
    const fits = (at: CellPosition | null | undefined): at is CellPosition =>
      at != null && at[0] < model.rows.count && at[1] < model.cols.count
    if (corners.length > 2 || !fits(one) || !fits(other)) return this.page.notify(text.noCells(address))
    this.change({ range: [model.name(one), model.name(other)] })
  }

  private axisFields(): Child[] {
    const { data_labels, category_axis: categories, value_axis: values } = this.chart.options
    const bounds: [number | null, number | null] = [...(values.bounds ?? [null, null])]
    const changeBound = (end: number, value: string): void => {
      bounds[end] = value === '' ? null : Number(value)
      this.changeOptions({ value_axis: { bounds: [...bounds] } })
    }
    return [
      checkbox(text.dataLabels, data_labels === true, data_labels => this.changeOptions({ data_labels })),
      checkbox(text.logarithmic, values.logarithmic === true, logarithmic => this.changeOptions({ value_axis: { logarithmic } })),
      textField(text.categoryTitle, categories.title ?? '', title => this.changeOptions({ category_axis: { title } })),
      textField(text.valueTitle, values.title ?? '', title => this.changeOptions({ value_axis: { title } })),
      h(
        'div',
        { class: 'chart-fields' },
        ...text.bounds.map((label, end) =>
          textField(label, String(bounds[end] ?? ''), it => changeBound(end, it), { type: 'number' }),
        ),
      ),
    ]
  }

  private colorField({ key, name, color }: ChartDescriptor['swatches'][number]): HTMLElement {
    const apply = (): void => this.changeOptions({ colors: { [key]: picker.disabled ? 'none' : picker.value } })
    const isEmpty = color === 'none'
    const picker = h('input', { type: 'color', value: isEmpty ? '#0000ff' : color, disabled: isEmpty, onchange: apply })
    const clear = checkbox(text.noFill, isEmpty, isOn => {
      picker.disabled = isOn
      apply()
    })
    return h(
      'div',
      { class: 'chart-fields', role: 'group', 'aria-label': name },
      h('label', { class: 'check' }, picker, name),
      clear,
    )
  }
}
