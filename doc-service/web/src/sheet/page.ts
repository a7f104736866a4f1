// The page of a sheet: tools, formula bar, grid and tabs around one connection.

import type { DocumentInfo } from '../api'
import { person, type Person } from '../person'
import type { Session } from '../session'
import { fill, h, isMac, say } from '../ui/dom'
import { icon, type IconName } from '../ui/icons'
import { grouped, menuButton, openMenu, type MenuItem } from '../ui/menu'
import { words } from '../words'
import { CellTools } from './cell-tools'
import { Charts, darkness } from './charts'
import { onClipboard, readForms, withPlainLineEnds, writeForms, type Forms } from './clipboard'
import { Editor, type Step, type Target } from './editor'
import { explained } from './errors'
import { FindBar } from './find'
import type { Restyle } from './formatting'
import { Grid, selectedLines, wholeLines } from './grid'
import { jump, moved, next, TabRun } from './keys'
import { SheetLink } from './link'
import { menuOf, shortcut } from './menu'
import type { Action, Area, At, Axis, Frame, Note, Summary } from './messages'
import { holds, Model, rectangle, type Rectangle, type Selection } from './model'
import { areaName, cellName, cellNamed } from './names'
import { tableOf } from './paper'
import { follow } from './pointer'
import { References, turnDollars } from './references'
import { openRules } from './rules'
import { Tables } from './tables'
import { Tabs } from './tabs'
import { Tools } from './tools'

/** Time for which a message stays, milliseconds. */
const NOTE_MS = 6_000

/** Rows and columns that the service tells about, beyond the visible ones. */
const MARGIN = { rows: 40, cols: 8 }

/** An open sheet. */
export class SheetPage {
  private readonly model = new Model()
  private readonly grid: Grid
  private readonly editor: Editor
  private readonly references: References
  private readonly cellTools: CellTools
  private readonly tabRun = new TabRun()
  private readonly charts: Charts
  private readonly link: SheetLink
  private readonly tabs: Tabs
  private readonly nameBox = h('input', { type: 'text', class: 'name-box', 'aria-label': words.grid.goTo, autocomplete: 'off', spellcheck: 'false' })
  private readonly note = h('div', { class: 'sheet-note', role: 'status', hidden: true })
  private readonly paper = h('div', { class: 'paper' }, words.grid.printHint(shortcut('P')))
  private readonly spoken = h('span', { class: 'unseen', role: 'status' })
  private readonly undo = this.tool('undo', words.undo, () => this.act({ do: 'undo' }))
  private readonly redo = this.tool('redo', words.redo, () => this.act({ do: 'redo' }))
  private readonly writing = h('div', { class: 'tools' }, this.undo, this.redo)
  private readonly tools = new Tools({
    restyle: change => this.restyle(change), conditions: () => this.openRules(), focus: () => this.grid.focus()
  })
  private readonly find = new FindBar({
    find: (query, back, here) => {
      if (this.link.isOpen) this.link.ask({ do: 'find', ...query, back, here })
      else this.say(words.grid.notOffline)
    },
    replace: (query, text, isAll) => {
      const at = this.model.name(this.model.selection.active)
      this.act({ do: 'replace', sheet: this.model.view.sheet, ...query, with: text, ...isAll ? {} : { at } })
      if (!isAll) this.link.ask({ do: 'find', ...query, back: false, here: false })
    },
    closed: () => this.grid.focus()
  })

  private readonly tables: Tables
  private readonly parts: HTMLElement[]
  private canWrite = false
  /** Waits for the forms of copied cells. */
  private copying: ((forms: Forms) => void) | null = null
  /** The last typed text, in case it is refused. */
  private last: { target: Target, text: string } | null = null
  private asked: Rectangle | null = null
  /** The sheet that was shown before the connection was lost. */
  private awaited: string | null = null
  private noteTimer: ReturnType<typeof setTimeout> | undefined
  /** True if the active cell is to be edited as soon as its content is here. */
  private wantsEdit = false
  private readonly stops: Array<() => void>

