//! The page for a document that cannot be opened because it is in the trash.

use adw::prelude::*;
use hyper::Method;
use relm4::prelude::*;
use relm4::{adw, gtk};
use rustidocs_document::catalog::Meta;
use rustidocs_document::history::schema::TrashStatus;
use serde_json::Value;
use shared::names::DocumentId;

use super::prompts::run_after_prompt;
use super::{App, AppMsg};
use crate::i18n::tr;
use crate::session::SessionHandle;
use crate::session::url::path_segment;

impl App {
    /// Checks whether a document is in the trash after it was closed or access to it was denied.
    pub(super) fn check_trash(&self, id: DocumentId, sender: &ComponentSender<App>) {
        let Some(api) = self.session.as_ref().map(SessionHandle::api) else { return };
        let to = sender.input_sender().clone();
        relm4::spawn_local(async move {
            if let Ok(status) = api.get(&format!("/trash/{}", path_segment(id.as_str()))).await {
                to.emit(AppMsg::Trashed(id, status));
            }
        });
    }

    /// Shows the trash notice, unless the user has navigated away or still has unsaved changes to copy.
    pub(super) fn show_trash_notice(
        &mut self,
        id: &DocumentId,
        status: &TrashStatus,
        sender: &ComponentSender<App>,
    ) {
        let Some(api) = self.session.as_ref().map(SessionHandle::api) else { return };
        if self.open.as_ref().is_some_and(|open| open.handle.document != *id || open.status.unsaved > 0) {
            return;
        }
        let restore = gtk::Button::builder()
            .label(tr("Restore"))
            .css_classes(["pill", "suggested-action"])
            .halign(gtk::Align::Center)
            .visible(status.can_restore)
            .build();
        let (path, sender) = (format!("/trash/{}/restore", path_segment(id.as_str())), sender.clone());
        restore.connect_clicked(move |_| {
            let (api, path, to) = (api.clone(), path.clone(), sender.input_sender().clone());
            run_after_prompt(async { Some(()) }, &sender, async move |()| {
                let meta: Meta = api.call(Method::POST, &path, Value::Null).await?;
                to.emit(AppMsg::Open(meta.id, meta.kind));
                Ok(())
            });
        });
        let hint = if status.can_restore {
            tr("Restore it to open it again.")
        } else {
            tr("Ask its owner to restore it.")
        };
        let page = adw::StatusPage::builder()
            .icon_name("user-trash-symbolic")
            .title(tr!("“{title}” is in the trash", title = status.title))
            .description(hint)
            .child(&restore);
        self.close_page();
        self.window.show_trash_notice(&page.build());
    }
}
