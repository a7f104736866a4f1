//! Keeps the sidebar's folders up to date, and runs the actions on them.

use std::time::Duration;

use adw::prelude::*;
use hyper::Method;
use relm4::prelude::*;
use relm4::{adw, gtk};
use rustidocs_document::catalog::Folder;
use rustidocs_document::catalog::folders::{PRIVATE_ROOT, TEAM_ROOT};
use rustidocs_document::users::AccessRole;
use serde_json::{Value, json};
use shared::names::DocumentId;

use super::prompts::{FolderAction, run_after_prompt};
use super::{App, AppMsg};
use crate::i18n::tr;
use crate::session::changes::ChangeTopic;
use crate::session::url::{document_path, path_segment};
use crate::session::{Api, DirectoryError};
use crate::ui::accessible::with_accessible_name;
use crate::ui::choices::Choice;
use crate::ui::folder_tree::FolderList;
use crate::ui::widgets::vbox;
use crate::ui::{dialogs, share};

/// Minimum interval between the reads that changes to the document list cause.
const REFRESH_PAUSE: Duration = Duration::from_secs(5);

impl App {
    /// Watches for changes until the session ends.
    pub(super) fn watch_folders(&self, sender: &ComponentSender<App>) {
        self.window.sidebar.show_folders(None);
        if self.server.base_url().is_none() {
            return;
        }
        let api = self.session.api();
        let input = sender.input_sender().clone();
        relm4::spawn_local(async move {
            let mut changes = api.watch(ChangeTopic::List).await;
            while changes.recv().await.is_some() {
                match read_folders(&api).await {
                    Ok(list) => input.emit(AppMsg::Folders(list)),
                    Err(DirectoryError::AccessDenied(_)) => return,
                    Err(_) => {}
                }
                gtk::glib::timeout_future(REFRESH_PAUSE).await;
            }
        });
    }

    /// Reads the folders now, because the user is waiting for a change to appear.
    pub(super) fn reload_folders(&self, sender: &ComponentSender<App>) {
        let api = self.session.api();
        let input = sender.input_sender().clone();
        relm4::spawn_local(
            async move { read_folders(&api).await.map(|list| input.emit(AppMsg::Folders(list))) },
        );
    }

    pub(super) fn run_folder_action(
        &self,
        action: FolderAction,
        root: &adw::ApplicationWindow,
        sender: &ComponentSender<App>,
    ) {
        let Some(list) = self.window.sidebar.folder_list() else { return };
        let api = self.session.api();
        let input = sender.input_sender().clone();
        match (action, self.window.sidebar.folder()) {
            (FolderAction::Create, _) => {
                let answer = prompt_for_folder(root, &list, self.window.sidebar.folder_for_new_documents());
                run_after_prompt(answer, sender, async move |body| {
                    let folder: Folder = api.call(Method::POST, "/folders", body).await?;
                    input.emit(AppMsg::ShowFolder(folder.id));
                    Ok(())
                });
            }
            (_, None) => {}
            (FolderAction::Share, Some(folder)) => {
                share::open((root, api), share::Subject::Folder(folder), move || {
                    input.emit(AppMsg::ReloadFolders)
                });
            }
            (FolderAction::Rename, Some(folder)) => {
                let answer =
                    dialogs::prompt(root, [tr("Rename folder"), "", tr("Name"), tr("_Rename")], &folder.name);
                run_after_prompt(answer, sender, async move |name| {
                    api.send_command(Method::PATCH, &folder_path(&folder), json!({ "name": name })).await?;
                    input.emit(AppMsg::ReloadFolders);
                    Ok(())
                });
            }
            (FolderAction::Move, Some(folder)) => {
                let mut options = destinations(&list, true);
                options.retain(|(id, _)| !is_within(&list, id, &folder.id));
                let is_team_folder = folder.owner.is_none() && list.access.member.is_some();
                let current = folder.parent_id.as_deref().unwrap_or(if is_team_folder {
                    TEAM_ROOT
                } else {
                    PRIVATE_ROOT
                });
                let location = choice(tr("Folder"), &options, current);
                self.prompt_move(location, (folder_path(&folder), "parent_id"), root, sender);
            }
            (FolderAction::Delete, Some(folder)) => {
                let question = tr!("Delete “{title}”?", title = dialogs::truncate_title(&folder.name));
                let answer = dialogs::confirm(
                    root,
                    [&question, tr("Only an empty folder can be deleted."), tr("_Delete")],
                );
                run_after_prompt(answer, sender, async move |()| {
                    api.send_command(Method::DELETE, &folder_path(&folder), Value::Null).await?;
                    input.emit(AppMsg::ReloadFolders);
                    Ok(())
                });
            }
        }
    }

