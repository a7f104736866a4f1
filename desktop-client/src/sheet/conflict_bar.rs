//! The bar below the grid that lists conflicts until a user resolves them.

use std::cell::RefCell;

use adw::prelude::*;
use gtk::pango;
use relm4::{adw, gtk};
use rustidocs_sheet::Axis;
use rustidocs_sheet::conflict::{Conflict, ConflictSide, Conflicts, DeletedPart};
use rustidocs_sheet::formula::convert::push_sheet_name;

use crate::i18n::{interpolate, tr, trn};
use crate::ui::adaptive::wrap_box;
use crate::ui::widgets::{hbox, scrolled_up_to, truncated_label};

/// The maximum length of a value on a button, in characters.
const LABEL_CHARS_MAX: usize = 12;

/// Minimum width of a message, in characters. If less space is available, the buttons wrap to the next line.
const SENTENCE_CHARS_MIN: i32 = 36;

/// The height at which the list starts to scroll, in pixels.
const LIST_HEIGHT_MAX: i32 = 120;

/// A user action in the conflict bar.
#[derive(Debug, Clone)]
pub(super) enum ConflictEvent {
    /// Selects the cell with an address such as `Sheet1!B2`.
    Go(String),
    /// Resolves the conflicts with these ids.
    Resolve(Vec<String>, ConflictSide),
}

/// The conflict bar, which is hidden when there are no conflicts.
pub(super) struct ConflictBar {
    root: gtk::Box,
    title: gtk::Label,
    /// Container for the buttons that resolve all conflicts. It is hidden for read-only users, and the
    /// visibility of the other buttons is bound to it.
    bulk: adw::Bin,
    list: gtk::ScrolledWindow,
    shown: RefCell<Conflicts>,
}

impl ConflictBar {
    pub(super) fn new() -> ConflictBar {
        let title = gtk::Label::builder().css_classes(["heading"]).hexpand(true).xalign(0.0).build();
        let bulk = adw::Bin::builder().visible(false).build();
        let header = wrap_box([title.clone().upcast::<gtk::Widget>(), bulk.clone().upcast()]);
        let list = scrolled_up_to(LIST_HEIGHT_MAX, &gtk::Box::default());
        list.set_overlay_scrolling(false);
        let root = gtk::Box::builder()
            .orientation(gtk::Orientation::Vertical)
            .accessible_role(gtk::AccessibleRole::Alert)
            .css_classes(["conflicts"])
            .spacing(4)
            .visible(false)
            .build();
        root.append(&header);
        root.append(&list);
        ConflictBar { root, title, bulk, list, shown: RefCell::default() }
    }

    pub(super) fn widget(&self) -> &gtk::Box {
        &self.root
    }

    pub(super) fn set_editable(&self, editable: bool) {
        self.bulk.set_visible(editable);
    }

    /// Redraws the bar if the conflicts have changed.
    pub(super) fn show(&self, state: Conflicts, on_click: impl Fn(ConflictEvent) + Clone + 'static) {
        if self.shown.replace(state.clone()) == state {
            return;
        }
        let button = |label: &str, event: ConflictEvent| {
            let button =
                gtk::Button::builder().label(label).valign(gtk::Align::Center).focus_on_click(false).build();
            button
                .child()
                .and_downcast::<gtk::Label>()
                .inspect(|it| it.set_ellipsize(pango::EllipsizeMode::Middle));
            let on_click = on_click.clone();
            button.connect_clicked(move |_| on_click(event.clone()));
            button
        };
        let sides = |ids: Vec<String>, restore: String, keep: String| {
            let restore = button(&restore, ConflictEvent::Resolve(ids.clone(), ConflictSide::Lost));
            hbox(6, &[&restore, &button(&keep, ConflictEvent::Resolve(ids, ConflictSide::Current))])
        };
        let rows = gtk::Box::new(gtk::Orientation::Vertical, 4);
        for conflict @ Conflict { id, cell, moved, lost, current, .. } in &state.conflicts {
            let place = button(&address(conflict), ConflictEvent::Go(address(conflict)));
            place.add_css_class("flat");
            place.set_sensitive(cell.is_some());
            let sentence = describe_conflict(conflict);
            let text = truncated_label(&sentence)
                .tooltip_text(&sentence)
                .hexpand(true)
                .single_line_mode(true)
                .max_width_chars(SENTENCE_CHARS_MIN)
                .build();
            let is_notice = moved.is_some() && lost.value.is_empty();
            let keep = match current.value.as_str() {
                "" if is_notice => tr("Dismiss").to_owned(),
                "" => tr("Discard").to_owned(),
                value => tr!("Keep “{value}”", value = shorten(value)),
            };
            let buttons =
                sides(vec![id.clone()], tr!("Restore “{value}”", value = shorten(&lost.value)), keep);
            buttons.first_child().inspect(|restore| restore.set_visible(!is_notice));
            if conflict.can_keep_both {
                let event = ConflictEvent::Resolve(vec![id.clone()], ConflictSide::Both);
                buttons.append(&button(tr("Keep both rows"), event));
            }
            self.bulk.bind_property("visible", &buttons, "visible").sync_create().build();
            rows.append(&wrap_box([place.upcast::<gtk::Widget>(), text.upcast(), buttons.upcast()]));
        }
        self.list.set_child(Some(&rows));
        let (count, ids) = (state.conflicts.len(), state.conflicts.into_iter().map(|it| it.id).collect());
        let all = sides(ids, tr!("Restore these {count}", count), tr!("Discard these {count}", count));
        self.bulk.set_child((count > 1).then_some(&all));
        let count = state.total;
        self.title.set_label(&trn!("{count} conflicting edit", "{count} conflicting edits", count, count));
        self.root.set_visible(count > 0);
    }
}

fn address(Conflict { sheet, cell, .. }: &Conflict) -> String {
    let Some(cell) = cell else { return sheet.clone() };
    let mut address = String::new();
    push_sheet_name(&mut address, sheet);
    address + cell
}

fn describe_conflict(Conflict { deleted, moved, lost, current, .. }: &Conflict) -> String {
    let message = match deleted {
        Some(DeletedPart::Row) => tr("{author} entered “{lost}”, and {other} deleted the row."),
        Some(DeletedPart::Column) => tr("{author} entered “{lost}”, and {other} deleted the column."),
        Some(DeletedPart::Sheet) => tr("{author} entered “{lost}”, and {other} deleted the sheet."),
        None if moved.is_some() && !lost.value.is_empty() => {
            tr("{other} moved cells at the same time, so the range is {current} instead of {lost}.")
        }
        None if *moved == Some(Axis::Row) => {
            tr("{other} moved rows while someone was editing here. Check your totals.")
        }
        None if moved.is_some() => {
            tr("{other} moved columns while someone was editing here. Check your totals.")
        }
        None if current.value.is_empty() => tr("{author} entered “{lost}”, and {other} cleared the cell."),
        None => tr("{author} entered “{lost}”, and {other} entered “{current}”."),
    };
    let [author, other] =
        [lost, current].map(|it| if it.author.is_empty() { tr("Someone") } else { &it.author });
    interpolate(
        message,
        &[("author", &author), ("other", &other), ("lost", &lost.value), ("current", &current.value)],
    )
}

fn shorten(value: &str) -> String {
    let start: String = value.chars().take(LABEL_CHARS_MAX).collect();
    start.replace('\n', " ") + if start.len() < value.len() { "…" } else { "" }
}
