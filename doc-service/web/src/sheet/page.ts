// The spreadsheet page: toolbar, formula bar, grid and tabs, sharing one connection.

import type { DocumentInfo } from '../api'
import { CHART_SERIES_MAX } from '../generated/constants'
import { messages } from '../messages'
import type { OpenCopy } from '../offline/copies'
import { readOnlyMessage, type Session } from '../session'
import { type Actions, handlerFor, menuItems, toolButton, toolGroups } from '../ui/controls'
import { h } from '../ui/dom'
import { letterOf, type } from '../ui/keys'
import { type MenuItem, menuButton, openMenu } from '../ui/menu'
import { Notice } from '../ui/notice'
import { heldText, runInOrder } from '../ui/type-ahead'
import { Charts, darkness } from './data/charts'
import { ConflictBar } from './data/conflicts'
import { nameBox } from './data/name-box'
import { openRules } from './data/rules'
import { Tables } from './data/tables'
import { Editor, type Step, type Target } from './formula/editor'
import { References } from './formula/references'
import { Grid, selectedLines, wholeLines } from './grid/grid'
import { jump, moveSelection, next, TabRun } from './grid/keys'
import { follow } from './grid/pointer'
import { contains, Model, type Rectangle, type Selection } from './model'
import { cellName, rangeName } from './names'
import type { Axis, NoticeView } from './protocol'
import { showUsers, summarize } from './status'
import { SheetConnection } from './sync/connection'
import { SheetCopy } from './sync/copy'
import { isMoving, PendingRequests } from './sync/pending-requests'
import type { CellPosition, Command, Range, Restyle, SheetRequest, Update } from './sync/requests'
import { Tabs } from './tabs'
import { CellTools } from './tools/cell-tools'
import { onClipboard } from './tools/clipboard'
import { ClipboardController } from './tools/copy-paste'
import { FindBar } from './tools/find'
import { dimensionActions, selectionConditions } from './tools/menu'
import { now, settingsOf } from './tools/settings'
import { Tools } from './tools/tools'

/** Rows and columns to prefetch beyond the viewport. */
const MARGIN = { rows: 40, cols: 8 }

/** Maximum number of additional selected ranges. */
const RANGES_MAX = CHART_SERIES_MAX

/** An open spreadsheet. */
export class SheetPage {
  private readonly model = new Model()
  private readonly grid: Grid
  private readonly editor: Editor
  private readonly references: References
  private readonly cellTools: CellTools
  private readonly tabRun = new TabRun()
  private readonly charts: Charts
  private readonly connection: SheetConnection
  private readonly copy: SheetCopy
  private readonly tabs: Tabs
  private readonly nameBox = nameBox(this.model, {
    cell: at => this.select({ active: at, extent: at }, true),
    name: name => this.cellTools.goTo(name),
    focus: () => {
      this.editor.enter()
      this.focus()
    },
  })

  private readonly notice = new Notice()
  private readonly say = this.notice.notify
  /** The number of the latest command. A notice offers Undo only for this command, since Undo would revert it. */
  private lastCommand = 0
  private readonly undoAction = {
    label: messages.undo,
    run: () => {
      this.dispatch({ do: 'undo' })
      this.focus()
    },
  }

  private readonly answers = new PendingRequests({
    isOpen: () => this.connection.isOpen,
    request: question => this.connection.request(question),
    notify: this.say,
    dismissNotice: this.notice.dismissNotice,
  })

  private readonly copying = new ClipboardController({
    model: this.model,
    answers: this.answers,
    request: question => this.connection.request(question),
    dispatch: command => this.dispatch(command),
    notify: this.say,
  })

  private readonly tools: Tools
  private readonly find = new FindBar({
    find: (query, back, here) => {
      if (this.connection.isOpen) this.connection.request({ do: 'find', ...query, back, here })
      else this.say(messages.grid.notOffline)
    },
    replace: (query, text, isAll) =>
      runInOrder(() =>
        this.answers.wait(() => {
          const at = this.model.name(this.model.selection.active)
          this.dispatch({ do: 'replace', sheet: this.model.view.sheet, ...query, with: text, ...(isAll ? {} : { at }) })
          if (!isAll) this.connection.request({ do: 'find', ...query, back: false, here: false })
        }),
      ),
    onClose: () => {
      this.focus()
      this.answers.wait()
    },
  })