  constructor (root: HTMLElement, document: DocumentInfo, private readonly session: Session) {
    this.editor = new Editor({
      enter: (target, text) => this.enter(target, text),
      ended: (step, key) => this.ended(step, key),
      resized: () => this.placeEditor(),
      pointOn: (way, extend) => this.pick(this.references.next(way, extend), true),
      turnDollars: (text, caret) => turnDollars(text, caret, this.model)
    })
    this.editor.help.names = () => this.model.names
    this.grid = new Grid(this.model, document.title, () => { this.look(); this.placeEditor(); this.cellTools.draw(); this.charts.place() })
    this.references = new References(this.editor, this.model, this.grid)
    this.cellTools = new CellTools({
      model: this.model, grid: this.grid, canWrite: () => this.canWrite, name: () => this.session.name,
      act: action => this.act(action), find: name => this.link.ask({ do: 'go', name }), say: text => this.say(text)
    })
    this.tables = new Tables(this.model, this.grid, {
      act: action => this.act(action), ask: question => this.link.ask(question), canWrite: () => this.canWrite, menuAt: () => this.placeOfMenu()
    })
    this.charts = new Charts(this.grid, this.model, { act: action => this.act(action), entered: () => this.editor.enter() })
    // The editor lies over everything else.
    this.grid.sheet.append(this.editor.field)
    this.tabs = new Tabs({
      show: sheet => this.show(sheet),
      add: () => this.act({ do: 'add_sheet' }),
      rename: (sheet, name) => this.act({ do: 'rename_sheet', sheet, name }),
      remove: ({ id, name }) => {
        if (this.act({ do: 'delete_sheet', sheet: id })) this.say(words.grid.sheetDeleted(name))
      }
    })
    const more = menuButton(words.grid.moreActions, () => this.items())
    const others = h('div', { class: 'tools' }, this.tool('search', words.grid.find, () => this.find.open(this.canWrite)), more)
    const bar = h('div', { class: 'sheet-bar' }, this.nameBox, this.editor.bar, this.writing, others)
    this.parts = [
      bar, this.tools.element, this.grid.element, this.tables.bar, this.tabs.element, this.note, this.spoken, this.find.element,
      this.editor.help.element, this.paper
    ]
    root.append(...this.parts)
    this.link = new SheetLink(document.id, session, {
      frame: frame => this.take(frame),
      connected: () => { this.tables.restore(); this.introduce() },
      lost: () => this.say(words.grid.lost)
    })
    this.stops = [session.onPerson(() => this.tellPerson()), follow(this.grid, this.model, {
      select: (selection, isPointing) => this.pick(selection, isPointing),
      awaitsCells: () => this.editor.awaitsCells,
      edit: () => this.edit(null),
      menu: (x, y) => this.openMenu(x, y),
      resize: (axis, at, pixels) => this.resize(axis, at, pixels),
      lines: this.tables
    })]
    const darkened = (): void => this.tellPerson()
    darkness.addEventListener('change', darkened)
    this.stops.push(() => darkness.removeEventListener('change', darkened))
    this.listen()
    this.nameBox.value = cellName(this.model.selection.active)
  }

  /** Takes a new title of the document. */
  retitle (title: string): void {
    this.grid.setLabel(title)
  }

  close (): void {
    this.editor.enter()
    this.stops.forEach(stop => stop())
    clearTimeout(this.noteTimer)
    this.link.close()
    this.parts.forEach(part => part.remove())
  }

  private tool (name: IconName, label: string, run: () => void): HTMLButtonElement {
    const keys = { undo: 'Z', redo: isMac ? '⇧Z' : 'Y', search: 'F' }[name as string]
    const title = `${label} (${shortcut(keys ?? '')})`
    // The grid keeps the focus.
    return h('button', {
      type: 'button', class: 'tool', 'aria-label': label, title, onpointerdown: event => event.preventDefault(), onclick: run
    }, icon(name))
  }

  // From the service

  private introduce (): void {
    const { sheet } = this.model.view
    this.tellPerson()
    if (sheet === '') return
    // The service begins with the first sheet.
    this.awaited = sheet
    this.asked = null
    this.look(true)
    this.tellSelection()
  }

  private tellPerson (): void {
    const { name, color } = this.session
    this.link.ask({ do: 'person', name, color, locale: navigator.language, year: new Date().getFullYear(), dark: darkness.matches })
  }

