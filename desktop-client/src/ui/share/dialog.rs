//! The Share dialog's component.

use std::cell::Cell;

use adw::prelude::*;
use hyper::Method;
use relm4::prelude::*;
use relm4::{adw, gtk};
use rustidocs_document::DocumentKind;
use rustidocs_document::catalog::sharing::EffectiveAccess;
use rustidocs_document::catalog::{Folder, Meta};
use rustidocs_document::users::{Access, AccessRole};
use serde_json::{Value, json};
use shared::names::DocumentId;

use super::access_row::{AccessRow, Grant, Grantee, Permission};
use super::links::{LinkForm, LinkList, LinkRow};
use super::preview::confirm_wider_access;
use super::request_access;
use crate::i18n::tr;
use crate::session::url::{document_path, path_segment};
use crate::session::{Api, DirectoryError, ServerAddress};
use crate::ui::clipboard::copy_text;
use crate::ui::panel::{Rows, row, set_up_dialog, show_error, text_button};

/// The document or folder that is being shared.
#[derive(Debug)]
pub enum Subject {
    /// A document.
    Document {
        /// The document id.
        id: DocumentId,
        /// Its title.
        title: String,
        /// The user's access to it.
        access: Access,
        /// The server, for building links.
        server: ServerAddress,
    },
    /// A folder that the user manages.
    Folder(Folder),
}

/// Opens the dialog. `on_close` is called when it closes.
pub fn open((parent, api): (&adw::ApplicationWindow, Api), subject: Subject, on_close: impl Fn() + 'static) {
    let dialog = ShareDialog::builder().launch((parent.clone(), api, subject)).detach();
    let window = dialog.widget().clone();
    let alive = Cell::new(Some(dialog));
    window.connect_close_request(move |_| {
        alive.take();
        on_close();
        gtk::glib::Propagation::Proceed
    });
    window.present();
}

struct ShareDialog {
    api: Api,
    subject: Subject,
    /// True while a change is being sent. Further clicks are ignored.
    is_busy: bool,
    toasts: adw::ToastOverlay,
    /// Warnings about the document's content and state.
    warnings: Rows,
    people: FactoryVecDeque<AccessRow>,
    restriction: Rows,
    /// A new link, or the result of a request for access.
    outcome: Rows,
    form: LinkForm,
    links: FactoryVecDeque<LinkRow>,
}

#[derive(Debug)]
enum ShareMsg {
    Grant(Grant),
    Restrict(bool),
    ConfirmAccess,
    CreateLink,
    RevokeLink(String),
    RequestAccess,
    ShowAccess(Vec<AccessRow>, bool),
    ShowLinks(LinkList, Box<Meta>),
    ShowNewLink(String),
    ShowOutcome(&'static str),
    /// A change has been sent, or has failed.
    Finished(Option<DirectoryError>),
    LoadFailed(DirectoryError),
}

impl Component for ShareDialog {
    type CommandOutput = ();
    type Input = ShareMsg;
    type Output = ();
    type Init = (adw::ApplicationWindow, Api, Subject);
    type Root = adw::Window;
    type Widgets = ();

    fn init_root() -> adw::Window {
        adw::Window::new()
    }

