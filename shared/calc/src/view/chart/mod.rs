//! Pictures of charts. A window and a browser show the same one.
//!
//! # Layout
//!
//! - [`plot`]: reads what a chart shows from the cells: names and numbers.
//! - [`picture`]: draws it as SVG, with the crate plotters. `axes`, `series`, `pie`, `legend`: its parts.
//! - `scale`: round numbers for an axis. `theme`: colours.

mod axes;
mod legend;
pub mod picture;
mod pie;
pub mod plot;
mod scale;
mod series;
mod theme;

use super::letters;
pub use plot::{Plot, Unfit};

#[cfg(test)]
mod tests;
