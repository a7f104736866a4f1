//! The cells of a spreadsheet range that is embedded in a document, as returned by
//! `GET /documents/{id}/excerpts/{range}`.

use rustidocs_sheet::style::Align;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The displayed contents of a cell range. Hidden rows and columns are omitted.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Excerpt {
    /// The range's current address, including the sheet.
    pub range: String,
    /// The rows of the excerpt, limited to 100 rows and 26 columns.
    pub rows: Vec<Vec<ExcerptCell>>,
    /// True if rows or columns were omitted because the range is too large.
    pub is_cut: bool,
}

/// A cell in an embedded range.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct ExcerptCell {
    /// The formatted value.
    pub text: String,
    /// Text alignment.
    pub align: Align,
    /// True if the text is bold.
    pub bold: bool,
}
