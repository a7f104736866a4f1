//! The trash dialog: restores or permanently deletes documents.

use std::collections::HashSet;
use std::rc::Rc;

use adw::prelude::*;
use hyper::Method;
use relm4::adw;
use rustidocs_document::history::schema::TrashedDocument;
use serde_json::Value;

use super::dialogs;
use super::panel::{Panel, PanelResult, Rows, author_label, format_date_time, join_details, row};
use crate::i18n::tr;
use crate::session::Api;
use crate::session::url::path_segment;

struct Trash(Rows);

/// Opens the dialog.
pub fn open(around: (&adw::ApplicationWindow, Api)) {
    let page = adw::PreferencesPage::new();
    let rows = Rows::add_to(&page, "");
    let hint = tr("Items in the trash count toward storage, and are deleted forever after a period set by \
                   your administrator.");
    rows.0.set_description(Some(hint));
    Panel::open(around, tr("Trash"), (660, 480), &page, Trash(rows)).run(async |panel| panel.read().await);
}

impl Panel<Trash> {
    async fn read(self: &Rc<Self>) -> PanelResult {
        let (documents, mut ids): (Vec<TrashedDocument>, _) =
            (self.api.list("/trash").await?, HashSet::new());
        let rows = documents.iter().map(|trashed| self.row(trashed, ids.insert(&trashed.id)));
        self.parts.0.set(rows.chain(documents.is_empty().then(|| row(tr("The trash is empty."), "", []))));
        Ok(())
    }

    /// Builds the row for a trashed document. Requests identify a document only by id, so they apply to the
    /// most recently deleted document with that id.
    fn row(
        self: &Rc<Self>,
        TrashedDocument { id, title, deleted, by, .. }: &TrashedDocument,
        is_last: bool,
    ) -> adw::ActionRow {
        let path = format!("/trash/{}", path_segment(id));
        let back = format!("{path}/restore");
        let question = tr!("Delete “{title}” forever?", title = dialogs::truncate_title(title));
        let restore = self.button(tr("Restore"), &tr!("Restore {title}", title), async move |panel| {
            panel.api.send_command(Method::POST, &back, Value::Null).await?;
            panel.read().await
        });
        let purge =
            self.button(tr("Delete forever"), &tr!("Delete {title} forever", title), async move |panel| {
                let hint = tr(
                    "This document and its version history will be deleted forever. This can’t be undone.",
                );
                if dialogs::confirm(&panel.window, [&question, hint, tr("_Delete forever")]).await.is_some() {
                    panel.api.send_command(Method::DELETE, &path, Value::Null).await?;
                }
                panel.read().await
            });
        let buttons = [restore, purge].into_iter().filter(|_| is_last).map(Cast::upcast);
        row(title, &join_details(&[&format_date_time(*deleted), &author_label(by)]), buttons)
    }
}
