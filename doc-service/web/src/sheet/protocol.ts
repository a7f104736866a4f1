// Generated from the Rust types by `doc-service/src/replica/view/typescript_test.rs`. Do not edit.

export type ActionKind = "cut" | "sort" | "remove_records" | "move" | "insert" | "delete" | "merge" | "format" | "note" | "clear" | "formula" | "chart_or_rule" | "table" | "rename" | "undo" | "edit";

export type ActionProgress = { done: number, saved: number, write: boolean, undo: boolean, redo: boolean, online: boolean, calculation: CalcStatus, };

export type ActiveCellContent = { sheet: string, cell: [string, string], at: [number, number], text: string, note?: string, choices?: ValidationView, in_pivot_table?: boolean, };

export type Aggregate = "sum" | "count" | "count_numbers" | "count_unique" | "average" | "median" | "min" | "max" | "product" | "stdev" | "stdevp" | "var" | "varp";

export type Align = "left" | "center" | "right";

export type ArrowDirection = "up" | "down" | "left" | "right";

export type AuthoredValue = { value: string, author: string, };

export type Axis = "rows" | "cols";

export type AxisSizes = { count: number, usual: number, runs: Array<[number, number, number]>, };

export type Border = { k: BorderLine, c?: string, };

export type BorderLine = "thin" | "medium" | "thick" | "dashed" | "dotted" | "double";

export type BorderSides = "all" | "outer" | "inner" | "top" | "right" | "bottom" | "left";

export type BorderStyle = { sides: BorderSides, line: BorderLine | null, color?: string, };

export type Borders = { t?: Border, r?: Border, b?: Border, l?: Border, };

export type CalcStatus = "done" | "running" | "formats_skipped";

export type CellExplanation = { message: string, function: string, origin: string | null, };

export type CellNote = { at: [number, number], text: string, };

export type CellRef = [Index, Index] | string;

export type CellStyle = { clear?: boolean, bold?: boolean, italic?: boolean, underline?: boolean, strike?: boolean, color?: string | null, fill?: string | null, font?: string | null, font_size?: number | null, align?: Align | null, vertical?: VerticalAlign | null, indent?: number, wrap?: boolean, shrink?: boolean, number_format?: string | null, borders?: BorderStyle, link?: string | null, };

export type CellValue = null | boolean | number | string;

export type CellView = { at: [number, number], text?: string, typed?: string, long?: boolean, align?: Align, number?: boolean, decimal?: string, error?: boolean, explanation?: CellExplanation, bold?: boolean, italic?: boolean, underline?: boolean, strike?: boolean, color?: string, fill?: string, vertical?: VerticalAlign, wrap?: boolean, shrink?: boolean, borders?: Borders, scale?: number, font?: string, indent?: number, link?: string, bar?: DataBar, };

export type ChartAxis = { title?: string | null, logarithmic?: boolean | null, reversed?: boolean | null, bounds?: [number | null, number | null] | null, format?: string | null, };

export type ChartDescriptor = { id: string, kind: ChartKind, title: string, caption: string, layout: DataLayout, at: [number, number], offset: [number, number], stacking: Stacking, size: [number, number], range?: [[number, number], [number, number]], series: number, options: ChartOptions, swatches: Array<Swatch>, svg?: string, problem?: string, };

export type ChartKind = "line" | "column" | "bar" | "pie" | "scatter" | "area" | "picture" | "text";

export type ChartOptions = { category_axis: ChartAxis, value_axis: ChartAxis, secondary_axis: ChartAxis, data_labels: boolean | null, blanks_as_zero?: boolean | null, colors: { [key in string]: string }, };

export type Choice = "general" | "number" | "currency" | "accounting" | "percent" | "date" | "time" | "date_time" | "duration" | "text";

export type ClipboardFormats = { n: number, text: string, html: string, pages?: Array<string>, };

export type CollaboratorView = { name: string, color: string, range?: [[number, number], [number, number]], };

export type ColumnRef = string | { name: string, } | { index: Index, };

export type Columns = { col: number, names: Array<string>, header: boolean, };

