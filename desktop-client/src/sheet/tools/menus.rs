//! The toolbar menus.

use relm4::gtk;
use relm4::gtk::gdk;
use relm4::gtk::prelude::*;
use rustidocs_sheet::format::presets::Choice;
use rustidocs_sheet::style::palette::{PaletteColor, palette};
use rustidocs_sheet::style::{Align, Border, BorderLine, VerticalAlign};
use rustidocs_sheet::{BorderSides, StyleChange};

use super::{ToolEvent, Toolbar, toggle};
use crate::i18n::tr;
use crate::sheet::strokes::stroke;
use crate::ui::accessible::with_accessible_name;
use crate::ui::icons::{drawing_area, icon, paint, swatch};
use crate::ui::widgets::{hbox, scrolled_up_to, vbox};

/// Number of color swatches per row.
const COLORS_IN_ROW: i32 = 5;

/// A number format's menu label.
fn name(choice: Choice) -> &'static str {
    match choice {
        Choice::General => tr("General"),
        Choice::Number => tr("Number"),
        Choice::Currency => tr("Currency"),
        Choice::Accounting => tr("Accounting"),
        Choice::Percent => tr("Percent"),
        Choice::Date => tr("Date"),
        Choice::Time => tr("Time"),
        Choice::DateTime => tr("Date and time"),
        Choice::Duration => tr("Duration"),
        Choice::Text => tr("Text"),
    }
}

impl Toolbar {
    /// Creates a list of menu entries that scrolls when it is long.
    pub(super) fn list(&self, entries: impl IntoIterator<Item = (String, ToolEvent)>) -> gtk::ScrolledWindow {
        let list = gtk::Box::new(gtk::Orientation::Vertical, 0);
        for (label, event) in entries {
            let button = flat_button(&label, &gtk::Label::builder().label(&label).xalign(0.0).build());
            self.connect_choice(&button, event);
            list.append(&button);
        }
        scrolled_up_to(420, &list)
    }

    /// Creates the font menu, which lists font sizes and some widely available fonts.
    pub(super) fn font_menu(&self) -> gtk::Widget {
        let entry = |label: &str, change| (label.to_owned(), ToolEvent::Format(change));
        let sizes = [8, 9, 10, 11, 12, 14, 18, 24, 36]
            .map(|points: u16| entry(&points.to_string(), StyleChange::Size(Some(2 * points))));
        let fonts = ["Arial", "Times New Roman", "Georgia", "Courier New"]
            .map(|name| entry(name, StyleChange::Font(Some(name.to_owned()))));
        let fonts = [entry(tr("Default"), StyleChange::Font(None))].into_iter().chain(fonts);
        hbox(6, &[&self.list(sizes), &self.list(fonts)]).upcast()
    }

    /// Creates the number format menu, with an example of each format.
    pub(super) fn number_format_menu(&self) -> gtk::Widget {
        let list = gtk::Box::new(gtk::Orientation::Vertical, 0);
        let (chosen, locale) = (self.0.shown.borrow().choice, self.0.locale.get());
        let add = |label: &str, example: &str, event: ToolEvent| {
            let row = gtk::Box::new(gtk::Orientation::Horizontal, 24);
            row.append(&gtk::Label::builder().label(label).hexpand(true).xalign(0.0).build());
            row.append(&gtk::Label::builder().label(example).css_classes(["dim-label", "numeric"]).build());
            let button = flat_button(&format!("{label} {example}"), &row);
            self.connect_choice(&button, event);
            list.append(&button);
            button
        };
        for choice in Choice::ALL {
            let format = StyleChange::Number(choice.code(&locale));
            let button = add(name(choice), &choice.example(&locale), ToolEvent::Format(format));
            if chosen == Some(choice) {
                button.add_css_class("chosen");
            }
        }
        add(tr("Custom…"), "", ToolEvent::AskFormat);
        list.upcast()
    }

    /// Creates the text color or fill color menu.
    pub(super) fn color_menu(
        &self,
        none: &str,
        of: fn(&PaletteColor) -> &'static str,
        change: fn(Option<String>) -> StyleChange,
    ) -> gtk::Widget {
        let grid = gtk::Grid::new();
        let usual = flat_button(none, &gtk::Label::new(Some(none)));
        self.connect_choice(&usual, ToolEvent::Format(change(None)));
        grid.attach(&usual, 0, 0, COLORS_IN_ROW, 1);
        for (place, shade) in (0..).zip(palette()) {
            let button = flat_button(tr(shade.name), &swatch(color(of(&shade))));
            button.set_tooltip_text(Some(tr(shade.name)));
            self.connect_choice(&button, ToolEvent::Format(change(Some(of(&shade).to_owned()))));
            grid.attach(&button, place % COLORS_IN_ROW, 1 + place / COLORS_IN_ROW, 1, 1);
        }
        grid.upcast()
    }

