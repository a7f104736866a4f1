//! The pages for a document that cannot be opened because it is in the trash, or access to it is denied.

use adw::prelude::*;
use hyper::Method;
use relm4::adw::StatusPage;
use relm4::gtk;
use relm4::gtk::Button;
use relm4::prelude::*;
use rustidocs_document::catalog::Meta;
use rustidocs_document::history::schema::TrashStatus;
use rustidocs_document::users::{Access, AccessRole};
use serde_json::{Value, json};
use shared::names::DocumentId;

use super::prompts::run_after_prompt;
use super::{App, AppMsg};
use crate::i18n::tr;
use crate::session::DirectoryError;
use crate::session::url::{document_path, path_segment};
use crate::ui::widgets::vbox;
use crate::ui::{dialogs, share};

impl App {
    /// Checks whether a document is in the trash after it was closed or access to it was denied.
    pub(super) fn check_trash(&self, id: DocumentId, sender: &ComponentSender<App>) {
        let api = self.session.api();
        let to = sender.input_sender().clone();
        relm4::spawn_local(async move {
            let name = path_segment(id.as_str());
            if let Ok(status) = api.get(&format!("/trash/{name}")).await {
                to.emit(AppMsg::Trashed(id, status));
            } else if let Ok(access @ Access { member: Some(_), .. }) = api.get("/access").await
                && let Err(DirectoryError::AccessDenied(_)) =
                    api.get::<Access>(&format!("/documents/{name}/access")).await
            {
                to.emit(AppMsg::AccessDenied(id, access));
            }
        });
    }

    /// Lets a member request access, unless they have navigated away or still have unsaved changes to copy.
    pub(super) fn offer_access_request(
        &mut self,
        id: &DocumentId,
        access: &Access,
        root: &adw::ApplicationWindow,
        sender: &ComponentSender<App>,
    ) {
        let Some((page, ask)) = self.show_obstacle(id, "changes-prevent-symbolic", tr("Request access"))
        else {
            return;
        };
        page.set_title(tr("You need access"));
        if let Some(member) = access.member.as_ref().filter(|_| access.role == AccessRole::Admin) {
            page.set_child(gtk::Widget::NONE);
            page.set_child(Some(&vbox(12, &[&ask, &self.admin_access_button(id, member, root, sender)])));
        }
        let api = self.session.api();
        let name = document_path(id.as_str());
        let sender = sender.clone();
        let weak = page.downgrade();
        ask.connect_clicked(move |_| {
            let (api, name, page) = (api.clone(), name.clone(), weak.upgrade());
            run_after_prompt(async { page }, &sender, async move |page| {
                page.set_description(Some(share::request_access(&api, &name).await?));
                page.set_child(gtk::Widget::NONE);
                Ok(())
            });
        });
    }

    /// Creates the button with which an administrator gives themselves access.
    fn admin_access_button(
        &self,
        id: &DocumentId,
        member: &str,
        root: &adw::ApplicationWindow,
        sender: &ComponentSender<App>,
    ) -> Button {
        let label = tr("Open as administrator");
        let button = Button::builder().label(label).css_classes(["pill"]).halign(gtk::Align::Center).build();
        let api = self.session.api();
        let path = format!("{}/sharing", document_path(id.as_str()));
        let change = json!({ "people": { member: AccessRole::Admin } });
        let root = root.downgrade();
        let sender = sender.clone();
        button.connect_clicked(move |_| {
            let Some(root) = root.upgrade() else { return };
            let hint = tr(
                "This adds you as a manager. The owner can see that, and it is recorded in the audit log.",
            );
            let answer = dialogs::confirm(&root, [label, hint, tr("Continue")]);
            let api = api.clone();
            let path = path.clone();
            let change = change.clone();
            let input = sender.input_sender().clone();
            run_after_prompt(answer, &sender, async move |()| {
                let meta: Meta = api.call(Method::PATCH, &path, change).await?;
                input.emit(AppMsg::Open(meta.id, meta.kind));
                Ok(())
            });
        });
        button
    }

    /// Shows the trash notice, unless the user has navigated away or still has unsaved changes to copy.
    pub(super) fn show_trash_notice(
        &mut self,
        id: &DocumentId,
        status: &TrashStatus,
        sender: &ComponentSender<App>,
    ) {
        let api = self.session.api();
        let Some((page, restore)) = self.show_obstacle(id, "user-trash-symbolic", tr("Restore")) else {
            return;
        };
        restore.set_visible(status.can_restore);
        let (path, sender) = (format!("/trash/{}/restore", path_segment(id.as_str())), sender.clone());
        restore.connect_clicked(move |_| {
            let (api, path, to) = (api.clone(), path.clone(), sender.input_sender().clone());
            run_after_prompt(async { Some(()) }, &sender, async move |()| {
                let meta: Meta = api.call(Method::POST, &path, Value::Null).await?;
                to.emit(AppMsg::Open(meta.id, meta.kind));
                Ok(())
            });
        });
        page.set_title(&tr!("“{title}” is in the trash", title = status.title));
        page.set_description(Some(if status.can_restore {
            tr("Restore it to open it again.")
        } else {
            tr("Ask its owner to restore it.")
        }));
    }

    /// Replaces a document with a notice and a button, unless it has unsaved edits or another one is open.
    fn show_obstacle(&mut self, id: &DocumentId, icon: &str, verb: &str) -> Option<(StatusPage, Button)> {
        if self.open.as_ref().is_some_and(|open| open.handle.document != *id || open.status.unsaved > 0) {
            return None;
        }
        let button = Button::builder().label(verb).css_classes(["pill", "suggested-action"]).build();
        button.set_halign(gtk::Align::Center);
        let page = StatusPage::builder().icon_name(icon).child(&button).build();
        self.close_page();
        self.window.show_trash_notice(&page);
        Some((page, button))
    }
}
