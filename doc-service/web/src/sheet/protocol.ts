// Generated from the Rust types by `doc-service/src/replica/view/typescript_test.rs`. Do not edit.

export type ActionProgress = { done: number, saved: number, write: boolean, undo: boolean, redo: boolean, online: boolean, calculation: CalcStatus, };

export type ActiveCellContent = { sheet: string, cell: [string, string], at: [number, number], text: string, note?: string, choices?: ValidationView, };

export type Align = "left" | "center" | "right";

export type ArrowDirection = "up" | "down" | "left" | "right";

export type AuthoredValue = { value: string, author: string, };

export type Axis = "rows" | "cols";

export type AxisSizes = { count: number, usual: number, runs: Array<[number, number, number]>, };

export type Border = { k: BorderLine, c?: string, };

export type BorderLine = "thin" | "medium" | "thick" | "dashed" | "dotted" | "double";

export type BorderSides = "all" | "outer" | "inner" | "top" | "right" | "bottom" | "left";

export type Borders = { t?: Border, r?: Border, b?: Border, l?: Border, };

export type CalcStatus = "done" | "running" | "formats_skipped";

export type CellNote = { at: [number, number], text: string, };

export type CellRef = [Index, Index] | string;

export type CellValue = null | boolean | number | string;

export type CellView = { at: [number, number], text?: string, typed?: string, long?: boolean, align?: Align, number?: boolean, decimal?: string, error?: boolean, bold?: boolean, italic?: boolean, underline?: boolean, strike?: boolean, color?: string, fill?: string, vertical?: VerticalAlign, wrap?: boolean, shrink?: boolean, borders?: Borders, scale?: number, font?: string, indent?: number, link?: string, bar?: DataBar, };

export type ChartAxis = { title?: string | null, logarithmic?: boolean | null, reversed?: boolean | null, bounds?: [number | null, number | null] | null, format?: string | null, };

export type ChartDescriptor = { id: string, kind: ChartKind, title: string, caption: string, layout: DataLayout, at: [number, number], offset: [number, number], stacking: Stacking, size: [number, number], range?: [[number, number], [number, number]], series: number, options: ChartOptions, swatches: Array<Swatch>, svg?: string, problem?: string, };

export type ChartKind = "line" | "column" | "bar" | "pie" | "scatter" | "area" | "picture" | "text";

export type ChartOptions = { category_axis: ChartAxis, value_axis: ChartAxis, secondary_axis: ChartAxis, data_labels: boolean | null, blanks_as_zero?: boolean | null, colors: { [key in string]: string }, };

export type Choice = "general" | "number" | "currency" | "accounting" | "percent" | "date" | "time" | "date_time" | "duration" | "text";

export type ClipboardFormats = { n: number, text: string, html: string, pages?: Array<string>, };

export type CollaboratorView = { name: string, color: string, range?: [[number, number], [number, number]], };

export type Columns = { col: number, names: Array<string>, header: boolean, };

