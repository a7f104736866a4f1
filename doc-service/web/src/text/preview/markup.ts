// The live preview: which parts of the Markdown source are hidden or rendered. Markup is visible only at a
// caret. The desktop app has the same rules in `shared/markdown`, whose `cases.tsv` tests both.

import { syntaxTree } from '@codemirror/language'
import type { EditorState, Line } from '@codemirror/state'
import type { SyntaxNode } from '@lezer/common'
import { prefixOf } from '../commands/lists'
import { type Align, alignOf, cellsOf, contentOf, isInOneCell } from '../commands/tables'
import { embedOf } from '../embeds/embeds'
import {
  calloutClass,
  calloutType,
  elementOf,
  fencesOf,
  PROPERTY,
  quoteMarker,
  type Slice,
  sizedImage,
} from '../syntax/extensions'
import { wikiParts } from '../syntax/link-syntax'

/** Maximum length of a rendered table. All its rows are scanned on every keystroke. */
const GRID_CHARS_MAX = 32_000

/** How far above the viewport to look for the start of a callout. */
const CALLOUT_CHARS_MAX = 8_000

type Mark = 'hidden' | 'blank' | 'bullet' | 'number' | 'task' | 'done' | 'bar' | 'rule' | 'pageBreak' | 'lineBreak'
type Block = 'codeBlock' | 'table' | 'grid'
/** A `math` or `diagram` widget replaces its source text. Other widgets are rendered after their source text. */
type WidgetKind = 'embed' | 'contents' | 'math' | 'mathSource' | 'diagram'

/**
 * A source range and its style. A `hidden` span takes up no space, while a `blank` span is invisible but
 * keeps its width.
 */
export interface Span {
  from: number
  to: number
  kind: Mark | Block | WidgetKind | 'prefix' | 'code' | 'footnote' | 'comment' | 'styled' | 'panel'
  /** The CSS class of a `styled` or `panel` span. */
  style?: string
  /** An embed's URL and alt text. */
  embed?: [string, string]
  /** The number displayed for a list item, in place of the number in the source. */
  number?: number
}

