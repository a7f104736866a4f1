// A table before and after a change, as in `shared/markdown/src/repair/table_diff.rs`.

import type { ChangeDesc, Text } from '@codemirror/state'

/** How a change affected a character, cell or row. */
type DiffStatus = 'kept' | 'deleted' | 'inserted'

/** A character. `at` is its position after the change, or the position where it was deleted. */
export interface DiffChar {
  value: string
  fate: DiffStatus
  at: number
}

/** A non-empty run of characters. `from` and `to` are its range after the change. */
export class Segment {
  readonly fate: DiffStatus
  readonly from: number
  readonly to: number
  readonly before: string
  readonly after: string

  constructor(readonly chars: DiffChar[]) {
    const [first, last] = [chars[0]!, chars.at(-1)!]
    this.fate = first.fate
    this.from = first.at
    this.to = last.at + Number(last.fate !== 'deleted')
    this.before = this.text(({ fate }) => fate !== 'inserted')
    this.after = this.text(({ fate }) => fate !== 'deleted')
  }

  text(filter: (character: DiffChar, index: number) => boolean): string {
    return this.chars.reduce((text, character, index) => (filter(character, index) ? text + character.value : text), '')
  }

  /** True if `copy` has the text that was deleted here, with or without the stranded text. */
  matches(copy: Segment): boolean {
    return [this.text(({ fate }) => fate === 'deleted'), this.before].includes(copy.after)
  }

  /** True if the whole segment was deleted, rather than just a cell's pipe. */
  get isDeletedWhole(): boolean {
    const { length } = this.chars
    const last = this.chars[length - 1]!
    const isDeleted = this.fate === 'deleted' && this.after.length < length - 1 && this.before.length === length
    return isDeleted && (last.fate === 'deleted' || last.value !== ' ')
  }
}

/** A row with its leading line break. */
export class Row extends Segment {
  /** Each cell with its leading pipe. */
  readonly cells: Segment[]
  /** The closing pipe, and whatever follows it. */
  readonly tail: Segment
  readonly fates: string

  constructor(chars: DiffChar[], pipes: number[]) {
    super(chars)
    this.cells = pipes.map((start, index) => new Segment(chars.slice(start, pipes[index + 1])))
    this.tail = this.cells.pop()!
    this.fates = this.cells.map(({ fate }) => fate).join()
  }

  /** True if the row has `count` cells, none of which was inserted or deleted. */
  keepsCells(count: number): boolean {
    return this.cells.length === count && this.cells.every(({ fate }) => fate === 'kept')
  }

  /** Returns the position of the pipe before a cell, or of the closing pipe. */
  pipe(cell: number): number {
    return (this.cells[cell] ?? this.tail).from
  }
}

/** Returns the rows between two positions in the old text, plus any rows inserted in that range. */
export function diffRows(before: Text, doc: Text, changes: ChangeDesc, start: number, end: number): Row[] {
  const lines: DiffChar[][] = [[{ value: '\n', fate: 'kept', at: 0 }]]
  const add = (text: string, fate: DiffStatus, from: number): void =>
    text.split('').forEach((value, index) => {
      if (value === '\n') lines.push([])
      lines.at(-1)!.push({ value, fate, at: fate === 'deleted' ? from : from + index })
    })
  let [done, shift] = [start, 0]
  const addOld = (to: number, fate: DiffStatus, at = done + shift): void => {
    add(before.sliceString(done, Math.min(to, end)), fate, at)
    done = Math.max(done, to)
  }
  changes.iterChangedRanges((oldFrom, oldTo, from, to) => {
    addOld(oldFrom, 'kept')
    addOld(oldTo, 'deleted', from)
    if (start <= oldTo && oldTo <= end) add(doc.sliceString(from, to), 'inserted', from)
    shift = to - oldTo
  }, true)
  addOld(end, 'kept')
  return lines.flatMap(line => {
    const pipes = line.flatMap(({ value }, at) => (value === '|' && line[at - 1]!.value !== '\\' ? at : []))
    while (pipes.length > 0 && line[pipes.at(-1)!]!.fate !== line[0]!.fate) pipes.pop()
    return pipes.length > 0 ? new Row(line, pipes) : []
  })
}
