// The toolbar: number formats, fonts, colors, borders and alignment. Its buttons reflect the active cell's
// formatting.

import { messages } from '../../messages'
import { promptText } from '../../ui/dialog'
import { type Child, h, setAttribute } from '../../ui/dom'
import { type IconName, icon } from '../../ui/icons'
import { type MenuItem, openPanel } from '../../ui/menu'
import type { Border, BorderLine, Choice, NumberChoice, BorderSides, StyleChange, Tools as ToolState } from '../protocol'
import type { Restyle } from '../sync/requests'
import { lineOf, PALETTE, swatch } from './formatting'
import { shortcut } from './menu'

/** Table buttons, by icon name. */
export type DataTool = 'sortUp' | 'sortDown' | 'filter' | 'freeze' | 'chart' | 'table'

interface Handlers {
  /** Formats the selected cells. */
  restyle: (change: Restyle) => void
  /** Runs a callback once the toolbar reflects the active cell. */
  whenLoaded: (run: () => void) => void
  /** Opens conditional formatting. */
  conditions: () => void
  /** Acts on the table around the selected cells. */
  data: (what: DataTool) => void
  settings: () => MenuItem[]
  /** Returns focus to the grid. */
  focus: () => void
}

const LINES: BorderLine[] = ['thin', 'medium', 'thick', 'dashed', 'dotted', 'double']
const SIDES: Array<BorderSides | 'none'> = ['all', 'outer', 'inner', 'none', 'top', 'bottom', 'left', 'right']

/** A menu item. */
interface Entry {
  name: string
  content: Child[]
  isOn?: boolean
  run: () => void
}

/** Text used as an icon. CSS draws it, so screen readers announce only the button's name. */
const textIcon = (letters: string): HTMLElement => h('span', { 'data-letters': letters })

/** The toolbar. */
export class Tools {
  readonly element: HTMLElement
  private state: Partial<ToolState> = {}
  private formats: NumberChoice[] = []
  /** Line style for the next border. */
  private border: Border = { k: 'thin' }
  private readonly number = h('span')
  private readonly numberMenu = this.menu('down', messages.formatting.number, () => this.numbers())
  private readonly size = h('span')
  private readonly sizeMenu = this.menu('down', messages.formatting.font, () => this.fonts())
  private readonly toggles: Array<[HTMLButtonElement, (state: Partial<ToolState>) => boolean]> = []
  private readonly fewer = this.button(messages.formatting.fewer, [textIcon('.0')], () => this.decimals('fewer'))
  private readonly more = this.button(messages.formatting.more, [textIcon('.00')], () => this.decimals('more'))
  private readonly currency = this.button(`${messages.formatting.choices.currency} (${shortcut('⇧4')})`, ['$'], () =>
    this.choose('currency'),
  )
  private readonly color = this.menu('letters', messages.formatting.color, () =>
    this.colors('color', messages.formatting.usualColor, 1),
  )
  private readonly fill = this.menu('bucket', messages.formatting.fill, () => this.colors('fill', messages.formatting.noColor, 2))