  private take (news: Frame): void {
    const frame = this.withoutOtherSheets(news)
    const before = this.model.view
    const [active] = this.model.area()
    this.model.take(frame)
    this.cellTools.take(frame)
    if (frame.view !== undefined && frame.view.sheet !== before.sheet) this.turned(before.sheet)
    else if (frame.view !== undefined && String(active) !== String(this.model.area()[0])) this.tellSelection()
    if (frame.select !== undefined) this.select({ active: frame.select[0], extent: frame.select[1] }, true)
    if (frame.write !== undefined) this.setCanWrite(frame.write)
    if (frame.undo !== undefined) this.undo.disabled = !frame.undo
    if (frame.redo !== undefined) this.redo.disabled = !frame.redo
    if (frame.content !== undefined) this.showContent(frame.content)
    if (frame.tools !== undefined) this.tools.show(frame.tools)
    if (frame.formats !== undefined) this.tools.setFormats(frame.formats)
    if (frame.summary ?? frame.view ?? frame.cells) this.summarize(frame.summary)
    if (frame.charts !== undefined) this.charts.take(frame.charts)
    if (frame.found !== undefined) this.find.show(frame.found)
    if (frame.replaced !== undefined) this.find.showReplaced(frame.replaced)
    if (frame.people !== undefined) this.showPeople()
    if (frame.copied !== undefined) this.copying?.(frame.copied)
    this.tables.take(frame)
    frame.notes?.forEach(note => this.refused(note))
    if (frame.sheets !== undefined || frame.view !== undefined || frame.write !== undefined) {
      this.tabs.draw(this.model.tabs, this.model.view.sheet, this.canWrite)
    }
    if (frame.view ?? frame.cells ?? frame.sizes ?? frame.used) this.grid.draw(true)
    else if (frame.people !== undefined) this.grid.drawSelection()
    // People type as soon as they see the cells.
    if (before.sheet === '' && frame.view !== undefined && document.activeElement === document.body) this.grid.focus()
  }

  /** After a pause, leaves out what comes before the awaited sheet. */
  private withoutOtherSheets (frame: Frame): Frame {
    if (this.awaited === null) return frame
    if (frame.sheets?.some(({ id }) => id === this.awaited) === false) this.awaited = null
    if (frame.view?.sheet === this.awaited) this.awaited = null
    if (this.awaited === null) return frame
    const { view: _1, sizes: _2, used: _3, cells: _4, charts: _5, cell_notes: _6, rules: _7, frozen: _8, filter: _9, groups: _10, ...rest } = frame
    return rest
  }

  /** Another sheet is shown, because the person chose it or somebody deleted the last one. */
  private turned (before: string): void {
    this.asked = null
    if (before === '') return this.tellSelection()
    const home = this.editor.isEditing && this.editor.cell?.sheet === this.model.view.sheet ? this.editor.cell.at : undefined
    const active: At = home ?? [0, 0]
    this.select({ active, extent: active }, true)
    this.placeEditor()
  }

  private setCanWrite (canWrite: boolean): void {
    this.canWrite = canWrite
    this.editor.setCanWrite(canWrite)
    this.charts.setCanWrite(canWrite)
    this.writing.hidden = this.tools.element.hidden = !canWrite
    this.session.report({ notice: canWrite ? '' : words.onlyRead })
  }

  private showContent ({ sheet, cell, at, text }: NonNullable<Frame['content']>): void {
    if (sheet !== this.model.view.sheet || String(at) !== String(this.model.selection.active)) return
    this.editor.show({ sheet, cell, at }, text)
    if (document.activeElement !== this.nameBox) this.nameBox.value = cellName(at)
    if (this.wantsEdit) this.edit(null)
  }

  /** Sums up the selected cells, or explains the error of a single one. */
  private summarize (summary?: Summary): void {
    const { top, bottom, left, right } = rectangle(this.model.selection)
    if (top === bottom && left === right) {
      const { error, text = '' } = this.model.cell(top, left) ?? {}
      return this.session.report({ summary: error === true ? explained(text) : '' })
    }
    if (summary === undefined) return
    const { sum, average, count } = summary
    const size = `${bottom - top + 1} × ${right - left + 1}`
    this.session.report({ summary: count === 0 ? size : words.grid.summary(sum, average, count) })
  }

  private showPeople (): void {
    const { name, color } = this.session
    const everybody = [{ name, color: this.model.color ?? color }, ...this.model.people].map(one => person(one.name, one.color))
    const once = new Map<string, Person>(everybody.map(one => [`${one.color} ${one.name}`, one]))
    this.session.report({ people: [...once.values()] })
  }

