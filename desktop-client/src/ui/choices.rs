//! Drop-downs in dialogs that send requests.
//!
//! Users can select an option by accident, or while looking for another one. A drop-down that acts at once
//! ([`Panel::dropdown`]) must therefore change only what is displayed. Anything else needs a button that
//! confirms the selection: see [`Panel::setting`] and [`enable_when_chosen`].

use std::rc::Rc;

use gtk::prelude::*;
use relm4::gtk;

use super::accessible::with_accessible_name;
use super::adaptive::ellipsize_dropdown;
use super::panel::{Panel, PanelResult};
use super::widgets::hbox;
use crate::i18n::tr;

/// A drop-down, and the values of its options.
pub struct Choice<V> {
    /// The drop-down.
    pub widget: gtk::DropDown,
    values: Vec<V>,
}

impl<V: Clone + PartialEq> Choice<V> {
    /// Creates a drop-down from values and their labels, with `value` selected.
    pub fn new(name: &str, options: &[(V, &str)], value: &V) -> Choice<V> {
        let (values, labels): (Vec<V>, Vec<&str>) = options.iter().cloned().unzip();
        let selected = values.iter().position(|option| option == value).unwrap_or(0);

        let widget: gtk::DropDown = with_accessible_name(name);
        widget.set_model(Some(&gtk::StringList::new(&labels)));
        widget.set_selected(selected.try_into().unwrap_or(0));
        widget.set_valign(gtk::Align::Center);
        ellipsize_dropdown(&widget);
        Choice { widget, values }
    }

    /// Returns the selected value.
    pub fn selected(&self) -> Option<V> {
        self.values.get(self.widget.selected() as usize).cloned()
    }
}

/// Enables a button only while every drop-down differs from its initial selection.
pub fn enable_when_chosen(button: &gtk::Button, dropdowns: &[&gtk::DropDown]) {
    button.set_sensitive(false);
    let initial: Vec<_> =
        dropdowns.iter().map(|dropdown| (dropdown.downgrade(), dropdown.selected())).collect();
    for dropdown in dropdowns {
        let button = button.downgrade();
        let initial = initial.clone();
        dropdown.connect_selected_notify(move |_| {
            let Some(button) = button.upgrade() else { return };
            let all_chosen = initial
                .iter()
                .all(|(dropdown, index)| dropdown.upgrade().is_some_and(|it| it.selected() != *index));
            button.set_sensitive(all_chosen);
        });
    }
}

impl<T: 'static> Panel<T> {
    /// Creates a drop-down that changes what the dialog displays, as soon as an option is selected.
    pub fn dropdown<V: Clone + PartialEq + 'static>(
        self: &Rc<Self>,
        name: &str,
        (options, value): (&[(V, &str)], &V),
        show: impl AsyncFn(&Rc<Self>, V) -> PanelResult + 'static,
    ) -> gtk::DropDown {
        let Choice { widget, values } = Choice::new(name, options, value);
        let panel = Rc::downgrade(self);
        let show = Rc::new(show);
        widget.connect_selected_notify(move |widget| {
            let Some(panel) = panel.upgrade() else { return };
            let Some(value) = values.get(widget.selected() as usize).cloned() else { return };
            let show = Rc::clone(&show);
            panel.run(async move |panel| show(panel, value).await);
        });
        widget
    }

    /// Creates a drop-down for a stored setting. Selecting another value reveals a Save button, and only that
    /// button calls `save`, which must then replace this widget.
    pub fn setting<V: Clone + PartialEq + 'static>(
        self: &Rc<Self>,
        name: &str,
        (options, value): (&[(V, &str)], &V),
        save: impl AsyncFn(&Rc<Self>, V) -> PanelResult + 'static,
    ) -> gtk::Box {
        let choice = Choice::new(name, options, value);
        let dropdown = choice.widget.clone();
        let button = self.button(tr("Save"), &format!("{}: {name}", tr("Save")), async move |panel| {
            let Some(value) = choice.selected() else { return Ok(()) };
            save(panel, value).await
        });
        with_save_button(&dropdown, &button)
    }
}

/// Puts a button next to a drop-down. It is only visible while another value is selected.
pub fn with_save_button(dropdown: &gtk::DropDown, button: &gtk::Button) -> gtk::Box {
    button.add_css_class("suggested-action");
    enable_when_chosen(button, &[dropdown]);
    button.bind_property("sensitive", button, "visible").sync_create().build();

    // The drop-down fills any extra width that the box gets, but the box does not ask for any.
    let controls = hbox(6, &[dropdown, button]);
    controls.set_hexpand(false);
    dropdown.set_hexpand(true);
    controls
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;
    use crate::session::Api;
    use crate::ui::testing::{run_on_display, settle};

    const ROLES: [(u8, &str); 4] = [(0, "No access"), (1, "Viewer"), (2, "Editor"), (3, "Owner")];

    #[test]
    fn setting_is_saved_only_by_its_button() {
        run_on_display(|| {
            let content = gtk::Box::default();
            let around = (&gtk::Window::new(), Api::disconnected());
            let panel = Panel::open(around, "Share", (400, 300), &content, RefCell::new(Vec::new()));
            let setting = panel.setting("Mike", (&ROLES, &1), async |panel, role| {
                panel.parts.borrow_mut().push(role);
                Ok(())
            });
            content.append(&setting);
            let dropdown = setting.first_child().and_downcast::<gtk::DropDown>().unwrap();
            let save = setting.last_child().and_downcast::<gtk::Button>().unwrap();
            assert!(!save.is_visible());

            for index in [0, 1, 2, 3, 2] {
                dropdown.set_selected(index);
                settle();
                assert_eq!(save.is_visible(), index != 1);
                assert!(panel.parts.borrow().is_empty(), "option {index} was saved without confirmation");
            }

            save.emit_clicked();
            save.emit_clicked();
            settle();
            assert_eq!(*panel.parts.borrow(), [2]);
        });
    }

    #[test]
    fn button_is_disabled_until_every_dropdown_is_chosen() {
        run_on_display(|| {
            let person = Choice::new("Person", &[(None, "Add people…"), (Some(7), "Mike")], &None);
            let role = Choice::new("Role", &ROLES, &0);
            let add = gtk::Button::new();
            enable_when_chosen(&add, &[&person.widget, &role.widget]);
            assert!(!add.is_sensitive());

            person.widget.set_selected(1);
            assert!(!add.is_sensitive());
            role.widget.set_selected(2);
            assert!(add.is_sensitive());
            assert_eq!((person.selected(), role.selected()), (Some(Some(7)), Some(2)));

            person.widget.set_selected(0);
            assert!(!add.is_sensitive());
        });
    }
}
