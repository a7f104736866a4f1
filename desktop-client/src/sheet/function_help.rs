//! Shows name suggestions and function argument hints while the user types a formula.

use std::rc::Rc;

use gtk::prelude::*;
use gtk::{gdk, glib};
use relm4::{RelmRemoveAllExt, gtk};
use rustidocs_sheet::formula::functions::Function;

use crate::ui::widgets::truncated_label;

/// Gap between the help and the text it refers to, in pixels.
const GAP: i32 = 4;

/// A help popup shown over the grid. It never takes keyboard focus.
#[derive(Debug, Clone)]
pub struct FunctionHelp {
    root: gtk::Box,
}

impl Default for FunctionHelp {
    fn default() -> FunctionHelp {
        let root = gtk::Box::builder()
            .orientation(gtk::Orientation::Vertical)
            .css_classes(["function-help"])
            .visible(false)
            .build();
        FunctionHelp { root }
    }
}

impl FunctionHelp {
    /// The widget, which overlays the grid.
    pub fn widget(&self) -> &gtk::Box {
        &self.root
    }

    /// Shows name suggestions, each with a short description. `choose` receives the index of the clicked
    /// suggestion.
    pub fn suggest(&self, names: &[(String, String)], chosen: usize, choose: impl Fn(usize) + 'static) {
        self.root.remove_all();
        let choose = Rc::new(choose);
        for (at, (name, description)) in names.iter().enumerate() {
            let row = label(&format!("<b>{}</b>   {}", escape_markup(name), escape_markup(description)));
            if at == chosen {
                row.add_css_class("chosen");
            }
            let (click, choose) = (gtk::GestureClick::new(), Rc::clone(&choose));
            click.connect_pressed(move |_, _, _, _| choose(at));
            row.add_controller(click);
            self.root.append(&row);
        }
        self.root.set_visible(!names.is_empty());
    }

    /// Shows help for a function, with the parameter for the given argument in bold.
    pub fn explain(&self, function: &Function, argument: usize) {
        self.root.remove_all();
        let Function { name, parameters, result, .. } = function;
        let current = function.parameter(argument);
        let parameter = |(at, name): (usize, &&str)| {
            let name = escape_markup(name);
            if Some(at) == current { format!("<b>{name}</b>") } else { name }
        };
        let parameters: Vec<String> = parameters.iter().enumerate().map(parameter).collect();
        self.root.append(&label(&format!("{}({})", escape_markup(name), parameters.join(", "))));
        let result = label(&escape_markup(result));
        result.add_css_class("dim-label");
        self.root.append(&result);
        self.root.set_visible(true);
    }

    /// Hides the help.
    pub fn hide(&self) {
        self.root.set_visible(false);
    }

    /// Positions the help below or above the edited cell, or at the top of the grid when editing in the
    /// formula bar.
    pub fn place(&self, over: &gtk::Overlay, cell: Option<gdk::Rectangle>) -> gdk::Rectangle {
        let width = self.root.measure(gtk::Orientation::Horizontal, -1).1.min(over.width());
        let height = self.root.measure(gtk::Orientation::Vertical, width).1;
        let (x, y) = match cell {
            None => (GAP, GAP),
            Some(cell) if cell.y() + cell.height() + GAP + height <= over.height() => {
                (cell.x(), cell.y() + cell.height() + GAP)
            }
            Some(cell) => (cell.x(), cell.y() - height - GAP),
        };
        gdk::Rectangle::new(x.min(over.width() - width).max(0), y.max(0), width, height)
    }
}

fn label(markup: &str) -> gtk::Label {
    truncated_label(markup).use_markup(true).build()
}

fn escape_markup(text: &str) -> String {
    glib::markup_escape_text(text).into()
}
