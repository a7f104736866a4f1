//! The toolbar, and the keys that do the same.

use std::rc::Rc;

use gtk::prelude::*;
use relm4::gtk;
use rustidocs_calc::Value;
use rustidocs_sheet::rules::Rule;
use rustidocs_sheet::{Action, StyleChange};

use super::{Binding, BindingEvent};
use crate::sheet::tools::conditions::{self, Asked};
use crate::sheet::tools::{ToolEvent, custom};

impl Binding {
    pub(super) fn attach_tools(self: &Rc<Self>) {
        let binding = Rc::downgrade(self);
        self.parts.tools.connect_event(move |event| {
            if let Some(binding) = binding.upgrade() {
                binding.use_tool(event);
                binding.focus();
            }
        });
    }

    /// Shows in the toolbar how the active cell looks.
    pub(super) fn show_tools(&self) {
        let active = self.selection().active;
        let state = self.with_sheet(|workbook, sheet| {
            (self.values.borrow().tools(sheet, active), workbook.input_context().locale)
        });
        if let Some((tools, locale)) = state {
            self.parts.tools.show(tools, locale);
        }
    }

    pub(super) fn use_tool(self: &Rc<Self>, event: ToolEvent) {
        self.end_typing();
        match event {
            ToolEvent::Toggle(font) => self.act(&Action::Toggle(self.selection(), font)),
            ToolEvent::Format(change) => self.act(&Action::Format(self.area(), change)),
            ToolEvent::Merge => self.merge(),
            ToolEvent::AskFormat => self.ask_format(),
            ToolEvent::Conditions => self.open_conditions(),
        }
        // A refused action must not leave its button pressed.
        self.show_tools();
    }

    /// Merges the selected cells, or splits the active one.
    fn merge(self: &Rc<Self>) {
        let (area, active) = (self.area(), self.selection().active);
        if self.with_sheet(|_, sheet| sheet.merged().at(active).is_some()) == Some(true) {
            return self.act(&Action::Unmerge(area));
        }
        if area.cells() < 2 {
            return (self.report)(BindingEvent::Message("Select the cells that become one.".into()));
        }
        let merge = Action::Merge(area);
        let lost = self.with_sheet(|_, sheet| merge.empties(sheet)).unwrap_or_default();
        self.act(&merge);
        if lost > 0 && self.editable.get() {
            let what = if lost == 1 { "One cell was".to_owned() } else { format!("{lost} cells were") };
            let words =
                format!("{what} emptied, because merged cells have one content. Ctrl+Z brings it back.");
            (self.report)(BindingEvent::Message(words));
        }
    }

    fn open_conditions(self: &Rc<Self>) {
        let Some(window) = self.parts.grid.root().and_downcast::<gtk::Window>() else { return };
        let rules = self.with_sheet(|_, sheet| conditions::listed(sheet)).unwrap_or_default();
        let binding = Rc::downgrade(self);
        let (area, sheet) = (self.area(), self.shown.borrow().clone());
        conditions::open(&window, area, rules, move |asked| {
            let binding = binding.upgrade()?;
            let context = *binding.replica.borrow().workbook().input_context();
            let action = match asked {
                Asked::Remove(id) => Action::RemoveRule(id),
                Asked::Add { test, values, shade } => {
                    let values: Vec<&str> = values.iter().map(String::as_str).collect();
                    let rule = Rule::typed(test, &values, shade.style(), &context)?;
                    Action::AddRule(area, Box::new(rule))
                }
            };
            binding.act_on(&sheet, &action);
            // The list needs the result.
            binding.wait();
            binding.replica.borrow().workbook().sheet(&sheet).map(conditions::listed)
        });
    }

    fn ask_format(self: &Rc<Self>) {
        let active = self.selection().active;
        let shown = self.with_sheet(|_, sheet| {
            let key = sheet.key_at(active.row, active.col)?;
            let code = sheet.number_format(key).unwrap_or("#,##0.00").to_owned();
            let value = self.values.borrow().of(sheet, key);
            Some((code, if let Value::Number(number) = value { number } else { 1234.5 }, *sheet.locale()))
        });
        let window = self.parts.grid.root().and_downcast::<gtk::Window>();
        if let (Some((code, number, locale)), Some(window)) = (shown.flatten(), window) {
            let binding = Rc::clone(self);
            custom::ask(&window, &code, number, locale, move |code| {
                let code = Some(code).filter(|code| !code.is_empty());
                binding.act(&Action::Format(binding.area(), StyleChange::Number(code)));
            });
        }
    }
}
