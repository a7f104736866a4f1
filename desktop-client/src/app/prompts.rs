//! Opens the dialogs that send requests to the service.

use adw::prelude::*;
use hyper::Method;
use relm4::prelude::*;
use relm4::{adw, gtk};
use rustidocs_document::DocumentKind;
use rustidocs_document::catalog::Meta;
use serde_json::{Value, json};
use shared::names::DocumentId;

use super::{App, AppMsg, account};
use crate::i18n::tr;
use crate::session::DirectoryRequest;
use crate::session::notice::NEEDS_CONNECTION;
use crate::session::status::ConnectionStatus;
use crate::session::url::{document_path, path_segment};
use crate::ui::dialogs::DialogResponse;
use crate::ui::panel::PanelResult;
use crate::ui::{audit, cluster, dialogs, history, inbox, members, share, trash};

/// A dialog that applies to the whole service rather than to one document.
#[derive(Debug, Clone, Copy)]
#[expect(missing_docs, reason = "the names are self-explanatory")]
pub enum ServiceDialog {
    Trash,
    Members,
    Audit,
    Cluster,
    Account,
    Name,
    Inbox,
    Template,
}

/// An action on a single document.
#[derive(Debug, Clone, Copy)]
#[expect(missing_docs, reason = "the names are self-explanatory")]
pub enum DocumentAction {
    Share,
    History,
    Rename,
    Delete,
    Star,
    Copy,
    Move,
}

/// An action on the selected folder.
#[derive(Debug, Clone, Copy)]
#[expect(missing_docs, reason = "the names are self-explanatory")]
pub enum FolderAction {
    Create,
    Share,
    Rename,
    Move,
    Delete,
}

impl App {
    pub(super) fn open_dialog(
        &self,
        ask: ServiceDialog,
        root: &adw::ApplicationWindow,
        sender: &ComponentSender<App>,
    ) {
        let around = (root, self.session.api());
        match ask {
            ServiceDialog::Name => self.prompt_for_name(around, sender),
            ServiceDialog::Inbox => {
                let to = sender.input_sender().clone();
                inbox::open(around, move |subject| match subject {
                    inbox::Subject::Document(meta) => to.emit(AppMsg::Open(meta.id, meta.kind)),
                    inbox::Subject::Folder(id) => to.emit(AppMsg::ShowFolder(id)),
                });
            }
            ServiceDialog::Template => {
                let (root, api, to) = (root.clone(), around.1, sender.input_sender().clone());
                let folder = self.window.sidebar.folder_for_new_documents().unwrap_or_default();
                run_after_prompt(async { Some(()) }, sender, async move |()| {
                    let templates: Vec<Meta> = api.list("/documents?view=templates").await?;
                    let Some((id, title)) = choose_template(&root, templates).await else { return Ok(()) };
                    let body = json!({ "title": title, "folder_id": folder });
                    let copy: Meta = api.call(Method::POST, &format!("/documents/{id}/copies"), body).await?;
                    to.emit(AppMsg::Open(copy.id, copy.kind));
                    Ok(())
                });
            }
            ServiceDialog::Trash => trash::open(around),
            ServiceDialog::Members => members::open(around, self.server.base_url().unwrap_or_default()),
            ServiceDialog::Audit => audit::open(around),
            ServiceDialog::Cluster => cluster::open(around),
            ServiceDialog::Account => {
                account::open(around, &self.server, &self.start, sender.input_sender().clone())
            }
        }
    }

    /// Runs an action on the given document, or on the open document if no id is given.
    pub(super) fn run_document_action(
        &self,
        ask: DocumentAction,
        id: Option<DocumentId>,
        root: &adw::ApplicationWindow,
        sender: &ComponentSender<App>,
    ) {
        let id = id.or_else(|| self.open.as_ref().map(|open| open.handle.document.clone()));
        let Some(id) = id else { return };
        let (api, title, name) = (self.session.api(), self.title(&id), path_segment(id.as_str()));
        let facts = self.window.sidebar.entry(&id).map(|entry| entry.facts).unwrap_or_default();
        let to = sender.input_sender().clone();
        match (ask, &self.open) {
            (DocumentAction::Share, Some(open)) => {
                let access = open.status.access.clone();
                let subject = share::Subject::Document { id, title, access, server: self.server.clone() };
                share::open((root, api), subject, || ());
            }
            (DocumentAction::Share, None) => {}
            _ if !self.is_online() => self.window.toast(tr(NEEDS_CONNECTION)),
            (DocumentAction::History, open) => {
                let is_text = open.as_ref().is_some_and(|open| open.handle.kind == DocumentKind::Text);
                history::open((root, api), &id, &title, is_text && rustidocs_markdown::is_markdown(&title));
            }
            (DocumentAction::Rename, _) => {
                let answer =
                    dialogs::prompt(root, [tr("Rename document"), "", tr("Title"), tr("_Rename")], &title);
                send_answer(answer, sender, |title| AppMsg::Request(DirectoryRequest::Rename(id, title)));
            }
            (DocumentAction::Delete, _) => {
                let hint = match self.server.base_url() {
                    Some(_) => {
                        tr("It will be removed for everyone, and its links will stop working. You can \
                         restore it from the trash for a limited time.")
                    }
                    None => tr("This document will be deleted for everyone. This can’t be undone."),
                };
                let question = tr!("Delete “{title}”?", title = dialogs::truncate_title(&title));
                let answer = dialogs::confirm(root, [&question, hint, tr("_Delete")]);
                send_answer(answer, sender, |()| AppMsg::Request(DirectoryRequest::Delete(id)));
            }
            (DocumentAction::Star, _) => {
                let method = if facts.starred { Method::DELETE } else { Method::PUT };
                run_after_prompt(async { Some(()) }, sender, async move |()| {
                    api.send_command(method, &format!("/documents/{name}/star"), Value::Null).await
                });
            }
            (DocumentAction::Copy, _) => {
                let labels = [tr("Make a copy"), "", tr("Title"), tr("C_opy")];
                let answer = dialogs::prompt(root, labels, &tr!("Copy of {title}", title));
                run_after_prompt(answer, sender, async move |title| {
                    let copy: Meta = api
                        .call(Method::POST, &format!("/documents/{name}/copies"), json!({ "title": title }))
                        .await?;
                    to.emit(AppMsg::Open(copy.id, copy.kind));
                    Ok(())
                });
            }
            (DocumentAction::Move, _) => self.move_document(&id, &facts.folder_id, root, sender),
        }
    }