  private readonly conflicts = new ConflictBar({
    goTo: name => this.inGrid(() => this.request({ do: 'go', name })),
    resolve: (conflicts, keep) => this.inGrid(() => this.dispatch({ do: 'resolve_conflicts', conflicts, keep })),
  })

  /** A token from the service that identifies the values currently displayed. */
  private seen: string | undefined
  private readonly tables: Tables
  private readonly parts: HTMLElement[]
  /** The source cells of the format painter, while it is on. */
  private painter: { from_sheet: string; from: Range } | null = null
  private canWrite = false
  /** Unacknowledged input, by command number. The service may reject it. */
  private readonly entered = new Map<number, { target: Target; text: string }>()
  private asked: Rectangle | null = null
  /** The sheet that was shown before the connection was lost. */
  private awaited: string | null = null
  private readonly stops: Array<() => void>

  constructor(
    private readonly root: HTMLElement,
    document: DocumentInfo,
    private readonly session: Session,
    copy: OpenCopy,
  ) {
    this.copy = new SheetCopy(copy, this.model)
    this.editor = new Editor({
      enter: (target, text) => this.enter(target, text),
      onEnd: (target, step, key) => this.onEnd(target, step, key),
      needsContent: () => this.withContent(),
      onResize: () => this.placeEditor(),
      caretMoved: () => this.connection.isOpen && this.followEditor({ layout_id: this.model.layout }),
      pointOn: (way, extend) => this.pick(this.references.next(way, extend), true),
    })
    this.editor.help.names = () => this.model.names
    this.grid = new Grid(this.model, document.title, () => {
      this.requestViewport()
      this.placeEditor()
      this.cellTools.draw()
      this.charts.place()
    })
    this.references = new References(this.editor, this.model, this.grid)
    this.cellTools = new CellTools({
      model: this.model,
      grid: this.grid,
      canWrite: () => this.canWrite,
      name: () => this.session.name,
      dispatch: command => this.dispatch(command),
      find: name => this.request({ do: 'go', name }),
      notify: this.say,
      whenLoaded: run => this.whenLoaded(run),
    })
    this.tables = new Tables(document.id, this.model, this.grid, {
      dispatch: command => this.dispatch(command),
      request: question => this.request(question),
      canWrite: () => this.canWrite,
    })
    this.charts = new Charts(this.grid, this.model, {
      dispatch: command => this.dispatch(command),
      onEnter: () => this.editor.enter(),
    })
    // The editor goes on top of everything else.
    this.grid.sheet.append(this.editor.field)
    this.tabs = new Tabs({
      show: sheet => runInOrder(() => this.show(sheet)),
      focus: () => runInOrder(() => this.focus()),
      add: () => this.addSheet(),
      duplicate: sheet => this.inGrid(() => this.addSheet({ do: 'duplicate_sheet', sheet })),
      dispatch: command => this.dispatch(command),
      remove: ({ id, name }) => {
        if (this.dispatch({ do: 'delete_sheet', sheet: id })) this.say(messages.grid.sheetDeleted(name))
      },
    })
    this.tools = new Tools({
      restyle: change => this.restyle(change),
      actions: this.actions(),
      run: action => this.inGrid(action),
      settings: () => settingsOf(this.model, command => this.dispatch(command)),
      focus: () => this.focus(),
      whenLoaded: run =>
        this.whenLoaded(() => {
          this.editor.enter()
          run()
        }),
    })
    const buttons = toolGroups('formulaBar', control =>
      control.id === 'more'
        ? menuButton(control.label, () => this.items())
        : toolButton(control, handlerFor({ search: () => runInOrder(() => this.find.open(this.canWrite)) }, control)),
    )
    this.parts = [
      this.tools.element,
      h('div', { class: 'sheet-bar' }, this.nameBox, h('i', { class: 'fx' }), this.editor.bar, ...buttons),
      this.grid.element,
      this.conflicts.element,
      this.tables.bar,
      this.tabs.element,
      this.notice.element,
      this.copying.spoken,
      this.find.element,
      this.editor.help.element,
      this.copying.paper,
    ]
    root.append(...this.parts)
    this.connection = new SheetConnection(document, session, copy, {
      update: update => this.applyUpdate(update),
      onConnect: () => {
        // Filter conditions depend on the user's locale.
        this.sendUser()
        this.tables.restore(question => this.connection.request(question))
        this.publishPresence()
      },
      onClose: () => this.answers.onClose(),
      onLost: () => this.say(messages.grid.lost),
      onWaiting: command => this.showInput(command),
      describe: command => this.describe(command),
    })
    root.append(this.connection.journal.banner)
    this.parts.push(this.connection.journal.banner)
    this.stops = [
      session.onUserChange(() => this.sendUser()),
      follow(this.grid, this.model, {
        select: (selection, isPointing, adds) => runInOrder(() => this.pick(selection, isPointing, adds)),
        picked: () => runInOrder(() => this.paintFormat()),
        follow: link => this.follow(link),
        expectsReference: () => this.editor.expectsReference,
        edit: () => runInOrder(() => this.edit(null)),
        menu: (x, y) => runInOrder(() => this.openMenu(x, y)),
        resize: (axis, at, pixels) => this.resize(axis, at, pixels),
        lines: this.tables,
      }),
    ]
    const onThemeChange = (): void => this.sendUser()
    darkness.addEventListener('change', onThemeChange)
    this.stops.push(() => darkness.removeEventListener('change', onThemeChange))
    this.listen()
    this.nameBox.value = cellName(this.model.selection.active)
  }

