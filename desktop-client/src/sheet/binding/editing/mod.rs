//! Turns user input into edits.
//!
//! - [`act`]: builds commands. [`commands`]: passes them to the editor. [`background`]: runs slow ones.
//! - [`typing`]: editing one cell. [`copying`]: the clipboard. [`values`]: waits for formula results.

pub(crate) mod act;
pub(crate) mod background;
pub(crate) mod commands;
pub(crate) mod copying;
pub(crate) mod typing;
pub(crate) mod values;
