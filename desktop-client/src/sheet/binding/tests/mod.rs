//! Tests that drive the spreadsheet widgets.

mod actions;
mod background;
mod editing_aids;
mod clipboard;
mod peers;
mod pointing;
mod random;
mod tables;
mod tools;
mod typing;