  /** Updates the document title. */
  setTitle(title: string): void {
    this.grid.setLabel(title)
  }

  close(): void {
    this.editor.enter()
    this.stops.forEach(stop => stop())
    this.connection.close()
    this.parts.forEach(part => part.remove())
  }

  // Incoming messages

  private publishPresence(): void {
    const { sheet } = this.model.view
    if (sheet === '') return
    // The service starts on the first sheet.
    this.awaited = sheet
    this.asked = null
    this.requestViewport(true)
    this.sendSelection()
  }

  private sendUser(): void {
    const { name, color, device } = this.session
    this.connection.request({
      do: 'person',
      name,
      color,
      device,
      locale: navigator.language,
      year: new Date().getFullYear(),
      dark: darkness.matches,
    })
  }

  private applyUpdate(news: Update): void {
    const update = this.withoutOtherSheets(news)
    const before = this.model.view
    const selected = this.model.range()
    const [active] = selected
    const mayShift = update.view === undefined ? update.sizes !== undefined : update.view.sheet === before.sheet
    const restoreViewport = mayShift && !this.answers.isWaiting ? this.grid.anchor() : undefined
    this.model.applyUpdate(update)
    restoreViewport?.()
    this.copy.applyUpdate(update)
    this.seen = update.seen ?? this.seen
    this.conflicts.show(update.conflicts, update.write)
    // The selection stays put after the user's own command.
    if (update.layout_id !== undefined && update.view?.sheet === before.sheet && !this.answers.isWaiting) {
      const followed = this.model.remapSelection(selected)
      if (JSON.stringify(followed) !== JSON.stringify(this.model.selection)) this.select(followed, false)
    }
    this.followEditor(update)
    this.cellTools.applyUpdate(update)
    if (update.view !== undefined && update.view.sheet !== before.sheet) this.onSheetChange(before.sheet)
    else if (update.view !== undefined && String(active) !== String(this.model.range()[0])) this.sendSelection()
    if (update.select !== undefined) {
      this.select({ active: update.select[0], extent: update.select[1] }, false)
      // The far corner of an entire row or column is at the end of the sheet.
      this.grid.reveal(update.select[0])
    }
    if (update.write !== undefined) this.setCanWrite(update.write)
    if (update.undo !== undefined) this.tools.enable('undo', update.undo)
    if (update.redo !== undefined) this.tools.enable('redo', update.redo)
    this.showContent()
    if (update.tools !== undefined) this.tools.show(update.tools)
    if (update.formats !== undefined) this.tools.setFormats(update.formats)
    if (update.summary ?? update.view ?? update.cells) summarize(this.session, this.model, update.summary)
    if (update.charts !== undefined) this.charts.applyUpdate(update.charts)
    if (update.found !== undefined) this.find.show(update.found)
    if (update.replaced !== undefined) this.find.showReplaced(update.replaced)
    if (update.people !== undefined) showUsers(this.session, this.model)
    this.copying.applyUpdate(update)
    this.tables.applyUpdate(update)
    update.notes?.forEach(note => this.onRejected(note))
    for (const n of this.entered.keys()) if (n <= (update.done ?? 0)) this.entered.delete(n)
    if (update.sheets !== undefined || update.view !== undefined || update.write !== undefined) {
      this.tabs.draw(this.model.tabs, this.model.view.sheet, this.canWrite)
    }
    if (update.view ?? update.cells ?? update.sizes ?? update.used) this.grid.draw(true)
    else if (update.people !== undefined) this.grid.drawSelection()
    this.answers.receive(update)
  }

