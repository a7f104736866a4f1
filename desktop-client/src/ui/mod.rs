//! The window's own parts, around the page.
//!
//! # Layout
//!
//! - [`sidebar`]: the documents.
//! - [`people`]: the people in the document.
//! - [`status_bar`], [`banner`]: connection and saving.
//! - [`other_roots`]: the banner about data beside the text or the sheets.
//! - [`empty`]: pages without a document.
//! - [`comments`]: the threads beside a page.
//! - [`find_bar`]: the find bar of a page.
//! - [`dialogs`]: questions, about, shortcuts.
//! - [`panel`]: dialogs that send requests. They are [`share`], [`history`] with [`changes`], [`trash`] and
//!   [`members`], [`cluster`].
//! - [`named`]: names of widgets for screen readers. [`keys`]: keys that type.
//! - [`narrow`]: parts that give way in a narrow window.
//! - [`style`]: colours and sizes; [`contrast`]: letters on the colour of a person.

use std::time::Duration;

pub mod banner;
pub mod changes;
pub mod cluster;
pub mod comments;
pub mod contrast;
pub mod dialogs;
pub mod empty;
pub mod find_bar;
pub mod history;
pub mod keys;
pub mod members;
pub mod named;
pub mod narrow;
pub mod other_roots;
pub mod panel;
pub mod people;
pub mod pixels;
pub(crate) mod printing;
pub mod share;
pub mod sidebar;
pub mod status_bar;
pub mod style;
#[cfg(test)]
pub(crate) mod testing;
pub mod trash;
pub mod watch;

/// Time for which a name stays beside the caret or the cells of a person who moved.
pub const NAME_SHOWN: Duration = Duration::from_secs(4);
