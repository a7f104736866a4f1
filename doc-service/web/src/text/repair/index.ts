// Cleans up markup that several users inserted at the same place, as in `shared/markdown/src/repair`.

import { type ChangeDesc, ChangeSet, type Extension, Facet, type Line, type Text } from '@codemirror/state'
import { ViewPlugin, type ViewUpdate } from '@codemirror/view'
import * as Y from 'yjs'
import { blockAt, markerAt, prefixOf } from '../commands/lists'
import { followCell, isDelimiterRow, isRow } from '../commands/tables'
import { addConflicts } from '../conflicts/records'
import { Authorship } from './authorship'
import { newDuplicates } from './duplicates'
import type { TableMemory } from './memory'
import { planTables, type Splice } from './tables'

/** Maximum number of changes examined per update, and of delimiters examined per line. */
const CHANGES_MAX = 500
const DELIMITERS_MAX = 64

/** Maximum line length to examine. */
const LINE_CHARS_MAX = 16_000

/** Maximum length of the typed text that is moved along with a delimiter. */
const TYPED_CHARS_MAX = 200

const FENCE = '```\n'
const LINK = '['
const NEW_LINK_END = '](https://)'

/** The opening and closing delimiters that commands insert, in that order and with nothing in between. */
const PAIRS = Object.entries({ [FENCE]: '\n```', '**': '**', '~~': '~~', '*': '*', '`': '`', [LINK]: '](' })

/**
 * Transaction origin for repairs that insert text. They amend the user's latest edit, and are undone with it.
 * Undo ignores other repairs.
 */
const AMENDMENT = 'amendment'

/** A shared text with this user's undo history. */
export interface SharedText {
  text: Y.Text
  undoManager: Y.UndoManager
  memory: TableMemory
}

/** The step that was just undone or redone, or `null` for a remote change. */
type UndoStep = Y.UndoManager['currStackItem']

export const sharedText = Facet.define<SharedText>()

/** Repairs the text after each remote change and each undo. */
export const repairing: Extension = ViewPlugin.define(view => {
  const shared = view.state.facet(sharedText)[0]!
  const { text } = shared
  let shown: ViewUpdate | undefined
  // Observers have run by now, so the editor shows the transaction.
  const finished = ({ local, origin }: Y.Transaction): void => {
    const [update, undone] = [shown, origin === shared.undoManager ? shared.undoManager.currStackItem : null]
    shown = undefined
    if (update === undefined || view.state.readOnly || (local && undone === null) || text.length !== update.state.doc.length)
      return
    repair(shared, update.startState.doc, update.state.doc, update.changes, undone, origin?.synced !== true)
    // The editor shows the repair only after this transaction ends.
    if (!local) queueMicrotask(() => followCaret(update))
  }
  text.doc!.on('afterTransaction', finished)
  return {
    update: update => {
      if (update.docChanged) shown = update
      if (update.transactions.some(it => it.isUserEvent('input')))
        queueMicrotask(() => shared.memory.record(update.startState.doc, update.changes))
    },
    destroy: () => text.doc!.off('afterTransaction', finished),
  }
})

/** Keeps the selection in its table cell if a change has deleted cells. */
function followCaret({ view, startState: { doc, selection }, changes }: ViewUpdate): void {
  let deletesCells = false
  changes.iterChangedRanges((from, to) => {
    deletesCells ||= doc.sliceString(from, to).includes('|')
  })
  if (!deletesCells) return
  const follow = (end: 'anchor' | 'head') => followCell(doc, selection.main[end], view.state.doc, view.state.selection.main[end])
  const [anchor, head] = [follow('anchor'), follow('head')]
  if (anchor !== undefined && head !== undefined) view.dispatch({ selection: { anchor, head } })
}

/** Repairs a shared text that has just changed from `before` to `doc`. Call it from `afterTransaction`. */
export function repair(
  shared: SharedText,
  before: Text,
  doc: Text,
  changed: ChangeDesc,
  undone: UndoStep,
  isReconnect: boolean,
): void {
  const run = (): void => repairNow(shared, before, doc, changed, undone, isReconnect)
  // Yjs adds the insertions of a nested transaction, but not its deletions, to the updates that it has yet to emit.
  // After an undo, that keeps peers from inserting the same text. After a remote change, they would receive half of
  // the repair and try to repair that (findings/yjs-sends-half-of-a-nested-transaction.sh).
  if (undone === null) shared.text.doc!.once('afterAllTransactions', run)
  else run()
}

