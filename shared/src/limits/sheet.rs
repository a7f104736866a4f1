//! Bounds of spreadsheets: their documents, their calculation, their files, and browsers that show them.

/// Most sheets of a document.
pub const SHEETS_MAX: usize = 256;

/// Rows of a sheet. Other spreadsheets and the formula engine have the same number.
pub const SHEET_ROWS_MAX: usize = 1 << 20;

/// Columns of a sheet.
pub const SHEET_COLS_MAX: usize = 1 << 14;

/// Most rows or columns that are inserted, deleted or hidden at once. Each takes about 20 bytes in the
/// document.
pub const SHEET_LINES_AT_ONCE_MAX: usize = 1 << 18;

/// Maximum number of sorts that a sheet replays. Editors write a checkpoint long before.
pub const SORT_LOG_ENTRIES_MAX: usize = 256;

/// Maximum number of rows that the replay of a sheet's sorts visits.
pub const SORT_LOG_WORK_MAX: usize = 1 << 24;

/// Maximum size of one sort in a document, bytes. It must fit into one message.
pub const SORT_ENTRY_BYTES_MAX: usize = super::MESSAGE_BYTES_MAX - 1024;

/// Maximum number of growth marks for one range. Each user who extends it concurrently adds one, until the
/// next extension replaces them all.
pub const RANGE_MARKS_MAX: usize = 1_024;

/// Number of moves that a sheet remembers on each axis, to detect the ranges that they tore.
pub const MOVE_LOG_ENTRIES_MAX: usize = 128;

/// Most rows, and most columns, that are frozen. More would fill every screen.
pub const FROZEN_LINES_MAX: usize = 50;

/// Most groups of rows, and most of columns, in a sheet. Browsers are told of all.
pub const SHEET_GROUPS_MAX: usize = 2_000;

/// Most groups around one line. Files have no more.
pub const SHEET_GROUP_LEVELS_MAX: usize = 7;

/// Longest condition of a filter, bytes of JSON.
pub const FILTER_BYTES_MAX: usize = 64 * 1024;

/// Most values of a column that a filter offers for choice. Others are found by a condition.
pub const FILTER_CHOICES_MAX: usize = 1_000;

/// Most rows that the filters of one person in a browser leave out. The service keeps them for each browser.
pub const VIEWER_FILTERED_ROWS_MAX: usize = 100_000;

/// Most columns that one command fits to their texts.
pub const FITTED_COLS_MAX: usize = 50;

/// Most cells of a column that are measured to fit it: those with the longest texts.
pub const FITTED_CELLS_MAX: usize = 50;

/// Most layouts of a sheet that the service keeps for the formulas that people in browsers are typing.
pub const SHEET_LAYOUTS_MAX: usize = 32;

/// Most columns by which rows are sorted at once.
pub const SORT_KEYS_MAX: usize = 16;

/// Most cells of a sheet that are not empty. A million numbers are loaded in 36 ms.
pub const SHEET_CELLS_MAX: usize = 1 << 20;

/// Most commas and line ends in the csv of a document, all sheets together, bytes. A sheet of a million rows
/// with one cell in the last one takes 3 MB.
pub const CSV_SEPARATOR_BYTES_MAX: usize = 8 * SHEET_CELLS_MAX;

/// Most rules of conditional formats in a sheet. Others have no effect.
pub const SHEET_RULES_MAX: usize = 200;

/// Most cells in which the rules of a sheet search for values that repeat, all rules together. Others have no
/// effect, and are refused when somebody adds them.
pub const SHEET_REPEATED_CELLS_MAX: usize = 4 * SHEET_CELLS_MAX;

/// Longest rule of conditional formats, bytes of JSON.
pub const RULE_BYTES_MAX: usize = 2_048;

/// Most cells of a sheet in which formulas take number formats from other cells while they are shown.
pub const SHEET_TAKEN_FORMATS_MAX: usize = 20_000;

/// Most merged ranges of a sheet. Others are shown as single cells.
pub const SHEET_MERGES_MAX: usize = 10_000;

/// Most cells that are merged into one. Each of them gets a style when the merged cell is formatted.
pub const MERGED_CELLS_MAX: usize = 100_000;

/// Most cells whose rows get as high as their texts when these are wrapped.
pub const SHEET_FITTED_CELLS_MAX: usize = 10_000;

/// Longest text of a cell, bytes. Other spreadsheets allow 32,767 characters.
pub const CELL_TEXT_BYTES_MAX: usize = 128 * 1024;

