//! Formula editing aids: color-coded references in the text and grid, name completion, and argument hints.

use std::rc::Rc;

use gtk::gdk::{Key, ModifierType};
use gtk::pango;
use gtk::prelude::*;
use relm4::gtk;
use rustidocs_sheet::formula::functions::{CaretContext, FUNCTIONS, Function, context_at_caret};
use rustidocs_sheet::formula::references::{ReferenceHighlight, reference_highlights, toggle_absolute};

use crate::sheet::binding::Binding;
use crate::sheet::colors;
use crate::sheet::selection::{Position, Selection};
use crate::ui::weak;

/// Maximum number of suggestions shown.
const OFFERED_MAX: usize = 7;

/// The current suggestions.
#[derive(Debug, Default)]
pub(crate) struct Suggestions {
    /// The suggested names, each with a short description. Function names end in `(`.
    names: Vec<(String, String)>,
    chosen: usize,
    /// Character offset of the name being typed.
    start: usize,
    /// The editor text at the time the user dismissed the formula help.
    unwanted: Option<String>,
}

impl Binding {
    /// Watches for text and caret changes in the cell editor and the formula bar.
    pub(crate) fn attach_help(self: &Rc<Self>) {
        let follow = |binding: &Rc<Binding>| {
            binding.show_formula();
            if binding.formula_layout.borrow().is_some() {
                // Defer this, because the entry widget is still processing the change.
                let binding = Rc::clone(binding);
                gtk::glib::idle_add_local_once(move || binding.update_references_if_idle());
            }
        };
        self.parts.text.connect_text_notify(weak::signal(self, follow));
        for entry in [self.parts.editor.entry(), self.parts.bar.content()] {
            entry.connect_cursor_position_notify(weak::signal(self, follow));
        }
    }

    /// Colors the references in the formula being edited and shows help for the caret position.
    pub(crate) fn show_formula(self: &Rc<Self>) {
        let text = self.parts.text.text().to_string();
        let home = self.target.borrow().as_ref().map(|(sheet, _)| sheet.clone());
        let is_formula = self.parts.editor.is_editing() && text.starts_with('=');
        let marks = match home.filter(|_| is_formula) {
            Some(home) => reference_highlights(&text, self.replica.borrow().workbook(), &home),
            None => Vec::new(),
        };
        self.color_references(&marks);
        if is_formula && self.helping.borrow().unwanted.as_ref() != Some(&text) {
            self.update_help(&text);
        } else {
            self.close_help(None);
        }
    }

    fn color_references(&self, marks: &[ReferenceHighlight]) {
        let mut letters = pango::AttrList::new();
        for mark in marks {
            let color = colors::reference_color(&self.parts.grid, mark.color);
            let part = |part: f32| (part * f32::from(u16::MAX)) as u16;
            let mut letter =
                pango::AttrColor::new_foreground(part(color.red()), part(color.green()), part(color.blue()));
            letter.set_start_index(mark.text.start as u32);
            letter.set_end_index(mark.text.end as u32);
            letters.insert(letter);
        }
        for entry in [self.parts.editor.entry(), self.parts.bar.content()] {
            // While a completion is being replaced, the caret is beyond the text, and Pango would warn.
            let has_colors = entry.attributes().is_some_and(|old| !old.attributes().is_empty());
            if has_colors || !marks.is_empty() {
                entry.set_attributes(&letters);
            }
        }
        // The editor grows with its text.
        self.parts.editor.widget().queue_resize();
        let shown = self.shown.borrow().clone();
        let here = marks.iter().filter(|mark| mark.sheet == shown);
        let referred: Vec<(Selection, usize)> = here
            .map(|ReferenceHighlight { range, color, .. }| {
                let active = Position { row: range.first_row, col: range.first_col };
                (Selection { active, extent: Position { row: range.last_row, col: range.last_col } }, *color)
            })
            .collect();
        self.parts.grid.set_field(|model| &mut model.referred, referred);
    }

    fn update_help(self: &Rc<Self>, text: &str) {
        let caret = usize::try_from(self.focused_entry().position()).unwrap_or(0);
        let before: String = text.chars().take(caret).collect();
        let mut place = context_at_caret(&before);
        if let Some(CaretContext::Name { start, letters }) = &place {
            let names = self.names_with_prefix(letters);
            if !names.is_empty() {
                let start = before[..*start].chars().count();
                self.helping.replace(Suggestions { names, chosen: 0, start, unwanted: None });
                return self.show_suggestions();
            }
            // This argument is a cell reference.
            place = context_at_caret(&before[..*start]);
        }
        self.helping.take();
        match place {
            Some(CaretContext::Argument { function, number }) => match Function::by_name(&function) {
                Some(function) => self.parts.help.explain(function, number),
                None => self.parts.help.hide(),
            },
            _ => self.parts.help.hide(),
        }
    }

