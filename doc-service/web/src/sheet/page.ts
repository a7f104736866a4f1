// The spreadsheet page: toolbar, formula bar, grid and tabs, sharing one connection.

import type { DocumentInfo } from '../api'
import { CHART_SERIES_MAX } from '../generated/constants'
import { messages } from '../messages'
import { errorMessage } from '../messages/errors'
import type { OpenCopy } from '../offline/copies'
import { readOnlyMessage, type Session } from '../session'
import { handlerFor, toolButton, toolGroups } from '../ui/controls'
import { h } from '../ui/dom'
import { menuButton } from '../ui/menu'
import { Notice } from '../ui/notice'
import { heldText, runInOrder } from '../ui/type-ahead'
import { Charts } from './data/charts'
import { SheetConflicts } from './data/conflicts'
import { nameBox } from './data/name-box'
import { Tables } from './data/tables'
import { listen } from './events'
import { completeEntry } from './formula/completion'
import { Editor, type Step, type Target } from './formula/editor'
import { CellInput } from './formula/input'
import { References } from './formula/references'
import { Grid } from './grid/grid'
import { afterEntry, TabRun } from './grid/keys'
import { follow } from './grid/pointer'
import { SheetKeyboard } from './keyboard'
import { Model, type Selection } from './model'
import { cellName } from './names'
import { type CopiedValues, OfflineSheet } from './offline'
import { SidePanel } from './panel/side-panel'
import type { NoticeView } from './protocol'
import { noticeText, personRequest, resetSummary, showUsers, summarize } from './status'
import { SheetConnection } from './sync/connection'
import { CellLoader } from './sync/loader'
import { isMoving, PendingRequests } from './sync/pending-requests'
import { type CellPosition, type Command, inputsOf, type SheetRequest, type Update } from './sync/requests'
import { Tabs } from './tabs'
import { SheetActions } from './tools/actions'
import { CellTools } from './tools/cell-tools'
import { ClipboardController } from './tools/copy-paste'
import { FindBar } from './tools/find'
import { settingsOf } from './tools/settings'
import { Tools } from './tools/tools'

/** Maximum number of additional selected ranges. */
const RANGES_MAX = CHART_SERIES_MAX

/** An open spreadsheet. */
export class SheetPage {
  private readonly model = new Model()
  private readonly grid: Grid
  private readonly editor: Editor
  private readonly references: References
  private readonly input: CellInput
  private readonly loader: CellLoader
  private readonly actions: SheetActions
  private readonly cellTools: CellTools
  private readonly tabRun = new TabRun()
  private readonly charts: Charts
  private readonly connection: SheetConnection
  private readonly offline: OfflineSheet
  private readonly tabs: Tabs
  private readonly nameBox = nameBox(this.model, {
    select: selection => this.select(selection, true),
    name: name => this.cellTools.goTo(name),
    focus: () => {
      this.editor.enter()
      this.focus()
    },
  })