export type Command = { sheet?: string, } & ({ "do": "type", cell: CellRef, text: string, }
  | { "do": "set_values", range: RangeRef, values: Array<Array<CellValue>>, raw: boolean, as?: Rendering, }
  | { "do": "append_rows", values: Array<Array<CellValue>>, raw: boolean, table: string | null, }
  | { "do": "add_records", table: string, records: Array<RecordInput>, key: Array<string>, raw: boolean, as?: Rendering, }
  | { "do": "update_records", table: string, records: Array<RecordInput>, key: Array<string>, raw: boolean, as?: Rendering, }
  | { "do": "upsert_records", table: string, records: Array<RecordInput>, key: Array<string>, raw: boolean, as?: Rendering, }
  | { "do": "delete_records", table: string, ids: Array<string>, }
  | { "do": "clear", range: RangeRef, }
  | { "do": "format", range: RangeRef, style: CellStyle, }
  | { "do": "merge", range: RangeRef, }
  | { "do": "unmerge", range: RangeRef, }
  | { "do": "add_rule", range: RangeRef, test: Test, operands: Array<string>, style: CellStyle, }
  | { "do": "remove_rule", rule: string, }
  | { "do": "autofill", from: RangeRef, range: RangeRef, repeat: boolean, }
  | { "do": "insert", range: RangeRef, axis: Axis, }
  | { "do": "delete", range: RangeRef, axis: Axis, }
  | { "do": "hide", range: RangeRef, axis: Axis, }
  | { "do": "show", range: RangeRef, axis: Axis, }
  | { "do": "resize", range: RangeRef, axis: Axis, pixels: number, }
  | { "do": "move", range: RangeRef, axis: Axis, before: RangeRef, }
  | { "do": "freeze", rows?: number, cols?: number, }
  | { "do": "group", range: RangeRef, axis: Axis, }
  | { "do": "ungroup", range: RangeRef, axis: Axis, }
  | { "do": "collapse", range: RangeRef, axis: Axis, }
  | { "do": "expand", range: RangeRef, axis: Axis, }
  | { "do": "note", cell: CellRef, text: string, }
  | { "do": "delete_notes", range: RangeRef, }
  | { "do": "choices", range: RangeRef, source: string, strict: boolean, }
  | { "do": "define_name", name: string, formula: string, }
  | { "do": "replace", with: string, cell?: CellRef, find: string, match_case: boolean, whole_cell: boolean, formulas: boolean, all_sheets: boolean, }
  | { "do": "add_sheet", name?: string, }
  | { "do": "duplicate_sheet", name?: string, }
  | { "do": "move_sheet", position: number, }
  | { "do": "rename_sheet", name: string, }
  | { "do": "delete_sheet" }
  | { "do": "change_sheet", change: SheetChange, }
  | { "do": "make_table", range: RangeRef, }
  | { "do": "sort", range: RangeRef, by: Array<SortBy>, header?: boolean, }
  | { "do": "remove_duplicates", range: RangeRef, columns: Array<ColumnRef>, header?: boolean, }
  | { "do": "set_filter", range: RangeRef, by: Array<FilterBy>, }
  | { "do": "remove_filter" }
  | { "do": "insert_chart", range: RangeRef, more?: Array<RangeRef>, kind?: ChartKind, title?: string, }
  | { "do": "change_chart", chart: string, kind?: ChartKind, title?: string, range?: RangeRef, layout?: DataLayout, cell?: CellRef, size?: [number, number], stacking?: Stacking, options?: ChartOptions, }
  | { "do": "delete_chart", chart: string, }
  | { "do": "insert_pivot_table", range: RangeRef, cell?: CellRef, rows?: Array<PivotGroup>, columns?: Array<PivotGroup>, values?: Array<PivotValue>, filters?: Array<PivotFilter>, totals?: PivotTotals, }
  | { "do": "change_pivot_table", cell: CellRef, source?: string, rows?: Array<PivotGroup>, columns?: Array<PivotGroup>, values?: Array<PivotValue>, filters?: Array<PivotFilter>, totals?: PivotTotals, }
  | { "do": "resolve_conflicts", conflicts: Array<string>, keep: ConflictSide, }
  | { "do": "paste", range: RangeRef, text: string, html?: string, mode?: PasteMode, }
  | { "do": "paint_format", range: RangeRef, from: RangeRef, from_sheet?: string, });

export type Condition = { "values": Array<string> }
  | { "except": Array<string> }
  | { "contains": string }
  | { "greater": number }
  | { "less": number }
  | { "between": [number, number] } | "empty" | "filled";

export type Conflict = { id: string, sheet: string, cell: string | null, deleted: DeletedPart | null, moved: Axis | null, actions: Array<ActionKind>, lost: AuthoredValue, current: AuthoredValue, can_keep_both: boolean, };

export type ConflictSide = "current" | "lost" | "both";