    /// Named ranges and functions that start with this prefix.
    fn names_with_prefix(&self, letters: &str) -> Vec<(String, String)> {
        let replica = self.replica.borrow();
        if replica.workbook().names().any(|(name, _)| name.to_uppercase() == letters) {
            // The name is complete, so Enter must commit the formula.
            return Vec::new();
        }
        let own = replica.workbook().names().filter(|(name, _)| name.to_uppercase().starts_with(letters));
        let own = own.map(|(name, formula)| (name.to_owned(), formula.trim_start_matches('=').to_owned()));
        let functions = FUNCTIONS.iter().filter(|function| function.name.starts_with(letters));
        let functions = functions.map(|function| (format!("{}(", function.name), function.result.to_owned()));
        own.chain(functions).take(OFFERED_MAX).collect()
    }

    fn show_suggestions(self: &Rc<Self>) {
        let helping = self.helping.borrow();
        let choose = weak::handler(self, |binding, at| {
            binding.helping.borrow_mut().chosen = at;
            binding.complete();
        });
        self.parts.help.suggest(&helping.names, helping.chosen, choose);
    }

    /// Hides the formula help until the text changes.
    fn close_help(&self, unwanted: Option<String>) {
        let unwanted = unwanted.or_else(|| self.helping.take().unwanted);
        self.helping.replace(Suggestions { unwanted, ..Suggestions::default() });
        self.parts.help.hide();
    }

    /// Intercepts a key in the cell editor. Returns false if it has no special meaning.
    pub(crate) fn intercept_key(self: &Rc<Self>, key: Key, modifiers: ModifierType) -> bool {
        let alt = modifiers.contains(ModifierType::ALT_MASK);
        let plain = !alt && !modifiers.intersects(ModifierType::SHIFT_MASK | ModifierType::CONTROL_MASK);
        let offers = !self.helping.borrow().names.is_empty();
        match key {
            Key::Return | Key::KP_Enter if alt => self.insert_text("\n"),
            Key::Escape if self.parts.help.widget().is_visible() => {
                self.close_help(Some(self.parts.text.text().into()));
            }
            Key::Up | Key::Down if plain && offers => {
                {
                    let mut helping = self.helping.borrow_mut();
                    let count = helping.names.len();
                    let step = if key == Key::Down { 1 } else { count - 1 };
                    helping.chosen = (helping.chosen + step) % count;
                }
                self.show_suggestions();
            }
            Key::Tab | Key::Return | Key::KP_Enter if plain && offers => self.complete(),
            Key::F4 if plain => self.toggle_absolute(),
            Key::F2 if plain => self.parts.editor.toggle_arrow_mode(),
            _ => return !alt && self.point_with_key(key, modifiers),
        }
        true
    }

    /// Inserts the selected suggestion into the formula.
    fn complete(self: &Rc<Self>) {
        let Suggestions { names, chosen, start, .. } = self.helping.take();
        let Some((name, _)) = names.get(chosen) else { return };
        let entry = self.focused_entry().clone();
        let caret = entry.position();
        let follows = self.parts.text.text().chars().nth(usize::try_from(caret).unwrap_or(0)) == Some('(');
        let mut at = start as i32;
        entry.delete_text(at, caret);
        entry.insert_text(if follows { name.trim_end_matches('(') } else { name }, &mut at);
        entry.set_position(at + i32::from(follows));
    }

    fn insert_text(&self, text: &str) {
        let entry = self.focused_entry();
        entry.delete_selection();
        let mut at = entry.position();
        entry.insert_text(text, &mut at);
        entry.set_position(at);
    }

    fn toggle_absolute(&self) {
        let entry = self.focused_entry().clone();
        let text = self.parts.text.text().to_string();
        let caret = usize::try_from(entry.position()).unwrap_or(0);
        let before: usize = text.chars().take(caret).map(char::len_utf8).sum();
        if let Some((text, end)) = toggle_absolute(&text, before) {
            self.parts.text.set_text(&text);
            entry.set_position(text[..end].chars().count() as i32);
        }
    }
}