  constructor(private readonly on: Handlers) {
    const { formatting } = messages
    this.numberMenu.classList.add('number-format')
    this.numberMenu.prepend(this.number)
    this.sizeMenu.classList.add('font-size')
    this.sizeMenu.prepend(this.size)
    const { sortUp, sortDown, filter } = messages.tables
    const data = { sortUp, sortDown, filter, freeze: formatting.freeze, chart: messages.chart.insert, table: formatting.table }
    const percent = this.button(`${formatting.choices.percent} (${shortcut('⇧5')})`, ['%'], () => this.choose('percent'))
    const group = (...buttons: HTMLElement[]): HTMLElement => h('div', { class: 'tools' }, ...buttons)
    this.element = h(
      'div',
      { class: 'sheet-tools', role: 'toolbar', 'aria-label': formatting.tools },
      group(this.numberMenu, this.currency, percent, this.fewer, this.more),
      group(
        this.toggle('bold', `${messages.bold} (${shortcut('B')})`, 'bold', state => state.bold === true),
        this.toggle('italic', `${messages.italic} (${shortcut('I')})`, 'italic', state => state.italic === true),
        this.toggle('underline', `${formatting.underline} (${shortcut('U')})`, 'underline', state => state.underline === true),
        this.toggle('strike', formatting.strike, 'strike', state => state.strike === true),
        this.sizeMenu,
      ),
      group(
        this.color,
        this.fill,
        this.menu('borders', formatting.borders, () => this.borders()),
      ),
      group(
        this.menu('alignLeft', formatting.position, () => this.positions()),
        this.toggle(
          'wrap',
          formatting.wrap,
          () => ({ do: 'format', change: { wrap: this.state.wrap !== true } }),
          state => state.wrap === true,
        ),
        this.toggle(
          'merge',
          formatting.merge,
          () => ({ do: this.state.merged === true ? 'unmerge' : 'merge' }),
          state => state.merged === true,
        ),
        this.button(`${formatting.clear} (${shortcut('\\')})`, [icon('eraser')], () => this.format('clear')),
        this.button(formatting.conditions.title, [icon('conditions')], () => this.on.conditions()),
      ),
      group(
        ...(Object.keys(data) as DataTool[]).map(what => this.button(data[what], [icon(what)], () => this.on.data(what))),
        this.button(`${formatting.link} (${shortcut('K')})`, [icon('link')], () => this.promptLink()),
        this.menu('settings', formatting.settings, () => this.list(this.on.settings())),
      ),
    )
    this.show({})
  }

  /** Reflects the active cell's formatting. */
  show(state: Partial<ToolState>): void {
    this.state = state
    for (const [button, isOn] of this.toggles) button.setAttribute('aria-pressed', String(isOn(state)))
    const { choice = 'general' } = state
    this.number.textContent = choice === null ? messages.formatting.custom : messages.formatting.choices[choice]
    setAttribute(this.numberMenu, 'aria-label', `${messages.formatting.number}: ${this.number.textContent}`)
    this.size.textContent = String((state.size ?? 22) / 2)
    setAttribute(this.sizeMenu, 'aria-label', `${messages.formatting.font}: ${this.size.textContent}`)
    this.fewer.disabled = state.fewer == null
    this.more.disabled = state.more == null
    this.color.style.setProperty('--chosen', state.color ?? 'currentcolor')
    this.fill.style.setProperty('--chosen', state.fill ?? 'transparent')
  }

  /** Sets the number formats for the user's locale. */
  setFormats(formats: NumberChoice[]): void {
    this.formats = formats
    const symbol = /[^\d.,\s]+/.exec(formats.find(({ choice }) => choice === 'currency')?.example ?? '')?.[0]
    this.currency.textContent = symbol ?? '$'
  }

  /** Handles a Ctrl shortcut. Returns false if unhandled. */
  onKeyDown({ key, code, shiftKey }: KeyboardEvent): boolean {
    const digits: Record<string, Choice> = { Digit1: 'number', Digit3: 'date', Digit4: 'currency', Digit5: 'percent' }
    const aligns = { e: 'center', r: 'right' } as const
    const letter = key.toLowerCase()
    if (shiftKey && digits[code] !== undefined) this.choose(digits[code])
    else if (shiftKey && letter in aligns) this.format({ align: aligns[letter as keyof typeof aligns] })
    else if (letter === 'u' && !shiftKey) this.on.restyle({ do: 'underline' })
    else if (letter === 'k' && !shiftKey) this.promptLink()
    else if (key === '\\') this.format('clear')
    else return false
    return true
  }

  private format(change: StyleChange): void {
    this.on.restyle({ do: 'format', change })
  }

  private choose(choice: Choice): void {
    const found = this.formats.find(format => format.choice === choice)
    if (found !== undefined) this.format({ number: found.code ?? null })
  }

  private decimals(way: 'fewer' | 'more'): void {
    this.on.whenLoaded(() => {
      const code = this.state[way]
      if (code != null) this.format({ number: code })
    })
  }

