//! Spreadsheet limits: documents, calculation, files and web client views.

/// Maximum number of sheets per document.
pub const SHEETS_MAX: usize = 256;

/// Maximum number of rows per sheet. The limit matches other spreadsheet apps and the formula engine.
pub const SHEET_ROWS_MAX: usize = 1 << 20;

/// Columns per sheet.
pub const SHEET_COLS_MAX: usize = 1 << 14;

/// Maximum number of rows or columns inserted, deleted or hidden in one edit. Each takes about 20 bytes in
/// the document.
pub const SHEET_LINES_AT_ONCE_MAX: usize = 1 << 18;

/// Maximum number of sort log entries that are replayed for a sheet. Editors write a checkpoint long before
/// this limit is reached.
pub const SORT_LOG_ENTRIES_MAX: usize = 256;

/// Maximum number of rows visited when replaying a sheet's sorts.
pub const SORT_LOG_WORK_MAX: usize = 1 << 24;

/// Maximum size of one stored sort, in bytes. It must fit in one message.
pub const SORT_ENTRY_BYTES_MAX: usize = super::MESSAGE_BYTES_MAX - 1024;

/// Maximum number of growth marks per range. Each user who extends the range concurrently adds a mark, and
/// the next extension replaces all of the marks.
pub const RANGE_MARKS_MAX: usize = 1_024;

/// Number of moves that a sheet logs per axis to detect ranges broken by a concurrent move.
pub const MOVE_LOG_ENTRIES_MAX: usize = 128;

/// Number of cuts, new names and new column formulas that a sheet logs, so that concurrent edits follow them.
pub const OPERATION_LOG_ENTRIES_MAX: usize = 64;

/// Total number of cells in the cuts that a sheet logs. A larger cut is not logged.
pub const LOGGED_CUT_CELLS_MAX: usize = 20_000;

/// Maximum number of frozen rows or columns. A larger frozen pane would fill the entire screen.
pub const FROZEN_LINES_MAX: usize = 50;

/// Maximum number of row groups or column groups per sheet. All groups are sent to web clients.
pub const SHEET_GROUPS_MAX: usize = 2_000;

/// Maximum nesting depth of groups. This is the most that file formats support.
pub const SHEET_GROUP_LEVELS_MAX: usize = 7;

/// Maximum filter condition size, in bytes of JSON.
pub const FILTER_BYTES_MAX: usize = 64 * 1024;

/// Maximum number of column values listed in a filter menu. Unlisted values can still be filtered by
/// condition.
pub const FILTER_CHOICES_MAX: usize = 1_000;

/// Maximum number of rows hidden by a web app user's personal filters. The service stores them per web
/// client.
pub const VIEWER_FILTERED_ROWS_MAX: usize = 100_000;

/// Maximum number of columns autofitted by one command.
pub const FITTED_COLS_MAX: usize = 50;

/// Maximum number of cells measured to autofit a column. The cells with the longest text are chosen.
pub const FITTED_CELLS_MAX: usize = 50;

/// Maximum number of layouts per spreadsheet that the service keeps for formulas being typed in the web app.
pub const SHEET_LAYOUTS_MAX: usize = 32;

/// Maximum number of sort keys per sort.
pub const SORT_KEYS_MAX: usize = 16;

/// Maximum number of non-empty cells per sheet. Loading a million numeric cells takes 36 ms.
pub const SHEET_CELLS_MAX: usize = 1 << 20;

/// Maximum total size of the commas and newlines in a document's CSV output across all sheets, in bytes. For
/// example, a sheet whose only value is in row 1,000,000 needs 3 MB.
pub const CSV_SEPARATOR_BYTES_MAX: usize = 8 * SHEET_CELLS_MAX;

/// Maximum number of conditional formatting rules per sheet. Additional rules are ignored.
pub const SHEET_RULES_MAX: usize = 200;

/// Maximum total number of cells that a sheet's rules scan for duplicates. Existing rules beyond the limit
/// are ignored, and new ones are rejected.
pub const SHEET_REPEATED_CELLS_MAX: usize = 4 * SHEET_CELLS_MAX;

/// Maximum conditional formatting rule size, in bytes of JSON.
pub const RULE_BYTES_MAX: usize = 2_048;

/// Maximum sheet size, in cells, at which formula results still inherit number formats.
pub const SHEET_TAKEN_FORMATS_MAX: usize = 20_000;

/// Maximum number of merged ranges per sheet. Additional ranges are displayed as separate cells.
pub const SHEET_MERGES_MAX: usize = 10_000;

/// Maximum number of cells in a merged range. Formatting a merged range applies the style to every cell in
/// it.
pub const MERGED_CELLS_MAX: usize = 100_000;

/// Maximum number of cells whose rows are autofitted to wrapped text.
pub const SHEET_FITTED_CELLS_MAX: usize = 10_000;