export type Command = { sheet?: string, } & ({ "do": "type", at: CellRef, text: string, }
  | { "do": "set_values", range: RangeRef, values: Array<Array<CellValue>>, raw: boolean, }
  | { "do": "append_rows", values: Array<Array<CellValue>>, raw: boolean, table: string | null, }
  | { "do": "add_records", table: string, records: Array<RecordInput>, key: Array<string>, raw: boolean, }
  | { "do": "update_records", table: string, records: Array<RecordInput>, key: Array<string>, raw: boolean, }
  | { "do": "upsert_records", table: string, records: Array<RecordInput>, key: Array<string>, raw: boolean, }
  | { "do": "delete_records", table: string, ids: Array<string>, }
  | { "do": "clear", range: RangeRef, }
  | { "do": "bold", range: RangeRef, }
  | { "do": "italic", range: RangeRef, }
  | { "do": "underline", range: RangeRef, }
  | { "do": "strike", range: RangeRef, }
  | { "do": "format", range: RangeRef, change: StyleChange, }
  | { "do": "merge", range: RangeRef, }
  | { "do": "unmerge", range: RangeRef, }
  | { "do": "add_rule", range: RangeRef, test: Test, values: Array<string>, style: Style, }
  | { "do": "remove_rule", rule: string, }
  | { "do": "fill", range: RangeRef, axis: Axis, }
  | { "do": "insert", range: RangeRef, axis: Axis, }
  | { "do": "delete", range: RangeRef, axis: Axis, }
  | { "do": "hide", range: RangeRef, axis: Axis, }
  | { "do": "show", range: RangeRef, axis: Axis, }
  | { "do": "resize", range: RangeRef, axis: Axis, pixels: number, }
  | { "do": "note", at: CellRef, text: string, }
  | { "do": "delete_notes", range: RangeRef, }
  | { "do": "choices", range: RangeRef, source: string, strict: boolean, }
  | { "do": "name_cells", range: RangeRef, name: string, }
  | { "do": "define_name", name: string, formula: string, }
  | { "do": "replace", with: string, at?: CellRef, text: string, match_case: boolean, whole_cell: boolean, formulas: boolean, all_sheets: boolean, }
  | { "do": "add_sheet" }
  | { "do": "duplicate_sheet" }
  | { "do": "move_sheet", to: number, }
  | { "do": "rename_sheet", name: string, }
  | { "do": "delete_sheet" }
  | { "do": "change_sheet", change: SheetChange, }
  | { "do": "make_table", range: RangeRef, }
  | { "do": "freeze_panes", at: CellRef, }
  | { "do": "print" }
  | { "do": "insert_chart", range: RangeRef, more?: Array<RangeRef>, }
  | { "do": "change_chart", chart: string, kind?: ChartKind, title?: string, range?: RangeRef, layout?: DataLayout, at?: CellRef, size?: [number, number], stacking?: Stacking, options?: ChartOptions, }
  | { "do": "delete_chart", chart: string, }
  | { "do": "resolve_conflicts", conflicts: Array<string>, keep: ConflictSide, }
  | { "do": "undo" }
  | { "do": "redo" }
  | { "do": "copy", range: RangeRef, cut: boolean, }
  | { "do": "paste", range: RangeRef, text: string, html?: string, mode?: PasteMode, }
  | { "do": "paint_format", range: RangeRef, from: RangeRef, from_sheet?: string, }
  | { "do": "table" } & TableOperation);

export type Condition = { "values": Array<string> }
  | { "except": Array<string> }
  | { "contains": string }
  | { "greater": number }
  | { "less": number }
  | { "between": [number, number] } | "empty" | "filled";

export type Conflict = { id: string, sheet: string, cell: string | null, deleted: DeletedPart | null, moved: Axis | null, lost: AuthoredValue, current: AuthoredValue, };

export type ConflictSide = "current" | "lost";

export type Conflicts = { conflicts: Array<Conflict>, total: number, };

export type DataBar = { from: number, to: number, color: string, };

export type DataLayout = { header_row: boolean, header_col: boolean, series_in_rows: boolean, };

export type DeletedPart = "row" | "column" | "sheet";

export type FilterChoices = { col: number, values: Array<[string, string, boolean]>, more: boolean, condition: Condition | null, own: boolean, };

export type FilterView = { row: number, cols: [number, number], set: Array<number>, shown: number, all: number, own: boolean, };

export type Index = string | number;

export type NamedRangeView = { name: string, formula: string, };

export type NoticeView = { n: number, code: string, words: string, };

export type NumberFormatOption = { choice: Choice, code?: string, example: string, };

export type OutlineChange = "group" | "ungroup" | "collapse" | "expand";

export type PageSetup = { landscape: boolean, paper: number, fit: [number, number] | null, scale: number | null, margins: [number, number, number, number] | null, };

export type PasteMode = "all" | "values" | "formats" | "transposed";

export type RangeRef = [CellRef, CellRef] | string;

export type RebasedDraft = { sent: string, sent_in: number | null, text: string, marks: Array<number>, layout_id: number, };

export type RecordInput = { id: string | null, fields: { [key in string]: CellValue }, };

export type RuleView = { id: string, range: [number, number, number, number], test: Test, values: Array<string>, fill?: string, };

export type SheetChange = { "hidden": boolean }
  | { "tab_color": string | null }
  | { "hides_grid": boolean }
  | { "iterates": boolean }
  | { "page": PageSetup };

export type SheetProperties = { hidden: boolean, tab_color: string | null, hides_grid: boolean, iterates: boolean, page: PageSetup, };

export type Sizes = { rows: AxisSizes, cols: AxisSizes, };

export type SortBy = { col: Index, down: boolean, };

export type Stacking = "none" | "stacked" | "percent";

export type StoredFilter = { header: string, cols: [string, string], conditions: Array<[string, Condition]>, };

export type Style = { b?: boolean, i?: boolean, u?: boolean, s?: boolean, c?: string, g?: string, a?: Align, n?: string, v?: VerticalAlign, w?: boolean, k?: boolean, l?: Borders, z?: number, f?: string, d?: number, h?: string, };

