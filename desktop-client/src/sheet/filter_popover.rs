//! The popover for choosing a column's filter.

use std::rc::Rc;

use gtk::gdk;
use gtk::prelude::*;
use relm4::gtk;
use rustidocs_calc::view::filter::{Choice, Choices};
use rustidocs_editor::table_command::TypedCondition;
use rustidocs_sheet::Condition;

use super::grid::Grid;
use crate::i18n::{msgid, tr};
use crate::ui::accessible::with_accessible_name;
use crate::ui::dialogs::confirm_on_return;
use crate::ui::widgets::{scrolled_up_to, vbox};
use crate::ui::{controls, weak};

/// The condition types, in display order.
const KINDS: [&str; 7] = [
    msgid("Filter by values"),
    msgid("Text contains"),
    msgid("Greater than"),
    msgid("Less than"),
    msgid("Between"),
    msgid("Is empty"),
    msgid("Is not empty"),
];

/// The popover's initial state.
pub(super) struct ColumnFilter {
    /// The current condition.
    pub(super) condition: Option<Condition>,
    /// The condition's bounds, as typed.
    pub(super) limits: [String; 2],
    pub(super) choices: Choices,
    /// True if the filter applies to everyone.
    pub(super) for_all: bool,
    /// True if the user can edit the document.
    pub(super) editable: bool,
}

/// The input widgets.
struct Form {
    kind: gtk::DropDown,
    limits: [gtk::Entry; 2],
    search: gtk::Entry,
    /// True if the column has values that are not listed.
    has_more: bool,
    all: gtk::CheckButton,
    values: Vec<(gtk::CheckButton, String)>,
    for_all: gtk::CheckButton,
}

/// Opens the popover at a position in the grid. `done` receives the condition and whether it applies to
/// everyone, and returns false if a bound is not a number. `sort` receives true for descending order.
pub(super) fn open(
    grid: &Grid,
    at: gdk::Rectangle,
    column: &ColumnFilter,
    sort: impl Fn(bool) + 'static,
    done: impl Fn(Option<TypedCondition>, bool) -> bool + 'static,
) {
    let kind: gtk::DropDown = with_accessible_name(tr("Condition"));
    let first: gtk::Entry = with_accessible_name(tr("Value"));
    let second: gtk::Entry = with_accessible_name(tr("Maximum value"));
    kind.set_model(Some(&gtk::StringList::new(&KINDS.map(tr))));
    let all = gtk::CheckButton::with_label(tr("All values"));
    let condition = column.condition.as_ref();
    all.set_active(!matches!(condition, Some(Condition::Values(_))));
    let list = vbox(0, &[&all]);
    let button = |choice: &Choice| {
        let caption = if choice.text.is_empty() { tr("(Blanks)") } else { &choice.text };
        let button = gtk::CheckButton::with_label(caption);
        button.set_active(choice.chosen);
        list.append(&button);
        (button, choice.value.clone())
    };
    let values: Vec<(gtk::CheckButton, String)> = column.choices.values.iter().map(button).collect();
    if column.choices.has_more {
        let caption = tr("Not all values are shown. Use “Text contains” to find others.");
        list.append(
            &gtk::Label::builder().label(caption).wrap(true).xalign(0.0).css_classes(["dim-label"]).build(),
        );
    }
    let search: gtk::Entry = with_accessible_name(tr("Search values"));
    search.set_placeholder_text(Some(tr("Search values")));
    confirm_on_return(&search);
    let scroll = vbox(8, &[&search, &scrolled_up_to(230, &list)]);
    let sorting = gtk::Box::builder().homogeneous(true).spacing(6).visible(column.editable).build();
    let for_all = gtk::CheckButton::with_mnemonic(tr("Filter for _everyone"));
    for_all.set_tooltip_text(Some(tr("When this is off, the filter only affects your view")));
    for_all.set_active(column.for_all && column.editable);
    for_all.set_sensitive(column.editable);
    let apply = gtk::Button::with_mnemonic(tr("_Apply"));
    apply.add_css_class("suggested-action");

    let content = vbox(8, &[&sorting, &kind, &first, &second, &scroll, &for_all, &apply]);
    content.set_width_request(250);
    let popover = gtk::Popover::builder().child(&content).position(gtk::PositionType::Bottom).build();
    popover.set_pointing_to(Some(&at));
    popover.set_parent(grid);
    let sort = Rc::new(sort);
    for (label, down) in [(tr("Sort A to Z"), false), (tr("Sort Z to A"), true)] {
        let (button, sort) = (gtk::Button::with_label(label), Rc::clone(&sort));
        button.connect_clicked(weak::signal(&popover, move |popover| {
            popover.popdown();
            sort(down);
        }));
        sorting.append(&button);
    }

    let (one, other, values_list) = (first.clone(), second.clone(), scroll.clone());
    let show = move |kind: u32| {
        one.set_visible((1..=4).contains(&kind));
        other.set_visible(kind == 4);
        values_list.set_visible(kind == 0);
    };
    let selected = kind_of(condition);
    kind.set_selected(selected);
    show(selected);
    kind.connect_selected_notify(move |kind| show(kind.selected()));
    for (entry, text) in [(&first, &column.limits[0]), (&second, &column.limits[1])] {
        entry.set_text(text);
        confirm_on_return(entry);
    }
    popover.set_default_widget(Some(&apply));
    let has_more = column.choices.has_more;
    let form =
        Rc::new(Form { kind: kind.clone(), limits: [first, second], search, has_more, all, values, for_all });
    // The first checkbox selects all or none, and indicates a partial selection.
    let mark = |form: &Form| form.all.set_inconsistent(form.all.is_active() && !form.is_all_checked());
    mark(&form);
    for (button, _) in &form.values {
        button.connect_toggled(weak::signal(&form, move |form| mark(form)));
    }
    form.all.connect_toggled(weak::signal(&form, |form| form.check_matches()));
    form.search.connect_changed(weak::signal(&form, |form| {
        form.all.set_active(true);
        form.check_matches();
    }));
    apply.connect_clicked(weak::signal(&popover, move |popover| {
        if done(form.selected_condition(), form.for_all.is_active()) {
            popover.popdown();
        } else {
            form.limits.iter().for_each(|entry| entry.add_css_class("error"));
        }
    }));
    controls::remove_when_closed(&popover);
    popover.connect_closed(weak::signal(grid, |grid| _ = grid.grab_focus()));
    popover.popup();
    kind.grab_focus();
}

