//! Names of the root types of a document. All Yjs programs see them.

/// Metadata of a document.
pub const META: &str = "meta";
/// The text of a text document.
pub const CONTENT: &str = "content";
/// The sheets of a sheet document.
pub const SHEETS: &str = "sheets";
/// Names for formulas, in a sheet document.
pub const NAMES: &str = "names";
/// Notes on cells, in a sheet document.
pub const NOTES: &str = "notes";
/// Lists from which people choose the content of cells, in a sheet document.
pub const VALIDATIONS: &str = "choices";
/// Who entered which value, in a sheet document. Conflicts are derived from it.
pub const CELL_WRITES: &str = "cellWrites";
/// The conflicts that users have resolved, in a sheet document.
pub const RESOLVED_CONFLICTS: &str = "resolvedConflicts";
/// All root types of a sheet document. They are maps.
pub const OF_SHEET: [&str; 6] = [SHEETS, NAMES, NOTES, VALIDATIONS, CELL_WRITES, RESOLVED_CONFLICTS];