    fn init(
        (parent, api, subject): Self::Init,
        window: adw::Window,
        sender: ComponentSender<Self>,
    ) -> ComponentParts<Self> {
        let page = adw::PreferencesPage::new();
        let warnings = Rows::add_to(&page, "");
        let hint = matches!(subject, Subject::Folder(_)).then(|| {
            tr("Everyone with access to this folder also has access to its documents and subfolders.")
        });
        let people = FactoryVecDeque::builder()
            .launch(add_list(&page, "", hint))
            .forward(sender.input_sender(), ShareMsg::Grant);
        // The links are above the form, so that a new one is visible without scrolling.
        let [restriction, address, outcome] = [(); 3].map(|()| Rows::add_to(&page, ""));
        let input = sender.input_sender().clone();
        let form = LinkForm::new(move || input.emit(ShareMsg::CreateLink));
        form.group.set_visible(subject.has_links());
        let links = FactoryVecDeque::builder()
            .launch(add_list(&page, tr("Links"), None))
            .forward(sender.input_sender(), ShareMsg::RevokeLink);
        page.add(&form.group);

        let title = tr!("Share “{title}”", title = subject.title());
        let (_, toasts) = set_up_dialog(&window, &parent, &title, (560, subject.dialog_height()), &page);
        address.set(subject.address_row(&toasts));
        if subject.can_request_access() {
            let ask = message_button(tr("Request access"), &sender, || ShareMsg::RequestAccess);
            outcome.set([row(tr("Editor"), "", [ask])]);
        }
        let model = ShareDialog {
            api,
            subject,
            is_busy: false,
            toasts,
            warnings,
            people,
            restriction,
            outcome,
            form,
            links,
        };
        model.load(&sender);
        ComponentParts { model, widgets: () }
    }

    fn update(&mut self, message: ShareMsg, sender: ComponentSender<Self>, window: &adw::Window) {
        let path = self.subject.path();
        match message {
            ShareMsg::Grant(Grant(grantee, permission)) => {
                let is_named = matches!(grantee, Grantee::Member(_)) || permission == Permission::Role(None);
                self.change(grant_change(grantee, permission), is_named, window, &sender);
            }
            ShareMsg::Restrict(restricted) => {
                self.change(json!({ "restricted": restricted }), false, window, &sender)
            }
            ShareMsg::ConfirmAccess => self.change(json!({}), true, window, &sender),
            ShareMsg::CreateLink => {
                let body = self.form.request_body();
                self.send(&sender, async move |api| {
                    let link: Value = api.call(Method::POST, &format!("{path}/links"), body).await?;
                    Ok(link["address"].as_str().map(|address| ShareMsg::ShowNewLink(address.to_owned())))
                });
            }
            ShareMsg::RevokeLink(id) => self.send(&sender, async move |api| {
                let link = format!("{path}/links/{}", path_segment(&id));
                api.send_command(Method::DELETE, &link, Value::Null).await.map(|()| None)
            }),
            ShareMsg::RequestAccess => self.send(&sender, async move |api| {
                Ok(Some(ShareMsg::ShowOutcome(request_access(&api, &path).await?)))
            }),
            ShareMsg::ShowAccess(rows, is_restricted) => {
                replace_rows(&mut self.people, rows);
                self.restriction.set(self.restriction_row(is_restricted, &sender));
            }
            ShareMsg::ShowLinks(list, meta) => {
                self.warnings.set(warning_rows(&meta, &list, &sender));
                self.form.follow(list.policy);
                replace_rows(&mut self.links, list.data);
            }
            ShareMsg::ShowNewLink(address) => {
                let Subject::Document { server, .. } = &self.subject else { return };
                let url = format!("{}{address}", server.base_url().unwrap_or_default());
                let hint = tr("Copy this link now. You won’t be able to see it again.");
                self.outcome.show_copyable(tr("New link"), url, hint);
            }
            ShareMsg::ShowOutcome(text) => self.outcome.set([row(text, "", [])]),
            ShareMsg::Finished(error) => {
                self.is_busy = false;
                error.inspect(|error| show_error(&self.toasts, error));
                self.load(&sender);
            }
            ShareMsg::LoadFailed(error) => show_error(&self.toasts, &error),
        }
    }
}

impl ShareDialog {
    /// Reads who has access, and the links.
    fn load(&self, sender: &ComponentSender<Self>) {
        let path = self.subject.path();
        if self.subject.has_links() {
            let path = path.clone();
            self.read(sender, async move |api| {
                let list = api.get_all(&format!("{path}/links")).await?;
                Ok(ShareMsg::ShowLinks(list, Box::new(api.get(&path).await?)))
            });
        }
        if self.subject.has_members() {
            self.read(sender, async move |api| {
                let access: EffectiveAccess = api.get(&format!("{path}/sharing")).await?;
                let rows =
                    AccessRow::list(&access, &api.list("/members").await?, &api.list("/groups").await?);
                Ok(ShareMsg::ShowAccess(rows, access.restricted))
            });
        }
    }

