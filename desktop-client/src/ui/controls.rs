//! Toolbars and menus, built from a table of controls that is shared with the web app.

use gtk::gdk::{Key, ModifierType};
use gtk::prelude::*;
use gtk::{gio, glib};
use relm4::gtk;

use super::accessible::with_accessible_name;
use super::icons::icon;
use crate::i18n::tr;

const TABLE: &str = include_str!("../../../shared/ui/controls.tsv");

/// A toolbar button or menu item.
#[derive(Clone, Copy)]
pub(crate) struct Control {
    pub(crate) id: &'static str,
    label: &'static str,
    /// The keyboard shortcut, such as `Ctrl+B`. Empty if there is none.
    keys: &'static str,
    needs: &'static str,
}

impl Control {
    fn parse(line: &'static str) -> Option<Control> {
        let mut columns = line.split('\t');
        let (id, label) = (columns.next()?, tr(columns.next()?));
        let keys = match columns.next().unwrap_or_default() {
            // In the desktop app, Ctrl+K searches documents.
            "Ctrl+K" => "Ctrl+Shift+K",
            keys => keys,
        };
        Some(Control { id, label, keys, needs: columns.next().unwrap_or_default() })
    }

    /// The conditions under which the control is available.
    pub(crate) fn required_conditions(self) -> impl Iterator<Item = &'static str> {
        self.needs.split_whitespace()
    }

    /// Creates a button of any kind, with an icon and a tooltip. Clicking it does not move keyboard focus.
    pub(crate) fn button<T: IsA<gtk::Widget> + IsA<glib::Object> + Default>(self) -> T {
        let button: T = with_accessible_name(self.label);
        button.set_tooltip_text(Some(&match self.keys {
            "" => self.label.to_owned(),
            keys => format!("{} ({})", self.label, keys.replace("Shift", tr("Shift"))),
        }));
        button.set_focus_on_click(false);
        button.add_css_class("flat");
        button.set_property("child", icon(self.id));
        button
    }

    /// Creates the button for a control whose action is handled by the main window.
    pub(crate) fn window_button(self) -> Option<gtk::Widget> {
        let action = match self.id {
            "undo" => "win.undo",
            "redo" => "win.redo",
            "search" => "win.find",
            _ => return None,
        };
        let button: gtk::Button = self.button();
        button.set_action_name(Some(action));
        Some(button.upcast())
    }

    /// Creates a menu item that activates the action with the control's id in `group`.
    fn menu_item(self, group: &str) -> gio::MenuItem {
        let item = gio::MenuItem::new(Some(self.label), Some(&format!("{group}.{}", self.id)));
        if let Some((modifiers, key)) = self.keys.rsplit_once('+') {
            let key = match key {
                "=" => "equal",
                "-" => "minus",
                key => key,
            };
            let accelerator = format!("<{}>{key}", modifiers.replace('+', "><"));
            item.set_attribute_value("accel", Some(&accelerator.to_variant()));
        }
        item
    }
}

/// Returns the groups of controls in a toolbar or menu.
pub(crate) fn groups(name: &str) -> Vec<Vec<Control>> {
    let rest = TABLE.split_once(&format!("\n[{name}]\n")).unwrap_or_default().1;
    let section = rest.split("\n[").next().unwrap_or_default();
    let groups =
        section.split("\n\n").map(|group| group.lines().filter_map(Control::parse).collect::<Vec<_>>());
    groups.filter(|group| !group.is_empty()).collect()
}

/// Returns the controls in a toolbar or menu, and in its submenus, whose shortcut is this key press. Only
/// shortcuts that end in a character are found.
pub(crate) fn with_shortcut(name: &str, key: Key, modifiers: ModifierType) -> Vec<Control> {
    let is_held = |modifier| modifiers.contains(modifier);
    let alt = is_held(ModifierType::ALT_MASK);
    // On many keyboards, `=` or `+` needs Shift. A US keyboard has both on one key.
    let (shift, character) = match key.to_unicode() {
        Some('+') => (!alt, '='),
        Some('=') if alt => (false, '='),
        Some(character) => (is_held(ModifierType::SHIFT_MASK), character.to_ascii_uppercase()),
        None => return Vec::new(),
    };
    let held = [(is_held(ModifierType::CONTROL_MASK), "Ctrl+"), (alt, "Alt+"), (shift, "Shift+")];
    let mut keys: String = held.into_iter().filter(|(is_held, _)| *is_held).map(|(_, name)| name).collect();
    keys.push(character);

    let mut all = groups(name).concat();
    all.extend(all.iter().flat_map(|control| groups(control.id).concat()).collect::<Vec<_>>());
    all.retain(|control| control.keys == keys);
    all
}

