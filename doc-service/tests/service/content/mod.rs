//! Tests for spreadsheets, files, comments, search and version history.

mod comments;
mod figures;
mod files;
mod links;
mod search;
mod sheets;
mod text_files;
mod versions;
