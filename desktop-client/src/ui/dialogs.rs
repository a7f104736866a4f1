//! Dialogs and other windows beside the main one.

use adw::prelude::*;
use gtk::glib;
use relm4::{adw, gtk};
use shared::limits::DOCUMENT_TITLE_BYTES_MAX;

use super::named::named;

/// Description of the shortcuts window.
const SHORTCUTS: &str = include_str!("shortcuts.ui");

/// Longest title in a heading, characters.
const HEADING_CHARS_MAX: usize = 60;

/// Asks for a new title. `done` gets it without spaces around it.
pub fn rename(window: &adw::ApplicationWindow, heading: &str, title: &str, done: impl Fn(String) + 'static) {
    let entry: gtk::Entry = named("Title");
    entry.set_text(title);
    confirm_on_return(&entry);
    entry.set_width_chars(32);
    entry.set_max_length(i32::try_from(DOCUMENT_TITLE_BYTES_MAX / 4).unwrap_or(i32::MAX));
    let dialog = adw::MessageDialog::builder()
        .transient_for(window)
        .modal(true)
        .heading(heading)
        .extra_child(&entry)
        .default_response("rename")
        .close_response("cancel")
        .build();
    dialog.add_response("cancel", "_Cancel");
    dialog.add_response("rename", "_Rename");
    dialog.set_response_appearance("rename", adw::ResponseAppearance::Suggested);
    entry.connect_changed(glib::clone!(
        #[weak]
        dialog,
        move |entry| dialog.set_response_enabled("rename", !entry.text().trim().is_empty())
    ));
    dialog.connect_response(
        Some("rename"),
        glib::clone!(
            #[weak]
            entry,
            move |_, _| done(entry.text().trim().to_owned())
        ),
    );
    dialog.present();
    entry.grab_focus();
}

/// Lets Return in an entry click the default button of its popover or dialog. GTK itself would do that a
/// quarter of a second later, and the next keys would still go into the entry.
pub fn confirm_on_return(entry: &gtk::Entry) {
    entry.connect_activate(|entry| {
        let default: Option<gtk::Widget> =
            entry.native().and_then(|around| around.property("default-widget"));
        if let Some(button) = default.and_downcast::<gtk::Button>().filter(WidgetExt::is_sensitive) {
            button.emit_clicked();
        }
    });
}

/// Asks for a confirmation, and then calls `done`.
pub fn delete(window: &adw::ApplicationWindow, title: &str, done: impl Fn() + 'static) {
    let dialog = adw::MessageDialog::builder()
        .transient_for(window)
        .modal(true)
        .heading(format!("Delete “{}”?", short(title)))
        .body("It will be gone for everybody. This cannot be undone.")
        .default_response("cancel")
        .close_response("cancel")
        .build();
    dialog.add_response("cancel", "_Cancel");
    dialog.add_response("delete", "_Delete");
    dialog.set_response_appearance("delete", adw::ResponseAppearance::Destructive);
    dialog.connect_response(Some("delete"), move |_, _| done());
    dialog.present();
}

/// Cuts a title so that it fits into a heading of two lines.
fn short(title: &str) -> String {
    let mut letters = title.chars();
    let short: String = letters.by_ref().take(HEADING_CHARS_MAX).collect();
    if letters.next().is_some() { format!("{}…", short.trim_end()) } else { short }
}

/// Shows name, version and licence of the program.
pub fn about(window: &adw::ApplicationWindow) {
    let about = adw::AboutWindow::builder()
        .transient_for(window)
        .modal(true)
        .application_name("RustiDocs")
        .application_icon("accessories-text-editor")
        .version(env!("CARGO_PKG_VERSION"))
        .comments("Texts and sheets that people write together, live.")
        .developer_name("The RustiDocs developers")
        .license("MIT or Apache-2.0, as you like.")
        .license_type(gtk::License::Custom)
        .build();
    about.present();
}

/// Shows the keyboard shortcuts in a new window each time. One window that is hidden and shown again is
/// dangerous with GTK 4.8: a screen reader may ask for it just after it closed. A hidden window has no name
/// to answer with, and then the program ends.
pub fn shortcuts(window: &adw::ApplicationWindow) {
    let Some(shortcuts) = gtk::Builder::from_string(SHORTCUTS).object::<gtk::ShortcutsWindow>("shortcuts")
    else {
        return;
    };
    shortcuts.set_transient_for(Some(window));
    shortcuts.present();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_title_is_cut_in_a_heading() {
        assert_eq!(short("Minutes"), "Minutes");
        let cut = short(&"é ".repeat(100));
        assert!(cut.ends_with("é…") && cut.chars().count() <= HEADING_CHARS_MAX + 1, "{cut}");
    }
}
