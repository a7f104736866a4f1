//! The dialog that inserts cells or a chart of a sheet into a text.

use std::cell::RefCell;
use std::rc::Rc;

use adw::prelude::*;
use relm4::{adw, gtk};
use rustidocs_files::prose::Excerpt;
use rustidocs_markdown::Embed;
use serde::Deserialize;

use super::editing::{Editing, Place};
use crate::i18n::tr;
use crate::session::DirectoryError;
use crate::session::url::path_segment;
use crate::ui::panel::{Outcome, Panel};

/// Its address names the first sheet. That is offered as a whole, so no new or sorted row is missed.
const FIRST_CELL: &str = "A1";

#[derive(Clone, Deserialize)]
struct Listed {
    id: String,
    kind: String,
    title: String,
}

#[derive(Deserialize)]
struct Chart {
    title: String,
    address: String,
}

struct Parts {
    editing: Editing,
    place: Place,
    sheet: adw::ComboRow,
    part: adw::ComboRow,
    cells: adw::EntryRow,
    sheets: RefCell<Vec<Listed>>,
    charts: RefCell<Vec<Chart>>,
}

/// Opens the dialog.
pub(super) fn choose(editing: &Editing) {
    let window = editing.open_view().and_then(|view| view.root()).and_downcast::<adw::ApplicationWindow>();
    let Some((window, place)) = window.zip(editing.place()) else { return };
    let [sheet, part] = [tr("Sheet"), tr("Show")]
        .map(|title| adw::ComboRow::builder().title(title).use_markup(false).build());
    let cells = adw::EntryRow::builder().title(tr("Cells")).build();
    let hint = tr("It stays up to date, for readers who may see the sheet.");
    let (page, group) =
        (adw::PreferencesPage::new(), adw::PreferencesGroup::builder().description(hint).build());
    [sheet.upcast_ref::<gtk::Widget>(), part.upcast_ref(), cells.upcast_ref()]
        .into_iter()
        .for_each(|row| group.add(row));
    page.add(&group);
    part.bind_property("selected", &cells, "visible").transform_to(|_, at: u32| Some(at == 0)).build();
    let (sheets, charts) = Default::default();
    let parts = Parts { editing: editing.clone(), place, sheet, part, cells, sheets, charts };
    let panel =
        Panel::open((&window, editing.handle.api()), tr("Insert From a Sheet"), (440, 330), &page, parts);
    let insert = panel.button(tr("Insert"), tr("Insert"), insert);
    insert.add_css_class("suggested-action");
    panel.header.pack_start(&insert);
    panel.parts.cells.connect_entry_activated(move |_| insert.emit_clicked());
    let weak = Rc::downgrade(&panel);
    panel
        .parts
        .sheet
        .connect_selected_item_notify(move |_| weak.upgrade().iter().for_each(|it| it.run(offer)));
    panel.run(async |panel| {
        let mut sheets: Vec<Listed> = panel.api.field("/documents", "documents").await?;
        sheets.retain(|it| it.kind == "sheet");
        let titles: gtk::StringList = sheets.iter().map(|it| it.title.clone()).collect();
        if sheets.is_empty() {
            panel.parts.sheet.set_subtitle(tr("There is no sheet that you may see."));
        }
        panel.parts.sheets.replace(sheets);
        panel.parts.sheet.set_model(Some(&titles));
        Ok(())
    });
}

fn chosen(parts: &Parts) -> Option<Listed> {
    parts.sheets.borrow().get(parts.sheet.selected() as usize).cloned()
}

async fn excerpt(panel: &Panel<Parts>, document: &str, range: &str) -> Result<Excerpt, DirectoryError> {
    panel.api.get(&Embed::Range { document: document.into(), range: range.into() }.path("")).await
}

/// Offers the cells and the charts of the chosen sheet.
async fn offer(panel: &Rc<Panel<Parts>>) -> Outcome {
    let (parts, Some(Listed { id, .. })) = (&panel.parts, chosen(&panel.parts)) else { return Ok(()) };
    let show = |charts: Vec<Chart>, cells: &str| {
        let titles: gtk::StringList =
            [tr("Cells").to_owned()].into_iter().chain(charts.iter().map(|it| it.title.clone())).collect();
        parts.charts.replace(charts);
        parts.part.set_model(Some(&titles));
        parts.cells.set_text(cells);
    };
    show(Vec::new(), "");
    let charts = panel.api.field(&format!("/documents/{}/charts", path_segment(&id)), "charts").await?;
    let first = excerpt(panel, &id, FIRST_CELL).await?.range;
    let filled = first.rsplit_once('!').map_or(&first[..], |(sheet, _)| sheet).to_owned();
    if chosen(parts).is_some_and(|now| now.id == id) {
        show(
            charts,
            &Some(parts.cells.text().to_string()).filter(|typed| !typed.is_empty()).unwrap_or(filled),
        );
    }
    Ok(())
}

/// No title goes into the text, because its readers may have no right to the sheet.
async fn insert(panel: &Rc<Panel<Parts>>) -> Outcome {
    let (parts, Some(sheet)) = (&panel.parts, chosen(&panel.parts)) else { return Ok(()) };
    let chart = (parts.part.selected() as usize).checked_sub(1).and_then(|at| {
        parts.charts.borrow().get(at).and_then(|chart| Some(Embed::of(&chart.address)?.markdown(tr("Chart"))))
    });
    let block = match chart {
        Some(chart) => chart,
        None if parts.cells.text().trim().is_empty() => return Ok(()),
        None => {
            let range = parts.cells.text().trim().to_owned();
            excerpt(panel, &sheet.id, &range).await?;
            Embed::Range { document: sheet.id, range }.markdown(tr("Cells"))
        }
    };
    panel.window.close();
    parts.editing.insert_block(&parts.place, &block);
    Ok(())
}
