//! The audit log dialog.

use std::cell::RefCell;
use std::rc::Rc;

use adw::prelude::*;
use hyper::Method;
use relm4::{adw, gtk};
use rustidocs_document::api::Page;
use rustidocs_document::catalog::Meta;
use rustidocs_document::users::member::{AuditAction, AuditEntry, TeamMember};
use rustidocs_runtime::fs;

use super::dialogs::choose_file;
use super::panel::{Panel, PanelResult, Rows, author_label, format_date_time, join_details, row};
use crate::i18n::tr;
use crate::session::api::Body;
use crate::session::url::path_segment;
use crate::session::{Api, DirectoryError};

struct AuditDialog {
    filters: Rows,
    list: Rows,
    /// The selected user and document.
    selected: RefCell<[Option<String>; 2]>,
}

/// Opens the dialog.
pub fn open(around: (&adw::ApplicationWindow, Api)) {
    let page = adw::PreferencesPage::new();
    let [filters, list] = [(); 2].map(|()| Rows::add_to(&page, ""));
    let parts = AuditDialog { filters, list, selected: RefCell::default() };
    let panel = Panel::open(around, tr("Audit log"), (660, 600), &page, parts);
    panel.header.pack_start(&panel.button(tr("Export"), tr("Export"), async |panel| panel.export().await));
    panel.run(async |panel| panel.read(None).await);
    panel.run(async |panel| {
        let members: Vec<TeamMember> = panel.api.list("/members").await.unwrap_or_default();
        let documents: Vec<Meta> = panel.api.list("/documents").await?;
        let mut users = vec![(None, tr("Everyone"))];
        users.extend(members.iter().map(|it| (Some(it.id.clone()), it.name.as_str())));
        let mut titles = vec![(None, tr("All documents"))];
        titles.extend(documents.iter().map(|it| (Some(it.id.to_string()), it.title.as_str())));
        for (at, (label, choices)) in [(tr("User"), users), (tr("Document"), titles)].iter().enumerate() {
            let choice = panel.dropdown(label, (choices, &None), async move |panel, id| {
                panel.parts.selected.borrow_mut()[at] = id;
                panel.read(None).await
            });
            panel.parts.filters.extend([row(label, "", [choice.upcast()])]);
        }
        Ok(())
    });
}

impl Panel<AuditDialog> {
    fn query(&self, cursor: Option<String>) -> String {
        let [user, document] = self.parts.selected.borrow().clone();
        let parts = [("user", user), ("document", document), ("cursor", cursor)].into_iter();
        Vec::from_iter(parts.filter_map(|(name, value)| Some(format!("{name}={}", path_segment(&value?)))))
            .join("&")
    }

    async fn read(self: &Rc<Self>, cursor: Option<String>) -> PanelResult {
        let query = self.query(cursor.clone());
        let Page::<AuditEntry> { data: entries, next_cursor: next } =
            self.api.get(&format!("/audit?{query}")).await?;
        if query != self.query(cursor) {
            return Ok(());
        }
        let empty = entries.is_empty().then(|| row(tr("No activity yet."), "", []));
        self.parts.list.set(entries.iter().map(entry_row).chain(empty));
        let older = next.map(|next| {
            self.button(tr("Show more"), tr("Show more"), async move |panel| {
                Box::pin(panel.read(Some(next.clone()))).await
            })
        });
        self.parts.list.0.set_header_suffix(older.as_ref());
        Ok(())
    }

    async fn export(&self) -> PanelResult {
        let action = gtk::FileChooserAction::Save;
        let file = choose_file(&self.window, action, tr("Export"), tr("_Save"), Some("audit-log.csv"));
        let Some(file) = file.await else { return Ok(()) };
        let path = format!("/audit/export?{}", self.query(None));
        let csv = self.api.fetch_bytes(Method::GET, &path, Body::Empty).await?;
        fs::write(file, csv).map_err(|error| DirectoryError::Rejected(error.to_string()))
    }
}

fn entry_row(
    AuditEntry { time, action, by, from, document, detail, repeats, .. }: &AuditEntry,
) -> adw::ActionRow {
    let repeats = repeats.map(|count| tr!("repeated {count}×", count)).unwrap_or_default();
    let facts = [&format_date_time(*time), from, detail, document.as_deref().unwrap_or_default(), &repeats];
    row(&format!("{} {}", author_label(by), action_label(*action)), &join_details(&facts), [])
}

fn action_label(action: AuditAction) -> &'static str {
    match action {
        AuditAction::Opened => tr("opened"),
        AuditAction::Moved => tr("moved"),
        AuditAction::RequestedAccess => tr("requested access"),
        AuditAction::AddedWebhook => tr("added a webhook"),
        AuditAction::RemovedWebhook => tr("removed a webhook"),
        AuditAction::Denied => tr("was denied access"),
        AuditAction::CreatedToken => tr("created a token"),
        AuditAction::RevokedToken => tr("revoked a token"),
        AuditAction::AdminAccess => tr("used administrator access"),
        AuditAction::ChangedFolder => tr("renamed a folder"),
        AuditAction::ErasedMember => tr("erased a former member"),
        AuditAction::ChangedGroup => tr("updated a group"),
        AuditAction::ChangedLinkPolicy => tr("changed the rules for guest links"),
        AuditAction::SignedIn => tr("signed in"),
        AuditAction::SignInFailed => tr("failed to sign in"),
        AuditAction::SignedOut => tr("signed out"),
        AuditAction::Invited => tr("invited"),
        AuditAction::ChangedMember => tr("updated a member"),
        AuditAction::RemovedMember => tr("removed a member"),
        AuditAction::Shared => tr("shared"),
        AuditAction::RevokedLink => tr("revoked a link"),
        AuditAction::Exported => tr("exported"),
        AuditAction::Deleted => tr("deleted"),
        AuditAction::Restored => tr("restored"),
        AuditAction::DeletedForever => tr("permanently deleted"),
    }
}