  private refused ({ code, words: reason }: Note): void {
    const known = words.grid.refusals as Record<string, string>
    if (code === 'torn') return this.say(words.grid.torn(reason))
    if (['emptied', 'reordered', 'partial'].includes(code)) return this.say(known[code] ?? words.formatting.emptied)
    this.say(known[code] ?? words.refused(reason))
    // The page has shown the typed text already.
    this.charts.reset()
    this.asked = null
    this.look(true)
    if (['formula', 'not_listed'].includes(code) && this.last !== null && !this.editor.isEditing) {
      const { target, text } = this.last
      this.select({ active: target.at, extent: target.at }, true)
      this.editor.reopen(target, text)
    }
    this.last = null
  }

  // To the service

  /** Asks for the visible cells, and some around them, unless they are here. */
  private look (anew = false): void {
    const seen = this.grid.visible()
    const { view, rows, cols } = this.model
    if (view.sheet === '' || (!anew && this.model.covers(seen))) return
    if (this.asked !== null && holds(this.asked, seen)) return
    const around = {
      top: Math.max(0, seen.top - MARGIN.rows),
      bottom: Math.min(rows.count, seen.bottom + 1 + MARGIN.rows),
      left: Math.max(0, seen.left - MARGIN.cols),
      right: Math.min(cols.count, seen.right + 1 + MARGIN.cols)
    }
    this.asked = { ...around, bottom: around.bottom - 1, right: around.right - 1 }
    this.link.ask({ do: 'look', sheet: view.sheet, rows: [around.top, around.bottom], cols: [around.left, around.right] })
  }

  private act (action: Action): boolean {
    if (!this.canWrite) return false
    this.last = null
    const isTaken = this.link.act(action)
    if (!isTaken) this.say(words.grid.notOffline)
    return isTaken
  }

  private show (sheet: string): void {
    if (sheet === this.model.view.sheet) return
    // A person who types a formula looks there for cells.
    if (!this.editor.awaitsCells) this.editor.enter()
    this.asked = null
    this.link.ask({ do: 'look', sheet, rows: [0, 80], cols: [0, 30] })
  }

  private tellSelection (): void {
    const { sheet } = this.model.view
    if (sheet !== '') this.link.ask({ do: 'select', sheet, area: this.model.area() })
  }

  // The selection

  private select (selection: Selection, reveals: boolean): void {
    this.wantsEdit = false
    selection = this.model.shown(selection)
    this.model.selection = selection
    if (!this.editor.isEditing) {
      const { active } = selection
      // Until the service sends the content, the shown text stands there.
      const cell = this.model.name(active) as [string, string]
      this.editor.show({ sheet: this.model.view.sheet, cell, at: active }, this.model.cell(...active)?.text ?? '')
    }
    this.nameBox.value = cellName(selection.active)
    this.summarize()
    if (reveals) this.grid.reveal(selection.extent)
    this.grid.drawSelection()
    this.grid.draw()
    this.tellSelection()
  }

  /** Selects cells, or puts them into the formula that is being typed. */
  private pick (selection: Selection, isPointing: boolean): void {
    if (isPointing) {
      selection = this.model.shown(selection)
      const { view, tabs } = this.model
      const isHome = this.editor.cell?.sheet === view.sheet
      const sheet = isHome ? null : tabs.find(({ id }) => id === view.sheet)?.name ?? null
      this.editor.point([selection.active, selection.extent], sheet)
      return this.grid.reveal(selection.extent)
    }
    this.editor.enter()
    this.select(selection, false)
    this.grid.focus()
  }

  private ended (step: Step, key: string): void {
    this.references.show()
    const home = this.editor.cell
    if (home !== null && home.sheet !== this.model.view.sheet) this.show(home.sheet)
    if (step !== null) {
      const from = this.model.selection.active
      const to = next(this.model, from, step)
      this.select(this.tabRun.after(key, from, { active: to, extent: to }), true)
    }
    this.grid.focus()
  }

  private enter (target: Target, text: string): void {
    if (!this.act({ do: 'type', sheet: target.sheet, at: target.cell, text })) return
    this.last = { target, text }
    if (target.sheet !== this.model.view.sheet || text.startsWith('=')) return
    const { text: _, ...known } = this.model.cell(...target.at) ?? { at: target.at }
    this.model.put(text === '' ? known : { ...known, text })
    this.grid.draw(true)
  }

  private edit (text: string | null): void {
    if (!this.canWrite) return
    const { active } = this.model.selection
    this.grid.reveal(active)
    this.wantsEdit = false
    this.editor.begin(text)
  }