function repairNow(
  { text, undoManager, memory }: SharedText,
  before: Text,
  doc: Text,
  changed: ChangeDesc,
  undone: UndoStep,
  isReconnect: boolean,
): void {
  const changes: Change[] = []
  changed.iterChangedRanges((start, end, from, to) => {
    if (changes.length < CHANGES_MAX) changes.push({ from, to, deleted: before.sliceString(start, end) })
  })
  const cause = undone !== null ? 'undo' : isReconnect ? 'reconnect' : 'remote'
  const [inTables, grown] = planTables(before, doc, changed, new Authorship(text), cause, memory)
  const splices = [...inTables, ...new Repair(doc, new Authorship(text), changes, undone, cause === 'reconnect').plan()]
  // Text recovered on behalf of other users must survive this user's next undo.
  const amends = (inTables.length === 0 || cause === 'remote') && splices.some(({ insert }) => insert)
  if (amends) {
    undoManager.addTrackedOrigin(AMENDMENT)
    undoManager.lastChange = Date.now()
  }
  const applied: Splice[] = []
  for (const { from, to, insert = '' } of splices.sort((one, other) => one.from - other.from || one.to - other.to))
    if (from >= (applied.at(-1)?.to ?? 0)) applied.push({ from, to, insert })
  const apply = (): void => {
    let shift = 0
    for (const { from, to, insert = '' } of applied) {
      text.delete(from + shift, to - from)
      text.insert(from + shift, insert)
      shift += insert.length - (to - from)
    }
  }
  if (applied.length > 0) text.doc!.transact(apply, amends ? AMENDMENT : 'repair')

  // Otherwise, a similar row is one that another user has added on purpose.
  const mayHaveCopied = memory.hasMovedCells || cause === 'undo' || applied.length > 0
  if (grown.length === 0 || !mayHaveCopied) return
  const fix = ChangeSet.of(applied, doc.length, '\n')
  const fixed = fix.apply(doc)
  const tableAt = (at: number): Line[] => blockAt(fixed, fix.mapPos(at), line => line.includes('|'))
  const restored = cause === 'undo' ? changes.map(({ from, to }) => doc.sliceString(from, to)).join('') : null
  const duplicates = grown.flatMap(([lines, at]) => newDuplicates(lines, tableAt(at), restored))
  addConflicts(text, (from, to) => fixed.sliceString(from, to), duplicates)
}

interface Part {
  from: number
  to: number
}

/** New characters, and the text that they replace. */
type Change = Part & { deleted: string }

/** The two delimiters of one formatting command. */
interface Pair {
  mark: string
  opener: Part
  closer: Part
}

/** True if an undo step inserted any text, even if other users have since deleted it. */
const hadInsertions = (step: UndoStep): boolean =>
  [...(step?.insertions.clients ?? [])].some(([client, ranges]) =>
    ranges.some(({ clock, len }) => !Y.isDeleted(step!.deletions, Y.createID(client, clock + len - 1))),
  )

class Repair {
  private readonly splices: Splice[] = []
  private readonly edges: number[]

  constructor(
    private readonly doc: Text,
    private readonly history: Authorship,
    private readonly changes: Change[],
    private readonly undone: UndoStep,
    private readonly isReconnect: boolean,
  ) {
    this.edges = changes.flatMap(({ from, to }) => [from, to])
  }

  plan(): Splice[] {
    const lines = [...new Set(this.edges.map(at => this.doc.lineAt(at).number))]
      .map(number => this.doc.line(number))
      .filter(line => line.length < LINE_CHARS_MAX)
    for (const line of lines) {
      this.blockMarkers(line)
      this.checkbox(line)
      if (line.number > 1 && this.undone !== null) this.firstNumber(line)
      if (line.number < this.doc.lines) {
        this.swallowedItem(line)
        this.strandedRows(line)
      }
      if (isDelimiterRow(line.text) && blockAt(this.doc, line.from, isRow)[1]?.from === line.from) this.alignments(line)
    }
    this.formats(lines.flatMap(line => this.pairs(line)))
    this.strandedCheckmarks()
    return this.splices
  }