  private readonly notice = new Notice()
  private readonly notify = this.notice.notify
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
    notify: this.notify,
    dismissNotice: this.notice.dismissNotice,
  })

  private readonly copying = new ClipboardController({
    model: this.model,
    answers: this.answers,
    grid: () => this.grid,
    offline: () => this.offline,
    isOpen: () => this.connection.isOpen,
    request: question => this.connection.request(question),
    dispatch: (command, copied) => this.dispatch(command, copied),
    notify: this.notify,
  })

  private readonly tools: Tools
  private readonly find = new FindBar({
    find: (query, back, here) => {
      if (this.connection.isOpen) this.connection.request({ do: 'find', ...query, back, here })
      else this.notify(messages.grid.notOffline)
    },
    replace: (query, text, isAll) =>
      runInOrder(() =>
        this.answers.wait(() => {
          const at = this.model.name(this.model.selection.active)
          this.dispatch({ do: 'replace', sheet: this.model.view.sheet, ...query, with: text, ...(isAll ? {} : { cell: at }) })
          if (!isAll) this.connection.request({ do: 'find', ...query, back: false, here: false })
        }),
      ),
    onClose: () => {
      this.focus()
      this.answers.wait()
    },
  })

  private readonly conflicts = new SheetConflicts({
    goTo: name => this.inGrid(() => this.request({ do: 'go', name })),
    resolve: (conflicts, keep) => this.inGrid(() => this.dispatch({ do: 'resolve_conflicts', conflicts, keep })),
  })

  private readonly panel = new SidePanel({
    model: this.model,
    dispatch: command => this.dispatch(command),
    ask: question => (this.connection.isOpen ? this.connection.request(question) : this.notify(messages.grid.notOffline)),
    addSheet: (command, then) => this.addSheet(command, then),
    whenLoaded: run => this.whenLoaded(run),
    notify: this.notify,
    focus: () => this.focus(),
  })

  /** A token from the service that identifies the values currently displayed. */
  private seen: string | undefined
  private readonly tables: Tables
  private readonly parts: HTMLElement[]
  private canWrite = false
  private readonly stops: Array<() => void>

  constructor(
    private readonly root: HTMLElement,
    document: DocumentInfo,
    private readonly session: Session,
    copy: OpenCopy,
  ) {
    this.offline = new OfflineSheet(copy, {
      model: this.model,
      connection: () => this.connection,
      show: update => this.showOffline(update),
      reload: () => this.loader.reload(),
      notify: this.notify,
    })
    this.editor = new Editor({
      enter: (target, text) => this.input.enter(target, text),
      enterInto: (target, range, text) => this.input.enterInto(target, range, text),
      onEnd: (target, step, key) => this.onEnd(target, step, key),
      complete: ({ at: [row, col] }, typed) => completeEntry(typed, row, other => this.offline.entry([other, col])),
      needsContent: () => this.input.withContent(),
      onResize: () => this.input.placeEditor(),
      caretMoved: () => this.connection.isOpen && this.input.followEditor({ layout_id: this.model.layout }),
      pointWith: event => keyboard.point(event),
    })
    this.editor.help.names = () => this.model.names
    this.grid = new Grid(this.model, document.title, () => {
      this.loader.load()
      this.input.placeEditor()
      this.cellTools.draw()
      this.charts.place()
    })
    this.references = new References(this.editor, this.model, this.grid)
    this.loader = new CellLoader(this.model, this.grid, request =>
      this.connection.isOpen ? this.connection.request(request) : this.offline.answer(request),
    )
    this.input = new CellInput({
      model: this.model,
      grid: this.grid,
      editor: this.editor,
      references: this.references,
      answers: this.answers,
      connection: () => this.connection,
      seen: at => (this.connection.isOpen ? this.seen : this.offline.seen(at)),
      hideCopyOutline: () => this.copying.hideCopyOutline(),
      canWrite: () => this.canWrite,
      dispatch: command => this.dispatch(command),
      request: request => this.request(request),
      select: (selection, reveals) => this.select(selection, reveals),
      notify: this.notify,
    })
    this.cellTools = new CellTools({
      model: this.model,
      grid: this.grid,
      canWrite: () => this.canWrite,
      name: () => this.session.name,
      dispatch: command => this.dispatch(command),
      find: name => this.request({ do: 'go', name }),
      notify: this.notify,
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
      edit: (chart, element) => void this.panel.openChart(chart, element),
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
        if (this.dispatch({ do: 'delete_sheet', sheet: id })) this.notify(messages.grid.sheetDeleted(name))
      },
    })
    this.actions = new SheetActions({
      model: this.model,
      grid: this.grid,
      editor: this.editor,
      tables: this.tables,
      cellTools: this.cellTools,
      copying: this.copying,
      charts: this.charts,
      panel: this.panel,
      canWrite: () => this.canWrite,
      canComment: () => this.session.role !== 'read',
      dispatch: command => this.dispatch(command),
      request: request => this.request(request),
      notify: this.notify,
      inGrid: run => this.inGrid(run),
      onPainterChange: isOn => this.tools.press('painter', isOn),
    })
    this.tools = new Tools({
      restyle: change => this.actions.restyle(change),
      actions: this.actions.handlers(),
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
        ? menuButton(control.label, () => this.actions.items())
        : toolButton(control, handlerFor({ search: () => runInOrder(() => this.find.open(this.canWrite)) }, control)),
    )
    this.parts = [
      this.tools.element,
      h('div', { class: 'sheet-bar' }, this.nameBox, h('i', { class: 'fx' }), this.editor.bar, ...buttons),
      h('div', { class: 'sheet-body' }, this.grid.element, this.panel.element),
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
      update: update => this.receive(update),
      onConnect: () => {
        this.model.hasQueuedEdits = false
        // Filter conditions depend on the user's locale.
        this.sendUser()
        this.tables.restore(question => this.connection.request(question))
        this.loader.resume()
        this.sendSelection()
      },
      onClose: () => this.onDisconnect(),
      onLost: () => this.notify(messages.grid.lost),
      onRestored: () => this.loader.reload(),
      describe: command => this.input.describe(command),
    })
    root.append(this.connection.journal.banner)
    this.parts.push(this.connection.journal.banner)
    const keyboard = this.keyboard()
    this.stops = [
      session.onUserChange(() => this.sendUser()),
      follow(this.grid, this.model, {
        select: (selection, isPointing, adds) => runInOrder(() => this.pick(selection, isPointing, adds)),
        picked: () => runInOrder(() => this.actions.paintFormat()),
        follow: link => this.actions.follow(link),
        expectsReference: () => this.editor.expectsReference,
        edit: () => runInOrder(() => this.input.edit(null)),
        menu: (x, y) => runInOrder(() => this.actions.openMenu(x, y)),
        resize: (axis, at, pixels) => this.actions.resize(axis, at, pixels),
        lines: this.tables,
      }),
      keyboard.listen(),
      listen(root, { focus: () => this.focus(), print: () => void this.copying.print(), onThemeChange: () => this.sendUser() }),
    ]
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
    this.offline.onDisconnect()
    this.parts.forEach(part => part.remove())
  }

  // Incoming messages

  private onDisconnect(): void {
    this.answers.onClose()
    this.offline.onDisconnect()
    this.model.dropUnloadedContent()
    this.loader.reload()
    this.showContent()
    resetSummary(this.session, this.model)
  }

  private sendUser(): void {
    this.connection.request(personRequest(this.session))
  }

  private receive(received: Update): void {
    const update = this.loader.withoutOtherSheets(received)
    this.offline.applyUpdate(update)
    this.applyUpdate(update)
  }

  private showOffline(update: Update): void {
    const { pendingCommands } = this.connection
    this.model.hasQueuedEdits = pendingCommands.some(command => inputsOf(command).length > 0)
    this.applyUpdate(update)
    pendingCommands.forEach(command => this.input.showInput(command))
  }

  private applyUpdate(update: Update): void {
    const before = this.model.view
    const selected = this.model.rangeOf(this.model.selection)
    const [active] = selected
    const mayShift = update.view === undefined ? update.sizes !== undefined : update.view.sheet === before.sheet
    const restoreViewport = mayShift && !this.answers.isWaiting ? this.grid.anchor() : undefined
    this.model.applyUpdate(update)
    restoreViewport?.()
    this.seen = update.seen ?? this.seen
    this.conflicts.show(update.conflicts, update.write)
    // The selection stays put after the user's own command.
    if (update.layout_id !== undefined && update.view?.sheet === before.sheet && !this.answers.isWaiting) {
      const followed = this.model.remapSelection(selected)
      if (JSON.stringify(followed) !== JSON.stringify(this.model.selection)) this.select(followed, false)
    }
    this.input.followEditor(update)
    this.cellTools.applyUpdate(update)
    if (update.view !== undefined && update.view.sheet !== before.sheet) this.onSheetChange(before.sheet)
    else if (update.view !== undefined && String(active) !== String(this.model.name(this.model.selection.active)))
      this.sendSelection()
    if (update.select !== undefined && this.editor.expectsReference) {
      this.pick({ active: update.select[0], extent: update.select[1] }, true)
    } else if (update.select !== undefined) {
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
    this.panel.applyUpdate(update)
    update.notes?.forEach(note => this.onRejected(note))
    this.input.acknowledge(update.done ?? 0)
    if (update.sheets !== undefined || update.view !== undefined || update.write !== undefined) {
      this.tabs.draw(this.model.tabs, this.model.view.sheet, this.canWrite)
    }
    if (update.view ?? update.cells ?? update.sizes ?? update.used) this.grid.draw(true)
    else if (update.people !== undefined) this.grid.drawSelection()
    this.answers.receive(update)
  }

  /** Handles a sheet switch, made by the user or because the previous sheet was deleted. */
  private onSheetChange(before: string): void {
    this.loader.reset()
    this.model.more = []
    if (before === '') return this.onReady()
    const home = this.editor.isEditing && this.editor.cell?.sheet === this.model.view.sheet ? this.editor.cell.at : undefined
    const active: CellPosition = home ?? [0, 0]
    this.select({ active, extent: active }, true)
    this.input.placeEditor()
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

  /** Shows the active cell's address and content. */
  private showContent(): void {
    this.input.showContent()
    if (document.activeElement !== this.nameBox) this.nameBox.value = cellName(this.model.selection.active)
  }

  private onRejected({ n, code, message: reason }: NoticeView): void {
    const notice = noticeText(code, reason)
    const canUndo = n === this.lastCommand && (code === 'extended' || (code === 'removed' && reason !== '0'))
    if (notice !== undefined) return this.notify(notice, canUndo ? this.undoAction : undefined)
    const why = code === 'unlisted' ? messages.grid.unlisted : errorMessage({ code, detail: reason })
    const entered = code === 'unlisted' ? undefined : this.input.enteredBy(n)
    // If the user has continued typing, show the rejected input in a message instead of reopening the editor.
    const canMend =
      ['formula', 'not_listed', 'moved'].includes(code) &&
      n === this.connection.last &&
      !this.editor.isEditing &&
      heldText() === ''
    if (entered !== undefined && canMend && entered.target.sheet === this.model.view.sheet) {
      this.select({ active: entered.target.at, extent: entered.target.at }, true)
      this.editor.reopen(code === 'moved' ? { ...entered.target, layout: this.model.layout } : entered.target, entered.text)
      this.input.followEditor({ layout_id: this.model.layout })
      this.notify(why)
    } else {
      this.notify(entered === undefined ? why : `${cellName(entered.target.at)}: ${why} ${messages.grid.youTyped(entered.text)}`)
    }
    // The input was already shown optimistically.
    this.charts.reset()
    this.loader.reload()
    if (!this.editor.isEditing) this.answers.wait()
  }

  // Outgoing messages

  private dispatch(command: Command, copied?: CopiedValues): boolean {
    if (!this.canWrite) return false
    const seenCommand = { seen: this.seen, ...command }
    const isTaken = this.connection.isOpen ? this.connection.dispatch(seenCommand) : this.offline.dispatch(seenCommand, copied)
    if (isTaken && isMoving(command)) this.answers.wait()
    this.lastCommand = this.connection.last
    this.notice.removeAction()
    this.showContent()
    return isTaken
  }

  /** Sends a request whose response moves the selection or focus. Buffers input until then. */
  private request(question: SheetRequest, first?: () => void): void {
    if (this.connection.isOpen) this.connection.request(question)
    else if (!this.offline.answer(question)) return this.notify(messages.grid.notOffline)
    this.answers.wait(first)
  }

  /** Runs a callback once the active cell has loaded and all commands are acknowledged. */
  private whenLoaded(run: () => void): void {
    runInOrder(() =>
      this.model.activeContent !== undefined && this.connection.pendingCommands.length === 0 ? run() : this.answers.wait(run),
    )
  }

  /** Adds a sheet and switches to it. */
  private addSheet(command: Command = { do: 'add_sheet' }, then = () => this.focus()): void {
    const before = new Set(this.model.tabs.map(({ id }) => id))
    if (!this.dispatch(command)) return
    this.answers.wait(() => {
      const added = this.model.tabs.find(({ id }) => !before.has(id))
      if (added !== undefined) this.show(added.id, then)
    })
  }

  private show(sheet: string, first?: () => void): void {
    if (sheet === this.model.view.sheet) return first?.()
    // While a formula is being edited, switching sheets is a way to select cells to reference.
    if (!this.editor.expectsReference) this.editor.enter()
    this.loader.reset()
    this.request({ do: 'look', sheet, rows: [0, 80], cols: [0, 30] }, first)
  }

  private sendSelection(): void {
    const { sheet } = this.model.view
    if (sheet !== '') this.connection.request({ do: 'select', sheet, range: this.model.rangeOf(this.model.selection) })
  }

  // The selection

  private select(selection: Selection, reveals: boolean): void {
    this.model.select(selection)
    selection = this.model.selection
    this.showContent()
    this.nameBox.value = cellName(selection.active)
    resetSummary(this.session, this.model)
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

  /** Runs a button or menu action. Later keystrokes go to the grid, not the button. */
  private inGrid(run: () => void): void {
    runInOrder(() => {
      this.editor.enter()
      this.focus()
      run()
    })
  }

  private onEnd({ sheet, at: from }: Target, way: Step, key: string): void {
    const isHome = sheet === this.model.view.sheet
    this.references.show()
    this.showContent()
    // On a phone, keep the keyboard open for the next cell.
    this.grid.hasKeyboard ||= way !== null
    this.grid.focus()
    if (isHome && way === null) return
    this.show(sheet, () => {
      const staysInRange = isHome && (key === 'Enter' || key === 'Tab')
      this.select(this.tabRun.after(key, from, afterEntry(this.model, from, way, staysInRange)), true)
    })
  }

  // Events

  private keyboard(): SheetKeyboard {
    return new SheetKeyboard({
      model: this.model,
      grid: this.grid,
      editor: this.editor,
      input: this.input,
      tabRun: this.tabRun,
      answers: this.answers,
      actions: this.actions,
      tools: this.tools,
      tables: this.tables,
      cellTools: this.cellTools,
      copying: this.copying,
      dispatch: command => this.dispatch(command),
      request: request => this.request(request),
      hasPendingCommands: () => this.connection.pendingCommands.length > 0,
      select: (selection, reveals) => this.select(selection, reveals),
      point: selection => this.pick(selection, true),
      show: sheet => this.show(sheet, () => this.focus()),
      addSheet: () => this.addSheet(),
      openFind: () => this.find.open(this.canWrite),
      focusNameBox: () => this.nameBox.focus(),
      leaveGrid: () => this.tabs.element.querySelector<HTMLElement>('[tabindex="0"]')?.focus(),
    })
  }
}