  private placeEditor (): void {
    const { field, cell, isEditing } = this.editor
    if (!isEditing || cell === null) return
    queueMicrotask(() => this.references.show())
    const isHere = cell.sheet === this.model.view.sheet
    if (field.hidden === isHere && !isHere) field.hidden = true
    if (!isHere || field.hidden) return
    const box = this.grid.cellBox(cell.at)
    this.editor.place(box, this.grid.element.clientWidth + this.grid.element.scrollLeft - box.left - 12)
  }

  // Actions

  /** Changes the look of the selected cells. */
  private restyle (change: Restyle): void {
    const { active, extent } = this.model.selection
    if (change.do === 'merge' && String(active) === String(extent)) return this.say(words.formatting.mergeHint)
    this.editor.enter()
    this.act({ ...change, sheet: this.model.view.sheet, area: this.model.area() })
  }

  private openRules (): void {
    const { view: { sheet }, rules, selection: { active, extent } } = this.model
    const area = this.model.area()
    openRules(areaName([active, extent]), rules, {
      add: (test, values, style) => this.act({ do: 'add_rule', sheet, area, test, values, style }),
      remove: rule => this.act({ do: 'remove_rule', sheet, rule })
    })
  }

  private lines (what: 'fill' | 'insert' | 'delete' | 'hide' | 'show', axis: Axis): void {
    this.act({ do: what, sheet: this.model.view.sheet, area: this.model.area(), axis })
  }

  private resize (axis: Axis, at: number, pixels: number): void {
    const cell = this.model.name(axis === 'rows' ? [at, 0] : [0, at])
    this.act({ do: 'resize', sheet: this.model.view.sheet, area: [cell, cell], axis, pixels })
  }

  private clear (): void {
    this.act({ do: 'clear', sheet: this.model.view.sheet, area: this.model.area() })
  }

  /** Asks for the forms of cells. The service tells why if it refuses. */
  private async formsOf (area: Area, cut = false, print = false): Promise<Forms> {
    const forms = new Promise<Forms>((resolve, reject) => {
      this.copying = resolve
      setTimeout(() => reject(new Error('no answer')), NOTE_MS)
    })
    this.link.ask({ do: 'copy', sheet: this.model.view.sheet, area, cut, print })
    return await forms
  }

  private async print (): Promise<void> {
    const { rows, cols } = this.model
    const hint = this.paper.textContent
    try {
      const { html } = await this.formsOf([[0, 0], [rows.count - 1, cols.count - 1]], false, true)
      fill(this.paper, tableOf(html))
      print()
    } catch {
      if (!this.link.isOpen) this.say(words.grid.notOffline)
    }
    fill(this.paper, hint)
  }

  private copy (cut: boolean): void {
    const forms = this.formsOf(this.model.area(), cut && this.canWrite)
    const { top, bottom, left, right } = rectangle(this.model.selection)
    void writeForms(forms)
      .then(() => say(this.spoken, words.grid.copied((bottom - top + 1) * (right - left + 1))))
      .catch(() => this.say(words.grid.notCopied))
  }

  private paste (text: string, html?: string): void {
    if (text === '' && html === undefined) return
    const { sheet } = this.model.view
    const paste = { do: 'paste' as const, sheet, area: this.model.area(), text: withPlainLineEnds(text) }
    this.act(html === undefined || html === '' ? paste : { ...paste, html })
  }

  private items (): MenuItem[] {
    const paste = async (): Promise<void> => {
      const forms = await readForms()
      if (forms !== null) this.paste(forms.text, forms.html)
    }
    const items = menuOf(this.model, this.canWrite, {
      copy: cut => this.copy(cut),
      paste: () => { void paste() },
      clear: () => this.clear(),
      lines: (what, axis) => this.lines(what, axis),
      widen: pixels => {
        this.act({ do: 'resize', sheet: this.model.view.sheet, area: this.model.area(), axis: 'cols', pixels })
      }
    })
    return grouped(items, [...this.tables.items(), ...this.charts.items()], this.cellTools.items())
  }

  private openMenu (x: number, y: number): void {
    openMenu(words.grid.actions, this.items(), { left: x, right: x, top: y, bottom: y }, { focus: () => this.grid.focus() })
  }

  // Events