  // Buttons

  private button(name: string, content: Child[], run: (event: MouseEvent) => void): HTMLButtonElement {
    return h(
      'button',
      {
        // Keep focus in the grid.
        type: 'button',
        class: 'tool',
        'aria-label': name,
        title: name,
        onpointerdown: event => event.preventDefault(),
        onclick: run,
      },
      ...content,
    )
  }

  private toggle(
    name: IconName,
    label: string,
    change: 'bold' | 'italic' | 'underline' | 'strike' | (() => Restyle),
    isOn: (state: Partial<ToolState>) => boolean,
  ): HTMLButtonElement {
    const button = this.button(label, [icon(name)], () => {
      if (typeof change === 'string') this.on.restyle({ do: change })
      else this.on.whenLoaded(() => this.on.restyle(change()))
    })
    this.toggles.push([button, isOn])
    return button
  }

  private menu(name: IconName, label: string, open: () => [Child[], HTMLButtonElement[]]): HTMLButtonElement {
    let close: (() => void) | null = null
    const button = this.button(label, [icon(name)], () => {
      if (close !== null) return close()
      button.setAttribute('aria-expanded', 'true')
      const { left, top, bottom } = button.getBoundingClientRect()
      const [content, entries] = open()
      close = openPanel(
        label,
        content,
        entries,
        { left, right: left, top, bottom },
        {
          focus: () => this.on.focus(),
          owns: target => button.contains(target),
          onClose: () => {
            close = null
            button.setAttribute('aria-expanded', 'false')
          },
        },
      )
      this.close = close
    })
    button.setAttribute('aria-haspopup', 'menu')
    button.setAttribute('aria-expanded', 'false')
    return button
  }

  /** Closes the open menu. */
  private close: () => void = () => {}

  private entry({ name, content, isOn, run }: Entry, stays = false): HTMLButtonElement {
    const button = h(
      'button',
      {
        type: 'button',
        role: isOn === undefined ? 'menuitem' : 'menuitemradio',
        tabindex: -1,
        'aria-label': name,
        title: name,
        onclick: () => {
          if (!stays) {
            this.close()
            this.on.focus()
          }
          run()
        },
      },
      ...content,
    )
    if (isOn !== undefined) setAttribute(button, 'aria-checked', String(isOn))
    return button
  }

  // Menus

  private numbers(): [Child[], HTMLButtonElement[]] {
    const { formatting } = messages
    const entries = this.formats.map(({ choice, code, example }) =>
      this.entry({
        name: `${formatting.choices[choice]} ${example}`,
        content: [formatting.choices[choice], h('span', { class: 'keys' }, example)],
        isOn: this.state.choice === choice,
        run: () => this.format({ number: code ?? null }),
      }),
    )
    entries.push(
      this.entry({
        name: formatting.custom,
        content: [`${formatting.custom}…`],
        run: () => this.on.whenLoaded(() => this.promptFormat()),
      }),
    )
    return [entries, entries]
  }

  private list(items: MenuItem[]): [Child[], HTMLButtonElement[]] {
    const entries = items.map(({ label, run }) => this.entry({ name: label, content: [label], run }))
    return [entries, entries]
  }

  private fonts(): [Child[], HTMLButtonElement[]] {
    const item = (label: string, change: StyleChange): MenuItem => ({ label, run: () => this.format(change) })
    return this.list([
      ...[8, 9, 10, 11, 12, 14, 18, 24, 36].map(points => item(String(points), { size: 2 * points })),
      item(messages.formatting.usualFont, { font: null }),
      ...['Arial', 'Times New Roman', 'Georgia', 'Courier New'].map(font => item(font, { font })),
    ])
  }

  private promptLink(): void {
    const { link: title, linkHint } = messages.formatting
    this.on.whenLoaded(() =>
      promptText(title, linkHint, this.state.link ?? 'https://', messages.grid.apply, async link => this.format({ link })),
    )
  }

  private promptFormat(): void {
    const { formatting } = messages
    promptText(formatting.number, formatting.customHint, this.state.format ?? '#,##0.00', messages.grid.apply, async code => {
      this.format({ number: code })
    })
  }

