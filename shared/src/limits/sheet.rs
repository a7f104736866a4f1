//! Spreadsheet limits: documents, calculation, files and browser views.

/// Maximum sheets per document.
pub const SHEETS_MAX: usize = 256;

/// Rows per sheet, matching other spreadsheets and the formula engine.
pub const SHEET_ROWS_MAX: usize = 1 << 20;

/// Columns per sheet.
pub const SHEET_COLS_MAX: usize = 1 << 14;

/// Maximum rows or columns inserted, deleted or hidden in one edit. Each takes about 20 bytes in the
/// document.
pub const SHEET_LINES_AT_ONCE_MAX: usize = 1 << 18;

/// Maximum number of sorts that a sheet replays. Editors write a checkpoint well before this.
pub const SORT_LOG_ENTRIES_MAX: usize = 256;

/// Maximum number of rows visited when replaying a sheet's sorts.
pub const SORT_LOG_WORK_MAX: usize = 1 << 24;

/// Maximum size of one stored sort, in bytes. It must fit in one message.
pub const SORT_ENTRY_BYTES_MAX: usize = super::MESSAGE_BYTES_MAX - 1024;

/// Maximum number of growth marks for one range. Each user who extends it concurrently adds one, until the
/// next extension replaces them all.
pub const RANGE_MARKS_MAX: usize = 1_024;

/// Number of moves that a sheet keeps per axis to detect torn ranges.
pub const MOVE_LOG_ENTRIES_MAX: usize = 128;

/// Maximum frozen rows or columns. More would fill any screen.
pub const FROZEN_LINES_MAX: usize = 50;

/// Maximum row groups, and column groups, per sheet. All are sent to browsers.
pub const SHEET_GROUPS_MAX: usize = 2_000;

/// Maximum group nesting depth. File formats allow no more.
pub const SHEET_GROUP_LEVELS_MAX: usize = 7;

/// Maximum filter condition size, in bytes of JSON.
pub const FILTER_BYTES_MAX: usize = 64 * 1024;

/// Maximum column values listed in a filter menu. Others can be matched with a condition.
pub const FILTER_CHOICES_MAX: usize = 1_000;

/// Maximum rows hidden by a browser user's personal filters. The service stores them per browser.
pub const VIEWER_FILTERED_ROWS_MAX: usize = 100_000;

/// Maximum columns autofitted by one command.
pub const FITTED_COLS_MAX: usize = 50;

/// Maximum cells measured to autofit a column: those with the longest text.
pub const FITTED_CELLS_MAX: usize = 50;

/// Maximum layouts per spreadsheet that the service keeps for formulas being typed in browsers.
pub const SHEET_LAYOUTS_MAX: usize = 32;

/// Maximum sort keys per sort.
pub const SORT_KEYS_MAX: usize = 16;

/// Maximum non-empty cells per sheet. A million numbers load in 36 ms.
pub const SHEET_CELLS_MAX: usize = 1 << 20;

/// Maximum bytes of commas and newlines in a document's CSV, across all sheets. A sheet with a single cell in
/// its millionth row takes 3 MB.
pub const CSV_SEPARATOR_BYTES_MAX: usize = 8 * SHEET_CELLS_MAX;

/// Maximum conditional formatting rules per sheet. Any more are ignored.
pub const SHEET_RULES_MAX: usize = 200;

/// Maximum total cells that a sheet's rules scan for duplicates. Rules beyond this are ignored, and rejected
/// when added.
pub const SHEET_REPEATED_CELLS_MAX: usize = 4 * SHEET_CELLS_MAX;

/// Maximum conditional formatting rule size, in bytes of JSON.
pub const RULE_BYTES_MAX: usize = 2_048;

/// Maximum sheet size, in cells, at which formulas inherit number formats on display.
pub const SHEET_TAKEN_FORMATS_MAX: usize = 20_000;

/// Maximum merged ranges per sheet. Any more are shown unmerged.
pub const SHEET_MERGES_MAX: usize = 10_000;

/// Maximum cells per merge. Formatting a merged cell styles each of them.
pub const MERGED_CELLS_MAX: usize = 100_000;

/// Maximum cells whose rows are autofitted to wrapped text.
pub const SHEET_FITTED_CELLS_MAX: usize = 10_000;

/// Maximum cell text length, in bytes. Other spreadsheets allow 32,767 characters.
pub const CELL_TEXT_BYTES_MAX: usize = 128 * 1024;