/** Returns the spans in a range. `carets` are the selection endpoints, or `null` for the source view. */
export function spansOf(state: EditorState, from: number, to: number, carets: number[] | null, tree = syntaxTree(state)): Span[] {
  const { doc } = state
  const spans: Span[] = []
  const isShown = (owner: { from: number; to: number }): boolean =>
    carets === null || carets.some(at => owner.from <= at && at <= owner.to)
  const mark = (kind: Span['kind'], from: number, to: number, owner = { from, to }): void => {
    if (from < to && !isShown(owner) && to <= doc.lineAt(from).to) spans.push({ from, to, kind })
  }
  const style = (style: string, from: number, to: number) => void (from < to && spans.push({ from, to, kind: 'styled', style }))
  // The latest item number, keyed by list start.
  const numbers = new Map<number, number>()
  const numberOf = (item: SyntaxNode, list: SyntaxNode): number => {
    const previous = (): number => {
      const items = list.getChildren('ListItem')
      const first = items[0]!.getChild('ListMark')!
      return parseInt(doc.sliceString(first.from, first.to), 10) + items.findIndex(({ from }) => from === item.from) - 1
    }
    numbers.set(list.from, (numbers.get(list.from) ?? previous()) + 1)
    return numbers.get(list.from)!
  }
  const enter = (node: SyntaxNode): unknown => {
    const { from, to, name } = node
    const owner = node.parent ?? node
    switch (name) {
      case 'FrontMatter':
        for (let line = doc.line(2); line.to < to; line = doc.line(line.number + 1))
          style('tok-mark', line.from, line.from + (PROPERTY.exec(line.text)?.[0].length ?? 0))
        for (const at of [from, to - 3]) mark('blank', at, at + 3, node)
        return spans.push({ from, to, kind: 'panel', style: 'is-properties' })
      case 'Comment':
        return spans.push({ from, to, kind: 'comment' })
      case 'Styled':
        return style(`md-${elementOf(doc.sliceString(from, node.firstChild!.to))}`, node.firstChild!.to, node.lastChild!.from)
      case 'TagMark':
        return mark('hidden', from, to)
      case 'PageBreakMark':
        return mark('pageBreak', from, to, owner)
      case 'HTMLTag':
        return elementOf(doc.sliceString(from, to)) === 'br' ? mark('lineBreak', from, to) : undefined
      case 'FenceMark':
        if (doc.sliceString(from, from + 1) === '<') return mark('hidden', from, to)
        style('md-b', to, owner.to)
        return mark('hidden', from, to, owner)
      case 'Blockquote': {
        const marker = quoteMarker(node)
        if (marker === undefined) return
        const [line, text] = [{ from: marker.from, to: doc.lineAt(from).to }, doc.sliceString(marker.from, marker.to)]
        const [start, end] =
          marker.to < line.to ? [marker.to, line.to] : [line.from + 2, line.from + 2 + calloutType(text).length]
        mark('hidden', line.from, start, line)
        mark('hidden', end, line.to, line)
        style('md-b', start, end)
        return spans.push({ from, to, kind: 'panel', style: calloutClass(text) })
      }
      case 'StyleMark':
      case 'EmphasisMark':
      case 'StrikethroughMark':
        return mark('hidden', from, to, owner)
      case 'CodeMark':
        if (owner.name === 'InlineCode') return mark('hidden', from, to, owner)
        return mark('blank', from, doc.lineAt(from).to, owner)
      case 'Escape':
        return mark('hidden', from, from + 1, node)
      case 'HorizontalRule':
        return mark('rule', from, to)
      case 'HeaderMark': {
        if (owner.name.startsWith('Setext')) return mark('blank', from, to, owner)
        const line = doc.lineAt(from)
        const textStart = line.to - doc.sliceString(to, line.to).trimStart().length
        const isEmpty = textStart === line.to || (node.nextSibling?.name === 'HeaderMark' && node.nextSibling.from === textStart)
        if (from === owner.from) return mark('hidden', from, isEmpty ? from : textStart, line)
        const end = line.from + doc.sliceString(line.from, from).trimEnd().length
        return end > owner.firstChild!.to ? mark('hidden', end, to, line) : undefined
      }
      case 'WikiLink':
        mark('hidden', from, from + wikiParts(doc.sliceString(from, to)).at, node)
        return mark('hidden', to - 2, to, node)
      case 'Link':
      case 'Autolink': {
        const [open, close] = node.getChildren('LinkMark')
        // Bracketed text alone is not a link, and a link without text would vanish.
        if (open === undefined || close === undefined || open.to === close.from) return
        if (name === 'Link' && close.to === to) return
        mark('hidden', from, open.to, node)
        return mark('hidden', close.from, to, node)
      }
      case 'Image': {
        const embed = imageOf(node, (from, to) => doc.sliceString(from, to))
        // Hiding markup would misalign a table's pipes.
        if (embedOf(embed[0]) === null || owner.name === 'TableCell') return
        mark('hidden', from, to)
        spans.push({ from, to, kind: 'embed', embed })
        return false
      }
      case 'Paragraph':
        if (to - from !== CONTENTS.length || !isContents(node, doc.sliceString(from, to))) return
        mark('hidden', from, to)
        spans.push({ from, to, kind: 'contents' })
        return false
      case 'FootnoteLabel':
      case 'FootnoteReference': {
        const end = to - (name === 'FootnoteLabel' ? 2 : 1)
        mark('hidden', from, from + 2, node)
        mark('hidden', end, to, node)
        return spans.push({ from: from + 2, to: end, kind: 'footnote' })
      }
      case 'Math':
        return spans.push({ from, to, kind: isShown(node) ? 'mathSource' : 'math' })
      case 'QuoteMark': {
        const line = doc.lineAt(from)
        spans.push({ from: line.from, to: line.from + prefixOf(line.text).lead.length, kind: 'prefix' })
        return mark('bar', from, to)
      }
      case 'ListMark': {
        const line = doc.lineAt(from)
        const { marker, digits, task, length } = prefixOf(doc.sliceString(from, line.to))
        const number = owner.parent?.name === 'OrderedList' ? numberOf(owner, owner.parent) : 0
        if (marker === '') return
        if (number !== Number(digits) && !isShown(node)) spans.push({ from, to: to - 1, kind: 'number', number })
        spans.push({ from: line.from, to: from + length, kind: 'prefix' })
        if (task === '') return digits === '' ? mark('bullet', from, to) : undefined
        const both = { from, to: from + length - 1 }
        if (digits === '') mark('hidden', from, to + 1, both)
        return mark(task === '[ ] ' ? 'task' : 'done', to + 1, both.to, both)
      }
      case 'InlineCode':
        return spans.push({ from, to, kind: 'code' })
      case 'FencedCode': {
        const isDiagram =
          owner.name === 'Document' &&
          /^[`~]+ *mermaid\s*$/i.test(doc.lineAt(from).text) &&
          node.lastChild?.name === 'CodeMark' &&
          !isShown(node)
        spans.push({ from, to, kind: isDiagram ? 'diagram' : 'codeBlock' })
        return !isDiagram
      }
      case 'CodeBlock':
        return spans.push({ from, to, kind: 'codeBlock' })
      case 'Table': {
        const isGrid = to - from <= GRID_CHARS_MAX && isPlain(state, node) && (!isShown(node) || isInCell(state, node, carets))
        spans.push({ from, to, kind: isGrid ? 'grid' : 'table' })
        // In table source, hiding markup would misalign the pipes.
        return isGrid
      }
    }
  }
  tree.iterate({ from, to, enter: ({ node }) => enter(node) !== false })
  return spans
}

/** Returns the panels of the top-level `:::` and `<details>` callouts in a range. Their blocks have no common node. */
export function fencedPanels(state: EditorState, from: number, to: number): Span[] {
  const [panels, open]: [Span[], Span[]] = [[], []]
  const slice: Slice = (from, to) => state.sliceDoc(from, to)
  const start = Math.max(from - CALLOUT_CHARS_MAX, 0)
  if (!/:::|<details/.test(slice(start, to))) return []
  for (let block = syntaxTree(state).topNode.childAfter(start); block !== null && block.from <= to; block = block.nextSibling) {
    const [opening, closed] = fencesOf(block, slice)
    if (opening) open.push({ from: block.from, to, kind: 'panel', style: calloutClass(opening) })
    if (closed > 0) for (const panel of open.splice(-closed)) panels.push({ ...panel, to: block.to })
  }
  return [...panels, ...open]
}

const CONTENTS = '[toc]'

/** True for the table of contents placeholder. */
export const isContents = (paragraph: SyntaxNode, source: string): boolean =>
  paragraph.parent?.name === 'Document' && source.toLowerCase() === CONTENTS

/** Returns the URL and alt text of `![alt](url)`. */
export function imageOf(image: SyntaxNode, slice: (from: number, to: number) => string): [string, string] {
  const source = image.firstChild === null ? slice(image.from, image.to) : ''
  if (source.startsWith('![[')) return [wikiParts(source).url, source.slice(0, -2).replace(/^[^|]*/, '')]
  const sized = sizedImage(slice(image.from, image.to))
  if (sized !== undefined) return sized
  const [open, close] = image.getChildren('LinkMark')
  const url = image.getChildren('URL').find(url => close !== undefined && url.from > close.from)
  return [url ? slice(url.from, url.to).replace(/^<|>$/g, '') : '', open && close ? slice(open.to, close.from) : '']
}

/** True if each row begins with a pipe and has no content beyond the header's columns. */
function isPlain({ doc }: EditorState, table: SyntaxNode): boolean {
  const rows = doc.sliceString(doc.lineAt(table.from).from, table.to).split('\n')
  const columns = cellsOf(rows[0]!).length
  return rows.every(
    row => row.startsWith('|') && cellsOf(row).every((cell, at) => at < columns || row.slice(...cell).trim() === ''),
  )
}

/** True if the selection stays within one cell. The pipes show while they are being typed or selected. */
function isInCell({ doc }: EditorState, table: SyntaxNode, carets: number[] | null): boolean {
  if (carets === null) return false
  const [header, row] = [doc.lineAt(table.from), doc.lineAt(carets[0]!)]
  const isComplete = cellsOf(row.text).length >= cellsOf(header.text).length && row.text.endsWith('|')
  const isBeside = isComplete && [row.from, row.to].some(end => carets.every(at => at === end))
  return row.number !== header.number + 1 && (isBeside || isInOneCell(row, carets))
}

/** A rendered table cell. It starts at its pipe, and the last one extends to the end of the line. */
export interface Cell {
  from: number
  to: number
  content: [number, number]
  align: Align
}

/** Returns the cells of a row. `dashes` is the second line of its table. */
export function gridRow(row: Line, dashes: string, carets: number[]): Cell[] {
  const aligns = cellsOf(dashes).map(cell => alignOf(dashes.slice(...cell)))
  const cells = cellsOf(row.text).slice(0, aligns.length)
  return cells.map((cell, column) => {
    const [start, end] = contentOf(row.text, cell)
    // A space that was just typed must move the caret.
    const visibleEnd = Math.max(row.from + end, ...carets.filter(at => at <= row.from + cell[1]))
    const to = column === cells.length - 1 ? row.to : row.from + cell[1]
    return { from: row.from + cell[0] - 1, to, content: [row.from + start, visibleEnd], align: aligns[column]! }
  })
}