  private colors(what: 'color' | 'fill', none: string, column: 1 | 2): [Child[], HTMLButtonElement[]] {
    const change = (color: string | null): StyleChange => (what === 'color' ? { color } : { fill: color })
    const usual = this.entry({ name: none, content: [none], run: () => this.format(change(null)) })
    const colors = PALETTE.map(shade =>
      this.entry({
        name: messages.formatting.colors[shade[0]] ?? shade[0],
        content: [swatch(shade[column])],
        isOn: this.state[what] === shade[column],
        run: () => this.format(change(shade[column])),
      }),
    )
    return [
      [usual, h('div', { class: 'swatches', role: 'none' }, ...colors)],
      [usual, ...colors],
    ]
  }

  private borders(): [Child[], HTMLButtonElement[]] {
    const { formatting } = messages
    const sides = SIDES.map(side =>
      this.entry({
        name: formatting.sides[side],
        content: [h('i', { class: `sides of-${side}` })],
        run: () => this.format({ borders: side === 'none' ? ['all', null] : [side, this.border] }),
      }),
    )
    const choices = <T>(all: T[], entry: (one: T) => Entry): HTMLButtonElement[] => {
      const buttons: HTMLButtonElement[] = all.map(one => {
        const { run, ...rest } = entry(one)
        const button: HTMLButtonElement = this.entry(
          {
            ...rest,
            run: () => {
              run()
              buttons.forEach(other => other.setAttribute('aria-checked', String(other === button)))
            },
          },
          true,
        )
        return button
      })
      return buttons
    }
    const lines = choices(LINES, k => {
      const sample = h('i', { class: 'line-sample' })
      sample.style.borderTop = lineOf({ k })
      return {
        name: formatting.lines[k],
        content: [sample],
        isOn: this.border.k === k,
        run: () => {
          this.border = { ...this.border, k }
        },
      }
    })
    const colors = choices([['', ''], ...PALETTE], ([name = '', letters = '']) => ({
      name: formatting.colors[name] ?? formatting.usualColor,
      content: [swatch(letters === '' ? 'currentcolor' : letters)],
      isOn: (this.border.c ?? '') === letters,
      run: () => {
        this.border = letters === '' ? { k: this.border.k } : { ...this.border, c: letters }
      },
    }))
    const row = (name: string, buttons: HTMLElement[]): HTMLElement => h('div', { class: name, role: 'none' }, ...buttons)
    return [
      [row('swatches of-sides', sides), row('swatches of-lines', lines), row('swatches', colors)],
      [...sides, ...lines, ...colors],
    ]
  }

  private positions(): [Child[], HTMLButtonElement[]] {
    const { positions } = messages.formatting
    const across = (
      [
        ['left', 'alignLeft'],
        ['center', 'alignCenter'],
        ['right', 'alignRight'],
      ] as const
    ).map(([align, name]) =>
      this.entry({
        name: positions[align],
        content: [icon(name)],
        isOn: this.state.align === align,
        run: () => this.on.whenLoaded(() => this.format({ align: this.state.align === align ? null : align })),
      }),
    )
    const down = (
      [
        ['top', 'atTop'],
        ['middle', 'inMiddle'],
        ['bottom', 'atBottom'],
      ] as const
    ).map(([vertical, name]) =>
      this.entry({
        name: positions[vertical],
        content: [icon(name)],
        isOn: this.state.vertical === vertical,
        run: () => this.on.whenLoaded(() => this.format({ vertical: this.state.vertical === vertical ? null : vertical })),
      }),
    )
    const indents = (['lessIndent', 'moreIndent'] as const).map(name =>
      this.entry(
        { name: messages.formatting[name], content: [icon(name)], run: () => this.format({ indent: name === 'moreIndent' }) },
        true,
      ),
    )
    const entries = [...across, ...down, ...indents]
    return [[h('div', { class: 'swatches of-positions', role: 'none' }, ...entries)], entries]
  }
}
