//! The bar above the grid, with the active cell's name and content.

use std::cell::RefCell;
use std::rc::Rc;

use relm4::gtk::prelude::*;
use relm4::{RelmWidgetExt, gtk};

use crate::i18n::{msgid, tr};
use crate::ui::accessible::{menu_button, with_accessible_name};
use crate::ui::weak;
use crate::ui::widgets::hbox;

/// Width of the name box, in characters.
const NAME_CHARS: i32 = 7;

/// Tooltip for the content entry.
const CONTENT_HINT: &str = msgid("Enter a value, or start a formula with =");

/// The bar's widgets.
#[derive(Debug, Clone)]
pub struct FormulaBar {
    root: gtk::Box,
    name: gtk::Entry,
    /// The active cell's address, retained while the user types a different address into the name box.
    active: Rc<RefCell<String>>,
    names: gtk::MenuButton,
    content: gtk::Entry,
}

impl FormulaBar {
    /// Creates a formula bar that shares its text with the cell editor.
    pub fn new(text: &gtk::EntryBuffer) -> FormulaBar {
        let name: gtk::Entry = with_accessible_name(tr("Name box"));
        name.set_width_chars(NAME_CHARS);
        name.set_max_width_chars(NAME_CHARS);
        gtk::prelude::EntryExt::set_alignment(&name, 0.5);
        name.set_tooltip_text(Some(tr(
            "Type a cell reference to go to it, or a new name for the selected range",
        )));
        let names = menu_button(tr("Named ranges"));
        names.add_css_class("flat");
        let sign = gtk::Label::builder().label("ƒx").css_classes(["dim-label"]).build();
        let content: gtk::Entry = with_accessible_name(tr("Formula bar"));
        content.set_buffer(text);
        content.set_hexpand(true);
        content.set_tooltip_text(Some(tr(CONTENT_HINT)));
        let root = hbox(6, &[&name, &names, &sign, &content]);
        root.add_css_class("formula-bar");
        root.set_margin_all(6);
        let active: Rc<RefCell<String>> = Rc::default();
        let (left, shown) = (gtk::EventControllerFocus::new(), Rc::clone(&active));
        left.connect_leave(weak::signal(&name, move |entry| entry.set_text(&shown.borrow())));
        name.add_controller(left);
        FormulaBar { root, name, active, names, content }
    }

    /// The widget.
    pub fn widget(&self) -> &gtk::Box {
        &self.root
    }

    /// Returns the button that opens the list of named ranges.
    pub fn names_button(&self) -> &gtk::MenuButton {
        &self.names
    }

    /// The entry for the cell's content.
    pub fn content(&self) -> &gtk::Entry {
        &self.content
    }

    /// Shows the active cell's address in the name box. Because remote edits also trigger this call, any text
    /// that the user is typing there is preserved unless the active cell changes.
    pub fn set_name(&self, name: &str) {
        if self.active.replace(name.to_owned()) != name {
            self.name.set_text(name);
        }
    }

    /// Focuses the name box.
    pub fn focus_name_box(&self) {
        self.name.grab_focus();
        self.name.select_region(0, -1);
    }

    /// Calls `go` when the user enters a cell name.
    pub fn connect_navigate(&self, go: impl Fn(String) + 'static) {
        self.name.connect_activate(move |entry| go(entry.text().into()));
    }

    /// Marks the content as an invalid formula and shows the reason in a tooltip. `None` clears the error.
    pub fn set_error(&self, why: Option<&str>) {
        self.content.set_class_active("error", why.is_some());
        self.content.set_tooltip_text(Some(why.unwrap_or(tr(CONTENT_HINT))));
    }

    /// Returns focus to `back` when the user presses Escape in the name box.
    pub fn return_focus_to(&self, back: &impl IsA<gtk::Widget>) {
        let keys = gtk::EventControllerKey::new();
        let back = back.clone().upcast::<gtk::Widget>().downgrade();
        keys.connect_key_pressed(move |_, key, _, _| {
            let back = back.upgrade().filter(|_| key == gtk::gdk::Key::Escape);
            back.map(|back| back.grab_focus()).is_some().into()
        });
        self.name.add_controller(keys);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ui::testing::run_on_display;

    #[test]
    fn name_box_keeps_typed_text_until_active_cell_changes() {
        run_on_display(|| {
            let bar = FormulaBar::new(&gtk::EntryBuffer::new(None::<&str>));
            bar.set_name("B1");
            bar.name.set_text("C");
            bar.set_name("B1");
            assert_eq!(bar.name.text(), "C");
            bar.set_name("A7");
            assert_eq!(bar.name.text(), "A7", "another cell is active");
        });
    }
}
