// The toolbar: number formats, fonts, colors, borders and alignment. Its buttons reflect the active cell's
// formatting.

import { messages } from '../../messages'
import { type Actions, type Control, handlerFor, toolButton, toolGroups } from '../../ui/controls'
import { promptText } from '../../ui/dialog'
import { type Child, h, setAttribute } from '../../ui/dom'
import { icon } from '../../ui/icons'
import { type MenuItem, openPanel } from '../../ui/menu'
import type {
  Border,
  BorderLine,
  BorderSides,
  CellStyle,
  Choice,
  NumberFormatOption,
  ToolbarState as ToolState,
} from '../protocol'
import type { Restyle } from '../sync/requests'
import { lineOf, PALETTE, swatch } from './formatting'

interface Handlers {
  /** Formats the selected cells. */
  restyle: (change: Restyle) => void
  /** Runs a callback once the toolbar reflects the active cell. */
  whenLoaded: (run: () => void) => void
  /** Handlers for the buttons that do not format cells. */
  actions: Actions
  /** Runs an action handler. */
  run: (action: () => void) => void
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

/** Toggle buttons, shown as pressed when the active cell has the corresponding style. */
const TOGGLES = {
  bold: 'bold',
  italic: 'italic',
  underline: 'underline',
  strike: 'strike',
  wrap: 'wrap',
  merge: 'merged',
} as const

/** A menu's content, and the buttons in it. */
type Panel = [Child[], HTMLButtonElement[]]

/** The toolbar. */
export class Tools {
  readonly element: HTMLElement
  private state: Partial<ToolState> = {}
  private formats: NumberFormatOption[] = []
  /** Line style for the next border. */
  private border: Border = { k: 'thin' }
  private readonly buttons: Record<string, HTMLButtonElement> = {}

  constructor(private readonly on: Handlers) {
    const { formatting } = messages
    const menus: Record<string, () => Panel> = {
      numberFormat: () => this.numbers(),
      font: () => this.fonts(),
      textColor: () => this.colors('color', formatting.usualColor, 1),
      fillColor: () => this.colors('fill', formatting.noColor, 2),
      borders: () => this.borders(),
      alignLeft: () => this.positions(),
      settings: () => this.list(on.settings()),
    }
    const formats: Actions = {
      currency: () => this.choose('currency'),
      percent: () => this.choose('percent'),
      fewerDecimals: () => this.decimals('fewer'),
      moreDecimals: () => this.decimals('more'),
      bold: () => on.restyle({ do: 'bold' }),
      italic: () => on.restyle({ do: 'italic' }),
      underline: () => on.restyle({ do: 'underline' }),
      strike: () => on.restyle({ do: 'strike' }),
      merge: () => on.whenLoaded(() => on.restyle({ do: this.state.merged === true ? 'unmerge' : 'merge' })),
      wrap: () => on.whenLoaded(() => this.format({ wrap: this.state.wrap !== true })),
      eraser: () => this.format({ clear: true }),
      link: () => this.promptLink(),
    }
    const create = (control: Control): HTMLButtonElement => {
      if (control.id in menus) return this.menu(control, handlerFor(menus, control))
      if (control.id in formats) return toolButton(control, handlerFor(formats, control))
      const action = handlerFor(on.actions, control)
      return toolButton(control, () => on.run(action))
    }
    const groups = toolGroups('sheetToolbar', control => {
      this.buttons[control.id] = create(control)
      return this.buttons[control.id]
    })
    this.element = h(
      'div',
      { class: 'toolbar sheet-tools', role: 'toolbar', 'aria-label': formatting.tools },
      h('div', { class: 'tool-row' }, ...groups),
    )
    this.setFormats([])
    this.press('painter', false)
    this.show({})
  }

  /** Updates the buttons to match the active cell's formatting. */
  show(state: Partial<ToolState>): void {
    this.state = state
    for (const [id, style] of Object.entries(TOGGLES)) this.press(id, state[style] === true)
    const { font, textColor, fillColor } = this.buttons
    const size = String((state.size ?? 22) / 2)
    if (font?.textContent !== size) font?.replaceChildren(size, icon('down'))
    font?.setAttribute('aria-label', `${font.title}: ${size}`)
    textColor?.style.setProperty('--chosen', state.color ?? 'currentcolor')
    fillColor?.style.setProperty('--chosen', state.fill ?? 'currentcolor')
    this.enable('fewerDecimals', state.fewer != null)
    this.enable('moreDecimals', state.more != null)
  }

