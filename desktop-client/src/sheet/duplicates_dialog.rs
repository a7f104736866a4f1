//! The dialog for removing duplicate rows.

use adw::prelude::*;
use relm4::{adw, gtk};
use rustidocs_editor::Operation;

use super::sort_dialog::{ColumnChoice, TableColumns};
use crate::i18n::tr;
use crate::ui::adaptive::wrap_label;
use crate::ui::dialogs::{DialogResponse, YES, form_dialog, present, truncate_title};
use crate::ui::weak;
use crate::ui::widgets::{scrolled_up_to, vbox};

/// Opens the dialog, with all columns selected.
pub(super) fn open(window: &gtk::Window, table: TableColumns) -> DialogResponse<ColumnChoice> {
    let (header, list) = (gtk::CheckButton::with_mnemonic(tr("Data has _header row")), vbox(0, &[]));
    let hint = tr("A row is removed if it matches an earlier row in all selected columns.");
    let content = vbox(12, &[&scrolled_up_to(230, &list), &gtk::Separator::default(), &header]);
    let dialog = form_dialog(window, [tr("Remove duplicates"), hint, tr("_Remove")], &content);
    let column = |name: &String| gtk::CheckButton::builder().label(name).active(true).build();
    let columns = std::rc::Rc::new(Vec::from_iter(table.names[1].iter().map(column)));
    for (index, button) in columns.iter().enumerate() {
        list.append(button);
        wrap_label(button);
        let names = table.names.each_ref().map(|names| truncate_title(&names[index]));
        let name = move |_, has_header: bool| Some(names[usize::from(!has_header)].clone());
        header.bind_property("active", button, "label").transform_to(name).build();
        let enable = weak::handler(&dialog, |dialog, is_any| dialog.set_response_enabled(YES, is_any));
        button
            .connect_toggled(weak::signal(&columns, move |all| enable(all.iter().any(|it| it.is_active()))));
    }
    header.set_active(table.header);
    wrap_label(&header);
    present(&dialog, move || -> ColumnChoice {
        let chosen = table.ids.iter().zip(&*columns).filter(|(_, button)| button.is_active());
        let columns = chosen.map(|(id, _)| id.clone().into()).collect();
        let header = Some(header.is_active());
        Box::new(move |cells| Operation::RemoveDuplicates { range: cells.into(), columns, header })
    })
}
