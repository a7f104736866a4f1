//! Version history: view, name and restore versions, and revert one author's edits.

use std::cell::{Cell, OnceCell, RefCell};
use std::rc::Rc;

use adw::prelude::*;
use gtk::glib;
use hyper::Method;
use relm4::{RelmRemoveAllExt, adw, gtk};
use rustidocs_document::api::{Page, Timestamp};
use rustidocs_document::history::schema::{Changes, Contributor, HistoryEntry, HistoryReason};
use rustidocs_document::users::Author;
use rustidocs_runtime::time::now_ms;
use serde_json::{Value, json};
use shared::names::DocumentId;

use super::accessible::with_accessible_name;
use super::adaptive::wrap_box;
use super::panel::{Panel, PanelResult, author_label, format_date_time, join_details, local_time, row};
use super::widgets::scrolled;
use super::{changes, dialogs, weak};
use crate::i18n::tr;
use crate::session::url::document_path;
use crate::session::{Api, DirectoryError, DocumentHandle};

/// How long the Undo button is shown after a restore, in seconds. After that, the previous version can still
/// be restored from the list.
const UNDO_S: u32 = 30;

#[derive(Clone, Copy, PartialEq)]
enum HistoryMode {
    Changes,
    Authors,
    /// Shows the diff of the source text, including markup changes.
    Source,
}

struct HistoryDialog {
    /// The path of the document.
    path: String,
    /// The version list: one row for the current version, followed by one row per entry in `versions`.
    list: gtk::ListBox,
    legend: gtk::Box,
    view: adw::Bin,
    handle: DocumentHandle,
    is_markdown: bool,
    restore: OnceCell<gtk::Button>,
    older: OnceCell<gtk::Button>,
    versions: RefCell<Vec<HistoryEntry>>,
    /// The cursor for older versions.
    cursor: RefCell<Option<String>>,
    mode: Cell<HistoryMode>,
    /// Sequence number of the latest diff request. Responses to earlier ones are dropped.
    asked: Cell<u64>,
}

/// Opens the dialog.
pub fn open(around: (&adw::ApplicationWindow, Api), id: &DocumentId, title: &str, is_markdown: bool) {
    let (list, view): (gtk::ListBox, _) =
        (with_accessible_name(tr("Versions")), adw::Bin::builder().hexpand(true).vexpand(true).build());
    list.add_css_class("navigation-sidebar");
    let legend = wrap_box(Vec::<gtk::Widget>::new());
    legend.add_css_class("version-authors");
    let column =
        |width| gtk::Box::builder().orientation(gtk::Orientation::Vertical).width_request(width).build();
    let (left, right) = (column(250), column(300));
    let tools = gtk::Box::builder().orientation(gtk::Orientation::Vertical).css_classes(["toolbar"]).build();
    left.add_css_class("background");
    left.append(&tools);
    left.append(&scrolled(&list));
    left.set_hexpand(false);
    right.append(&legend);
    right.append(&view);
    // In a narrow dialog, the version list overlays the changes.
    let separator = gtk::Separator::new(gtk::Orientation::Vertical);
    let content = adw::Flap::builder().flap(&left).separator(&separator).content(&right).build();
    let toggle: gtk::ToggleButton = with_accessible_name(tr("Show versions"));
    toggle.set_icon_name("sidebar-show-symbolic");
    toggle.set_tooltip_text(Some(tr("Show versions")));
    content.bind_property("reveal-flap", &toggle, "active").bidirectional().sync_create().build();
    content.bind_property("folded", &toggle, "visible").sync_create().build();
    let collapse = weak::callback(&content, |content| content.set_reveal_flap(!content.is_folded()));
    list.connect_row_activated(move |_, _| collapse());
    let parts = HistoryDialog {
        path: document_path(id.as_str()),
        list,
        legend,
        view,
        restore: OnceCell::new(),
        older: OnceCell::new(),
        versions: RefCell::default(),
        cursor: RefCell::default(),
        handle: DocumentHandle::detached(id.clone(), around.1.clone()),
        is_markdown,
        mode: Cell::new(HistoryMode::Changes),
        asked: Cell::new(0),
    };
    let panel =
        Panel::open(around, &tr!("Version history for “{title}”", title), (1000, 640), &content, parts);
    let mut modes = vec![(HistoryMode::Changes, tr("Changes")), (HistoryMode::Authors, tr("Authors"))];
    modes.extend(is_markdown.then(|| (HistoryMode::Source, tr("Markdown source"))));
    panel.header.pack_start(&toggle);
    tools.append(&panel.dropdown(tr("View"), (&modes[..], &HistoryMode::Changes), async |panel, mode| {
        panel.parts.mode.set(mode);
        panel.show().await.map(drop)
    }));
    tools.append(&panel.button(tr("Name version…"), tr("Name current version"), async |panel| {
        let asked =
            dialogs::prompt(&panel.window, [tr("Name current version"), "", tr("Name"), tr("_Save")], "");
        let Some(name) = asked.await else { return Ok(()) };
        let path = format!("{}/revisions", panel.parts.path);
        panel.api.send_command(Method::POST, &path, json!({ "name": name })).await?;
        panel.read().await
    }));
    let restore = panel.button(tr("Restore"), tr("Restore this version"), async |panel| {
        let path = format!("revisions/{}/restore", panel.id_at(panel.selected_index()));
        panel.restore_or_revert(&path, Value::Null).await
    });
    restore.add_css_class("suggested-action");
    restore.set_sensitive(false);
    panel.header.pack_end(panel.parts.restore.get_or_init(|| restore));
    let older = panel.button(tr("Show more"), tr("Show more"), async |panel| panel.load_older().await);
    older.set_visible(false);
    left.append(panel.parts.older.get_or_init(|| older));
    let show = weak::callback(&panel, |panel| panel.run(async |panel| panel.show().await.map(drop)));
    panel.parts.list.connect_row_activated(move |_, _| show());
    panel.run(async |panel| panel.read().await);
}

