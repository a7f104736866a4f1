//! Chart rendering, shared by the desktop and web apps.
//!
//! # Layout
//!
//! - [`plot`]: reads a chart's labels and numbers from the cells.
//! - [`svg`]: renders the chart as SVG. `axes`, `series`, `pie`, `legend`: draw the chart elements.
//! - `scale`: axis ticks. `theme`: colors.

mod axes;
mod legend;
mod pie;
pub mod plot;
mod scale;
mod series;
pub mod svg;
mod theme;

use super::text_layout;
pub use plot::{Plot, PlotError};
pub use theme::Swatch;

#[cfg(test)]
mod tests;
