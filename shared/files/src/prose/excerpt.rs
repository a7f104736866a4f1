//! The cells of a range embedded in a document: the response to `GET /documents/{id}/excerpts/{range}`.

use rustidocs_sheet::style::Align;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Cells as displayed. Hidden rows and columns are omitted.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Excerpt {
    /// The range's current address, including the sheet.
    pub range: String,
    /// Up to 100 rows of up to 26 cells.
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
