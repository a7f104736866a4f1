//! Document features: spreadsheets, files, comments, search and versions.

mod comments;
mod figures;
mod files;
mod search;
mod sheets;
mod text_files;
mod versions;
