//! Tests that drive the spreadsheet widgets.

mod act;
mod background;
mod comfort;
mod copying;
mod others;
mod pointing;
mod random;
mod tables;
mod tools;
mod typing;