    /// Creates the border menu, with options for the sides and line style.
    pub(super) fn border_menu(&self) -> gtk::Widget {
        let grid = gtk::Grid::new();
        let sides = [
            (tr("All borders"), "borders", BorderSides::All),
            (tr("Outer borders"), "outerBorder", BorderSides::Outer),
            (tr("Inner borders"), "innerBorder", BorderSides::Inner),
            (tr("Clear borders"), "noBorder", BorderSides::All),
            (tr("Top border"), "topBorder", BorderSides::Top),
            (tr("Bottom border"), "bottomBorder", BorderSides::Bottom),
            (tr("Left border"), "leftBorder", BorderSides::Left),
            (tr("Right border"), "rightBorder", BorderSides::Right),
        ];
        for (place, (name, sign, sides)) in (0..).zip(sides) {
            let button = flat_button(name, &icon(sign));
            button.set_tooltip_text(Some(name));
            self.connect(&button, move |parts| {
                let line = (sign != "noBorder").then(|| parts.border.borrow().clone());
                Some(ToolEvent::Format(StyleChange::Borders(sides, line)))
            });
            close_on_click(&button);
            grid.attach(&button, place % 4, place / 4, 1, 1);
        }
        let list = vbox(6, &[&grid, &gtk::Separator::new(gtk::Orientation::Horizontal)]);
        let lines = [
            (tr("Thin line"), BorderLine::Thin),
            (tr("Medium line"), BorderLine::Medium),
            (tr("Thick line"), BorderLine::Thick),
            (tr("Dashed line"), BorderLine::Dashed),
            (tr("Dotted line"), BorderLine::Dotted),
            (tr("Double line"), BorderLine::Double),
        ];
        let lines = lines.map(|(name, line)| (name, sample(line), Border { line, color: None }));
        list.append(&self.border_style_buttons(
            3,
            lines.into(),
            |border, chosen| border.line = chosen.line,
            |one, other| one.line == other.line,
        ));
        let shades =
            palette().map(|shade| (tr(shade.name), color(shade.letters), Some(shade.letters.to_owned())));
        let colors =
            std::iter::once((tr("Text color"), gdk::RGBA::new(0.5, 0.5, 0.5, 1.0), None)).chain(shades);
        let colors =
            colors.map(|(name, shown, color)| (name, swatch(shown), Border { color, ..Border::default() }));
        list.append(&self.border_style_buttons(
            COLORS_IN_ROW,
            colors.collect(),
            |border, chosen| border.color.clone_from(&chosen.color),
            |one, other| one.color == other.color,
        ));
        list.upcast()
    }

    /// Creates radio buttons for one border style property. The choice takes effect the next time a border is
    /// applied.
    fn border_style_buttons(
        &self,
        columns: i32,
        choices: Vec<(&str, gtk::DrawingArea, Border)>,
        choose: fn(&mut Border, &Border),
        is_same: fn(&Border, &Border) -> bool,
    ) -> gtk::Grid {
        let grid = gtk::Grid::new();
        let mut first: Option<gtk::ToggleButton> = None;
        for (place, (name, sign, border)) in (0..).zip(choices) {
            let button = toggle(name, &sign);
            button.set_group(first.as_ref());
            button.set_active(is_same(&self.0.border.borrow(), &border));
            self.connect(&button, move |parts| {
                choose(&mut parts.border.borrow_mut(), &border);
                None
            });
            grid.attach(&button, place % columns, place / columns, 1, 1);
            first.get_or_insert(button);
        }
        grid
    }

    /// Creates the text alignment menu.
    pub(super) fn alignment_menu(&self) -> gtk::Widget {
        let grid = gtk::Grid::new();
        let shown = self.0.shown.borrow();
        let add = |(col, row), sign, name, is_on, change| {
            let button = toggle(name, &icon(sign));
            button.set_active(is_on);
            self.connect_choice(&button, ToolEvent::Format(change));
            grid.attach(&button, col, row, 1, 1);
        };
        let across = [
            ("alignLeft", tr("Left"), Align::Left),
            ("alignCenter", tr("Center (Ctrl+Shift+E)"), Align::Center),
            ("alignRight", tr("Right (Ctrl+Shift+R)"), Align::Right),
        ];
        for (place, (sign, name, align)) in (0..).zip(across) {
            let is_on = shown.align == Some(align);
            add((place, 0), sign, name, is_on, StyleChange::Align((!is_on).then_some(align)));
        }
        let down = [
            ("atTop", tr("Top"), VerticalAlign::Top),
            ("inMiddle", tr("Middle"), VerticalAlign::Middle),
            ("atBottom", tr("Bottom"), VerticalAlign::Bottom),
        ];
        for (place, (sign, name, vertical)) in (0..).zip(down) {
            let is_on = shown.vertical == Some(vertical);
            add((place, 1), sign, name, is_on, StyleChange::Vertical((!is_on).then_some(vertical)));
        }
        let indents = [("lessIndent", tr("Decrease indent")), ("moreIndent", tr("Increase indent"))];
        for (place, (sign, name)) in (0..).zip(indents) {
            add((place, 2), sign, name, false, StyleChange::Indent(place == 1));
        }
        add((2, 2), "shrink", tr("Shrink to fit"), shown.shrink, StyleChange::Shrink(!shown.shrink));
        grid.upcast()
    }

    /// Connects a click handler that emits an event and closes the menu.
    fn connect_choice(&self, button: &impl IsA<gtk::Button>, event: ToolEvent) {
        close_on_click(button);
        self.connect(button, move |_| Some(event.clone()));
    }
}

fn flat_button(name: &str, child: &impl IsA<gtk::Widget>) -> gtk::Button {
    let button: gtk::Button = with_accessible_name(name);
    button.set_child(Some(child));
    button.add_css_class("flat");
    button
}

fn close_on_click(button: &impl IsA<gtk::Button>) {
    button.connect_clicked(|button| {
        let button = button.upcast_ref::<gtk::Button>();
        if let Some(menu) = button.ancestor(gtk::Popover::static_type()).and_downcast::<gtk::Popover>() {
            menu.popdown();
        }
    });
}

pub(super) fn color(text: &str) -> gdk::RGBA {
    gdk::RGBA::parse(text).unwrap_or(gdk::RGBA::BLACK)
}

/// A line style sample.
fn sample(line: BorderLine) -> gtk::DrawingArea {
    drawing_area(36, 12, move |context, color| {
        stroke(line, (0.0, 36.0), |from, to, before, thick| {
            paint(context, color, (from, 6.0 - before, to - from, thick));
        });
    })
}
