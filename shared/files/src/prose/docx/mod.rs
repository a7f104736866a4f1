//! Word's format: WordprocessingML (ECMA-376, part 1, section 17).
//!
//! # Layout
//!
//! - `read`: a file as HTML. `styles`: its styles and numberings.
//! - `write`: a text as a file. `styles.xml` has its styles.

mod read;
mod styles;
mod write;

pub(super) use read::read;
pub(super) use write::write;

/// Indentation of each level of a list, twentieths of a point. It is that of Word.
const INDENT: usize = 720;

/// The bullets of a task that is open, and of one that is done.
const BOXES: [&str; 2] = ["☐", "☑"];