/// Longest style of a cell, bytes of JSON.
pub const STYLE_BYTES_MAX: usize = 1_024;

/// Longest name of a sheet, characters. Other spreadsheets allow 31.
pub const SHEET_NAME_CHARS_MAX: usize = 100;

/// Most names for cells and formulas that people give in a document.
pub const SHEET_NAMES_MAX: usize = 10_000;

/// Longest part of a person in the note of a cell, bytes.
pub const NOTE_BYTES_MAX: usize = 4 * 1024;

/// Most parts of notes in a document.
pub const NOTES_MAX: usize = 20_000;

/// Longest list from which people choose the content of a cell, bytes of JSON.
pub const VALIDATION_BYTES_MAX: usize = 16 * 1024;

/// Most such lists in a document.
pub const VALIDATIONS_MAX: usize = 500;

/// Most charts of a sheet.
pub const SHEET_CHARTS_MAX: usize = 100;

/// Longest title of a chart, characters.
pub const CHART_TITLE_CHARS_MAX: usize = 200;

/// Smallest width and height of a chart, pixels. A legend and two axes still fit.
pub const CHART_PIXELS_MIN: u32 = 160;

/// Largest width and height of a chart, pixels.
pub const CHART_PIXELS_MAX: u32 = 2_000;

/// Most cells whose values a chart draws. They are read in a few milliseconds.
pub const CHART_CELLS_MAX: usize = 100_000;

/// Most series of a chart, and most slices of a pie. Each has a colour of its own.
pub const CHART_SERIES_MAX: usize = 30;

/// Length of the pictures of charts in one message to a browser, bytes. The last picture may exceed this. The
/// others come in the next message.
pub const CHART_FRAME_BYTES_TARGET: usize = 1024 * 1024;

/// Most bytes of pictures of charts that the service keeps for other browsers with the same document.
pub const CHART_KEPT_BYTES_MAX: usize = 4 * CHART_FRAME_BYTES_TARGET;

/// Most such pictures: all of a sheet, light and dark.
pub const CHART_KEPT_MAX: usize = 2 * SHEET_CHARTS_MAX;

/// Most steps that one person can undo in a document. With more, the oldest are forgotten.
pub const UNDO_STEPS_MAX: usize = 10_000;

/// Most cells, styles and other entries in these steps together. The last step is always kept.
pub const UNDO_ENTRIES_MAX: usize = 2 * SHEET_CELLS_MAX;

/// Most people in browsers who look at one sheet document.
pub const SHEET_VIEWERS_MAX: usize = 500;

/// Longest message of a browser about a sheet, bytes. A paste of 100,000 cells fits.
pub const SHEET_MESSAGE_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Most messages of one browser about a sheet, in one second on average.
pub const SHEET_MESSAGES_PER_SECOND_MAX: u32 = 100;

/// Most messages of one browser about a sheet in one burst.
pub const SHEET_MESSAGES_BURST_MAX: u32 = 400;

/// Most messages of all browsers that wait for one sheet. When it is reached, the service stops reading from
/// them.
pub const SHEET_INBOX_MESSAGES_MAX: usize = 256;

/// Most rows, and most columns, that a browser sees at the same time.
pub const SHEET_VIEW_LINES_MAX: usize = 500;

/// Most cells that a browser sees at the same time.
pub const SHEET_VIEW_CELLS_MAX: usize = 20_000;

/// Longest text that a cell shows in a browser, characters. No screen is wider.
pub const SHEET_SHOWN_CHARS_MAX: usize = 500;

/// Most cells of a merged range that each add so many characters.
pub const SHEET_SHOWN_MERGED_MAX: usize = 4;

/// Most names for cells and formulas that a browser is told about.
pub const SHEET_SHOWN_NAMES_MAX: usize = 500;

/// Most runs of rows or columns with a size of their own that a browser is told about. The others have the
/// usual size there.
pub const SHEET_SIZE_RUNS_MAX: usize = 10_000;

/// Most cells that one action of a browser fills, moves or copies. Others wait for a fraction of a second
/// meanwhile.
pub const SHEET_ACTION_CELLS_MAX: usize = 100_000;

/// Most rows or columns that one action of a browser inserts or deletes.
pub const SHEET_ACTION_LINES_MAX: usize = 10_000;

/// Most edits of one sheet that wait for its room. When it is reached, the service stops reading from the
/// browsers.
pub const SHEET_OUTGOING_MAX: usize = 256;