  /** After a reconnect, ignores data for other sheets until the previously active sheet arrives. */
  private withoutOtherSheets(update: Update): Update {
    if (this.awaited === null) return update
    if (update.sheets?.some(({ id, properties }) => id === this.awaited && !properties?.hidden) === false) this.awaited = null
    if (update.view?.sheet === this.awaited) this.awaited = null
    if (this.awaited === null) return update
    const {
      view: _1,
      sizes: _2,
      used: _3,
      cells: _4,
      charts: _5,
      cell_notes: _6,
      rules: _7,
      frozen: _8,
      filter: _9,
      groups: _10,
      ...rest
    } = update
    return rest
  }

  /** Handles a sheet switch, made by the user or because the previous sheet was deleted. */
  private onSheetChange(before: string): void {
    this.asked = null
    this.model.more = []
    if (before === '') return this.onReady()
    const home = this.editor.isEditing && this.editor.cell?.sheet === this.model.view.sheet ? this.editor.cell.at : undefined
    const active: CellPosition = home ?? [0, 0]
    this.select({ active, extent: active }, true)
    this.placeEditor()
  }

  /** Releases buffered keystrokes once the service has the user's number format. */
  private onReady(): void {
    this.sendSelection()
    void this.answers.all().then(() => {
      if (document.activeElement === document.body) this.focus()
      this.root.dispatchEvent(new Event('arrived'))
    })
  }

  private setCanWrite(canWrite: boolean): void {
    this.canWrite = this.grid.canWrite = canWrite
    this.editor.setCanWrite(canWrite)
    this.charts.setCanWrite(canWrite)
    this.tools.element.hidden = !canWrite
    this.session.report({ notice: canWrite ? '' : readOnlyMessage(this.session.role) })
  }

  /** Shows the active cell's content in the formula bar. Never falls back to its displayed value. */
  private showContent(): void {
    const { model } = this
    const {
      view: { sheet },
      selection: { active },
    } = model
    this.editor.show(
      { sheet, cell: model.activeContent?.cell ?? model.name(active), at: active, layout: model.layout, seen: this.seen },
      model.inputText(this.connection.pendingCommands),
    )
    if (document.activeElement !== this.nameBox) this.nameBox.value = cellName(active)
  }

  /**
   * Adjusts the position of the cell being edited, and its references, when rows or columns are inserted or
   * deleted.
   */
  private followEditor({ layout_id: layout, draft }: Update): void {
    if (draft !== undefined) this.editor.follow(draft)
    const request = layout === undefined ? null : this.editor.moveTo(layout)
    // Buffer input so that a formula never mixes addresses from two layouts.
    if (request !== null) this.request(request)
    const { cell, isEditing } = this.editor
    const at = isEditing && cell?.sheet === this.model.view.sheet ? this.model.position(cell.cell) : null
    if (cell === null || at === null || String(at) === String(cell.at)) return
    cell.at = at
    this.select({ active: at, extent: at }, false)
  }

  private onRejected({ n, code, words: reason }: NoticeView): void {
    const known = messages.grid.refusals as Record<string, string>
    if (code === 'extended') return this.say(messages.grid.extended(reason), n === this.lastCommand ? this.undoAction : undefined)
    if (code === 'removed')
      return this.say(
        messages.tables.removed(Number(reason)),
        n === this.lastCommand && reason !== '0' ? this.undoAction : undefined,
      )
    if (['emptied', 'partial'].includes(code)) return this.say(known[code] ?? messages.formatting.emptied)
    const [why, entered] = [known[code] ?? messages.refused(reason), code === 'unlisted' ? undefined : this.entered.get(n)]
    // If the user has continued typing, show the rejected input in a message instead of reopening the editor.
    const canMend =
      ['formula', 'not_listed', 'moved'].includes(code) &&
      n === this.connection.last &&
      !this.editor.isEditing &&
      heldText() === ''
    if (entered !== undefined && canMend && entered.target.sheet === this.model.view.sheet) {
      this.select({ active: entered.target.at, extent: entered.target.at }, true)
      this.editor.reopen(code === 'moved' ? { ...entered.target, layout: this.model.layout } : entered.target, entered.text)
      this.followEditor({ layout_id: this.model.layout })
      this.say(why)
    } else {
      this.say(entered === undefined ? why : `${cellName(entered.target.at)}: ${why} ${messages.grid.youTyped(entered.text)}`)
    }
    // The input was already shown optimistically.
    this.charts.reset()
    this.asked = null
    this.requestViewport(true)
    if (!this.editor.isEditing) this.answers.wait()
  }

