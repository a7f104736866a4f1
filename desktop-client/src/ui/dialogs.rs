//! Dialogs and other secondary windows.

use std::path::PathBuf;
use std::pin::{Pin, pin};
use std::time::Duration;

use adw::prelude::*;
use gtk::glib;
use relm4::{adw, gtk};
use shared::limits::DOCUMENT_TITLE_BYTES_MAX;

use super::accessible::with_accessible_name;
use super::adaptive::is_narrow;
use super::panel::row;
use crate::i18n::tr;

/// UI definition of the shortcuts window.
const SHORTCUTS: &str = include_str!("shortcuts.ui");

/// The id of a dialog's affirmative response.
pub const YES: &str = "yes";

/// Maximum title length in a heading, in characters.
const HEADING_CHARS_MAX: usize = 60;

/// The time after which a task shows its progress, and the interval between the progress bar's steps.
const PROGRESS_DELAY: Duration = Duration::from_millis(500);
const PROGRESS_STEP: Duration = Duration::from_millis(100);

/// Waits for `work`, and shows a progress bar if it takes a while. Closing the dialog does not stop the work.
pub async fn with_progress<T>(
    window: &impl IsA<gtk::Window>,
    heading: &str,
    work: impl Future<Output = T>,
) -> T {
    let mut work = pin!(work);
    if let Ok(result) = glib::future_with_timeout(PROGRESS_DELAY, &mut work).await {
        return result;
    }
    let bar: gtk::ProgressBar = with_accessible_name(heading);
    let dialog = adw::MessageDialog::builder().transient_for(window).modal(true).heading(heading);
    let dialog = dialog.extra_child(&bar).build();
    dialog.add_response("close", tr("_Close"));
    dialog.present();
    loop {
        bar.pulse();
        if let Ok(result) = glib::future_with_timeout(PROGRESS_STEP, &mut work).await {
            dialog.close();
            return result;
        }
    }
}

/// Prompts for a line of text, prefilled with `text`, and returns the trimmed input unless the user cancels.
/// `hint` is shown above the field. Empty input is only allowed if there is a hint.
pub fn prompt(
    window: &impl IsA<gtk::Window>,
    [heading, hint, label, verb]: [&str; 4],
    text: &str,
) -> DialogResponse<String> {
    let entry: gtk::Entry = with_accessible_name(label);
    entry.set_text(text);
    confirm_on_return(&entry);
    entry.set_max_width_chars(32);
    entry.set_max_length(i32::try_from(DOCUMENT_TITLE_BYTES_MAX / 4).unwrap_or(i32::MAX));
    let dialog = form_dialog(window, [heading, hint, verb], &entry);
    if hint.is_empty() {
        dialog.set_response_enabled(YES, !text.is_empty());
        entry.connect_changed(glib::clone!(
            #[weak]
            dialog,
            move |entry| dialog.set_response_enabled(YES, !entry.text().trim().is_empty())
        ));
    }
    let field = entry.clone();
    let answer = present(&dialog, move || field.text().trim().to_owned());
    entry.grab_focus();
    answer
}

/// A dialog's response. `None` if the user cancels.
pub type DialogResponse<T> = Pin<Box<dyn Future<Output = Option<T>>>>;

/// Creates a dialog whose default response is [`YES`]. `labels` contains the heading, the body text and the
/// button label.
pub fn question_dialog(window: &impl IsA<gtk::Window>, labels: [&str; 3]) -> adw::MessageDialog {
    let dialog = message_dialog(window, labels[0], labels[1]);
    dialog.add_response(YES, labels[2]);
    dialog.set_response_appearance(YES, adw::ResponseAppearance::Suggested);
    dialog.set_default_response(Some(YES));
    dialog
}

/// Creates a [`question_dialog`] that contains `form`.
pub fn form_dialog(
    window: &impl IsA<gtk::Window>,
    labels: [&str; 3],
    form: &impl IsA<gtk::Widget>,
) -> adw::MessageDialog {
    let dialog = question_dialog(window, labels);
    dialog.set_extra_child(Some(form));
    dialog
}

/// Creates a dialog with only a Cancel button.
pub fn message_dialog(window: &impl IsA<gtk::Window>, heading: &str, body: &str) -> adw::MessageDialog {
    let dialog = adw::MessageDialog::builder().transient_for(window).modal(true).heading(heading).body(body);
    let dialog = dialog.default_response("cancel").close_response("cancel").build();
    dialog.add_response("cancel", tr("_Cancel"));
    dialog
}

/// Shows a dialog, and returns the result of `value` if the user confirms.
pub fn present<T: 'static>(
    dialog: &adw::MessageDialog,
    value: impl Fn() -> T + 'static,
) -> DialogResponse<T> {
    let (sender, receiver) = relm4::channel();
    dialog.connect_response(None, move |_, response| drop(sender.send((response == YES).then(&value))));
    dialog.present();
    Box::pin(async move { receiver.recv().await.flatten() })
}