impl Panel<HistoryDialog> {
    /// Loads the newest versions and shows the latest change.
    async fn read(self: &Rc<Self>) -> PanelResult {
        let HistoryDialog { list, versions, mode, .. } = &self.parts;
        versions.take();
        self.parts.cursor.take();
        std::iter::from_fn(|| list.row_at_index(0)).for_each(|row| list.remove(&row));
        self.add_row(tr("Current version"), "");
        self.load_older().await?;
        list.select_row(list.row_at_index(0).as_ref());
        if !self.show().await?
            && mode.get() != HistoryMode::Authors
            && self.selected_index() == 0
            && !versions.borrow().is_empty()
        {
            list.select_row(list.row_at_index(1).as_ref());
            self.show().await?;
        }
        Ok(())
    }

    async fn load_older(&self) -> PanelResult {
        let cursor = self.parts.cursor.borrow().clone();
        let count = self.parts.versions.borrow().len();
        let query = cursor.map(|cursor| format!("?cursor={cursor}")).unwrap_or_default();
        let Page::<HistoryEntry> { data: versions, next_cursor } =
            self.api.get(&format!("{}/revisions{query}", self.parts.path)).await?;
        // Another request has changed the list in the meantime.
        if count != self.parts.versions.borrow().len() {
            return Ok(());
        }
        for version in &versions {
            let time = format_date_time(version.time);
            let authors = version.authors.iter().map(author_label).collect::<Vec<_>>();
            let reason = match version.reason {
                HistoryReason::Start => tr("First version"),
                HistoryReason::Time => "",
                HistoryReason::BeforeDeletion => tr("Before major change"),
                HistoryReason::BeforeImport => tr("Before import"),
                HistoryReason::BeforeRestore => tr("Before restore"),
                HistoryReason::Named => &time,
            };
            self.add_row(
                version.name.as_deref().unwrap_or(&time),
                &join_details(&[reason, &authors.join(", ")]),
            );
        }
        self.parts.versions.borrow_mut().extend(versions);
        self.parts.older.get().inspect(|older| older.set_visible(next_cursor.is_some()));
        self.parts.cursor.replace(next_cursor);
        Ok(())
    }

    fn add_row(&self, title: &str, facts: &str) {
        let row = row(title, facts, []);
        row.set_activatable(true);
        self.parts.list.append(&row);
    }

    /// The selected row's index.
    fn selected_index(&self) -> usize {
        self.parts.list.selected_row().and_then(|row| row.index().try_into().ok()).unwrap_or(0)
    }

    fn id_at(&self, place: usize) -> String {
        let versions = self.parts.versions.borrow();
        place
            .checked_sub(1)
            .and_then(|at| versions.get(at))
            .map_or("current", |version| &version.revision)
            .to_owned()
    }