  // Outgoing messages

  /** Requests the visible cells plus a margin, unless already loaded. */
  private requestViewport(anew = false): void {
    const seen = this.grid.visible()
    const { view, rows, cols } = this.model
    if (view.sheet === '' || (!anew && this.model.covers(seen))) return
    if (this.asked !== null && contains(this.asked, seen)) return
    const around = {
      top: Math.max(0, seen.top - MARGIN.rows),
      bottom: Math.min(rows.count, seen.bottom + 1 + MARGIN.rows),
      left: Math.max(0, seen.left - MARGIN.cols),
      right: Math.min(cols.count, seen.right + 1 + MARGIN.cols),
    }
    this.asked = { ...around, bottom: around.bottom - 1, right: around.right - 1 }
    this.connection.request({
      do: 'look',
      sheet: view.sheet,
      rows: [around.top, around.bottom],
      cols: [around.left, around.right],
    })
  }

  private dispatch(command: Command): boolean {
    if (!this.canWrite) return false
    const isTaken = this.connection.dispatch({ seen: this.seen, ...command })
    if (!isTaken) this.say(messages.grid.notOffline)
    else if (isMoving(command)) this.answers.wait()
    this.lastCommand = this.connection.last
    this.notice.removeAction()
    this.showContent()
    return isTaken
  }

  /** Sends a request whose response moves the selection or focus. Buffers input until then. */
  private request(question: SheetRequest, first?: () => void): void {
    if (!this.connection.isOpen) return this.say(messages.grid.notOffline)
    this.connection.request(question)
    this.answers.wait(first)
  }

  /** Runs a callback once the active cell has loaded and all commands are acknowledged. */
  private whenLoaded(run: () => void): void {
    runInOrder(() =>
      this.model.activeContent !== undefined && this.connection.pendingCommands.length === 0 ? run() : this.answers.wait(run),
    )
  }

  /** Adds a sheet and switches to it. */
  private addSheet(command: Command = { do: 'add_sheet' }): void {
    const before = new Set(this.model.tabs.map(({ id }) => id))
    if (!this.dispatch(command)) return
    this.answers.wait(() => {
      const added = this.model.tabs.find(({ id }) => !before.has(id))
      if (added !== undefined) this.show(added.id, () => this.focus())
    })
  }

  private show(sheet: string, first?: () => void): void {
    if (sheet === this.model.view.sheet) return first?.()
    // While a formula is being edited, switching sheets is a way to select cells to reference.
    if (!this.editor.expectsReference) this.editor.enter()
    this.asked = null
    this.request({ do: 'look', sheet, rows: [0, 80], cols: [0, 30] }, first)
  }

  private sendSelection(): void {
    const { sheet } = this.model.view
    if (sheet !== '') this.connection.request({ do: 'select', sheet, range: this.model.range() })
  }

  // The selection

  private select(selection: Selection, reveals: boolean): void {
    this.model.select(selection)
    selection = this.model.selection
    this.showContent()
    this.nameBox.value = cellName(selection.active)
    summarize(this.session, this.model)
    if (reveals) this.grid.reveal(selection.extent)
    this.grid.drawSelection()
    this.grid.draw()
    this.sendSelection()
  }

