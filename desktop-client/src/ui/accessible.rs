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
    let class = T::static_type().name();
    let definition =
        format!("<interface><object class='{class}' id='it'>{}</object></interface>", label(name));
    gtk::Builder::from_string(&definition).object("it").unwrap_or_default()
}

/// Changes the accessible name of a widget. GTK only tells screen readers about it with the next change to
/// another accessible property.
pub fn set_accessible_name(widget: &impl IsA<glib::Object>, name: &str) {
    let class = widget.as_ref().type_();
    // Unlike an object definition, a template applies to an existing widget.
    let template =
        format!("<interface><template class='{}'>{}</template></interface>", class.name(), label(name));
    if let Err(error) = gtk::Builder::new().extend_with_template(widget, class, &template) {
        tracing::warn!(%error, "failed to set an accessible name");
    }
}

fn label(name: &str) -> String {
    // XML cannot contain most control characters.
    let name = glib::markup_escape_text(&name.replace(char::is_control, " "));
    format!("<accessibility><property name='label'>{name}</property></accessibility>")
}

/// Creates a button of any type that uses its accessible name as its tooltip. Clicking it does not move
/// keyboard focus.
pub fn tool_button<T: IsA<gtk::Widget> + IsA<glib::Object> + Default>(name: &str) -> T {
    let button: T = with_accessible_name(name);
    button.set_focus_on_click(false);
    button.set_tooltip_text(Some(name));
    button
}

/// Creates a [`tool_button`] with an icon from the theme.
pub fn icon_button(icon: &str, name: &str) -> gtk::Button {
    let button: gtk::Button = tool_button(name);
    button.set_icon_name(icon);
    button
}

/// Creates an [`icon_button`] without a frame.
pub fn flat_icon_button(icon: &str, name: &str) -> gtk::Button {
    let button = icon_button(icon, name);
    button.add_css_class("flat");
    button
}

/// Creates a [`tool_button`] that opens a menu.
pub fn menu_button(name: &str) -> gtk::MenuButton {
    tool_button(name)
}
