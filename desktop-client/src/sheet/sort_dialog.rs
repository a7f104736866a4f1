//! The dialog for choosing sort columns.

use std::cell::RefCell;
use std::rc::Rc;

use adw::prelude::*;
use relm4::{adw, gtk};
use rustidocs_calc::view::sort::SortKey;
use shared::limits::SORT_KEYS_MAX;

use crate::i18n::{msgid, tr};
use crate::ui::accessible::{icon_button, with_accessible_name};
use crate::ui::adaptive::{ellipsize_dropdown, wrap_box, wrap_label};
use crate::ui::dialogs::{YES, form_dialog};
use crate::ui::weak;
use crate::ui::widgets::vbox;

/// The sort direction labels.
const DIRECTIONS: [&str; 2] = [msgid("A to Z, 1 to 9"), msgid("Z to A, 9 to 1")];

/// The table being sorted.
pub(super) struct SortTable {
    /// Two sets of column labels: the names from the first row, and the column letters.
    pub(super) names: [Vec<String>; 2],
    /// Index of the table's first column.
    pub(super) first_col: usize,
    /// Index of the initially selected column.
    pub(super) chosen: usize,
    /// True if the first row looks like a header.
    pub(super) header: bool,
}

/// The dialog's rows, each with a column and a direction.
struct SortKeyRows {
    list: gtk::Box,
    rows: RefCell<Vec<(gtk::Box, gtk::DropDown, gtk::DropDown)>>,
    header: gtk::CheckButton,
    table: SortTable,
}

/// Opens the dialog. `done` receives the columns and whether the first row is a header.
pub(super) fn open(
    window: &adw::ApplicationWindow,
    table: SortTable,
    done: impl Fn(bool, Vec<SortKey>) + 'static,
) {
    let list = gtk::Box::new(gtk::Orientation::Vertical, 6);
    let header = gtk::CheckButton::with_mnemonic(tr("Data has _header row"));
    header.set_active(table.header);
    wrap_label(&header);
    let add = gtk::Button::with_mnemonic(tr("_Add sort column"));
    add.set_halign(gtk::Align::Start);
    let content = vbox(12, &[&header, &list, &add]);
    let keys = Rc::new(SortKeyRows { list, rows: RefCell::default(), header, table });
    SortKeyRows::add(&keys, keys.table.chosen);

    let dialog = form_dialog(window, [tr("Sort rows"), "", tr("_Sort")], &content);
    let edited = Rc::clone(&keys);
    add.connect_clicked(move |add| {
        SortKeyRows::add(&edited, 0);
        add.set_sensitive(edited.rows.borrow().len() < SORT_KEYS_MAX);
    });
    keys.header.connect_toggled(weak::signal(&keys, |keys| keys.update_names()));
    dialog.connect_response(Some(YES), move |_, _| {
        let key = |(_, col, direction): &(gtk::Box, gtk::DropDown, gtk::DropDown)| SortKey {
            col: keys.table.first_col + col.selected() as usize,
            descending: direction.selected() == 1,
        };
        done(keys.header.is_active(), keys.rows.borrow().iter().map(key).collect());
    });
    dialog.present();
}

impl SortKeyRows {
    /// The column names as currently displayed.
    fn names(&self) -> gtk::StringList {
        let names = &self.table.names[usize::from(!self.header.is_active())];
        gtk::StringList::new(&names.iter().map(String::as_str).collect::<Vec<_>>())
    }

    fn add(keys: &Rc<SortKeyRows>, chosen: usize) {
        let is_first = keys.rows.borrow().is_empty();
        let row = gtk::Box::new(gtk::Orientation::Horizontal, 6);
        let (col, direction): (gtk::DropDown, gtk::DropDown) =
            (with_accessible_name(tr("Column")), with_accessible_name(tr("Order")));
        col.set_model(Some(&keys.names()));
        col.set_selected(u32::try_from(chosen).unwrap_or(0));
        col.set_hexpand(true);
        direction.set_model(Some(&gtk::StringList::new(&DIRECTIONS.map(tr))));
        let words = gtk::Label::builder()
            .label(if is_first { tr("Sort by") } else { tr("Then by") })
            .xalign(0.0)
            .build();
        words.set_width_chars(7);
        row.append(&words);
        ellipsize_dropdown(&col);
        ellipsize_dropdown(&direction);
        row.append(&wrap_box([col.clone(), direction.clone()]));
        if !is_first {
            let remove = icon_button("list-remove-symbolic", tr("Remove sort column"));
            let (keys, gone) = (Rc::downgrade(keys), row.downgrade());
            remove.connect_clicked(move |_| {
                if let (Some(keys), Some(row)) = (keys.upgrade(), gone.upgrade()) {
                    keys.rows.borrow_mut().retain(|(other, ..)| *other != row);
                    keys.list.remove(&row);
                }
            });
            row.append(&remove);
        }
        keys.list.append(&row);
        keys.rows.borrow_mut().push((row, col, direction));
    }

    /// Switches the column labels between header names and column letters.
    fn update_names(&self) {
        for (_, col, _) in self.rows.borrow().iter() {
            let chosen = col.selected();
            col.set_model(Some(&self.names()));
            col.set_selected(chosen);
        }
    }
}
