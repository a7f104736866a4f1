//! Names of a document's root types. These names are visible to all Yjs clients.

/// Document metadata.
pub const META: &str = "meta";
/// The body of a text document.
pub const CONTENT: &str = "content";
/// The conflicts in a text document, and where its commented text has moved.
pub const ANNOTATIONS: &str = "rustidocs.annotations";
/// A spreadsheet's sheets.
pub const SHEETS: &str = "sheets";
/// A spreadsheet's defined names, for use in formulas.
pub const NAMES: &str = "names";
/// A spreadsheet's cell notes.
pub const NOTES: &str = "notes";
/// A spreadsheet's drop-down lists of allowed cell values.
pub const VALIDATIONS: &str = "choices";
/// Records who entered each value in a spreadsheet. Used to detect conflicts.
pub const CELL_WRITES: &str = "cellWrites";
/// Spreadsheet conflicts that users have resolved.
pub const RESOLVED_CONFLICTS: &str = "resolvedConflicts";
/// All spreadsheet root types. Each is a map.
pub const OF_SHEET: [&str; 6] = [SHEETS, NAMES, NOTES, VALIDATIONS, CELL_WRITES, RESOLVED_CONFLICTS];