  /** Selects cells, or inserts a reference to them into the formula being edited. */
  private pick(selection: Selection, isPointing: boolean, adds?: boolean): void {
    if (isPointing) {
      selection = this.model.displayedSelection(selection)
      const { view, tabs } = this.model
      const isHome = this.editor.cell?.sheet === view.sheet
      const sheet = isHome ? null : (tabs.find(({ id }) => id === view.sheet)?.name ?? null)
      this.editor.point([selection.active, selection.extent], sheet)
      return this.grid.reveal(selection.extent)
    }
    this.editor.enter()
    const more = adds === undefined ? this.model.more : adds ? [...this.model.more, this.model.selection].slice(-RANGES_MAX) : []
    this.model.select(selection)
    this.model.more = more
    this.select(selection, false)
    this.grid.focus()
  }

  /** Focuses the cell editor if open, otherwise the active cell. */
  private focus(): void {
    if (this.editor.isEditing) this.editor.focus()
    else this.grid.focus()
  }

  private onEnd({ sheet, at: from }: Target, step: Step, key: string): void {
    const isHome = sheet === this.model.view.sheet
    this.references.show()
    this.showContent()
    // On a phone, keep the keyboard open for the next cell.
    this.grid.hasKeyboard ||= step !== null
    this.grid.focus()
    if (isHome && step === null) return
    this.show(sheet, () => {
      const to = step === null ? from : next(this.model, from, step)
      this.select(this.tabRun.after(key, from, this.model.displayedSelection({ active: to, extent: to })), true)
    })
  }

  private enter(target: Target, text: string): void {
    // While offline, cells that were not downloaded appear empty even if they have content.
    const seen = !this.connection.isOpen && target.cell.some(line => typeof line === 'number') ? '' : target.seen
    const command: Command = { do: 'type', sheet: target.sheet, at: target.cell, text, layout_id: target.layout, seen }
    if (!this.dispatch(command)) return
    this.entered.set(this.connection.last, { target, text })
    this.showInput(command)
  }

  /** Returns a user-facing description of a command that can be queued. */
  private describe(command: Command): string {
    if (command.do === 'rename_sheet') return messages.kept.rename(command.name)
    if (command.do !== 'type') return messages.kept.resize
    const sheet = this.model.tabs.find(({ id }) => id === command.sheet)?.name ?? ''
    const at = command.sheet === this.model.view.sheet ? this.model.position(command.at) : null
    return `${sheet}${at === null ? '' : `!${cellName(at)}`}: ${command.text}`
  }

  /** Shows input optimistically until the service updates its cell. */
  private showInput(command: Command): void {
    if (command.do !== 'type') return
    const { sheet, text } = command
    const at = this.model.position(command.at)
    // While offline, the formula cannot be evaluated, and leaving the cell empty would suggest that the input
    // was lost.
    if (at === null || sheet !== this.model.view.sheet || (text.startsWith('=') && this.connection.isOpen)) return
    const { typed: _1, long: _2, ...known } = this.model.cell(...at) ?? { at }
    this.model.put({ ...known, text })
    this.grid.draw(true)
  }

  /** Edits the active cell, starting from `text` or else from its content once loaded. */
  private edit(text: string | null): void {
    if (!this.canWrite) return
    this.grid.reveal(this.model.selection.active)
    if (text === null) this.withContent(() => this.editor.begin(null))
    else this.editor.begin(text)
  }

  private withContent(run?: () => void): void {
    const isKnown = (): boolean => this.model.inputText(this.connection.pendingCommands) !== null
    if (isKnown()) return run?.()
    this.answers.wait(() => (isKnown() ? run?.() : this.say(messages.grid.notOffline)))
  }

  private placeEditor(): void {
    const { field, cell, isEditing } = this.editor
    if (!isEditing || cell === null) return
    queueMicrotask(() => this.references.show())
    const isHere = cell.sheet === this.model.view.sheet
    if (field.hidden === isHere && !isHere) field.hidden = true
    if (!isHere || field.hidden) return
    const box = this.grid.cellBox(cell.at)
    this.editor.place(box, this.grid.element.clientWidth + this.grid.element.scrollLeft - box.left - 12)
  }

  // Commands

  /** Formats the selected cells. */
  private restyle(change: Restyle): void {
    runInOrder(() => {
      const { active, extent } = this.model.selection
      if (change.do === 'merge' && String(active) === String(extent)) return this.say(messages.formatting.mergeHint)
      this.editor.enter()
      for (const range of this.ranges()) this.dispatch({ ...change, sheet: this.model.view.sheet, range })
    })
  }

  private setPainter(source: SheetPage['painter']): void {
    this.painter = source
    this.tools.press('painter', source !== null)
    this.grid.element.classList.toggle('is-painting', source !== null)
  }