    /// Follows a link. URLs come from other users, so they must not open local files or launch applications.
    pub(super) fn open_link(&self, url: String, window: gtk::Window, sender: &ComponentSender<App>) {
        let (handle, to) = (self.open.as_ref().map(|it| it.handle.clone()), sender.input_sender().clone());
        if ["https://", "http://", "mailto:"].iter().any(|it| url.starts_with(it)) {
            gtk::show_uri(gtk::Window::NONE, &url, gtk::gdk::CURRENT_TIME);
        } else if url.starts_with('#') {
            to.emit(AppMsg::ShowHeading(url));
        } else if rustidocs_markdown::local_path(&url).is_some() {
            run_after_prompt(async { handle }, sender, async move |handle| {
                if let Some(target) = crate::text::links::open(&window, &handle, &url).await? {
                    to.emit(AppMsg::Open(target.meta.id, target.meta.kind));
                    to.emit(AppMsg::ShowHeading(url));
                }
                Ok(())
            });
        }
    }

    /// Adds a document to the list of recent documents. Errors are ignored.
    pub(super) fn mark_opened(&self, id: &DocumentId) {
        if self.server.base_url().is_some() {
            let (api, path) = (self.session.api(), format!("{}/recent", document_path(id.as_str())));
            relm4::spawn_local(async move { api.send_command(Method::PUT, &path, Value::Null).await });
        }
    }

    fn is_online(&self) -> bool {
        self.open.as_ref().map_or(self.reachable, |open| open.status.connection != ConnectionStatus::Offline)
    }
}

/// Prompts for a template and a title. Returns the template's percent-encoded id, and the title, if any.
async fn choose_template(
    root: &adw::ApplicationWindow,
    mut templates: Vec<Meta>,
) -> Option<(String, Option<String>)> {
    templates.sort_by_key(|it| it.title.to_lowercase());
    let titles: gtk::StringList = templates.iter().map(|it| it.title.clone()).collect();
    let choice = adw::ComboRow::builder().title(tr("Template")).model(&titles).build();
    let title = adw::EntryRow::builder().title(tr("Title")).activates_default(true).build();
    let form = adw::PreferencesGroup::new();
    form.add(&choice);
    form.add(&title);
    let hint = tr("To add a template, move a document to a folder named “Templates”.");
    let dialog = dialogs::form_dialog(root, [tr("New from template"), hint, tr("Create")], &form);
    dialog.set_response_enabled(dialogs::YES, !templates.is_empty());
    let (at, title) =
        dialogs::present(&dialog, move || (choice.selected(), title.text().to_string())).await?;
    Some((path_segment(templates.get(at as usize)?.id.as_str()), Some(title).filter(|it| !it.is_empty())))
}

/// Runs a task unless the user cancels, and reports any failure.
pub(super) fn run_after_prompt<T>(
    answer: impl Future<Output = Option<T>> + 'static,
    sender: &ComponentSender<App>,
    work: impl AsyncFnOnce(T) -> PanelResult + 'static,
) {
    let sender = sender.input_sender().clone();
    relm4::spawn_local(async move {
        if let Some(answer) = answer.await
            && let Err(error) = work(answer).await
        {
            sender.emit(AppMsg::Notice(error.to_string()));
        }
    });
}

/// Asks the user to confirm quitting when there are unsent comment drafts.
pub(super) fn confirm_quit(root: &adw::ApplicationWindow, sender: &ComponentSender<App>) {
    let body = tr("Comments that you haven’t finished writing will be lost if you quit now.");
    let answer = dialogs::confirm(root, [tr("Discard comment drafts?"), body, tr("Discard")]);
    send_answer(answer, sender, |()| AppMsg::Quit);
}

/// Sends a message to the app unless the user cancels.
fn send_answer<T: 'static>(
    answer: DialogResponse<T>,
    sender: &ComponentSender<App>,
    message: impl FnOnce(T) -> AppMsg + 'static,
) {
    let to = sender.input_sender().clone();
    relm4::spawn_local(async move { answer.await.map(|answer| to.emit(message(answer))) });
}
