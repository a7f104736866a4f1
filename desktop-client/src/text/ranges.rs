//! The dialog for inserting a spreadsheet range or chart into a text document.

use std::cell::RefCell;
use std::rc::Rc;

use adw::prelude::*;
use relm4::{adw, gtk};
use rustidocs_files::prose::Excerpt;
use rustidocs_markdown::Embed;
use serde::Deserialize;

use super::editing::{EditHandle, InsertionPoint};
use crate::i18n::tr;
use crate::session::DirectoryError;
use crate::session::url::document_path;
use crate::ui::panel::{Panel, PanelResult};
use crate::ui::weak;

/// The cell that is fetched to determine the name of the first sheet. The dialog suggests embedding the whole
/// sheet, so that no rows are left out after an insertion or a sort.
const FIRST_CELL: &str = "A1";

#[derive(Clone, Deserialize)]
struct WorkbookItem {
    id: String,
    kind: String,
    title: String,
}

#[derive(Deserialize)]
struct Chart {
    caption: String,
    address: String,
}

struct RangeDialog {
    editing: EditHandle,
    place: InsertionPoint,
    sheet: adw::ComboRow,
    part: adw::ComboRow,
    cells: adw::EntryRow,
    sheets: RefCell<Vec<WorkbookItem>>,
    charts: RefCell<Vec<Chart>>,
}

/// Opens the dialog.
pub(super) fn show_dialog(editing: &EditHandle) {
    let window =
        editing.editable_view().and_then(|view| view.root()).and_downcast::<adw::ApplicationWindow>();
    let Some((window, place)) = window.zip(editing.insertion_point()) else { return };
    let [sheet, part] = [tr("Spreadsheet"), tr("Show")]
        .map(|title| adw::ComboRow::builder().title(title).use_markup(false).build());
    let cells = adw::EntryRow::builder().title(tr("Range")).build();
    let hint = tr("Updates automatically for anyone with access to the spreadsheet.");
    let (page, group) =
        (adw::PreferencesPage::new(), adw::PreferencesGroup::builder().description(hint).build());
    [sheet.upcast_ref::<gtk::Widget>(), part.upcast_ref(), cells.upcast_ref()]
        .into_iter()
        .for_each(|row| group.add(row));
    page.add(&group);
    part.bind_property("selected", &cells, "visible").transform_to(|_, at: u32| Some(at == 0)).build();
    let (sheets, charts) = Default::default();
    let parts = RangeDialog { editing: editing.clone(), place, sheet, part, cells, sheets, charts };
    let panel =
        Panel::open((&window, editing.handle.api()), tr("Insert from spreadsheet"), (440, 330), &page, parts);
    let insert = panel.button(tr("Insert"), tr("Insert"), insert);
    insert.add_css_class("suggested-action");
    panel.header.pack_start(&insert);
    panel.parts.cells.connect_entry_activated(move |_| insert.emit_clicked());
    panel.parts.sheet.connect_selected_item_notify(weak::signal(&panel, |panel| panel.run(load_options)));
    panel.run(async |panel| {
        let mut sheets: Vec<WorkbookItem> = panel.api.list("/documents").await?;
        sheets.retain(|it| it.kind == "sheet");
        let titles: gtk::StringList = sheets.iter().map(|it| it.title.clone()).collect();
        if sheets.is_empty() {
            panel.parts.sheet.set_subtitle(tr("You don’t have access to any spreadsheets."));
        }
        panel.parts.sheets.replace(sheets);
        panel.parts.sheet.set_model(Some(&titles));
        Ok(())
    });
}

fn selected_workbook(parts: &RangeDialog) -> Option<WorkbookItem> {
    parts.sheets.borrow().get(parts.sheet.selected() as usize).cloned()
}

async fn excerpt(panel: &Panel<RangeDialog>, document: &str, range: &str) -> Result<Excerpt, DirectoryError> {
    panel.api.get(&Embed::Range { document: document.into(), range: range.into() }.path("")).await
}

/// Lists the selected spreadsheet's cells and charts.
async fn load_options(panel: &Rc<Panel<RangeDialog>>) -> PanelResult {
    let (parts, Some(WorkbookItem { id, .. })) = (&panel.parts, selected_workbook(&panel.parts)) else {
        return Ok(());
    };
    let show = |charts: Vec<Chart>, cells: &str| {
        let titles: gtk::StringList = [tr("Range").to_owned()]
            .into_iter()
            .chain(charts.iter().map(|chart| tr!("Chart: {caption}", caption = chart.caption)))
            .collect();
        parts.charts.replace(charts);
        parts.part.set_model(Some(&titles));
        parts.cells.set_text(cells);
    };
    show(Vec::new(), "");
    let charts = panel.api.list(&format!("{}/charts", document_path(&id))).await?;
    let first = excerpt(panel, &id, FIRST_CELL).await?.range;
    let filled = first.rsplit_once('!').map_or(&first[..], |(sheet, _)| sheet).to_owned();
    if selected_workbook(parts).is_some_and(|now| now.id == id) {
        show(
            charts,
            &Some(parts.cells.text().to_string()).filter(|typed| !typed.is_empty()).unwrap_or(filled),
        );
    }
    Ok(())
}

/// Inserts the selected range or chart. The spreadsheet's title is omitted, because the document's readers
/// may not have access to the spreadsheet.
async fn insert(panel: &Rc<Panel<RangeDialog>>) -> PanelResult {
    let (parts, Some(sheet)) = (&panel.parts, selected_workbook(&panel.parts)) else { return Ok(()) };
    let chart = (parts.part.selected() as usize).checked_sub(1).and_then(|at| {
        parts
            .charts
            .borrow()
            .get(at)
            .and_then(|chart| Some(Embed::parse(&chart.address)?.markdown(tr("Chart"))))
    });
    let block = match chart {
        Some(chart) => chart,
        None if parts.cells.text().trim().is_empty() => return Ok(()),
        None => {
            let range = parts.cells.text().trim().to_owned();
            excerpt(panel, &sheet.id, &range).await?;
            Embed::Range { document: sheet.id, range }.markdown(tr("Range"))
        }
    };
    panel.window.close();
    parts.editing.insert_block(&parts.place, &block);
    Ok(())
}
