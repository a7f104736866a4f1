// Messages between this page and the service: see `doc-service/src/sheet/mod.rs`.

import type { Borders, NumberChoice, Restyle, RuleStyle, ShownRule, Test, ToolState, Vertical } from './formatting'
import type { Merge } from './merges'
import type { TableAction, TableNews, TableQuestion } from './table-messages'

/** A row or column: its id, or its position if the page does not know the id. */
export type Line = string | number

/** A cell: row and column. */
export type Cell = [Line, Line]

/** Two opposite corners, the active one first. */
export type Area = [Cell, Cell]

/** Positions of a cell: row and column, from 0. */
export type At = [row: number, col: number]

export type Axis = 'rows' | 'cols'

export type Way = 'up' | 'down' | 'left' | 'right'

/** A searched text, and how to search. */
export interface Query { text: string, match_case?: boolean, whole_cell?: boolean, formulas?: boolean, all_sheets?: boolean }

/** Changes of the document. They have a number, and are kept until they are saved. */
export type Action =
  | { do: 'type', sheet: string, at: Cell, text: string }
  | { do: 'clear', sheet: string, area: Area }
  | Restyle & { sheet: string, area: Area }
  | { do: 'add_rule', sheet: string, area: Area, test: Test, values: string[], style: RuleStyle }
  | { do: 'remove_rule', sheet: string, rule: string }
  | { do: 'fill' | 'insert' | 'delete' | 'hide' | 'show', sheet: string, area: Area, axis: Axis }
  | { do: 'resize', sheet: string, area: Area, axis: Axis, pixels: number }
  | { do: 'add_sheet' | 'undo' | 'redo' }
  | { do: 'rename_sheet', sheet: string, name: string }
  | { do: 'delete_sheet', sheet: string }
  | { do: 'insert_chart', sheet: string, area: Area }
  | { do: 'change_chart', sheet: string, chart: string } & ChartChange
  | { do: 'delete_chart', sheet: string, chart: string }
  | { do: 'paste', sheet: string, area: Area, text: string, html?: string }
  | { do: 'replace', sheet: string, with: string, at?: Cell } & Query
  | { do: 'name_cells', sheet: string, area: Area, name: string }
  | { do: 'define_name', sheet: string, name: string, formula: string }
  | { do: 'note', sheet: string, at: Cell, text: string }
  | { do: 'delete_notes', sheet: string, area: Area }
  | { do: 'choices', sheet: string, area: Area, source: string, strict: boolean }
  | TableAction

/** Messages that change nothing in the document. */
export type Question =
  | { do: 'person', name: string, color: string, locale: string, year: number, dark: boolean }
  | { do: 'look', sheet: string, rows: [number, number], cols: [number, number] }
  | { do: 'select', sheet: string, area: Area }
  | { do: 'find', back: boolean, here: boolean } & Query
  | { do: 'go', name: string }
  | { do: 'jump', way: Way, extend: boolean }
  | { do: 'copy', sheet: string, area: Area, cut: boolean, print: boolean }
  | { do: 'sync', mark: number }
  | TableQuestion | TableAction

/** A visible cell. Without a text it shows nothing. */
export interface ShownCell {
  at: At
  text?: string
  /** Its content as it is typed, if that is not `text`. With `long`, it is left out. */
  typed?: string
  long?: boolean
  align?: 'center' | 'right'
  number?: boolean
  error?: boolean
  bold?: boolean
  italic?: boolean
  underline?: boolean
  strike?: boolean
  color?: string
  fill?: string
  vertical?: Exclude<Vertical, 'bottom'>
  wrap?: boolean
  borders?: Borders
}

export interface Tab { id: string, name: string }

/** A note with the names of all who wrote it. */
export interface CellNote { at: At, text: string }

/** A list: each word as it is shown and as it is typed. */
export interface Choices { words: Array<[shown: string, typed: string]>, strict: boolean, source: string }

/** A name, and the formula for which it stands. */
export interface ShownName { name: string, formula: string }

/** The visible part of a sheet. */
export interface View {
  sheet: string
  row: number
  col: number
  rows: string[]
  cols: string[]
  cells: ShownCell[]
  merges?: Merge[]
}

export interface AxisSizes {
  count: number
  usual: number
  /** Position of the first line, number of lines, pixels. */
  runs: Array<[number, number, number]>
}

export interface ShownPerson { name: string, color: string, area?: [At, At] }

/** The numbers in the selection. Without numbers, `count` is 0. */
export interface Summary { sum: string, average: string, count: number }

export interface Note { n: number, code: string, words: string }

export type ChartKind = 'column' | 'bar' | 'line' | 'pie' | 'scatter'

/** Meaning of the cells of a chart. */
export interface DataLayout { header_row: boolean, header_col: boolean, series_in_rows: boolean }

/** Changes of a chart. Missing fields stay as they are. */
export interface ChartChange { kind?: ChartKind, title?: string, area?: Area, layout?: DataLayout, at?: Cell, size?: [number, number] }

/** A chart. Without `svg`, its picture has not changed. */
export interface ShownChart {
  id: string
  kind: ChartKind
  title: string
  /** The title in the picture. */
  caption: string
  layout: DataLayout
  at: At
  size: [number, number]
  area?: [At, At]
  series: number
  svg?: string
  problem?: string
}

/** The message of the service. It has only what has changed. */
export interface Frame extends TableNews {
  sheets?: Tab[]
  view?: View
  sizes?: { rows: AxisSizes, cols: AxisSizes }
  used?: [number, number]
  cells?: ShownCell[]
  /** Notes on visible cells. Without them, a new view has none. */
  cell_notes?: CellNote[]
  /** The active cell, the person's own part of its note, and the list from which its content is chosen. */
  content?: { sheet: string, cell: [string, string], at: At, text: string, note?: string, choices?: Choices }
  tools?: ToolState
  formats?: NumberChoice[]
  rules?: ShownRule[]
  charts?: ShownChart[]
  summary?: Summary
  select?: [At, At]
  /** Number of the found cell, from 1, number of all, and number of hidden ones. */
  found?: [number, number, number]
  /** Number of changed cells after `replace`, and of hidden ones that stay. */
  replaced?: [number, number]
  names?: ShownName[]
  people?: ShownPerson[]
  /** The colour in which the others see this person. */
  color?: string
  done?: number
  saved?: number
  write?: boolean
  undo?: boolean
  redo?: boolean
  online?: boolean
  notes?: Note[]
  synced?: number
  copied?: { n: number, text: string, html: string }
}