fn kind_of(condition: Option<&Condition>) -> u32 {
    match condition {
        None | Some(Condition::Values(_) | Condition::Except(_)) => 0,
        Some(Condition::Contains(_)) => 1,
        Some(Condition::Greater(_)) => 2,
        Some(Condition::Less(_)) => 3,
        Some(Condition::Between(..)) => 4,
        Some(Condition::Empty) => 5,
        Some(Condition::Filled) => 6,
    }
}

impl Form {
    /// Lists only the values that match the search, and sets their checkboxes to match “All values”.
    fn check_matches(&self) {
        let text = self.search.text().trim().to_lowercase();
        for (button, _) in &self.values {
            button.set_visible(button.label().is_some_and(|label| label.to_lowercase().contains(&text)));
            button.set_active(button.get_visible() && self.all.is_active());
        }
        self.all.set_inconsistent(false);
    }

    fn is_all_checked(&self) -> bool {
        self.values.iter().all(|(button, _)| button.is_active() || !button.get_visible())
    }

    fn selected_condition(&self) -> Option<TypedCondition> {
        let [first, second, search] =
            [&self.limits[0], &self.limits[1], &self.search].map(|entry| entry.text().trim().to_owned());
        match self.kind.selected() {
            1 if first.is_empty() => None,
            1 => Some(TypedCondition::Contains(first)),
            2 => Some(TypedCondition::Greater(first)),
            3 => Some(TypedCondition::Less(first)),
            4 => Some(TypedCondition::Between(first, second)),
            5 => Some(TypedCondition::Empty),
            6 => Some(TypedCondition::Filled),
            // The search must also find the values that are not listed.
            _ if !search.is_empty() && self.has_more && self.is_all_checked() => {
                Some(TypedCondition::Contains(search))
            }
            _ => {
                let with = |active: bool| {
                    let values = self.values.iter().filter(move |(button, _)| button.is_active() == active);
                    values.map(|(_, value)| value.clone()).collect()
                };
                // Values added to the column later pass the filter, unless the user started by unchecking all
                // values or searching.
                if !self.all.is_active() || !search.is_empty() {
                    Some(TypedCondition::Values(with(true)))
                } else if self.is_all_checked() {
                    None
                } else {
                    Some(TypedCondition::Except(with(false)))
                }
            }
        }
    }
}
