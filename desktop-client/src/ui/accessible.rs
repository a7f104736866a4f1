//! Widgets with a name for assistive technologies, such as screen readers.
//!
//! gtk4-rs exposes `Accessible` only with GTK 4.10 and later. GTK 4.8 reads a widget's accessible name only
//! from a UI definition, so each of these widgets is built from a minimal UI definition.

use gtk::glib;
use gtk::prelude::*;
use relm4::gtk;

/// Creates a widget of this type with the accessible name `name`.
pub fn with_accessible_name<T: IsA<gtk::Widget> + IsA<glib::Object> + Default>(name: &str) -> T {
    T::static_type(); // registers types of ours
    let description = format!(
        "<interface><object class=\"{}\" id=\"it\"><accessibility><property name=\"label\">{}</property>\
         </accessibility></object></interface>",
        T::static_type().name(),
        glib::markup_escape_text(name),
    );
    gtk::Builder::from_string(&description).object("it").unwrap_or_default()
}

/// Creates an icon button that uses its accessible name as its tooltip. Clicking it does not move keyboard
/// focus.
pub fn icon_button(icon: &str, name: &str) -> gtk::Button {
    let button: gtk::Button = with_accessible_name(name);
    button.set_icon_name(icon);
    button.set_focus_on_click(false);
    button.set_tooltip_text(Some(name));
    button
}

/// Creates a menu button that uses its accessible name as its tooltip. Clicking it does not move keyboard
/// focus.
pub fn menu_button(name: &str) -> gtk::MenuButton {
    let button: gtk::MenuButton = with_accessible_name(name);
    button.set_focus_on_click(false);
    button.set_tooltip_text(Some(name));
    button
}