/// Maximum cell text length, in bytes. Other spreadsheets allow 32,767 characters.
pub const CELL_TEXT_BYTES_MAX: usize = 128 * 1024;

/// Maximum cell style size, in bytes of JSON.
pub const STYLE_BYTES_MAX: usize = 1_024;

/// Maximum sheet name length, in characters. Other spreadsheets allow 31.
pub const SHEET_NAME_CHARS_MAX: usize = 100;

/// Maximum number of user-defined names per document.
pub const SHEET_NAMES_MAX: usize = 10_000;

/// Maximum size of one user's contribution to a cell note, in bytes.
pub const NOTE_BYTES_MAX: usize = 4 * 1024;

/// Maximum number of note entries per document. A note has one entry for each author.
pub const NOTES_MAX: usize = 20_000;

/// Maximum drop-down list size, in bytes of JSON.
pub const VALIDATION_BYTES_MAX: usize = 16 * 1024;

/// Maximum number of drop-down lists per document.
pub const VALIDATIONS_MAX: usize = 500;

/// Maximum number of charts per sheet.
pub const SHEET_CHARTS_MAX: usize = 100;

/// Maximum chart title length, in characters.
pub const CHART_TITLE_CHARS_MAX: usize = 200;

/// Minimum chart width and height, in pixels. This leaves enough room for a legend and two axes.
pub const CHART_PIXELS_MIN: u32 = 160;

/// Maximum chart width and height, in pixels.
pub const CHART_PIXELS_MAX: u32 = 2_000;

/// Maximum number of cells plotted per chart. Reading them takes a few milliseconds.
pub const CHART_CELLS_MAX: usize = 100_000;

/// Maximum number of series per chart, or slices per pie. Each has its own color.
pub const CHART_SERIES_MAX: usize = 30;

/// Target size of the chart images in one message to a web client, in bytes. The last image may push the
/// total over the target. Any remaining images are sent in the next message.
pub const CHART_FRAME_BYTES_TARGET: usize = 1024 * 1024;

/// Maximum total size, in bytes, of the chart images that the service caches for reuse by other web clients
/// viewing the same document.
pub const CHART_KEPT_BYTES_MAX: usize = 4 * CHART_FRAME_BYTES_TARGET;

/// Maximum number of cached chart images. This is enough for every chart on a sheet in both the light and
/// dark themes.
pub const CHART_KEPT_MAX: usize = 2 * SHEET_CHARTS_MAX;

/// Maximum number of undo steps per user and document. The oldest are dropped.
pub const UNDO_STEPS_MAX: usize = 10_000;

/// Maximum total number of cells, styles and other entries in a user's undo steps. The last step is always
/// kept.
pub const UNDO_ENTRIES_MAX: usize = 2 * SHEET_CELLS_MAX;

/// Maximum number of web app users per spreadsheet.
pub const SHEET_VIEWERS_MAX: usize = 500;

/// Maximum spreadsheet message size from a web client, in bytes. Large enough for a 100,000-cell paste.
pub const SHEET_MESSAGE_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Maximum sustained messages per second, per web client and spreadsheet.
pub const SHEET_MESSAGES_PER_SECOND_MAX: u32 = 100;

/// Maximum message burst per web client and spreadsheet.
pub const SHEET_MESSAGES_BURST_MAX: u32 = 400;

/// Maximum number of web client messages queued per spreadsheet. At the limit, the service stops reading from
/// its web clients.
pub const SHEET_INBOX_MESSAGES_MAX: usize = 256;

/// Maximum number of rows or columns in a web client viewport.
pub const SHEET_VIEW_LINES_MAX: usize = 500;

/// Maximum number of cells in a web client viewport.
pub const SHEET_VIEW_CELLS_MAX: usize = 20_000;

/// Maximum number of characters displayed per cell in the web app. Longer text would not fit on any screen.
pub const SHEET_SHOWN_CHARS_MAX: usize = 500;

/// Maximum number of cells in a merged range that count toward its displayed character limit.
pub const SHEET_SHOWN_MERGED_MAX: usize = 4;

/// Maximum number of defined names sent to a web client.
pub const SHEET_SHOWN_NAMES_MAX: usize = 500;

/// Maximum number of runs of custom-sized rows or columns sent to a web client. The rest appear at the
/// default size.
pub const SHEET_SIZE_RUNS_MAX: usize = 10_000;

/// Maximum number of cells that a web client can fill, move or copy in one action. An action of this size
/// blocks other users for a fraction of a second.
pub const SHEET_ACTION_CELLS_MAX: usize = 100_000;

/// Maximum number of rows or columns that one web client action inserts or deletes.
pub const SHEET_ACTION_LINES_MAX: usize = 10_000;

/// Maximum number of edits queued for a spreadsheet's room. At the limit, the service stops reading from web
/// clients.
pub const SHEET_OUTGOING_MAX: usize = 256;

