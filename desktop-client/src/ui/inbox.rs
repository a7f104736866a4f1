//! The inbox: mentions, replies, shares and access requests.

use std::rc::Rc;

use adw::prelude::*;
use hyper::Method;
use relm4::adw;
use rustidocs_document::catalog::Meta;
use rustidocs_document::users::member::{InboxItem, InboxKind};
use serde_json::Value;

use super::panel::{Panel, PanelResult, Rows, author_label, format_date_time, join_details, label_for, row};
use super::share::ROLES;
use crate::i18n::tr;
use crate::session::Api;
use crate::session::url::document_path;

/// The subject of an item.
#[derive(Debug)]
pub enum Subject {
    /// A document.
    Document(Box<Meta>),
    /// The folder with this id.
    Folder(String),
}

struct InboxDialog {
    list: Rows,
    show: Box<dyn Fn(Subject)>,
}

/// Opens the dialog. `show` is called when the user opens an item.
pub fn open(around: (&adw::ApplicationWindow, Api), show: impl Fn(Subject) + 'static) {
    let page = adw::PreferencesPage::new();
    let parts = InboxDialog { list: Rows::add_to(&page, ""), show: Box::new(show) };
    Panel::open(around, tr("Inbox"), (680, 520), &page, parts).run(async |panel| panel.read().await);
}

impl Panel<InboxDialog> {
    async fn read(self: &Rc<Self>) -> PanelResult {
        let items: Vec<InboxItem> = self.api.list("/inbox").await?;
        let empty = items.is_empty().then(|| row(tr("You’re all caught up."), "", []));
        self.parts.list.set(items.into_iter().map(|item| self.row(item)).chain(empty));
        Ok(())
    }

    fn row(self: &Rc<Self>, item: InboxItem) -> adw::ActionRow {
        let (summary, path) = (summary(&item), format!("/inbox/{}", item.id));
        let role = item.role.map_or("", |role| label_for(&ROLES, &role));
        let facts = join_details(&[&format_date_time(item.time), role]);
        let finish = |label: &str, method: Method, path: String| {
            self.button(label, &format!("{label}: {summary}"), async move |panel| {
                panel.api.send_command(method.clone(), &path, Value::Null).await?;
                Box::pin(panel.read()).await
            })
        };
        let dismiss = finish(tr("Dismiss"), Method::DELETE, path.clone());
        let action = match item.kind {
            InboxKind::SessionEnding => return row(&summary, &facts, []),
            InboxKind::AccessRequest => finish(tr("Give access"), Method::POST, format!("{path}/grant")),
            _ => self.button(tr("Open"), &format!("{}: {summary}", tr("Open")), async move |panel| {
                (panel.parts.show)(match &item.document {
                    Some(id) => {
                        let meta: Meta = panel.api.get(&document_path(id)).await?;
                        Subject::Document(Box::new(meta))
                    }
                    None => Subject::Folder(item.folder.clone().unwrap_or_default()),
                });
                panel.window.close();
                panel.api.send_command(Method::DELETE, &path, Value::Null).await
            }),
        };
        row(&summary, &facts, [action.upcast(), dismiss.upcast()])
    }
}

fn summary(InboxItem { kind, by, title, .. }: &InboxItem) -> String {
    let name = author_label(by);
    match kind {
        InboxKind::Mention => tr!("{name} mentioned you in “{title}”", name, title),
        InboxKind::Reply => tr!("{name} replied in “{title}”", name, title),
        InboxKind::Share => tr!("{name} shared “{title}” with you", name, title),
        InboxKind::AccessRequest => tr!("{name} requested access to “{title}”", name, title),
        InboxKind::SessionEnding => {
            tr("Your last session ends soon. Use “Add another device” and open the link to stay signed in.")
                .into()
        }
    }
}