export type StyleChange = { "color": string | null }
  | { "fill": string | null }
  | { "align": Align | null }
  | { "vertical": VerticalAlign | null }
  | { "wrap": boolean }
  | { "shrink": boolean }
  | { "number": string | null }
  | { "borders": [BorderSides, Border | null] }
  | { "size": number | null }
  | { "font": string | null }
  | { "indent": boolean }
  | { "link": string | null } | "clear";

export type Summary = { sum: string, average: string, count: number, };

export type Swatch = { key: string, name: string, color: string, };

export type Tab = { properties?: SheetProperties, id: string, name: string, };

export type TableOperation = { "what": "sort", range: RangeRef, by: Array<SortBy>, header?: boolean, }
  | { "what": "remove_duplicates", range: RangeRef, by: Array<Index>, header?: boolean, }
  | { "what": "filter", range: RangeRef, }
  | { "what": "condition", col: Index, condition: TypedCondition | null, everybody: boolean, }
  | { "what": "again" }
  | { "what": "show_all" }
  | { "what": "restore" } & StoredFilter
  | { "what": "continue", from: RangeRef, into?: RangeRef, copies: boolean, }
  | { "what": "insert_after", range: RangeRef, axis: Axis, }
  | { "what": "move", range: RangeRef, axis: Axis, to?: Index, back?: boolean, }
  | { "what": "freeze", axis: Axis, count: number, }
  | { "what": "outline", range: RangeRef, axis: Axis, change: OutlineChange, }
  | { "what": "fit", widths: Array<[Index, number]>, };

export type TableQuery = { "what": "columns", sheet: string, range: RangeRef, }
  | { "what": "choices", sheet: string, col: Index, }
  | { "what": "longest", sheet: string, col: Index, last?: Index, };

export type Test = "greater" | "atleast" | "less" | "atmost" | "between" | "equal" | "other" | "contains" | "empty" | "duplicate" | "formula" | "scale" | "bar";

export type ToolbarState = { bold: boolean, italic: boolean, underline: boolean, strike: boolean, color: string | null, fill: string | null, align: Align | null, vertical: VerticalAlign | null, wrap: boolean, shrink: boolean, merged: boolean, format: string | null, choice: Choice | null, fewer: string | null, more: string | null, size: number | null, font: string | null, link: string | null, };

export type TypedCondition = { "values": Array<string> }
  | { "except": Array<string> }
  | { "contains": string }
  | { "greater": string }
  | { "less": string }
  | { "between": [string, string] } | "empty" | "filled";

export type ValidationView = { words: Array<[string, string]>, strict: boolean, source: string, };

export type VerticalAlign = "top" | "middle" | "bottom";

export type ViewRequest = { "do": "person", name: string, color: string | null, device: string | null, locale: string | null, year: number | null, dark: boolean, }
  | { "do": "look", sheet: string, rows: [number, number], cols: [number, number], }
  | { "do": "select", sheet: string, range: RangeRef, }
  | { "do": "jump", way: ArrowDirection, extend: boolean, }
  | { "do": "find", back: boolean, here: boolean, text: string, match_case: boolean, whole_cell: boolean, formulas: boolean, all_sheets: boolean, }
  | { "do": "go", name: string, }
  | { "do": "draft", sheet: string, text: string, marks: [number, number, number], }
  | { "do": "table" } & TableQuery
  | { "do": "sync", mark: number, };

export type ViewUpdate = { sheets?: Array<Tab>, view?: ViewportData, sizes?: Sizes, used?: [number, number], cells?: Array<CellView>, cell_notes?: Array<CellNote>, charts?: Array<ChartDescriptor>, content?: ActiveCellContent, tools?: ToolbarState, formats?: Array<NumberFormatOption>, rules?: Array<RuleView>, summary?: Summary, select?: [[number, number], [number, number]], found?: [number, number, number], replaced?: [number, number], names?: Array<NamedRangeView>, people?: Array<CollaboratorView>, color?: string, notes?: Array<NoticeView>, copied?: ClipboardFormats, synced?: number, layout_id?: number, conflicts?: Conflicts, seen?: string, draft?: RebasedDraft, frozen?: [Array<string>, Array<string>], groups?: [Array<[number, number, number, boolean]>, Array<[number, number, number, boolean]>], filter?: FilterView | null, own_filters?: Array<Command>, columns?: Columns, choices?: FilterChoices, longest?: Array<[number, Array<CellView>]>, };

export type ViewportData = { sheet: string, row: number, col: number, rows: Array<string>, cols: Array<string>, cells: Array<CellView>, merges?: Array<[number, number, number, number]>, };