  /** Repairs `## ## Title`, doubled indentation, and a marker that concurrent text pushed into the line. */
  private blockMarkers({ from, to, text }: Line): void {
    const { lead, marker: bullet } = prefixOf(text)
    for (let at = from + lead.trimEnd().length + 1; bullet !== '' && at < from + Math.min(lead.length, DELIMITERS_MAX); at++)
      if (this.collides(at, false)) this.delete(at, from + lead.length)
    const markerOf = (at: number): string => markerAt(text, at - from)
    const first = from + text.search(/[^ \t]|$/)
    let at = first + markerOf(first).length
    // Undoing a marker or check mark that a collaborator has since replaced must not restore the older one.
    const isSuperseded = hadInsertions(this.undone) && this.changes.every(({ deleted }) => deleted === '')
    const restored = isSuperseded ? this.changes.find(change => change.from === first)?.to : undefined
    if ((restored === at && markerOf(at) !== '') || (restored === first + 1 && this.has(first, 'x'))) {
      this.delete(first, restored)
      return
    }
    if (at > first && this.has(at, FENCE) && this.collides(at, false)) this.delete(first, at)
    for (let previous = first; at < first + DELIMITERS_MAX && markerOf(at) !== ''; previous = at, at += markerOf(at).length) {
      // `> - item` and `## 1. Title` are ordinary Markdown.
      const isMeaningless = /^(#+ \D|[^#>]\S* [^#>])/.test(markerOf(previous) + markerOf(at))
      const isDuplicate = isMeaningless && this.meetsAcrossDeletion({ from: previous, to: at })
      if (isDuplicate || this.collides(at, isMeaningless)) this.delete(at, at + markerOf(at).length)
    }
    // The other user may also have indented their marker.
    const indented = at + text.slice(at - from).search(/[^ \t]|$/)
    if (markerOf(indented) !== '' && this.collides(at, false)) this.delete(at, indented + markerOf(indented).length)
    // One user's `*` before another user's indentation only looks like a bullet.
    if (this.has(first, '* ') && this.collides(first + 1, false)) at = first
    for (const { to: end } of this.changes.filter(change => at < change.to && change.to < to)) {
      const indent = /^ */.exec(text.slice(end - from))![0]
      const marker = markerOf(end + indent.length)
      if (marker === '' || !this.history.isOwn(end) || (this.history.collision(end) ?? end) > at) continue
      const insert = indent + marker
      this.delete(end, end + insert.length)
      if (at === first) this.splices.push({ from: at, to: at, insert })
    }
  }

  /**
   * True if a marker has just arrived, and only deleted text separates it from the local user's. The two were not
   * inserted at the same position, so they do not collide.
   */
  private meetsAcrossDeletion(marker: Part): boolean {
    // Online, such a marker may come from an undo whose own repair is still on its way.
    return (
      this.isReconnect &&
      this.changes.some(({ from, to }) => from === marker.from && to === marker.to) &&
      this.history.isOwn(marker.to) &&
      this.history.followsDeleted(marker.to)
    )
  }

  /** Repairs a restored number on an item that another user has nested. Such a list must start at 1. */
  private firstNumber(line: Line): void {
    const [outer, inner] = [prefixOf(this.doc.line(line.number - 1).text), prefixOf(line.text)]
    const [from, digits] = [line.from + inner.lead.length, inner.marker.slice(0, -2)]
    if (outer.marker === '' || inner.lead.length < outer.lead.length + outer.marker.length || ['', '1'].includes(digits)) return
    if (this.splices.some(splice => splice.from <= from && from < splice.to)) return
    if (this.history.author(from - 1) !== this.history.author(from))
      this.splices.push({ from, to: from + digits.length, insert: '1' })
  }

  /** Adds a blank line after a line that another user has turned into a paragraph above a numbered item. */
  private swallowedItem(line: Line): void {
    const { from, to, text, number } = line
    const digits = prefixOf(this.doc.line(number + 1).text).marker.slice(0, -2)
    if (['', '1'].includes(digits) || text.trim() === '' || markerAt(text.trimStart(), 0) !== '') return
    const followsNewBlock = this.collides(from, false) && this.history.isOwn(from)
    if (followsNewBlock || (this.hasLeftList(line) && this.history.isOwn(to))) this.splices.push({ from: to, to, insert: '\n' })
  }

  /** True if another user has removed a line's list marker, and no item above absorbs the line. */
  private hasLeftList(line: Line): boolean {
    const removesMarker = ({ from, to, deleted }: Change): boolean =>
      from === line.from && to === from && prefixOf(deleted).marker !== ''
    const followsItem = line.number > 1 && prefixOf(this.doc.line(line.number - 1).text).marker !== ''
    return this.undone === null && this.changes.some(removesMarker) && !followsItem
  }

  /**
   * Moves the local user's new last rows back to their table, if another user has inserted a block between them.
   * That block ends with `line`.
   */
  private strandedRows(line: Line): void {
    if (!isRow(this.doc.line(line.number + 1).text) || isRow(line.text) || !this.collides(line.to, false)) return
    const tableEnd = this.history.collision(line.to)!
    const lastRow = this.doc.lineAt(tableEnd)
    if (!isRow(lastRow.text) || lastRow.to !== tableEnd) return

    let end = line.to
    for (let count = 0; count < CHANGES_MAX && end < this.doc.length; count++) {
      const row = this.doc.lineAt(end + 1)
      if (!isRow(row.text) || !this.history.isOwn(end)) break
      end = row.to
    }
    this.relocate({ from: line.to, to: end }, tableEnd)
  }

  /** Repairs `- [xx]`. */
  private checkbox({ from, text }: Line): void {
    const { marker, length } = prefixOf(text)
    const [start, count] = [from + length + 1, /^\[([ xX]+)\] /.exec(text.slice(length))?.[1]?.length ?? 0]
    for (let at = start + 1; marker !== '' && count <= DELIMITERS_MAX && at < start + count; at++)
      if (this.collides(at, true)) this.delete(start + 1, start + count)
  }

  /** Removes a check mark left behind when its checkbox was deleted. */
  private strandedCheckmarks(): void {
    this.changes.forEach(({ to, deleted }, index) => {
      const [right, line] = [this.changes[index + 1], deleted.slice(deleted.lastIndexOf('\n') + 1)]
      const { marker, length } = prefixOf(line)
      if (
        marker !== '' &&
        line.slice(length) === '[' &&
        right?.from === to + 1 &&
        (this.has(to, 'x') || this.has(to, ' ')) &&
        right.deleted.startsWith('] ')
      )
        this.delete(to, to + 1)
    })
  }

  /**
   * Repairs doubled colons in a delimiter row. The two colons that center a column are kept together, so that another
   * user's undo cannot remove one of them.
   */
  private alignments({ from, text }: Line): void {
    for (const { index } of [...text.matchAll(/(?<=:):/g)].slice(0, DELIMITERS_MAX)) {
      const at = from + index
      if (!this.collides(at, true)) continue
      const before = text.slice(0, index)
      const cell = from + before.search(/(?<![:-])[:-]+$/)
      if (this.has(cell, ':') && this.history.insertedNext(cell) === at) this.delete(from + before.search(/(?<!:):+$/), at)
      else this.delete(at, at + 1)
    }
  }

  /**
   * Finds the delimiter pairs that start on a line, if a delimiter or line break was inserted into that line.
   */
  private pairs(line: Line): Pair[] {
    const pairs: Pair[] = []
    const insertedText = ({ from, to }: Change): string =>
      this.doc.sliceString(Math.max(from, line.from - 1), Math.min(to, line.to + 1))
    if (!this.changes.some(change => /[*~`[\]\n]/.test(insertedText(change)))) return pairs
    for (const { index } of [...line.text.matchAll(/[*~`[]/g)].slice(0, DELIMITERS_MAX)) {
      const from = line.from + index
      if (pairs.some(({ opener, closer }) => [opener, closer].some(part => part.from <= from && from < part.to))) continue
      // A `**` that a repair has moved has no partner, but its second half does not open italics.
      if (index > 0 && this.hasWhole(from - 1, '**')) continue
      for (const [mark, closer] of PAIRS.filter(([mark]) => this.hasWhole(from, mark))) {
        const to = from + mark.length
        const next = this.history.insertedNext(to - 1) ?? to
        if (next <= to || !this.hasWhole(next, closer)) continue
        const length = mark === LINK ? this.doc.sliceString(next, this.doc.lineAt(next).to).indexOf(')') + 1 : closer.length
        if (length > 0) pairs.push({ mark, opener: { from, to }, closer: { from: next, to: next + length } })
      }
    }
    return pairs
  }

  /** Repairs formatted spans that are duplicated, overlap, or were split by a line break. */
  private formats(pairs: Pair[]): void {
    // Inner pairs go first, so that delimiters that move to the same position stay nested.
    for (const pair of pairs.filter(({ mark }) => mark !== FENCE).reverse()) this.splitFormat(pair, pairs)
    pairs.forEach((first, index) => {
      for (const second of pairs.slice(index + 1).filter(({ opener }) => opener.from < first.closer.from)) {
        // A removed duplicate cannot overlap another format, but it may have further duplicates.
        if (first.mark === second.mark || !this.isRemoved(first)) this.overlap(first, second)
      }
    })
    // Extending or shortening a formatted span inserts a single delimiter.
    for (const at of this.edges) {
      const mark = ['**', '~~', '*', '`'].find(mark => this.has(at - mark.length, mark + mark))
      const isPaired = ({ opener, closer }: Pair): boolean => [opener, closer].some(({ from, to }) => from <= at && at <= to)
      if (mark === undefined || this.doc.lineAt(at).text.split(mark).length % 2 === 1) continue
      if (!pairs.some(isPaired) && this.collides(at, mark.length > 1)) this.delete(at, at + mark.length)
    }
  }

  /** Moves a closing delimiter back to its line, if another user has inserted a line break before it. */
  private splitFormat({ opener, closer }: Pair, pairs: Pair[]): void {
    const isSplit = (start: number): boolean => this.doc.lineAt(start).to < closer.from
    if (!isSplit(opener.to)) return
    // If a user has nested several formats, only the innermost delimiter touches the other user's text.
    let innermost = closer
    while (this.history.author(innermost.from - 1) === this.history.author(innermost.from)) {
      const inner = pairs.find(pair => pair.closer.to === innermost.from)
      if (inner === undefined) break
      innermost = inner.closer
    }
    // If the user went on typing at the end of the format, that text moves with the innermost delimiter.
    const next = this.history.insertedNext(innermost.to - 1) ?? innermost.from
    const hasTyped = opener.to <= next && next < innermost.from && this.isTypedInOrder(next, innermost.from)
    const seam = hasTyped ? next : innermost.from
    const start = this.history.collision(seam)
    if (start === undefined || !isSplit(start)) return
    this.relocate({ from: innermost === closer ? seam : closer.from, to: closer.to }, start)
  }

  /** Nests two overlapping delimiter pairs correctly, or removes one pair if they are incompatible. */
  private overlap(first: Pair, second: Pair): void {
    const meet = (left: Part, right: Part): number | undefined => (left.to === right.from ? left.to : undefined)
    const [openers, closers] = [meet(first.opener, second.opener), meet(first.closer, second.closer)]
    const [seam, isSame] = [openers ?? closers ?? meet(second.closer, first.closer), first.mark === second.mark]
    if (isSame && seam && this.collides(seam, true)) {
      this.remove(openers && first.closer.to < second.closer.from ? first : second)
      return
    }
    // Inside a longer code span, the delimiters of another format would show.
    const [code, inner] = first.closer.from > second.closer.from ? [first, second] : [second, first]
    if (
      code.mark === '`' &&
      inner.mark !== FENCE &&
      inner.closer.to < code.closer.from &&
      openers &&
      this.collides(openers, false)
    ) {
      this.remove(inner)
      return
    }
    const canCross = first.mark + second.mark === '***' ? seam : isSame && /^[*~]/.test(first.mark)
    if (first.closer.from > second.closer.from || canCross) return
    if (this.history.author(first.opener.from) === this.history.author(second.opener.from)) return
    const between = this.doc.sliceString(first.opener.to, second.opener.from)
    // When a link is moved out, any formatting that its author wrapped around it moves too.
    const isWrappedLink =
      second.mark === LINK &&
      /^[*~]*$/.test(between) &&
      this.history.author(first.opener.to) === this.history.author(second.opener.from)
    // Inline code cannot contain formatting, and a link's author may still be typing the URL.
    if (closers && first.mark !== '`' && second.mark !== LINK) this.relocate(second.closer, first.closer.from)
    else if (isWrappedLink || markerAt(between, 0) === between) this.relocate(second.opener, first.opener.from)
    else if (closers && this.hasTypedBeforeLink(first, second))
      this.relocate({ from: first.opener.to, to: second.opener.to }, first.opener.from)
    else if (closers && this.collides(closers, false)) this.remove(second.mark === LINK ? first : second)
    else if ([first.mark, second.mark].includes(FENCE)) return
    // Code and links cannot be split, so they take precedence over the other format.
    else if (/^[*~]/.test(first.mark) && !/^[*~]/.test(second.mark))
      this.relocate(first.closer, second.opener.from - Number(between.endsWith(' ')))
    else if (first.mark === '`' || !/^[*~]/.test(second.mark)) {
      const after = first.closer.to + Number(this.has(first.closer.to, ' '))
      if (after < second.closer.from) this.relocate(second.opener, after)
    } else if (this.history.isOwn(second.opener.from)) {
      const { from, to } = first.closer
      if (!this.changes.some(change => change.from <= from && from < change.to)) return
      // Close the local user's span inside the other span, and reopen it afterward.
      for (const at of [from, to + Number(this.has(to, ' '))]) this.splices.push({ from: at, to: at, insert: second.mark })
    }
  }

  /** True if only text that a link's author has typed separates the starts of a format and the link. */
  private hasTypedBeforeLink(format: Pair, link: Pair): boolean {
    return (
      link.mark === LINK &&
      format.mark !== FENCE &&
      this.history.author(format.opener.to) === this.history.author(link.opener.from) &&
      this.history.collision(format.opener.to) !== undefined &&
      this.isTypedInOrder(format.opener.to, link.opener.from)
    )
  }

  /** Removes a delimiter pair, unless it belongs to a link that already has a URL. */
  private remove({ mark, opener, closer }: Pair): void {
    if (mark !== LINK || this.has(closer.from, NEW_LINK_END)) this.splices.push(opener, closer)
  }

  private isRemoved({ opener, closer }: Pair): boolean {
    return [opener, closer].every(part => this.splices.some(({ from, to }) => from === part.from && to === part.to))
  }

  /** Moves markup if the local user inserted it. Otherwise, the client that inserted it is responsible for moving it. */
  private relocate({ from, to }: Part, at: number): void {
    if (this.history.isOwn(from)) this.splices.push({ from: at, to: at, insert: this.doc.sliceString(from, to) }, { from, to })
  }

  /**
   * True if this change caused two insertions to collide at `at`. Collisions cannot be detected directly
   * after an undo, so in that case the resulting markup must also be invalid.
   */
  private collides(at: number, isMeaningless: boolean): boolean {
    const { changes, history } = this
    if (this.undone === null) return changes.some(({ from, to }) => from <= at && at <= to) && history.collision(at) !== undefined
    const isEdge = changes.some(({ from, to }) => from < to && (at === from || at === to))
    return isMeaningless && isEdge && history.author(at - 1) !== history.author(at)
  }

  private has(at: number, markup: string): boolean {
    return this.doc.sliceString(at, at + markup.length) === markup
  }

  /** True if `markup` is at this position and was inserted as a unit. */
  private hasWhole(at: number, markup: string): boolean {
    return this.has(at, markup) && this.isTypedInOrder(at, at + markup.length)
  }

  /** True if one user inserted these characters one after another, with no other insertion between. */
  private isTypedInOrder(from: number, to: number): boolean {
    if (to - from > TYPED_CHARS_MAX) return false
    for (let at = from + 1; at < to; at++) if (this.history.insertedNext(at - 1) !== at) return false
    return true
  }

  private delete(from: number, to: number): void {
    this.splices.push({ from, to })
  }
}