/// Makes the Enter key in a text entry activate the default button of its popover or dialog immediately. GTK
/// normally waits a quarter of a second, during which keystrokes would still go to the entry.
pub fn confirm_on_return(entry: &gtk::Entry) {
    entry.connect_activate(|entry| {
        let default: Option<gtk::Widget> =
            entry.native().and_then(|around| around.property("default-widget"));
        if let Some(button) = default.and_downcast::<gtk::Button>().filter(WidgetExt::is_sensitive) {
            button.emit_clicked();
        }
    });
}

/// Asks the user to confirm a destructive action. `labels` contains the heading, the body text and the button
/// label.
pub fn confirm(window: &impl IsA<gtk::Window>, labels: [&str; 3]) -> DialogResponse<()> {
    let dialog = question_dialog(window, labels);
    dialog.set_response_appearance(YES, adw::ResponseAppearance::Destructive);
    dialog.set_default_response(Some("cancel"));
    present(&dialog, || ())
}

/// Shows a file chooser.
pub async fn choose_file(
    window: &impl IsA<gtk::Window>,
    action: gtk::FileChooserAction,
    title: &str,
    accept: &str,
    name: Option<&str>,
) -> Option<PathBuf> {
    let chooser =
        gtk::FileChooserNative::new(Some(title), Some(window), action, Some(accept), Some(tr("_Cancel")));
    let filter = gtk::FileFilter::new();
    filter.set_name(Some(tr("Documents and spreadsheets")));
    for ending in rustidocs_files::extensions::all() {
        filter.add_suffix(ending);
    }
    match name {
        Some(name) => chooser.set_current_name(name),
        None if action == gtk::FileChooserAction::Open => chooser.add_filter(&filter),
        None => {}
    }
    let answer = chooser.run_future().await;
    (answer == gtk::ResponseType::Accept).then(|| chooser.file()?.path()).flatten()
}

/// Truncates a title to fit a two-line heading.
pub fn truncate_title(title: &str) -> String {
    let mut letters = title.chars();
    let short: String = letters.by_ref().take(HEADING_CHARS_MAX).collect();
    if letters.next().is_some() { format!("{}…", short.trim_end()) } else { short }
}

/// Shows the app's name, version and license.
pub fn show_about(window: &adw::ApplicationWindow) {
    let about = adw::AboutWindow::builder()
        .transient_for(window)
        .modal(true)
        .application_name("RustiDocs")
        .application_icon("accessories-text-editor")
        .version(env!("CARGO_PKG_VERSION"))
        .comments(tr("A real-time collaborative editor for documents and spreadsheets."))
        .developer_name(tr("The RustiDocs developers"))
        .license(tr("Licensed under MIT or Apache-2.0, at your option."))
        .license_type(gtk::License::Custom)
        .build();
    about.present();
}

/// Shows the keyboard shortcuts in a new window each time. Reusing a hidden window is unsafe on GTK 4.8: a
/// screen reader may query it just after it closes, and since a hidden window has no name, the app crashes.
pub fn show_shortcuts(window: &adw::ApplicationWindow) {
    let Some(shortcuts) = gtk::Builder::from_string(SHORTCUTS).object::<gtk::ShortcutsWindow>("shortcuts")
    else {
        return;
    };
    let shown =
        if is_narrow(window) { reflow_as_list(&shortcuts, window.width()) } else { shortcuts.upcast() };
    shown.set_transient_for(Some(window));
    shown.present();
}

/// Rearranges the shortcuts window into one scrollable column. GTK's default layout has two columns and
/// cannot shrink.
fn reflow_as_list(shortcuts: &gtk::ShortcutsWindow, width: i32) -> gtk::Window {
    let (page, mut group) = (adw::PreferencesPage::new(), adw::PreferencesGroup::new());
    let mut waiting = vec![shortcuts.clone().upcast::<gtk::Widget>()];
    while let Some(widget) = waiting.pop() {
        let property = |name| widget.property::<Option<String>>(name).unwrap_or_default();
        if widget.is::<gtk::ShortcutsGroup>() {
            group =
                adw::PreferencesGroup::builder().title(glib::markup_escape_text(&property("title"))).build();
            page.add(&group);
        } else if widget.is::<gtk::ShortcutsShortcut>()
            && widget.ancestor(gtk::ShortcutsGroup::static_type()).is_some()
        {
            let keys: Vec<_> = (property("accelerator").split(' ').filter_map(gtk::accelerator_parse))
                .map(|(key, modifiers)| gtk::accelerator_get_label(key, modifiers))
                .collect();
            group.add(&row(&property("title"), &keys.join(", "), []));
        }
        waiting.extend(std::iter::successors(widget.last_child(), WidgetExt::prev_sibling));
    }
    shortcuts.destroy();
    let list =
        adw::PreferencesWindow::builder().title(tr("Shortcuts")).default_width(width).modal(true).build();
    list.add(&page);
    list.upcast()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_title_is_truncated_in_heading() {
        assert_eq!(truncate_title("Minutes"), "Minutes");
        let cut = truncate_title(&"é ".repeat(100));
        assert!(cut.ends_with("é…") && cut.chars().count() <= HEADING_CHARS_MAX + 1, "{cut}");
    }
}
