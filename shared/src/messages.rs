//! Markers for messages that the desktop app translates later.
//!
//! `cargo xtask po` extracts the strings passed to these functions, along with every `#[error("…")]` that has
//! no placeholder.

/// Marks a message for translation and returns it unchanged.
pub const fn msgid(text: &'static str) -> &'static str {
    text
}

/// Marks a message's singular and plural forms and returns them unchanged.
pub const fn msgid_plural(one: &'static str, many: &'static str) -> (&'static str, &'static str) {
    (one, many)
}