export type Conflicts = { conflicts: Array<Conflict>, total: number, };

export type DataBar = { from: number, to: number, color: string, };

export type DataLayout = { header_row: boolean, header_col: boolean, series_in_rows: boolean, };

export type DateGroup = "day" | "month" | "quarter" | "year" | "month_of_year" | "quarter_of_year";

export type DeletedPart = "row" | "column" | "sheet";

export type FilterBy = { column: ColumnRef, condition: TypedCondition, };

export type FilterChoices = { col: number, values: Array<[string, string, boolean]>, more: boolean, condition: Condition | null, own: boolean, };

export type FilterView = { row: number, cols: [number, number], set: Array<number>, shown: number, all: number, own: boolean, };

export type Gesture = { "do": "undo" }
  | { "do": "redo" }
  | { "do": "copy", range: RangeRef, cut: boolean, }
  | { "do": "print" }
  | { "do": "bold", range: RangeRef, }
  | { "do": "italic", range: RangeRef, }
  | { "do": "underline", range: RangeRef, }
  | { "do": "strike", range: RangeRef, }
  | { "do": "indent", range: RangeRef, increase: boolean, }
  | { "do": "freeze_panes", cell: CellRef, }
  | { "do": "fill", range: RangeRef, axis: Axis, }
  | { "do": "type_into", range: RangeRef, text: string, cell?: CellRef, }
  | { "do": "enter_cells", cells: Array<[CellRef, string]>, }
  | { "do": "auto_sum", range: RangeRef, }
  | { "do": "autofill_down", from: RangeRef, }
  | { "do": "insert_after", range: RangeRef, axis: Axis, }
  | { "do": "step", range: RangeRef, axis: Axis, back: boolean, }
  | { "do": "fit", widths: Array<[Index, number]>, }
  | { "do": "name_cells", range: RangeRef, name: string, }
  | { "do": "quick_sort", range: RangeRef, descending: boolean, }
  | { "do": "toggle_filter", range: RangeRef, }
  | { "do": "filter_column", col: Index, condition: TypedCondition | null, everybody: boolean, }
  | { "do": "reapply_filter" }
  | { "do": "show_all" }
  | { "do": "restore_filter" } & StoredFilter;

export type Index = string | number;

export type NamedRangeView = { name: string, formula: string, };

export type NoticeView = { n: number, code: string, message: string, };

export type NumberFormatOption = { choice: Choice, code?: string, example: string, };

export type PageSetup = { landscape: boolean, paper: number, fit: [number, number] | null, scale: number | null, margins: [number, number, number, number] | null, };

export type PasteMode = "all" | "values" | "formats" | "transposed";

export type PivotDescription = { cell: string, range: string, source: string, rows?: Array<PivotGroup>, columns?: Array<PivotGroup>, values?: Array<PivotValue>, filters?: Array<PivotFilter>, totals?: PivotTotals, };

export type PivotFilter = { column: ColumnRef, items: Array<string>, exclude: boolean, by?: DateGroup | null, };

export type PivotForm = { cell: CellRef, table: PivotDescription, columns: Array<SourceColumn>, items: Array<[Array<PivotItem>, boolean]>, };

export type PivotGroup = { column: ColumnRef, by?: DateGroup | null, descending: boolean, sort_by_value?: number | null, order: Array<string>, number_format?: string | null, };

export type PivotItem = { value: string, label: string, is_included: boolean, };

export type PivotTotals = { subtotals: boolean, row: boolean, column: boolean, };

export type PivotValue = { column: ColumnRef, function: Aggregate, formula?: string | null, show_as?: ShowAs | null, name?: string | null, number_format?: string | null, };

export type RangeRef = [CellRef, CellRef] | string;

export type RebasedDraft = { sent: string, sent_in: number | null, text: string, marks: Array<number>, layout_id: number, };

export type RecordInput = { id: string | null, row?: number, fields: { [key in string]: CellValue }, };

export type Rendering = "computed" | "shown" | "formulas" | "explained";

export type RuleView = { id: string, range: [number, number, number, number], test: Test, values: Array<string>, fill?: string, };

export type SavedFilter = { sheet: string, header: string, cols: [string, string], conditions: Array<[string, Condition]>, };

export type SheetChange = { "hidden": boolean }
  | { "tab_color": string | null }
  | { "hides_grid": boolean }
  | { "iterates": boolean }
  | { "page": PageSetup };

