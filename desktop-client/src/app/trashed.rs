//! The pages for a document that cannot be opened because it is in the trash, or access to it is denied.

use adw::prelude::*;
use hyper::Method;
use relm4::prelude::*;
use relm4::{adw, gtk};
use rustidocs_document::catalog::Meta;
use rustidocs_document::history::schema::TrashStatus;
use rustidocs_document::users::Access;
use serde_json::Value;
use shared::names::DocumentId;

use super::prompts::run_after_prompt;
use super::{App, AppMsg};
use crate::i18n::tr;
use crate::session::url::path_segment;
use crate::session::{DirectoryError, SessionHandle};
use crate::ui::share;

impl App {
    /// Checks whether a document is in the trash after it was closed or access to it was denied.
    pub(super) fn check_trash(&self, id: DocumentId, sender: &ComponentSender<App>) {
        let Some(api) = self.session.as_ref().map(SessionHandle::api) else { return };
        let to = sender.input_sender().clone();
        relm4::spawn_local(async move {
            let name = path_segment(id.as_str());
            if let Ok(status) = api.get(&format!("/trash/{name}")).await {
                to.emit(AppMsg::Trashed(id, status));
            } else if let Ok(Access { member: Some(_), .. }) = api.get("/access").await
                && let Err(DirectoryError::Barred(_)) =
                    api.get::<Access>(&format!("/access?document={name}")).await
            {
                to.emit(AppMsg::AccessDenied(id));
            }
        });
    }

    /// Lets a member request access, unless they have navigated away or still have unsaved changes to copy.
    pub(super) fn offer_access_request(&mut self, id: &DocumentId, sender: &ComponentSender<App>) {
        let Some(api) = self.session.as_ref().map(SessionHandle::api) else { return };
        if self.open.as_ref().is_some_and(|open| open.handle.document != *id || open.status.unsaved > 0) {
            return;
        }
        let ask =
            gtk::Button::builder().label(tr("Request access")).css_classes(["pill", "suggested-action"]);
        let (ask, name, sender) =
            (ask.halign(gtk::Align::Center).build(), path_segment(id.as_str()), sender.clone());
        let page =
            adw::StatusPage::builder().icon_name("changes-prevent-symbolic").title(tr("You need access"));
        let page = page.child(&ask).build();
        let weak = page.downgrade();
        ask.connect_clicked(move |_| {
            let (api, name, page) = (api.clone(), name.clone(), weak.upgrade());
            run_after_prompt(async { page }, &sender, async move |page| {
                page.set_description(Some(share::request_access(&api, &name).await?));
                page.set_child(gtk::Widget::NONE);
                Ok(())
            });
        });
        self.close_page();
        self.window.show_trash_notice(&page);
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