  private listen (): void {
    const { element } = this.grid
    element.addEventListener('keydown', event => { if (event.target !== this.editor.field) this.pressed(event) })
    const stopClipboard = onClipboard(
      target => target !== this.editor.field && this.grid.hasFocus, cut => this.copy(cut), (text, html) => this.paste(text, html)
    )
    const root = element.parentElement!
    const printed = (event: Event): void => {
      event.preventDefault()
      void this.print()
    }
    root.addEventListener('printing', printed)
    this.stops.push(() => {
      root.removeEventListener('printing', printed)
      stopClipboard()
    })
    this.nameBox.addEventListener('focus', () => this.nameBox.select())
    this.nameBox.addEventListener('keydown', event => {
      if (event.key === 'Escape') this.grid.focus()
      if (event.key !== 'Enter') return
      event.preventDefault()
      const at = cellNamed(this.nameBox.value)
      if (at === null || at[0] >= this.model.rows.count || at[1] >= this.model.cols.count) {
        return this.cellTools.go(this.nameBox.value.trim())
      }
      this.select({ active: at, extent: at }, true)
      this.grid.focus()
    })
  }

  private pressed (event: KeyboardEvent): void {
    if (event.defaultPrevented) return
    if (this.tables.pressed(event) || this.cellTools.pressed(event)) return event.preventDefault()
    const { key, shiftKey, altKey } = event
    const control = event.ctrlKey || event.metaKey
    const way = jump(event)
    const seen = this.grid.visible()
    const selection = altKey || way !== null ? null : moved(event, this.model, Math.max(1, seen.bottom - seen.top - 1))
    if (way !== null) this.link.ask({ do: 'jump', way, extend: shiftKey })
    else if (selection !== null) this.select(this.tabRun.after(key, this.model.selection.active, selection), true)
    else if (control) {
      if (!this.tools.pressed(event) && !this.shortcut(key.toLowerCase(), shiftKey)) return
    } else if (key === 'F2') this.edit(null)
    else if (key === 'F6') this.nameBox.focus()
    else if (key === 'Escape') this.leave()
    else if (key === 'Delete' || key === 'Backspace') this.clear()
    else if (key === 'ContextMenu' || key === 'F10' && shiftKey) this.openMenuAtCell()
    else if (key === 'F11' && shiftKey) this.act({ do: 'add_sheet' })
    else if (event.isComposing || event.keyCode === 229) {
      // An input method writes into the field that has the focus now.
      return this.edit('')
    } else if (!altKey && [...key].length === 1) this.edit(key)
    else return
    event.preventDefault()
  }

  private shortcut (key: string, shift: boolean): boolean {
    const { model } = this
    switch (key) {
      case 'b': this.restyle({ do: 'bold' }); break
      case 'i': this.restyle({ do: 'italic' }); break
      case 'z': this.act({ do: shift ? 'redo' : 'undo' }); break
      case 'y': this.act({ do: 'redo' }); break
      case 'd': this.lines('fill', 'rows'); break
      case 'r': this.lines('fill', 'cols'); break
      case 'f': case 'h': this.find.open(this.canWrite); break
      case 'p': void this.print(); break
      case 'g': this.nameBox.focus(); break
      case 'a': this.select(wholeLines(model, 'rows', 0, model.rows.count - 1), false); break
      case ' ': this.select(selectedLines(model, 'cols'), false); break
      case 'pageup': case 'pagedown': {
        const at = model.tabs.findIndex(({ id }) => id === model.view.sheet) + (key === 'pageup' ? -1 : 1)
        if (model.tabs[at] !== undefined) this.show(model.tabs[at].id)
        break
      }
      default: return false
    }
    return true
  }

  /** Escape gives the focus to the grid as a whole. From there, Tab leaves it. */
  private leave (): void {
    this.tabs.element.querySelector<HTMLElement>('[tabindex="0"]')?.focus()
  }

  private openMenuAtCell (): void {
    const { left, top } = this.placeOfMenu()
    this.openMenu(left, top)
  }

  /** The place below the active cell on the screen. */
  private placeOfMenu (): { left: number, right: number, top: number, bottom: number } {
    const { left, bottom } = this.grid.placeOf(this.model.selection.active)
    return { left: left + 8, right: left + 8, top: bottom, bottom }
  }

  /** Shows a sentence for a while. */
  private say (text: string): void {
    fill(this.note, text)
    this.note.hidden = false
    clearTimeout(this.noteTimer)
    this.noteTimer = setTimeout(() => { this.note.hidden = true }, NOTE_MS)
  }
}
