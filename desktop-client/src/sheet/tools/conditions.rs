//! The conditional formatting dialog, which lists the sheet's rules and has a form for adding a new rule.

use std::cell::Cell;
use std::rc::Rc;

use adw::prelude::*;
use relm4::{adw, gtk};
use rustidocs_editor::Operation;
use rustidocs_editor::style::CellStyle;
use rustidocs_sheet::style::palette::{PaletteColor, palette};
use rustidocs_sheet::style::rules::{StoredRule, Test};
use rustidocs_sheet::{CellRange, Sheet, Workbook};

use super::menus::color;
use super::toggle;
use crate::i18n::tr;
use crate::ui::accessible::{flat_icon_button, with_accessible_name};
use crate::ui::adaptive::ellipsize_dropdown;
use crate::ui::icons::swatch;
use crate::ui::weak;
use crate::ui::widgets::{hbox, vbox};

/// Number of color swatches per row, chosen to fit in a narrow window.
const COLORS_IN_ROW: i32 = 5;

/// A rule in the list.
pub struct RuleItem {
    id: String,
    description: String,
    fill: Option<String>,
}

/// The dialog widgets that are updated while it is open.
struct Dialog {
    list: gtk::ListBox,
    error: gtk::Label,
    ask: Box<dyn Fn(Operation) -> Option<Vec<RuleItem>>>,
}

/// Returns descriptions of a sheet's rules.
pub fn rule_items(workbook: &Workbook, sheet: &Sheet) -> Vec<RuleItem> {
    let description = |stored: &StoredRule| RuleItem {
        id: stored.id.to_string(),
        description: format!(
            "{}: {} {}",
            stored.range.name(),
            name(stored.rule.test).to_lowercase(),
            stored.display_values(workbook, sheet).join(" and ")
        ),
        fill: stored.rule.swatch(),
    };
    sheet.rules().iter().map(description).collect()
}

/// Opens the dialog. `ask` handles each change and returns the updated rule list, or `None` if a condition
/// value is missing or invalid.
pub fn open(
    window: &gtk::Window,
    range: CellRange,
    rules: Vec<RuleItem>,
    ask: impl Fn(Operation) -> Option<Vec<RuleItem>> + 'static,
) {
    let list =
        gtk::ListBox::builder().selection_mode(gtk::SelectionMode::None).css_classes(["boxed-list"]).build();
    let error = gtk::Label::builder().css_classes(["error"]).wrap(true).visible(false).build();
    let dialog = Rc::new(Dialog { list, error, ask: Box::new(ask) });
    let content = vbox(12, &[&dialog.list, &form(&dialog, range), &dialog.error]);
    show(&dialog, rules);
    let message = adw::MessageDialog::builder()
        .transient_for(window)
        .modal(true)
        .heading(tr("Conditional formatting"))
        .body(tr!("New rules apply to the selected range: {cells}.", cells = range.name()))
        .extra_child(&content)
        .close_response("close")
        .build();
    message.add_response("close", tr("_Close"));
    // The message window keeps the dialog state alive while it is open.
    message.connect_response(None, move |_, _| dialog.error.set_visible(false));
    message.present();
}

