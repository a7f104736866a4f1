// GFM tables. Lezer's own extension omits empty cells, and disagrees with pulldown-cmark about where a table starts and ends.

import type { BlockContext, Element, LeafBlock, LeafBlockParser, Line, MarkdownConfig } from '@lezer/markdown'
import { cellsOf, contentOf } from '../commands/tables'

/** Returns the start and end of each cell's content. The row's first pipe is optional. */
function contentsOf(row: string): Array<[number, number]> {
  const piped = row.startsWith('|') ? row : `|${row}`
  const shift = piped.length - row.length
  return cellsOf(piped).map(cell => contentOf(piped, cell).map(at => at - shift) as [number, number])
}

function startsTable(header: string, delimiter: string): boolean {
  const cells = contentsOf(delimiter)
  return (
    delimiter.includes('|') &&
    cells.length > 0 &&
    cells.length === contentsOf(header).length &&
    cells.every(cell => /^:?-+:?$/.test(delimiter.slice(...cell).trim()))
  )
}

/** True if a line lacks the indentation or `>` of the surrounding blocks. Lezer's types omit `depth`. */
export const isLazy = (context: BlockContext, line: Line): boolean => (line as Line & { depth: number }).depth < context.depth

class TableParser implements LeafBlockParser {
  /** Undefined before the second line, and empty if that is not a delimiter row. */
  rows: Element[] | undefined

  nextLine(context: BlockContext, line: Line, leaf: LeafBlock): boolean {
    const [from, text] = [context.lineStart + line.pos, line.text.slice(line.pos)]
    const row = (name: string, from: number, text: string): Element => {
      const cells = contentsOf(text).map(([start, end]) =>
        context.elt('TableCell', from + start, from + end, context.parser.parseInline(text.slice(start, end), from + start)),
      )
      return context.elt(name, from, from + text.length, cells)
    }
    if (this.rows === undefined) {
      this.rows = []
      if (isLazy(context, line) || !startsTable(leaf.content, text)) return false
      this.rows.push(row('TableHeader', leaf.start, leaf.content), context.elt('TableDelimiter', from, from + text.length))
      // A table cannot become a heading or a task.
      leaf.parsers.splice(leaf.parsers.indexOf(this) + 1)
    } else if (this.rows.length > 0) {
      if (isLazy(context, line) || /^(\|\s*$|-{3,}\s*$|(\d{1,9}[.)]|[-*+])(\s|$))/.test(text)) return this.finish(context, leaf)
      this.rows.push(row('TableRow', from, text))
    }
    return false
  }

  finish(context: BlockContext, leaf: LeafBlock): boolean {
    if (!this.rows?.length) return false
    context.addLeafElement(leaf, context.elt('Table', leaf.start, leaf.start + leaf.content.length, this.rows))
    return true
  }
}

/** The `Table` node, with a `TableHeader`, a `TableDelimiter` and `TableRow`s of `TableCell`s. */
export const tableSyntax: MarkdownConfig = {
  defineNodes: [{ name: 'Table', block: true }, 'TableHeader', 'TableDelimiter', 'TableRow', 'TableCell'],
  parseBlock: [
    {
      name: 'Table',
      before: 'SetextHeading',
      leaf: (_, leaf) => (/(?<!\\)\|/.test(leaf.content) ? new TableParser() : null),
      endLeaf(context, line, leaf) {
        const isInTable = leaf.parsers.some(parser => parser instanceof TableParser && parser.rows?.length)
        if (isInTable || line.text[line.pos] !== '|' || isLazy(context, line)) return false
        const [next, lead] = [context.peekLine(), line.text.slice(0, line.basePos)]
        return next.startsWith(lead) && startsTable(line.text.slice(line.pos), next.slice(lead.length).trimStart())
      },
    },
  ],
}
