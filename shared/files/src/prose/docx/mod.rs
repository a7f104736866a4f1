//! Word's format: WordprocessingML (ECMA-376, part 1, section 17).
//!
//! # Layout
//!
//! - `read`: converts a docx file to HTML. `styles`: reads the file's styles and numbering definitions.
//! - `write`: exports a document, using the styles in `styles.xml`.

mod read;
mod styles;
mod write;

pub(super) use read::read;
pub(super) use write::write;

/// Indentation per list level in twips, matching Word.
const INDENT: usize = 720;

/// Bullets for open and completed tasks.
const BOXES: [&str; 2] = ["☐", "☑"];
