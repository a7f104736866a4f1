//! The custom number format dialog.

use adw::prelude::*;
use gtk::glib;
use relm4::{adw, gtk};
use rustidocs_sheet::{Locale, format};

use crate::i18n::tr;
use crate::ui::accessible::with_accessible_name;
use crate::ui::dialogs::confirm_on_return;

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
    let content = gtk::Box::new(gtk::Orientation::Vertical, 12);
    content.append(&example);
    content.append(&entry);
    let dialog = adw::MessageDialog::builder()
        .transient_for(window)
        .modal(true)
        .heading(tr("Number format"))
        .body(tr(
            "Use 0 for required digits and # for optional ones. Examples: #,##0.00 \"kg\" or dd.mm.yyyy",
        ))
        .extra_child(&content)
        .default_response("apply")
        .close_response("cancel")
        .build();
    dialog.add_response("cancel", tr("_Cancel"));
    dialog.add_response("apply", tr("_Apply"));
    dialog.set_response_appearance("apply", adw::ResponseAppearance::Suggested);
    entry.connect_changed(move |entry| example.set_label(&show(&entry.text())));
    dialog.connect_response(
        Some("apply"),
        glib::clone!(
            #[weak]
            entry,
            move |_, _| done(entry.text().trim().to_owned())
        ),
    );
    dialog.present();
    entry.grab_focus();
}
