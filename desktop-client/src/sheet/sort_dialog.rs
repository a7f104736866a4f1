//! The dialog for choosing sort columns.

use std::cell::RefCell;
use std::rc::Rc;

use adw::prelude::*;
use relm4::{adw, gtk};
use rustidocs_calc::Values;
use rustidocs_editor::table_command::SortBy;
use rustidocs_editor::{Index, Operation};
use rustidocs_sheet::grid::address::column_name;
use rustidocs_sheet::{CellRange, Selection, Sheet};
use shared::limits::SORT_KEYS_MAX;

use crate::i18n::{msgid, tr};
use crate::ui::accessible::{icon_button, with_accessible_name};
use crate::ui::adaptive::{ellipsize_dropdown, wrap_box, wrap_label};
use crate::ui::dialogs::{DialogResponse, form_dialog, present};
use crate::ui::weak;
use crate::ui::widgets::{hbox, vbox};

/// The sort direction labels.
const DIRECTIONS: [&str; 2] = [msgid("A to Z, 1 to 9"), msgid("Z to A, 9 to 1")];

/// The user's choice of columns, as a function that creates the operation for the selected cells.
pub(super) type ColumnChoice = Box<dyn FnOnce(Selection) -> Operation>;

/// The columns to choose from.
pub(super) struct TableColumns {
    /// Two sets of column labels: the names from the first row, and the column letters.
    pub(super) names: [Vec<String>; 2],
    /// The column ids, which stay valid if another user inserts a column.
    pub(super) ids: Vec<Index>,
    /// Index of the initially selected column.
    pub(super) chosen: usize,
    /// True if the first row looks like a header.
    pub(super) header: bool,
}

impl TableColumns {
    /// Returns the columns of the table around a selection, if there is one.
    pub(super) fn around(sheet: &Sheet, values: &Values, selection: &Selection) -> Option<TableColumns> {
        let region = values.region(sheet, selection)?;
        let CellRange { first_row, first_col, last_col, .. } = region.range;
        let (mut names, mut letters, mut ids) = (Vec::new(), Vec::new(), Vec::new());
        for col in first_col..=last_col {
            let (key, letter) =
                (sheet.key_at(first_row, col)?, tr!("Column {name}", name = column_name(col)));
            names.push(
                Some(values.display_text(sheet, key)).filter(|it| !it.is_empty()).unwrap_or(letter.clone()),
            );
            letters.push(letter);
            ids.push(Index::Id(sheet.cols().id(key.col).into_owned()));
        }
        let chosen = selection.active.col.clamp(first_col, last_col) - first_col;
        Some(TableColumns { names: [names, letters], ids, chosen, header: region.header })
    }
}

/// The dialog's rows, each with a column and a direction.
struct SortKeyRows {
    list: gtk::Box,
    rows: RefCell<Vec<(gtk::Box, gtk::DropDown, gtk::DropDown)>>,
    header: gtk::CheckButton,
    table: TableColumns,
}

/// Opens the dialog.
pub(super) fn open(window: &gtk::Window, table: TableColumns) -> DialogResponse<ColumnChoice> {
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
    present(&dialog, move || -> ColumnChoice {
        let key = |(_, col, direction): &(gtk::Box, gtk::DropDown, gtk::DropDown)| {
            Some(SortBy {
                column: keys.table.ids.get(col.selected() as usize)?.clone().into(),
                descending: direction.selected() == 1,
            })
        };
        let (by, header) =
            (keys.rows.borrow().iter().filter_map(key).collect(), Some(keys.header.is_active()));
        Box::new(move |cells| Operation::Sort { range: cells.into(), by, header })
    })
}

impl SortKeyRows {
    /// The column names as currently displayed.
    fn names(&self) -> gtk::StringList {
        let names = &self.table.names[usize::from(!self.header.is_active())];
        gtk::StringList::new(&names.iter().map(String::as_str).collect::<Vec<_>>())
    }

    fn add(keys: &Rc<SortKeyRows>, chosen: usize) {
        let is_first = keys.rows.borrow().is_empty();
        let (col, direction): (gtk::DropDown, gtk::DropDown) =
            (with_accessible_name(tr("Column")), with_accessible_name(tr("Order")));
        col.set_model(Some(&keys.names()));
        col.set_selected(u32::try_from(chosen).unwrap_or(0));
        col.set_hexpand(true);
        direction.set_model(Some(&gtk::StringList::new(&DIRECTIONS.map(tr))));
        let text = if is_first { tr("Sort by") } else { tr("Then by") };
        let label = gtk::Label::builder().label(text).xalign(0.0).width_chars(7).build();
        ellipsize_dropdown(&col);
        ellipsize_dropdown(&direction);
        let row = hbox(6, &[&label, &wrap_box([col.clone(), direction.clone()])]);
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