  /** Shows a toggle button as pressed or released. */
  press(id: string, isPressed: boolean): void {
    this.buttons[id]?.setAttribute('aria-pressed', String(isPressed))
  }

  /** Enables or disables a button. */
  enable(id: string, isEnabled: boolean): void {
    this.buttons[id]?.toggleAttribute('disabled', !isEnabled)
  }

  /** Sets the number formats for the user's locale. */
  setFormats(formats: NumberFormatOption[]): void {
    this.formats = formats
    const symbol = /[^\d.,\s]+/.exec(formats.find(({ choice }) => choice === 'currency')?.example ?? '')?.[0]
    this.buttons.currency?.replaceChildren(symbol ?? '$')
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
    else if (key === '\\') this.format({ clear: true })
    else return false
    return true
  }

  private format(style: CellStyle): void {
    this.on.restyle({ do: 'format', style })
  }

  private choose(choice: Choice): void {
    const found = this.formats.find(format => format.choice === choice)
    if (found !== undefined) this.format({ number_format: found.code ?? null })
  }

  private decimals(way: 'fewer' | 'more'): void {
    this.on.whenLoaded(() => {
      const code = this.state[way]
      if (code != null) this.format({ number_format: code })
    })
  }

  // Buttons

  private menu(control: Control, open: () => Panel): HTMLButtonElement {
    let close: (() => void) | null = null
    const button = toolButton(control, () => {
      if (close !== null) return close()
      button.setAttribute('aria-expanded', 'true')
      const { left, top, bottom } = button.getBoundingClientRect()
      const [content, entries] = open()
      close = openPanel(
        control.label,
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

  private numbers(): Panel {
    const { formatting } = messages
    const entries = this.formats.map(({ choice, code, example }) =>
      this.entry({
        name: `${formatting.choices[choice]} ${example}`,
        content: [formatting.choices[choice], h('span', { class: 'keys' }, example)],
        isOn: this.state.choice === choice,
        run: () => this.format({ number_format: code ?? null }),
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

  private list(items: MenuItem[]): Panel {
    const entries = items.map(({ label, run }) => this.entry({ name: label, content: [label], run }))
    return [entries, entries]
  }

  private fonts(): Panel {
    const item = (label: string, change: CellStyle): MenuItem => ({ label, run: () => this.format(change) })
    return this.list([
      ...[8, 9, 10, 11, 12, 14, 18, 24, 36].map(points => item(String(points), { font_size: points })),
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
      this.format({ number_format: code })
    })
  }

  private colors(what: 'color' | 'fill', none: string, column: 1 | 2): Panel {
    const change = (color: string | null): CellStyle => (what === 'color' ? { color } : { fill: color })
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

  private borders(): Panel {
    const { formatting } = messages
    const sides = SIDES.map(side =>
      this.entry({
        name: formatting.sides[side],
        content: [icon(side === 'all' ? 'borders' : side === 'none' ? 'noBorder' : `${side}Border`)],
        run: () => {
          const { k: line, c: color } = this.border
          this.format({ borders: side === 'none' ? { sides: 'all', line: null } : { sides: side, line, color } })
        },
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

  private positions(): Panel {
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
        {
          name: messages.formatting[name],
          content: [icon(name)],
          run: () => this.on.restyle({ do: 'indent', increase: name === 'moreIndent' }),
        },
        true,
      ),
    )
    const shrink = this.entry({
      name: messages.formatting.shrink,
      content: [icon('shrink')],
      isOn: this.state.shrink === true,
      run: () => this.on.whenLoaded(() => this.format({ shrink: this.state.shrink !== true })),
    })
    const entries = [...across, ...down, ...indents, shrink]
    return [[h('div', { class: 'swatches of-positions', role: 'none' }, ...entries)], entries]
  }
}
