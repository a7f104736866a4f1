//! The workbook editor. The desktop app, web app and API all turn input into a [`Command`], call [`apply`]
//! and render the [`CommandOutcome`]; they never modify a workbook any other way. The editor has no widgets,
//! sockets or threads.
//!
//! # Examples
//!
//! ```
//! use rustidocs_editor::{Command, EditorUser, apply};
//!
//! let mut document = rustidocs_sheet::SheetDocument::new(7)?;
//! let (values, mut ana) = (rustidocs_calc::Values::default(), EditorUser::writer("Ana"));
//! let mut run = |json: &str| -> Result<String, Box<dyn std::error::Error>> {
//!     apply(&mut document, &values, &mut ana, Command::from_app(&json.parse()?)?)?;
//!     let sheet = &document.workbook().sheets()[0];
//!     Ok(values.display_text(sheet, sheet.key_at(0, 0).ok_or("no cell A1")?))
//! };
//! run(r#"{"do": "type", "cell": "A1", "text": "tea"}"#)?;
//! run(r#"{"do": "type", "cell": "A2", "text": "milk"}"#)?;
//! assert_eq!(run(r#"{"do": "sort", "range": "A1:A2", "by": [{"column": "A"}]}"#)?, "milk");
//! assert_eq!(run(r#"{"do": "undo"}"#)?, "tea");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Layout
//!
//! - [`command`]: the public commands. [`style`], [`table_command`]: their parts. [`gesture`]: the commands
//!   that only the apps send.
//! - [`reference`]: how commands refer to cells. [`address`]: resolves the names that API clients use.
//! - [`user`]: the requesting user. [`outcome`]: the result, or the reason for rejection.
//! - `apply`: executes a command. `tables`: sorts and removes duplicates. `filters`: filters.
//! - [`values`]: the values that API clients read and write. [`text`]: text document commands.
//! - [`records`]: the rows of a table, by id and column name. [`pivot`]: the settings of pivot tables.
//! - [`limits`]: command size limits for a process that serves multiple users.
//! - [`comments`]: threads on text and cells, and suggestions.
//! - [`base`]: runs commands that were written for an earlier state of the workbook.
//! - [`draft`]: keeps the references in a partially typed formula correct while other users move cells.
//! - `oracle` (feature `testing`): a test model that predicts the result of concurrent edits to a sample
//!   price list.

pub mod address;
mod apply;
pub mod base;
pub mod command;
pub mod comments;
pub mod draft;
mod filters;
pub mod gesture;
pub mod limits;
#[cfg(any(test, feature = "testing"))]
pub mod oracle;
pub mod outcome;
pub mod pivot;
pub mod records;
pub mod reference;
pub mod style;
pub mod table_command;
mod tables;
pub mod text;
pub mod user;
pub mod values;

pub use apply::apply;
pub use command::{ChartUpdate, Command, Operation};
pub use draft::Draft;
pub use gesture::Gesture;
pub use limits::CommandLimits;
pub use outcome::{CommandNotice, CommandOutcome, CommandRejection};
pub use reference::{CellRef, ColumnRef, Index, RangeRef};
pub use table_command::SavedFilter;
pub use user::EditorUser;

#[cfg(test)]
mod tests;
