//! Tests that drive the spreadsheet widgets.

mod actions;
mod background;
mod clipboard;
mod editing_aids;
mod peers;
mod pointing;
mod random;
mod tables;
mod tools;
mod typing;
