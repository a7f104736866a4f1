//! The form fields of the side panel.
//!
//! An editor replaces its fields when its settings change. Each field has a key, so that its successor can
//! take over the keyboard focus.

use std::cell::RefCell;
use std::rc::Rc;

use gtk::prelude::*;
use relm4::gtk;

use crate::ui::accessible::with_accessible_name;
use crate::ui::adaptive::wrap_label;
use crate::ui::choices::Choice;
use crate::ui::widgets::{truncated_label, vbox};

/// The start of a widget name that is a field's key. Other widgets are named after their types.
const KEY_PREFIX: &str = "field ";

pub(super) fn set_key(field: &impl IsA<gtk::Widget>, key: &str) {
    field.set_widget_name(&format!("{KEY_PREFIX}{key}"));
}

/// Puts a label above a field.
pub(super) fn labeled(label: &str, field: &impl IsA<gtk::Widget>) -> gtk::Widget {
    let label = truncated_label(label).css_classes(["caption", "dim-label"]).build();
    vbox(2, &[&label, field.as_ref()]).upcast()
}

/// Creates a text field that is applied by Enter, or when the user leaves it.
pub(super) fn entry(label: &str, text: &str, apply: impl Fn(&gtk::Entry) + 'static) -> gtk::Entry {
    let entry: gtk::Entry = with_accessible_name(label);
    entry.set_text(text);
    entry.set_width_chars(6);
    set_key(&entry, label);

    let applied = RefCell::new(text.to_owned());
    let commit = Rc::new(move |entry: &gtk::Entry| {
        if applied.replace(entry.text().into()) != entry.text() {
            apply(entry);
        }
    });
    let focus = gtk::EventControllerFocus::new();
    let on_leave = Rc::clone(&commit);
    focus.connect_leave(move |focus| {
        if let Some(entry) = focus.widget().and_downcast::<gtk::Entry>() {
            on_leave(&entry);
        }
    });
    entry.add_controller(focus);
    entry.connect_activate(move |entry| commit(entry));
    entry
}

pub(super) fn check(label: &str, is_on: bool, apply: impl Fn(bool) + 'static) -> gtk::CheckButton {
    let button = gtk::CheckButton::builder().label(label).active(is_on).build();
    button.connect_toggled(move |button| apply(button.is_active()));
    wrap_label(&button);
    set_key(&button, label);
    button
}

/// Creates a drop-down with this accessible name.
pub(super) fn dropdown<V: Clone + PartialEq + 'static>(
    name: &str,
    (options, value): (&[(V, &str)], &V),
    apply: impl Fn(V) + 'static,
) -> gtk::DropDown {
    let widget = Choice::new(name, options, value).widget;
    let values = Vec::from_iter(options.iter().map(|(value, _)| value.clone()));
    widget.connect_selected_notify(move |widget| {
        if let Some(value) = values.get(widget.selected() as usize) {
            apply(value.clone());
        }
    });
    set_key(&widget, name);
    widget
}

/// Returns the widget that has the keyboard focus, if it is inside `container`.
pub(super) fn focused_in(container: &gtk::Box) -> Option<gtk::Widget> {
    container.root()?.focus().filter(|focused| focused.is_ancestor(container))
}

/// Replaces a form's fields. The focus moves to the field with the same key, or else to the first one.
pub(super) fn replace_fields(form: &gtk::Box, fields: Vec<gtk::Widget>) {
    let focused = focused_in(form);
    let mut names = std::iter::successors(focused.clone(), WidgetExt::parent).map(|it| it.widget_name());
    let key = names.find(|name| name.starts_with(KEY_PREFIX));
    let old = Vec::from_iter(std::iter::successors(form.first_child(), WidgetExt::next_sibling));
    for field in &fields {
        form.append(field);
    }

    // The new fields have no position yet, so scrolling to the focused one would jump to the top.
    let viewport = form.ancestor(gtk::Viewport::static_type()).and_downcast::<gtk::Viewport>();
    let set_scroll_to_focus =
        |is_on| viewport.iter().for_each(|viewport| viewport.set_scroll_to_focus(is_on));
    set_scroll_to_focus(false);
    let successor = key.and_then(|key| fields.iter().find_map(|field| find_named(field, &key)));
    if let Some(field) = successor.as_ref().or(fields.first()).filter(|_| focused.is_some())
        && !field.grab_focus()
    {
        field.child_focus(gtk::DirectionType::TabForward);
    }
    for field in &old {
        form.remove(field);
    }
    set_scroll_to_focus(true);
}

fn find_named(widget: &gtk::Widget, name: &str) -> Option<gtk::Widget> {
    if widget.widget_name() == name {
        return Some(widget.clone());
    }
    std::iter::successors(widget.first_child(), WidgetExt::next_sibling)
        .find_map(|child| find_named(&child, name))
}
