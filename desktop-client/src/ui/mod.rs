//! The main window's widgets, excluding the page itself.
//!
//! # Layout
//!
//! - [`sidebar`]: the document list. [`folder_tree`]: the folders above it.
//! - [`collaborators`]: the users in the document.
//! - [`status_bar`], [`banner`]: connection and save status.
//! - [`other_roots`]: the banner shown when a document contains data other than text or sheets.
//! - [`empty`]: placeholders shown when no document is open.
//! - [`comments`]: the comments panel. `conflict_bar`: the list of conflicting edits.
//! - [`find_bar`]: a page's find bar. `suggestions`: completions for mentions and links.
//! - [`dialogs`]: prompts, the About dialog and the keyboard shortcuts window.
//! - [`share`]: the Share dialog.
//! - [`panel`]: the base for the other dialogs that send requests, namely [`history`] (with [`changes`]),
//!   [`trash`], [`members`] and [`cluster`]. [`choices`]: their drop-downs.
//! - [`accessible`]: widget names for screen readers. [`keys`]: text input keys. `clipboard`: copying text.
//! - `controls`, `icons`: the toolbars, menus and icons shared with the web app.
//! - `widgets`: boxes and scrolling areas. `weak`: callbacks that do not keep their target alive.
//! - [`adaptive`]: widgets that adapt to a narrow window.
//! - [`style`]: colors and sizes; [`contrast`]: legible text on a user's color.
//! - [`inbox`]: a member's notifications. [`audit`]: the audit log.

use std::time::Duration;

use relm4::adw;
use relm4::gtk::glib;

pub mod accessible;
pub mod adaptive;
pub mod audit;
pub mod banner;
pub mod changes;
pub mod choices;
pub(crate) mod clipboard;
pub mod cluster;
pub mod collaborators;
pub mod comments;
pub(crate) mod conflict_bar;
pub mod contrast;
pub(crate) mod controls;
pub mod dialogs;
pub mod empty;
pub mod find_bar;
pub mod folder_tree;
pub mod history;
pub(crate) mod icons;
pub mod inbox;
pub mod keys;
pub mod members;
pub mod other_roots;
pub mod panel;
pub mod pixels;
pub(crate) mod printing;
pub mod share;
pub mod sidebar;
pub mod status_bar;
pub mod style;
pub(crate) mod suggestions;
#[cfg(test)]
pub(crate) mod testing;
pub mod trash;
pub mod watch;
pub(crate) mod weak;
pub(crate) mod widgets;

/// How long a user's name label stays visible after their caret or selection moves.
pub const NAME_SHOWN: Duration = Duration::from_secs(4);

/// Toast duration in seconds. This is long enough to read the message twice, since the toast may be the only
/// record of the text that the user typed.
const TOAST_S: u32 = 15;

/// Creates a toast that shows plain text.
pub(crate) fn toast(message: &str) -> adw::Toast {
    adw::Toast::builder().title(glib::markup_escape_text(message)).timeout(TOAST_S).build()
}