  private paintFormat(): void {
    if (this.painter === null) return
    this.dispatch({ do: 'paint_format', sheet: this.model.view.sheet, range: this.model.range(), ...this.painter })
    this.setPainter(null)
  }

  private openRules(): void {
    const {
      view: { sheet },
      rules,
      selection: { active, extent },
    } = this.model
    const range = this.model.range()
    openRules(rangeName([active, extent]), rules, {
      add: (test, values, style) => this.dispatch({ do: 'add_rule', sheet, range, test, values, style }),
      remove: rule => this.dispatch({ do: 'remove_rule', sheet, rule }),
    })
  }

  private fill(axis: Axis): void {
    this.dispatch({ do: 'fill', sheet: this.model.view.sheet, range: this.model.range(), axis })
  }

  private resize(axis: Axis, at: number, pixels: number): void {
    const cell = this.model.name(axis === 'rows' ? [at, 0] : [0, at])
    this.dispatch({ do: 'resize', sheet: this.model.view.sheet, range: [cell, cell], axis, pixels })
  }

  private clear(): void {
    for (const range of this.ranges()) this.dispatch({ do: 'clear', sheet: this.model.view.sheet, range })
  }

  private ranges(): Range[] {
    return [...this.model.moreRanges(), this.model.range()]
  }

  /** Opens a URL or jumps to a cell. */
  private follow(link: string): void {
    if (link.startsWith('#')) this.request({ do: 'go', name: link.slice(1) })
    else open(link, '_blank', 'noopener,noreferrer')
  }

  /** Handlers for the toolbar and the cell menu. */
  private actions(): Actions {
    const { model } = this
    return {
      ...dimensionActions(model, command => this.dispatch(command)),
      ...this.tables.actions(),
      ...this.cellTools.actions(),
      undo: () => this.dispatch({ do: 'undo' }),
      redo: () => this.dispatch({ do: 'redo' }),
      ...this.copying.actions(),
      painter: () => this.setPainter(this.painter === null ? { from_sheet: model.view.sheet, from: model.range() } : null),
      clear: () => this.clear(),
      fillDown: () => this.fill('rows'),
      fillRight: () => this.fill('cols'),
      openLink: () => this.link !== undefined && this.follow(this.link),
      removeLink: () => this.restyle({ do: 'format', change: { link: null } }),
      conditions: () => this.openRules(),
      chart: () => this.charts.insert(),
      goToChart: () => this.charts.first?.focus(),
      table: () => this.dispatch({ do: 'make_table', sheet: model.view.sheet, range: model.range() }),
      freeze: () => this.dispatch({ do: 'freeze_panes', sheet: model.view.sheet, at: model.range()[0] }),
    }
  }

  /** The active cell's link. */
  private get link(): string | undefined {
    return this.model.cell(...this.model.selection.active)?.link
  }

  private items(): MenuItem[] {
    const conditions = {
      ...selectionConditions(this.model),
      edit: this.canWrite,
      comment: this.session.role !== 'read',
      link: this.link !== undefined,
      chart: this.charts.first !== undefined,
    }
    return menuItems('cellMenu', conditions, this.actions(), action => this.inGrid(action))
  }

  /** Runs a button or menu action. Later keystrokes go to the grid, not the button. */
  private inGrid(run: () => void): void {
    runInOrder(() => {
      this.editor.enter()
      this.focus()
      run()
    })
  }

  private openMenu(x: number, y: number): void {
    openMenu(messages.grid.actions, this.items(), { left: x, right: x, top: y, bottom: y }, { focus: () => this.grid.focus() })
  }

  // Events

  private listen(): void {
    const { element } = this.grid
    element.addEventListener('keydown', event => {
      if (event.target !== this.editor.field) this.onKeyDown(event)
    })
    const stopClipboard = onClipboard(
      target => target !== this.editor.field && this.grid.hasFocus,
      cut => this.copying.copy(cut),
      (forms, at, mode) => this.copying.paste(forms, at, mode),
    )
    // IMEs and on-screen keyboards send text without key events.
    element.addEventListener('beforeinput', event => {
      if (event.target === this.editor.field || event.inputType !== 'insertText' || event.data === null) return
      event.preventDefault()
      this.onInput(event.data)
    })
    const { root } = this
    const write = (): void => this.focus()
    root.addEventListener('writing', write)
    const onPrint = (event: Event): void => {
      event.preventDefault()
      void this.copying.print()
    }
    root.addEventListener('printing', onPrint)
    this.stops.push(() => {
      root.removeEventListener('printing', onPrint)
      root.removeEventListener('writing', write)
      stopClipboard()
    })
  }