    /// Prompts for a document's new folder. `current` is the id of its folder, or empty.
    pub(super) fn move_document(
        &self,
        id: &DocumentId,
        current: &str,
        root: &adw::ApplicationWindow,
        sender: &ComponentSender<App>,
    ) {
        let Some(list) = self.window.sidebar.folder_list() else { return };
        let location = choice(tr("Folder"), &destinations(&list, false), current);
        self.prompt_move(location, (document_path(id.as_str()), "folder_id"), root, sender);
    }

    /// Sets a `field` of the document or folder at `path` to the location that the user chooses.
    fn prompt_move(
        &self,
        location: Choice<String>,
        (path, field): (String, &'static str),
        root: &adw::ApplicationWindow,
        sender: &ComponentSender<App>,
    ) {
        let dialog = dialogs::form_dialog(root, [tr("Move to folder"), "", tr("_Move")], &location.widget);
        let answer = dialogs::present(&dialog, move || location.selected().unwrap_or_default());
        let api = self.session.api();
        let input = sender.input_sender().clone();
        let root = root.clone();
        run_after_prompt(answer, sender, async move |target| {
            if share::confirm_wider_access(
                &root,
                &api,
                &format!("{path}/sharing"),
                json!({ "move_to": target }),
            )
            .await?
            {
                api.send_command(Method::PATCH, &path, json!({ field: target })).await?;
                input.emit(AppMsg::ReloadFolders);
            }
            Ok(())
        });
    }
}

async fn read_folders(api: &Api) -> Result<FolderList, DirectoryError> {
    Ok(FolderList { folders: api.list("/folders").await?, access: api.get("/access").await? })
}

/// Prompts for a new folder, and returns the body of the request that creates it.
fn prompt_for_folder(
    root: &adw::ApplicationWindow,
    list: &FolderList,
    parent: Option<String>,
) -> dialogs::DialogResponse<Value> {
    let name: gtk::Entry = with_accessible_name(tr("Name"));
    name.set_placeholder_text(Some(tr("Name")));
    dialogs::confirm_on_return(&name);
    let location = choice(tr("Location"), &destinations(list, true), &parent.unwrap_or_default());
    let hint = list.access.member.as_ref().map_or("", |_| {
        tr("A team folder and its content belong to the team, and administrators manage it.")
    });
    let dialog = dialogs::form_dialog(
        root,
        [tr("New folder"), hint, tr("Create")],
        &vbox(12, &[&name, &location.widget]),
    );
    let field = name.clone();
    let answer = dialogs::present(
        &dialog,
        move || json!({ "name": field.text().as_str(), "parent_id": location.selected() }),
    );
    name.grab_focus();
    answer
}

/// Returns the ids and labels of the places to which the user can add. Only folders can be at the team's top
/// level.
fn destinations(list: &FolderList, for_folder: bool) -> Vec<(String, String)> {
    let mut places = vec![(PRIVATE_ROOT.to_owned(), tr("My documents").to_owned())];
    if for_folder && list.access.member.is_some() {
        places.push((TEAM_ROOT.to_owned(), tr("Team folders").to_owned()));
    }
    let editable = list.folders.iter().filter(|folder| folder.role >= AccessRole::Write);
    places.extend(editable.map(|folder| (folder.id.clone(), list.with_owner(folder, &folder.path))));
    places
}

fn choice(name: &str, places: &[(String, String)], current: &str) -> Choice<String> {
    let options = Vec::from_iter(places.iter().map(|(id, label)| (id.clone(), label.as_str())));
    Choice::new(name, &options, &current.to_owned())
}

/// Returns true if the folder `id` is `top` or one of its subfolders.
fn is_within(list: &FolderList, id: &str, top: &str) -> bool {
    let lineage = std::iter::successors(list.find(id), |folder| list.find(folder.parent_id.as_ref()?));
    lineage.take(list.folders.len()).any(|folder| folder.id == top)
}

fn folder_path(folder: &Folder) -> String {
    format!("/folders/{}", path_segment(&folder.id))
}