    fn read(
        &self,
        sender: &ComponentSender<Self>,
        work: impl AsyncFnOnce(Api) -> Result<ShareMsg, DirectoryError> + 'static,
    ) {
        let api = self.api.clone();
        let input = sender.input_sender().clone();
        // The dialog may close before the response arrives.
        relm4::spawn_local(async move {
            input.send(work(api).await.unwrap_or_else(ShareMsg::LoadFailed)).is_ok()
        });
    }

    /// Sends a change unless another is under way, and then reloads everything.
    fn send(
        &mut self,
        sender: &ComponentSender<Self>,
        work: impl AsyncFnOnce(Api) -> Result<Option<ShareMsg>, DirectoryError> + 'static,
    ) {
        if std::mem::replace(&mut self.is_busy, true) {
            return;
        }
        let input = sender.input_sender().clone();
        self.read(sender, async move |api| {
            let result = work(api).await;
            Ok(ShareMsg::Finished(result.map(|message| message.map(|it| input.send(it))).err()))
        });
    }

    /// Changes the sharing settings. Unless the change `is_named` for those whom it affects, the user first
    /// sees who would gain access.
    fn change(
        &mut self,
        change: Value,
        is_named: bool,
        window: &adw::Window,
        sender: &ComponentSender<Self>,
    ) {
        let path = format!("{}/sharing", self.subject.path());
        let window = window.clone();
        self.send(sender, async move |api| {
            if is_named || confirm_wider_access(&window, &api, &path, json!({ "sharing": change })).await? {
                api.send_command(Method::PATCH, &path, change).await?;
            }
            Ok(None)
        });
    }

    fn restriction_row(&self, is_restricted: bool, sender: &ComponentSender<Self>) -> Option<adw::ActionRow> {
        let Subject::Folder(folder) = &self.subject else { return None };
        let (hint, label) = if is_restricted {
            (tr("This folder is restricted, so it doesn’t inherit access."), tr("Remove restriction"))
        } else if folder.parent_id.is_some() || folder.owner.is_none() {
            (
                tr("If you restrict this folder, only its owner and the people added here have access."),
                tr("Restrict"),
            )
        } else {
            // A member's top-level folder inherits nothing.
            return None;
        };
        Some(row(hint, "", [message_button(label, sender, move || ShareMsg::Restrict(!is_restricted))]))
    }
}

impl Subject {
    fn path(&self) -> String {
        match self {
            Subject::Document { id, .. } => document_path(id.as_str()),
            Subject::Folder(folder) => format!("/folders/{}", path_segment(&folder.id)),
        }
    }

    fn title(&self) -> &str {
        match self {
            Subject::Document { title, .. } => title,
            Subject::Folder(folder) => &folder.name,
        }
    }

    fn has_links(&self) -> bool {
        matches!(self, Subject::Document { access, .. } if access.links)
    }

    fn has_members(&self) -> bool {
        match self {
            Subject::Document { access, .. } => access.links && access.team,
            Subject::Folder(_) => true,
        }
    }

    fn can_request_access(&self) -> bool {
        matches!(self, Subject::Document { access, .. } if access.member.is_some() && access.role < AccessRole::Write)
    }

    /// Returns the dialog's height in pixels.
    fn dialog_height(&self) -> i32 {
        match self {
            Subject::Folder(_) => 600,
            _ if self.has_links() => 680,
            _ if self.can_request_access() => 320,
            _ => 220,
        }
    }