/// Maximum cell style size, in bytes of JSON.
pub const STYLE_BYTES_MAX: usize = 1_024;

/// Maximum sheet name length, in characters. Other spreadsheets allow 31.
pub const SHEET_NAME_CHARS_MAX: usize = 100;

/// Maximum user-defined names per document.
pub const SHEET_NAMES_MAX: usize = 10_000;

/// Maximum size of one user's part of a cell note, in bytes.
pub const NOTE_BYTES_MAX: usize = 4 * 1024;

/// Maximum note parts per document.
pub const NOTES_MAX: usize = 20_000;

/// Maximum drop-down list size, in bytes of JSON.
pub const VALIDATION_BYTES_MAX: usize = 16 * 1024;

/// Maximum drop-down lists per document.
pub const VALIDATIONS_MAX: usize = 500;

/// Maximum charts per sheet.
pub const SHEET_CHARTS_MAX: usize = 100;

/// Maximum chart title length, in characters.
pub const CHART_TITLE_CHARS_MAX: usize = 200;

/// Minimum chart width and height, in pixels. Still fits a legend and two axes.
pub const CHART_PIXELS_MIN: u32 = 160;

/// Maximum chart width and height, in pixels.
pub const CHART_PIXELS_MAX: u32 = 2_000;

/// Maximum cells plotted per chart. Reading them takes a few milliseconds.
pub const CHART_CELLS_MAX: usize = 100_000;

/// Maximum series per chart, or slices per pie. Each has its own color.
pub const CHART_SERIES_MAX: usize = 30;

/// Target size of chart images per browser message, in bytes. The last image may exceed this. The rest follow
/// in the next message.
pub const CHART_FRAME_BYTES_TARGET: usize = 1024 * 1024;

/// Maximum bytes of chart images that the service caches for other browsers on the same document.
pub const CHART_KEPT_BYTES_MAX: usize = 4 * CHART_FRAME_BYTES_TARGET;

/// Maximum cached chart images: a full sheet's worth, light and dark.
pub const CHART_KEPT_MAX: usize = 2 * SHEET_CHARTS_MAX;

/// Maximum undo steps per user and document. The oldest are dropped.
pub const UNDO_STEPS_MAX: usize = 10_000;

/// Maximum total cells, styles and other entries in those steps. The last step is always kept.
pub const UNDO_ENTRIES_MAX: usize = 2 * SHEET_CELLS_MAX;

/// Maximum browser users per spreadsheet.
pub const SHEET_VIEWERS_MAX: usize = 500;

/// Maximum spreadsheet message size from a browser, in bytes. Fits a 100,000-cell paste.
pub const SHEET_MESSAGE_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Maximum sustained messages per second, per browser and spreadsheet.
pub const SHEET_MESSAGES_PER_SECOND_MAX: u32 = 100;

/// Maximum message burst per browser and spreadsheet.
pub const SHEET_MESSAGES_BURST_MAX: u32 = 400;

/// Maximum browser messages queued per spreadsheet. At the limit, the service stops reading from its
/// browsers.
pub const SHEET_INBOX_MESSAGES_MAX: usize = 256;

/// Maximum rows or columns in a browser viewport.
pub const SHEET_VIEW_LINES_MAX: usize = 500;

/// Maximum cells in a browser viewport.
pub const SHEET_VIEW_CELLS_MAX: usize = 20_000;

/// Maximum characters displayed per cell in a browser. No screen is wider.
pub const SHEET_SHOWN_CHARS_MAX: usize = 500;

/// Maximum number of cells in a merged range that count toward its displayed character limit.
pub const SHEET_SHOWN_MERGED_MAX: usize = 4;

/// Maximum defined names sent to a browser.
pub const SHEET_SHOWN_NAMES_MAX: usize = 500;

/// Maximum runs of custom-sized rows or columns sent to a browser. The rest appear at the default size.
pub const SHEET_SIZE_RUNS_MAX: usize = 10_000;

/// Maximum cells that one browser action fills, moves or copies. This blocks other users for a fraction of a
/// second.
pub const SHEET_ACTION_CELLS_MAX: usize = 100_000;

/// Maximum rows or columns that one browser action inserts or deletes.
pub const SHEET_ACTION_LINES_MAX: usize = 10_000;

/// Maximum edits queued for a spreadsheet's room. At the limit, the service stops reading from browsers.
pub const SHEET_OUTGOING_MAX: usize = 256;

