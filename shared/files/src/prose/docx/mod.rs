//! Word's format: WordprocessingML (ECMA-376, part 1, section 17).
//!
//! # Layout
//!
//! - `read`: imports paragraphs, lists and tables. `inline`: their content. `review`: comments and changes.
//! - `styles`, `numbering`, `math`, `symbols`: what the file's styles, lists, equations and fonts mean.
//! - `block_start`: the bookmarks that preserve the kinds of callouts and the languages of code.
//! - `crop`: cuts images to the part that the file shows.
//! - `unsupported`: reports what Markdown cannot express.
//! - `write`: exports a document, using the styles in `styles.xml`. `tracking`: its comments and changes.

mod block_start;
mod crop;
mod inline;
mod math;
mod numbering;
mod read;
mod review;
mod styles;
mod symbols;
mod tracking;
mod unsupported;
mod write;

pub(super) use read::read;
pub(super) use tracking::Tracking;
pub(super) use write::write;