    /// Shows a document's plain URL, which does not grant access on its own.
    fn address_row(&self, toasts: &adw::ToastOverlay) -> Option<adw::ActionRow> {
        let Subject::Document { id, access, server, .. } = self else { return None };
        let hint = match (access.links, server.has_token()) {
            (true, _) => tr("Only people with access can open this link."),
            (false, true) => {
                tr("Only people with access can open this link. Ask the owner to share it with others.")
            }
            (false, false) => tr("Anyone with access to this server can open this link and edit."),
        };
        let url = server.document_url(id).unwrap_or_default();
        let copy = text_button(tr("Copy link"), tr("Copy link"));
        let row = row(&url, hint, [copy.clone().upcast()]);
        row.set_title_lines(1);
        let toasts = toasts.downgrade();
        copy.connect_clicked(move |copy| {
            copy_text(&copy.clipboard(), &url, None);
            toasts.upgrade().inspect(|toasts| toasts.add_toast(adw::Toast::new(tr("Copied"))));
        });
        Some(row)
    }
}

/// Describes a grant as a change of sharing settings. Other grants stay as they are.
fn grant_change(grantee: Grantee, permission: Permission) -> Value {
    match (grantee, permission) {
        (Grantee::Member(id), Permission::Owner) => json!({ "owner": id }),
        (Grantee::Member(id) | Grantee::Group(id), Permission::Role(role)) => {
            json!({ "people": { id: role } })
        }
        (Grantee::Everyone, Permission::Role(role)) => json!({ "workspace": role }),
        (Grantee::Group(_) | Grantee::Everyone, Permission::Owner) => json!({}),
    }
}

/// Adds a group with a list to a page. The group is only visible while the list is.
fn add_list(page: &adw::PreferencesPage, title: &str, hint: Option<&str>) -> gtk::ListBox {
    let list = gtk::ListBox::builder()
        .selection_mode(gtk::SelectionMode::None)
        .css_classes(["boxed-list"])
        .visible(false)
        .build();
    let group = adw::PreferencesGroup::builder().title(title).build();
    group.set_description(hint);
    group.add(&list);
    list.bind_property("visible", &group, "visible").sync_create().build();
    page.add(&group);
    list
}

fn replace_rows<Row>(list: &mut FactoryVecDeque<Row>, rows: Vec<Row::Init>)
where
    Row: FactoryComponent<Index = DynamicIndex, ParentWidget = gtk::ListBox>,
{
    list.widget().set_visible(!rows.is_empty());
    let mut list = list.guard();
    list.clear();
    for row in rows {
        list.push_back(row);
    }
}

fn message_button(
    label: &str,
    sender: &ComponentSender<ShareDialog>,
    message: impl Fn() -> ShareMsg + 'static,
) -> gtk::Widget {
    let button = text_button(label, label);
    let input = sender.input_sender().clone();
    button.connect_clicked(move |_| input.emit(message()));
    button.upcast()
}

fn warning_rows(meta: &Meta, list: &LinkList, sender: &ComponentSender<ShareDialog>) -> Vec<adw::ActionRow> {
    let mut rows = Vec::new();
    if meta.quarantined {
        let hint =
            tr("Only administrators can open this document after a repair. Check its members and links, \
            then confirm.");
        rows.push(row(hint, "", [message_button(tr("Confirm access"), sender, || ShareMsg::ConfirmAccess)]));
    }
    let embeds = list.has_embeds.then(|| {
        tr("People see this document’s linked ranges and charts only if they can also open those \
            spreadsheets.")
    });
    for text in hidden_content_warning(meta, list.has_hidden).into_iter().chain(embeds) {
        let row = row(text, "", []);
        row.add_prefix(&gtk::Image::from_icon_name("dialog-warning-symbolic"));
        row.add_css_class("warning");
        rows.push(row);
    }
    rows
}

/// Returns the warning about content that readers receive without seeing it, if a document has any.
fn hidden_content_warning(meta: &Meta, has_hidden: bool) -> Option<&'static str> {
    Some(match meta.kind {
        DocumentKind::Sheet if has_hidden => {
            tr("This spreadsheet has hidden sheets, rows or columns. Anyone with access can read them.")
        }
        DocumentKind::Text if has_hidden => {
            tr("This document has hidden text. Anyone with access can read it.")
        }
        _ if meta.keep_deleted => tr(
            "Anyone with access can also read deleted content, because this document was created to keep it.",
        ),
        _ => return None,
    })
}
