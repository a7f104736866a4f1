//! Completes typed text from the other entries in its column. The added characters are selected, so the next
//! key replaces or deletes them.

use std::cell::Cell;
use std::rc::Rc;

use gtk::prelude::*;
use relm4::gtk;

use crate::sheet::binding::Binding;
use crate::ui::weak;

/// The state of the completion in the cell editor.
#[derive(Debug, Default)]
pub(crate) enum Completion {
    #[default]
    None,
    /// Text has been inserted, but the caret has not moved yet.
    Due,
    /// The editor shows the typed characters, followed by the rest of an entry.
    Shown { text: String, typed_chars: usize, entry: String },
}

impl Binding {
    pub(crate) fn attach_completion(self: &Rc<Self>) {
        let length = Cell::new(0);
        self.parts.text.connect_length_notify(weak::signal(self, move |binding| {
            let new = binding.parts.text.length();
            binding.completion.replace(if length.replace(new) < new {
                Completion::Due
            } else {
                Completion::None
            });
        }));
        let field = self.parts.editor.entry();
        field.connect_cursor_position_notify(weak::signal(self, |it| it.complete_entry()));

        let keys = gtk::EventControllerKey::new();
        keys.set_propagation_phase(gtk::PropagationPhase::Capture);
        let binding = Rc::downgrade(self);
        keys.connect_key_pressed(move |_, _, _, _| {
            if let Some(binding) = binding.upgrade() {
                binding.reselect_completion();
            }
            gtk::glib::Propagation::Proceed
        });
        field.add_controller(keys);
    }

    /// Returns the text to store. A completed entry keeps its own case.
    pub(crate) fn typed_text(&self) -> String {
        let typed = self.parts.text.text();
        match &*self.completion.borrow() {
            Completion::Shown { text, entry, .. } if *text == typed => entry.clone(),
            _ => typed.into(),
        }
    }

    /// GTK deselects the added characters when the field loses the primary selection, which can happen
    /// between two keystrokes. They must be selected again, so that the next key replaces them.
    pub(crate) fn reselect_completion(&self) {
        let field = self.parts.editor.entry();
        let typed_chars = match &*self.completion.borrow() {
            Completion::Shown { text, typed_chars, .. } if *text == self.parts.text.text() => *typed_chars,
            _ => return,
        };
        if field.selection_bounds().is_none() && field.position() == typed_chars as i32 {
            field.select_region(typed_chars as i32, -1);
        }
    }

    fn complete_entry(&self) {
        let (editor, typed) = (&self.parts.editor, self.parts.text.text());
        let length = typed.chars().count();
        let is_due = matches!(*self.completion.borrow(), Completion::Due);
        if !is_due || !editor.is_overwriting() || editor.entry().position() != length as i32 {
            return;
        }
        self.completion.take();
        let active = self.selection().active;
        let entry = self
            .with_sheet(|workbook, sheet| workbook.complete_entry(sheet, active, &typed).map(String::from));
        let Some(entry) = entry.flatten() else { return };

        let rest = String::from_iter(entry.chars().skip(length));
        self.parts.text.insert_text(length as u16, &rest);
        self.completion.replace(Completion::Shown {
            text: format!("{typed}{rest}"),
            typed_chars: length,
            entry,
        });
        editor.entry().select_region(length as i32, -1);
    }
}
