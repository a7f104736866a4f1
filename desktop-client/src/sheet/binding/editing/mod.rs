//! Turns user input into edits.
//!
//! - [`events`]: builds commands. [`commands`]: passes them to the editor. [`background`]: runs slow commands
//!   on a worker thread.
//! - [`typing`]: edits a single cell. [`clipboard`]: handles cut, copy and paste. [`values`]: waits for
//!   formula results. [`completion`]: completes text from its column.

pub(crate) mod background;
pub(crate) mod clipboard;
pub(crate) mod commands;
pub(crate) mod completion;
pub(crate) mod events;
pub(crate) mod typing;
pub(crate) mod values;
