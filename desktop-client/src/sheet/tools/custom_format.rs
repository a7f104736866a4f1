//! The custom number format dialog.

use adw::prelude::*;
use relm4::{adw, gtk};
use rustidocs_sheet::{Locale, format};

use crate::i18n::tr;
use crate::ui::accessible::with_accessible_name;
use crate::ui::dialogs::{YES, confirm_on_return, form_dialog};
use crate::ui::weak;
use crate::ui::widgets::vbox;

/// Maximum format code length, in characters.
const CODE_CHARS_MAX: i32 = 200;

/// Prompts for a number format, previewing it with `number`. `done` receives the code.
pub fn show_dialog(
    window: &gtk::Window,
    code: &str,
    number: f64,
    locale: Locale,
    done: impl Fn(String) + 'static,
) {
    let entry: gtk::Entry = with_accessible_name(tr("Number format"));
    entry.set_text(code);
    confirm_on_return(&entry);
    entry.set_max_width_chars(32);
    entry.set_max_length(CODE_CHARS_MAX);
    let example = gtk::Label::builder().css_classes(["title-3", "numeric"]).selectable(true).build();
    let show = move |code: &str| format::format_value(number, Some(code), &locale);
    example.set_label(&show(code));
    let content = vbox(12, &[&example, &entry]);
    let hint =
        tr("Use 0 for required digits and # for optional ones. Examples: #,##0.00 \"kg\" or dd.mm.yyyy");
    let dialog = form_dialog(window, [tr("Number format"), hint, tr("_Apply")], &content);
    entry.connect_changed(move |entry| example.set_label(&show(&entry.text())));
    let apply = weak::callback(&entry, move |entry| done(entry.text().trim().to_owned()));
    dialog.connect_response(Some(YES), move |_, _| apply());
    dialog.present();
    entry.grab_focus();
}
