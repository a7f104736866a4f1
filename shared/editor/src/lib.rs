//! The editor of workbooks. Window, page and API turn their input into a [`Command`], call [`apply`], and
//! draw the [`Outcome`]. They change a workbook in no other way. The editor has no widget, socket or thread.
//!
//! # Examples
//!
//! ```
//! use rustidocs_editor::{User, apply};
//!
//! let mut document = rustidocs_sheet::SheetDocument::new(7)?;
//! let (values, mut ana) = (rustidocs_calc::Values::default(), User::writer("Ana"));
//! let mut run = |json: &str| -> Result<String, Box<dyn std::error::Error>> {
//!     apply(&mut document, &values, &mut ana, serde_json::from_str(json)?)?;
//!     let sheet = &document.workbook().sheets()[0];
//!     Ok(values.shown(sheet, sheet.key_at(0, 0).ok_or("no cell A1")?))
//! };
//! run(r#"{"do": "type", "at": "A1", "text": "tea"}"#)?;
//! run(r#"{"do": "type", "at": "A2", "text": "milk"}"#)?;
//! assert_eq!(run(r#"{"do": "table", "what": "sort", "range": "A1:A2", "by": [{"col": 0}]}"#)?, "milk");
//! assert_eq!(run(r#"{"do": "undo"}"#)?, "tea");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Layout
//!
//! - [`command`], [`table_command`]: what a user can ask for. [`reference`]: how commands name cells.
//! - [`user`]: who asks. [`outcome`]: the result, or the reason for a refusal.
//! - `apply`: carries out a command. `tables`: sorts, filters, fills and moves.
//! - [`values`]: rows of values, as programs write them. [`text`]: commands for texts.
//! - [`bounds`]: the size of one command in a process that others share.
//! - [`comments`]: threads on words and on cells, and suggestions.
//! - [`draft`]: keeps the addresses in an unfinished formula right while others move cells.
//! - `oracle` (feature `testing`): what concurrent users of a price list meant.

mod apply;
pub mod bounds;
pub mod command;
pub mod comments;
pub mod draft;
#[cfg(any(test, feature = "testing"))]
pub mod oracle;
pub mod outcome;
pub mod reference;
pub mod table_command;
mod tables;
pub mod text;
pub mod user;
pub mod values;

pub use apply::apply;
pub use bounds::Bounds;
pub use command::{ChartUpdate, Command, Operation};
pub use draft::Draft;
pub use outcome::{Notice, Outcome, Refusal};
pub use reference::{CellRef, Index, RangeRef};
pub use table_command::TableOperation;
pub use user::User;

#[cfg(test)]
mod tests;