/// Builds a row of buttons that scrolls when the window is too narrow.
pub(crate) fn toolbar(name: &str, create: impl Fn(Control) -> Option<gtk::Widget>) -> gtk::ScrolledWindow {
    let row = gtk::Box::builder().css_classes(["tools"]).valign(gtk::Align::Center).build();
    for group in groups(name) {
        if let Some(previous) = row.last_child() {
            let separator = gtk::Separator::new(gtk::Orientation::Vertical);
            previous.bind_property("visible", &separator, "visible").build();
            row.append(&separator);
        }
        for control in group {
            let button = create(control);
            debug_assert!(button.is_some(), "no handler for the control {:?}", control.id);
            button.iter().for_each(|button| row.append(button));
        }
    }
    gtk::ScrolledWindow::builder()
        .child(&row)
        .vscrollbar_policy(gtk::PolicyType::Never)
        .hscrollbar_policy(gtk::PolicyType::External)
        .css_classes(["tool-row"])
        .build()
}

/// Builds a menu from the items whose conditions are met. Their actions belong to the `actions` group.
pub(crate) fn menu(name: &str, actions: &str, holds: &dyn Fn(&str) -> bool) -> gio::Menu {
    let model = gio::Menu::new();
    for group in groups(name) {
        let section = gio::Menu::new();
        for control in group.into_iter().filter(|control| control.required_conditions().all(holds)) {
            match menu(control.id, actions, holds) {
                submenu if submenu.n_items() > 0 => section.append_submenu(Some(control.label), &submenu),
                _ => section.append_item(&control.menu_item(actions)),
            }
        }
        if section.n_items() > 0 {
            model.append_section(None, &section);
        }
    }
    model
}

/// Removes a closed popover from its parent. Focus returns to the parent unless it has already moved to
/// another widget.
pub(crate) fn remove_popover(popover: &impl IsA<gtk::Widget>) {
    let focus = popover.root().and_then(|root| root.focus());
    if let Some(parent) = popover.parent().filter(|_| focus.is_none_or(|it| it.is_ancestor(popover))) {
        parent.grab_focus();
    }
    // If the popover is closed with the keyboard while the pointer is over it, GTK 4.8 still treats it as
    // hovered and crashes during the next layout. Making it insensitive forces GTK to recompute the hovered
    // widget.
    popover.set_sensitive(false);
    popover.unparent();
}

/// Removes a popover once it has closed. This is deferred because the popover needs its parent until the
/// signal handler returns, and a menu's action only runs after that.
pub(crate) fn remove_when_closed(popover: &impl IsA<gtk::Popover>) {
    popover.as_ref().connect_closed(|popover| {
        let popover = popover.clone();
        gtk::glib::idle_add_local_once(move || remove_popover(&popover));
    });
}

/// Opens a context menu at a point in `parent`.
pub(crate) fn popup_at(menu: &gtk::PopoverMenu, parent: &impl IsA<gtk::Widget>, x: f64, y: f64) {
    menu.set_has_arrow(false);
    menu.set_pointing_to(Some(&gtk::gdk::Rectangle::new(x as i32, y as i32, 1, 1)));
    menu.set_parent(parent);
    remove_when_closed(menu);
    menu.popup();
}

/// Adds an action without a parameter to `group`.
pub(crate) fn add_action(group: &impl IsA<gio::ActionMap>, name: &str, run: impl Fn() + 'static) {
    let action = gio::SimpleAction::new(name, None);
    action.connect_activate(move |_, _| run());
    group.add_action(&action);
}