  private onKeyDown(event: KeyboardEvent): void {
    // IME keystrokes deliver their text later.
    if (event.defaultPrevented || event.isComposing || event.keyCode === 229) return
    const letter = letterOf(event)
    if (letter !== null) {
      event.preventDefault()
      return letter === ' ' && event.shiftKey ? this.select(selectedLines(this.model, 'rows'), false) : this.onInput(letter)
    }
    if (this.tables.onKeyDown(event) || this.cellTools.onKeyDown(event)) return event.preventDefault()
    const { key, shiftKey, altKey } = event
    const control = event.ctrlKey || event.metaKey
    const way = jump(event)
    const seen = this.grid.visible()
    const page = this.model.rows.offset(seen.bottom) - this.model.rows.offset(seen.top + 1)
    const to = (): Selection | null => (altKey ? null : moveSelection(event, this.model, page))
    const move = (): void => this.select(this.tabRun.after(key, this.model.selection.active, to() ?? this.model.selection), true)
    if (way !== null) this.request({ do: 'jump', way, extend: shiftKey })
    // The last edit may have changed where the data ends.
    else if (key === 'End' && this.connection.pendingCommands.length > 0) this.answers.wait(move)
    else if (to() !== null) move()
    else if (control) {
      if (!this.tools.onKeyDown(event) && !this.shortcut(key.toLowerCase(), shiftKey)) return
    } else if (key === 'F2') this.edit(null)
    else if (key === 'F6') this.nameBox.focus()
    else if (key === 'Escape' && this.painter !== null) this.setPainter(null)
    else if (key === 'Escape') this.leave()
    else if (key === 'Delete' || key === 'Backspace') this.clear()
    else if (key === 'ContextMenu' || (key === 'F10' && shiftKey)) this.openMenuAtCell()
    else if (key === 'F11' && shiftKey) this.addSheet()
    else return
    event.preventDefault()
  }

  /** Handles text typed in the grid. */
  private onInput(text: string): void {
    if (!this.editor.isEditing) return this.edit(text)
    this.editor.focus()
    type(text)
  }

  private shortcut(key: string, shift: boolean): boolean {
    const { model } = this
    switch (key) {
      case 'b':
        this.restyle({ do: 'bold' })
        break
      case 'i':
        this.restyle({ do: 'italic' })
        break
      case 'z':
        this.dispatch({ do: shift ? 'redo' : 'undo' })
        break
      case 'y':
        this.dispatch({ do: 'redo' })
        break
      case ';':
      case ':':
        this.dispatch({ do: 'type', sheet: model.view.sheet, at: model.range()[0], text: now(key === ':') })
        break
      case 'd':
        this.fill('rows')
        break
      case 'r':
        this.fill('cols')
        break
      case 'f':
      case 'h':
        this.find.open(this.canWrite)
        break
      case 'p':
        void this.copying.print()
        break
      case 'g':
        this.nameBox.focus()
        break
      case 'a':
        this.select(wholeLines(model, 'rows', 0, model.rows.count - 1), false)
        break
      case ' ':
        this.select(shift ? wholeLines(model, 'rows', 0, model.rows.count - 1) : selectedLines(model, 'cols'), false)
        break
      case 'pageup':
      case 'pagedown': {
        const tabs = model.tabs.filter(({ properties }) => !properties?.hidden)
        const at = tabs.findIndex(({ id }) => id === model.view.sheet) + (key === 'pageup' ? -1 : 1)
        if (tabs[at] !== undefined) this.show(tabs[at].id)
        break
      }
      default:
        return false
    }
    return true
  }

  /** Escape focuses the grid as a whole. From there, Tab leaves it. */
  private leave(): void {
    this.tabs.element.querySelector<HTMLElement>('[tabindex="0"]')?.focus()
  }

  private openMenuAtCell(): void {
    const { left, bottom } = this.grid.positionOf(this.model.selection.active)
    this.openMenu(left + 8, bottom)
  }
}