    /// Shows the selected version. Returns false if it has no changes.
    async fn show(self: &Rc<Self>) -> Result<bool, DirectoryError> {
        let HistoryDialog { path, legend, view, restore, older, versions, mode, asked, .. } = &self.parts;
        let (place, number) = (self.selected_index(), asked.get() + 1);
        asked.set(number);
        restore.get().inspect(|restore| restore.set_sensitive(false));
        view.set_child(gtk::Widget::NONE);
        if place == versions.borrow().len() && older.get().is_some_and(WidgetExt::is_visible) {
            self.load_older().await?;
        }
        let before = versions.borrow().get(place).filter(|_| mode.get() != HistoryMode::Authors).cloned();
        let base = before.as_ref().map(|before| format!("?base={}", before.revision)).unwrap_or_default();
        let changes: Changes =
            self.api.get(&format!("{path}/revisions/{}/changes{base}", self.id_at(place))).await?;
        if asked.get() != number {
            return Ok(true);
        }
        restore.get().inspect(|restore| restore.set_sensitive(place > 0));
        let is_rendered = self.parts.is_markdown && mode.get() != HistoryMode::Source;
        view.set_child(changes::view(&changes, is_rendered, &self.parts.handle).as_ref());
        legend.remove_all();
        let since = before
            .map_or_else(|| local_time(now_ms(), "%F 00:00:00"), |before| local_time(before.time, "%F %T"));
        changes.authors.iter().for_each(|by| legend.append(&self.author_button(by, since.clone())));
        Ok(changes::has_changes(&changes))
    }

    fn author_button(
        self: &Rc<Self>,
        Contributor { author, color }: &Contributor,
        since: String,
    ) -> gtk::Button {
        let by = author.clone();
        let question = tr!("Revert edits by {name}", name = author_label(author));
        let button = self.button("", &question.clone(), async move |panel| {
            let hint = tr("All their edits since this time will be reverted. Other people’s edits \
                 will be kept. Everyone using the same link counts as one author.");
            let Some(time) =
                dialogs::prompt(&panel.window, [&question, hint, tr("Time"), tr("_Revert")], &since).await
            else {
                return Ok(());
            };
            let read = |time: &str| glib::DateTime::from_iso8601(time, Some(&glib::TimeZone::local()));
            let time = read(&time).or_else(|_| read(&format!("{time}:00")));
            let time = time
                .map_err(|_| DirectoryError::Rejected(tr!("Enter a time in this format: {since}.", since)))?;
            let since = Timestamp::from_seconds(time.to_unix().try_into().unwrap_or(0));
            panel.restore_or_revert("revert", json!({ "author": by, "since": since })).await
        });
        let [color, name] = [color, author_label(author).as_str()].map(glib::markup_escape_text);
        let offer = if *author == Author::default() {
            String::new()
        } else {
            format!("<span alpha='60%'> · {}</span>", tr("Revert…"))
        };
        let label = format!("<span color='{color}'>●</span> {name}{offer}");
        button.set_child(Some(&gtk::Label::builder().use_markup(true).wrap(true).label(label).build()));
        button.set_sensitive(!offer.is_empty());
        button.set_halign(gtk::Align::Start);
        button
    }

    /// Restores a version or reverts edits, then shows an Undo button.
    async fn restore_or_revert(self: &Rc<Self>, part: &str, body: Value) -> PanelResult {
        let answer: Value = self.api.call(Method::POST, &format!("{}/{part}", self.parts.path), body).await?;
        self.show_toast(answer["undo"].as_str());
        self.read().await
    }

    fn show_toast(self: &Rc<Self>, undo: Option<&str>) {
        let Some(undo) = undo else {
            return self.toasts.add_toast(adw::Toast::new(tr("No changes were needed.")));
        };
        let toast = adw::Toast::builder().title(tr("Document updated for everyone.")).timeout(UNDO_S);
        let toast = toast.priority(adw::ToastPriority::High).button_label(tr("Undo")).build();
        let part = format!("revisions/{undo}/restore");
        let undo =
            self.action(async move |panel| Box::pin(panel.restore_or_revert(&part, Value::Null)).await);
        toast.connect_button_clicked(move |_| undo());
        self.toasts.add_toast(toast);
    }
}