/// Most notes, such as reasons of refusals, that wait for one browser. The oldest are dropped.
pub const SHEET_NOTES_MAX: usize = 16;

/// Deepest nesting of a formula.
pub const FORMULA_NESTING_MAX: usize = 256;

/// Address space of the process that computes formulas, bytes. It includes the program and the stack of the
/// engine.
pub const CALCULATION_MEMORY_BYTES_MAX: u64 = 2 * 1024 * 1024 * 1024;

/// Most different formulas of a workbook that are left out because each passes a limit. With more of them,
/// no formula has a value.
pub const FORMULAS_OVER_LIMIT_MAX: usize = 4;

/// Most cells of a workbook for which the formula of a conditional format is computed.
pub const RULE_FORMULAS_MAX: usize = 100_000;

/// Longest processor time for one calculation of a workbook, seconds. 100,000 formulas take 31 ms.
pub const CALCULATION_SECONDS_MAX: u64 = 10;

/// Longest time for which an action waits for values, seconds: the running calculation, and the next one.
pub const VALUES_WAIT_SECONDS_MAX: u64 = 2 * CALCULATION_SECONDS_MAX;

/// Most processes for formulas that a program keeps while they have no work. Each takes about 3 MB.
pub const ENGINES_KEPT_MAX: usize = 32;

/// Most processes that compute formulas at the same time.
pub const ENGINES_MAX: usize = 256;

/// Most sheets that the document service computes for saves and exports at the same time. Others wait.
pub const CALCULATIONS_MAX: usize = 4;

/// Most cells of a workbook that formulas fill.
pub const CALCULATED_CELLS_MAX: usize = 2 * SHEET_CELLS_MAX;

/// Most bytes of text in the results of all formulas of a workbook.
pub const CALCULATED_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Most cells that one formula may spill into.
pub const SPILL_CELLS_MAX: usize = 100_000;

/// Largest spreadsheet file that is imported, bytes. A million cells take about 10 MB.
pub const FILE_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Most spreadsheet files that the document service has in memory at the same time. Others wait.
pub const FILES_HELD_MAX: usize = 16;

/// Most of those that come from one person.
pub const PERSON_FILES_HELD_MAX: usize = 4;

/// Most bytes to which a spreadsheet file unpacks.
pub const FILE_UNPACKED_BYTES_MAX: u64 = 512 * 1024 * 1024;

/// Address space of the process that reads a spreadsheet file, bytes.
pub const FILE_MEMORY_BYTES_MAX: u64 = 3 * 1024 * 1024 * 1024;

/// Longest time to read a spreadsheet file, seconds.
pub const FILE_SECONDS_MAX: u64 = 20;

/// Longest part of that time in which formulas are computed to compare their values, seconds.
pub const FILE_COMPARISON_SECONDS_MAX: u64 = 5;

/// Most formulas that get a note because they have another value than in their file.
pub const FILE_NOTED_FORMULAS_MAX: usize = 100;

/// Most cells that get a note because they keep only the value of their file.
pub const FILE_NOTED_VALUES_MAX: usize = NOTES_MAX / 10;

/// Most merged ranges in one sheet of a file.
pub const FILE_MERGES_MAX: usize = 10_000;

/// Most levels of XML in a chart, a note or a rule of a file.
pub const FILE_NESTING_MAX: usize = 64;

/// Longest picture in a sheet, bytes. It is a part of the document, in one update.
pub const SHEET_PICTURE_BYTES_MAX: usize = 2 * 1024 * 1024;

/// Most pixels of a picture in a sheet. A small file can unpack to more than the memory of its readers.
pub const SHEET_PICTURE_PIXELS_MAX: usize = 25_000_000;

/// Least width and height of a picture or a text box, pixels.
pub const SHEET_PICTURE_SIDE_MIN: u32 = 8;

/// Longest text of a text box, characters.
pub const TEXT_BOX_CHARS_MAX: usize = 4_000;

/// Most pages that are printed of a sheet.
pub const PRINTED_PAGES_MAX: usize = 200;

/// Most bytes of the pictures of charts in all printed pages of a sheet.
pub const PRINTED_PICTURES_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Most tables of a workbook. Each edit of a cell reads their headings.
pub const TABLES_MAX: usize = 250;

/// Most columns of a table that have names.
pub const TABLE_COLS_MAX: usize = 1_000;