export type SheetPart = { view: ViewportData, next?: number, sizes?: Sizes, used: [number, number], layout_id: number, seen: string, is_calculated: boolean, frozen?: [Array<string>, Array<string>], groups?: [Array<[number, number, number, boolean]>, Array<[number, number, number, boolean]>], filter?: FilterView | null, own_filters?: Array<SavedFilter>, columns?: Columns, choices?: FilterChoices, pivot?: PivotForm | null, longest?: Array<[number, Array<CellView>]>, };

export type SheetProperties = { hidden: boolean, tab_color: string | null, hides_grid: boolean, iterates: boolean, page: PageSetup, };

export type ShowAs = "percent_of_total" | "percent_of_row" | "percent_of_column";

export type Sizes = { rows: AxisSizes, cols: AxisSizes, };

export type SortBy = { column: ColumnRef, descending: boolean, };

export type SourceColumn = { name: string, column: ColumnRef, function: Aggregate, has_dates: boolean, };

export type Stacking = "none" | "stacked" | "percent";

export type StoredFilter = { header: string, cols: [string, string], conditions: Array<[string, Condition]>, };

export type Summary = { sum: string, average: string, count: number, };

export type Swatch = { key: string, name: string, color: string, };

export type Tab = { properties?: SheetProperties, id: string, name: string, };

export type TableQuery = { "what": "columns", sheet: string, range: RangeRef, }
  | { "what": "choices", sheet: string, col: Index, }
  | { "what": "pivot", sheet: string, cell: CellRef, }
  | { "what": "longest", sheet: string, col: Index, last?: Index, };

export type Test = "greater" | "atleast" | "less" | "atmost" | "between" | "equal" | "other" | "contains" | "empty" | "duplicate" | "formula" | "scale" | "bar";

export type ToolbarState = { bold: boolean, italic: boolean, underline: boolean, strike: boolean, color: string | null, fill: string | null, align: Align | null, vertical: VerticalAlign | null, wrap: boolean, shrink: boolean, merged: boolean, format: string | null, choice: Choice | null, fewer: string | null, more: string | null, size: number | null, font: string | null, link: string | null, };

export type TypedCondition = { "only": Array<string> }
  | { "except": Array<string> }
  | { "contains": string }
  | { "greater": string }
  | { "less": string }
  | { "between": [string, string] } | "empty" | "filled";

export type ValidationView = { options: Array<[string, string]>, strict: boolean, source: string, };

export type VerticalAlign = "top" | "middle" | "bottom";

export type ViewRequest = { "do": "person", name: string, color: string | null, device: string | null, locale: string | null, year: number | null, dark: boolean, }
  | { "do": "look", sheet: string, rows: [number, number], cols: [number, number], }
  | { "do": "select", sheet: string, range: RangeRef, }
  | { "do": "jump", way: ArrowDirection, extend: boolean, from?: RangeRef, }
  | { "do": "find", back: boolean, here: boolean, find: string, match_case: boolean, whole_cell: boolean, formulas: boolean, all_sheets: boolean, }
  | { "do": "go", name: string, }
  | { "do": "draft", sheet: string, text: string, marks: [number, number, number], }
  | { "do": "download", sheet: string, row: number, }
  | { "do": "table" } & TableQuery
  | { "do": "sync", mark: number, };

export type ViewUpdate = { sheets?: Array<Tab>, view?: ViewportData, sizes?: Sizes, used?: [number, number], cells?: Array<CellView>, cell_notes?: Array<CellNote>, charts?: Array<ChartDescriptor>, content?: ActiveCellContent, tools?: ToolbarState, formats?: Array<NumberFormatOption>, rules?: Array<RuleView>, summary?: Summary, select?: [[number, number], [number, number]], found?: [number, number, number], replaced?: [number, number], names?: Array<NamedRangeView>, people?: Array<CollaboratorView>, color?: string, notes?: Array<NoticeView>, copied?: ClipboardFormats, synced?: number, layout_id?: number, conflicts?: Conflicts, seen?: string, download?: SheetPart, draft?: RebasedDraft, frozen?: [Array<string>, Array<string>], groups?: [Array<[number, number, number, boolean]>, Array<[number, number, number, boolean]>], filter?: FilterView | null, own_filters?: Array<SavedFilter>, columns?: Columns, choices?: FilterChoices, pivot?: PivotForm | null, longest?: Array<[number, Array<CellView>]>, };

export type ViewportData = { sheet: string, row: number, col: number, rows: Array<string>, cols: Array<string>, cells: Array<CellView>, merges?: Array<[number, number, number, number]>, };