/// Maximum notices, such as rejection reasons, queued per browser. The oldest are dropped.
pub const SHEET_NOTES_MAX: usize = 16;

/// Maximum formula nesting depth.
pub const FORMULA_NESTING_MAX: usize = 256;

/// Address space limit of the formula process, in bytes. Includes the binary and the engine's stack.
pub const CALCULATION_MEMORY_BYTES_MAX: u64 = 2 * 1024 * 1024 * 1024;

/// Maximum distinct formulas per workbook skipped for exceeding a limit. Beyond this, no formula gets a
/// value.
pub const FORMULAS_OVER_LIMIT_MAX: usize = 4;

/// Maximum cells per workbook for which conditional format formulas are evaluated.
pub const RULE_FORMULAS_MAX: usize = 100_000;

/// Maximum CPU time per workbook calculation, in seconds. 100,000 formulas take 31 ms.
pub const CALCULATION_SECONDS_MAX: u64 = 10;

/// Maximum time an action waits for values, in seconds: the current calculation plus the next.
pub const VALUES_WAIT_SECONDS_MAX: u64 = 2 * CALCULATION_SECONDS_MAX;

/// Maximum idle formula processes kept by one parent process. Each uses about 3 MB.
pub const ENGINES_KEPT_MAX: usize = 32;

/// Maximum concurrent formula processes.
pub const ENGINES_MAX: usize = 256;

/// Maximum spreadsheets that the document service calculates concurrently for saves and exports. Others wait.
pub const CALCULATIONS_MAX: usize = 4;

/// Maximum formula-filled cells per workbook.
pub const CALCULATED_CELLS_MAX: usize = 2 * SHEET_CELLS_MAX;

/// Maximum bytes of text in a workbook's formula results.
pub const CALCULATED_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Maximum cells that one formula can spill into.
pub const SPILL_CELLS_MAX: usize = 100_000;

/// Maximum imported spreadsheet file size, in bytes. A million cells take about 10 MB.
pub const FILE_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Maximum spreadsheet files that the document service holds in memory. Others wait.
pub const FILES_HELD_MAX: usize = 16;

/// Maximum in-memory files per user.
pub const PERSON_FILES_HELD_MAX: usize = 4;

/// Maximum decompressed spreadsheet file size, in bytes.
pub const FILE_UNPACKED_BYTES_MAX: u64 = 512 * 1024 * 1024;

/// Address space limit of the spreadsheet file reader process, in bytes.
pub const FILE_MEMORY_BYTES_MAX: u64 = 3 * 1024 * 1024 * 1024;

/// Timeout for reading a spreadsheet file, in seconds.
pub const FILE_SECONDS_MAX: u64 = 20;

/// Maximum part of that time spent recalculating formulas to compare values, in seconds.
pub const FILE_COMPARISON_SECONDS_MAX: u64 = 5;

/// Maximum formulas annotated because their value differs from the file's.
pub const FILE_NOTED_FORMULAS_MAX: usize = 100;

/// Maximum cells annotated because only the file's cached value was kept.
pub const FILE_NOTED_VALUES_MAX: usize = NOTES_MAX / 10;

/// Maximum merged ranges per sheet in a file.
pub const FILE_MERGES_MAX: usize = 10_000;

/// Maximum XML depth in a file's charts, notes and rules.
pub const FILE_NESTING_MAX: usize = 64;

/// Maximum sheet image size, in bytes. An image is stored in the document as one update.
pub const SHEET_PICTURE_BYTES_MAX: usize = 2 * 1024 * 1024;

/// Maximum pixels per sheet image. A small file can decompress to more than a reader's memory.
pub const SHEET_PICTURE_PIXELS_MAX: usize = 25_000_000;

/// Minimum width and height of an image or text box, in pixels.
pub const SHEET_PICTURE_SIDE_MIN: u32 = 8;

/// Maximum text box length, in characters.
pub const TEXT_BOX_CHARS_MAX: usize = 4_000;

/// Maximum printed pages per sheet.
pub const PRINTED_PAGES_MAX: usize = 200;

/// Maximum bytes of chart images across a sheet's printed pages.
pub const PRINTED_PICTURES_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Maximum tables per workbook. Every cell edit reads their headers.
pub const TABLES_MAX: usize = 250;

/// Maximum named columns per table.
pub const TABLE_COLS_MAX: usize = 1_000;