/// Maximum number of notices, such as rejection reasons, that can be queued for a web client. The oldest
/// notices are dropped first.
pub const SHEET_NOTES_MAX: usize = 16;

/// Maximum formula nesting depth.
pub const FORMULA_NESTING_MAX: usize = 256;

/// Address space limit of the formula process, in bytes. Includes the binary and the engine's stack.
pub const CALCULATION_MEMORY_BYTES_MAX: u64 = 2 * 1024 * 1024 * 1024;

/// Maximum number of distinct formulas per workbook that can be skipped for exceeding a limit. Beyond this,
/// no formulas are calculated.
pub const FORMULAS_OVER_LIMIT_MAX: usize = 4;

/// Maximum number of cells per workbook for which conditional format formulas are evaluated.
pub const RULE_FORMULAS_MAX: usize = 100_000;

/// Maximum CPU time per workbook calculation, in seconds. This is a last resort: the engine's own budget
/// normally ends a calculation first.
pub const CALCULATION_SECONDS_MAX: u64 = 10;

/// Maximum time that an action waits for formula results, in seconds. This allows both the current
/// calculation and the next one to finish.
pub const VALUES_WAIT_SECONDS_MAX: u64 = 2 * CALCULATION_SECONDS_MAX;

/// Maximum number of idle formula processes kept by one parent process. Each uses about 3 MB.
pub const ENGINES_KEPT_MAX: usize = 32;

/// Maximum number of concurrent formula processes.
pub const ENGINES_MAX: usize = 256;

/// Maximum number of spreadsheets that the document service calculates concurrently for saves and exports.
/// Further requests are queued.
pub const CALCULATIONS_MAX: usize = 4;

/// Maximum number of formula-filled cells per workbook.
pub const CALCULATED_CELLS_MAX: usize = 2 * SHEET_CELLS_MAX;

/// Maximum bytes of text in a workbook's formula results.
pub const CALCULATED_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Maximum number of cells in an imported array formula. A larger one is replaced with its values.
pub const FILE_ARRAY_CELLS_MAX: usize = 100_000;

/// Maximum imported spreadsheet file size, in bytes. A million cells take about 10 MB.
pub const FILE_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Maximum number of spreadsheet files that the document service holds in memory. Further requests are
/// queued.
pub const FILES_HELD_MAX: usize = 16;

/// Maximum number of in-memory files per user.
pub const PERSON_FILES_HELD_MAX: usize = 4;

/// Maximum decompressed spreadsheet file size, in bytes.
pub const FILE_UNPACKED_BYTES_MAX: u64 = 512 * 1024 * 1024;

/// Address space limit of the spreadsheet file reader process, in bytes.
pub const FILE_MEMORY_BYTES_MAX: u64 = 3 * 1024 * 1024 * 1024;

/// Timeout for reading a spreadsheet file, in seconds.
pub const FILE_SECONDS_MAX: u64 = 20;

/// Maximum time spent recalculating formulas to compare them with the values in a file, in seconds. This time
/// counts toward the timeout for reading the file.
pub const FILE_COMPARISON_SECONDS_MAX: u64 = 5;

/// Maximum number of imported formulas that get a note because their result differs from the value in the
/// file.
pub const FILE_NOTED_FORMULAS_MAX: usize = 100;

/// Maximum number of imported cells that get a note because only the cached value from the file was
/// preserved.
pub const FILE_NOTED_VALUES_MAX: usize = NOTES_MAX / 10;

/// Maximum number of merged ranges per sheet in a file.
pub const FILE_MERGES_MAX: usize = 10_000;

/// Maximum XML depth in a file's charts, notes and rules.
pub const FILE_NESTING_MAX: usize = 64;

/// Maximum sheet image size, in bytes. An image is stored in the document as one update.
pub const SHEET_PICTURE_BYTES_MAX: usize = 2 * 1024 * 1024;

/// Maximum number of pixels per sheet image. A small file could otherwise exhaust a reader's memory when
/// decompressed.
pub const SHEET_PICTURE_PIXELS_MAX: usize = 25_000_000;

/// Minimum width and height of an image or text box, in pixels.
pub const SHEET_PICTURE_SIDE_MIN: u32 = 8;

/// Maximum text box length, in characters.
pub const TEXT_BOX_CHARS_MAX: usize = 4_000;

/// Maximum number of printed pages per sheet.
pub const PRINTED_PAGES_MAX: usize = 200;

/// Maximum total size of the chart images in a printed sheet, in bytes.
pub const PRINTED_PICTURES_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Maximum number of tables per workbook. The table headers are read on every cell edit.
pub const TABLES_MAX: usize = 250;

/// Maximum number of named columns per table.
pub const TABLE_COLS_MAX: usize = 1_000;