fn form(dialog: &Rc<Dialog>, range: CellRange) -> gtk::Box {
    let tests = gtk::StringList::new(&Test::ALL.map(name));
    let test: gtk::DropDown = with_accessible_name(tr("Condition"));
    test.set_model(Some(&tests));
    ellipsize_dropdown(&test);
    let values = [tr("Value"), tr("Second value")].map(|name| {
        let entry: gtk::Entry = with_accessible_name(name);
        entry.set_placeholder_text(Some(name));
        entry.set_hexpand(true);
        entry.set_max_width_chars(8);
        entry
    });
    let chosen =
        move |test: &gtk::DropDown| Test::ALL.get(test.selected() as usize).copied().unwrap_or(Test::Greater);
    let row = hbox(6, &[&test]);
    values.iter().for_each(|entry| row.append(entry));
    let shown = values.clone();
    let show_values = move |test: &gtk::DropDown| {
        for (place, entry) in shown.iter().enumerate() {
            entry.set_visible(place < chosen(test).operand_count());
        }
    };
    show_values(&test);
    test.connect_selected_notify(show_values);

    let shades: Vec<PaletteColor> = palette().collect();
    let shade = Rc::new(Cell::new(shades.first().copied()));
    let colors = gtk::Grid::builder().css_classes(["sheet-tools"]).build();
    let mut first: Option<gtk::ToggleButton> = None;
    for (one, at) in shades.into_iter().zip(0..) {
        let button = toggle(tr(one.name), &swatch(color(one.fill)));
        button.set_group(first.as_ref());
        button.set_active(first.is_none());
        let shade = Rc::clone(&shade);
        button.connect_clicked(move |_| shade.set(Some(one)));
        colors.attach(&button, at % COLORS_IN_ROW, at / COLORS_IN_ROW, 1, 1);
        first.get_or_insert(button);
    }
    let add = gtk::Button::builder().label(tr("Add")).css_classes(["suggested-action"]).build();
    add.set_halign(gtk::Align::End);
    add.set_valign(gtk::Align::End);
    add.set_hexpand(true);
    colors.attach(&add, COLORS_IN_ROW, 0, 1, 2);
    add.connect_clicked(weak::signal(dialog, move |dialog| {
        let Some(shade) = shade.get() else { return };
        let operands = values.iter().map(|entry| entry.text().into()).collect();
        let test = chosen(&test);
        let colors = shade.style();
        let style = Box::new(CellStyle {
            color: Some(colors.color),
            fill: Some(colors.fill),
            ..CellStyle::default()
        });
        match (dialog.ask)(Operation::AddRule { range: range.into(), test, operands, style }) {
            Some(rules) => show(dialog, rules),
            None => {
                dialog.error.set_label(tr("Enter a valid value for this condition, such as a number."));
                dialog.error.set_visible(true);
            }
        }
    }));
    vbox(6, &[&row, &colors])
}

fn show(dialog: &Rc<Dialog>, rules: Vec<RuleItem>) {
    while let Some(row) = dialog.list.first_child() {
        dialog.list.remove(&row);
    }
    dialog.error.set_visible(false);
    dialog.list.set_visible(!rules.is_empty());
    for RuleItem { id, description, fill } in rules {
        let row = gtk::Box::builder().spacing(8).build();
        if let Some(fill) = fill {
            row.append(&swatch(color(&fill)));
        }
        row.append(&gtk::Label::builder().label(&description).hexpand(true).xalign(0.0).wrap(true).build());
        let remove = flat_icon_button("user-trash-symbolic", &tr!("Remove {description}", description));
        // The dialog owns the list, so the list must not own the dialog.
        remove.connect_clicked(weak::signal(dialog, move |dialog| {
            if let Some(rules) = (dialog.ask)(Operation::RemoveRule { rule: id.clone() }) {
                show(dialog, rules);
            }
        }));
        row.append(&remove);
        dialog.list.append(&row);
    }
}

fn name(test: Test) -> &'static str {
    match test {
        Test::Greater => tr("Greater than"),
        Test::AtLeast => tr("Greater than or equal to"),
        Test::Less => tr("Less than"),
        Test::AtMost => tr("Less than or equal to"),
        Test::Between => tr("Between"),
        Test::Equal => tr("Equal to"),
        Test::Other => tr("Not equal to"),
        Test::Contains => tr("Text contains"),
        Test::Empty => tr("Is empty"),
        Test::Duplicate => tr("Duplicate values"),
        Test::Formula => tr("Custom formula"),
        Test::Scale => tr("Color scale"),
        Test::Bar => tr("Data bars"),
    }
}
