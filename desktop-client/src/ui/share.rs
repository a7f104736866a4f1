//! The Share dialog. Users can give members access, create links with a role and an expiration, or copy the
//! document's URL. The wording matches the web app (`doc-service/web/src/share`).

use std::cell::RefCell;
use std::rc::Rc;

use adw::prelude::*;
use hyper::Method;
use relm4::{adw, gtk};
use rustidocs_document::DocumentKind;
use rustidocs_document::api::Timestamp;
use rustidocs_document::catalog::{Meta, SharedFolder, Sharing};
use rustidocs_document::users::member::{Group, LinkRules, MemberState, TeamMember};
use rustidocs_document::users::{Access, AccessRole};
use serde::Deserialize;
use serde_json::{Value, json};
use shared::names::DocumentId;

use super::choices::{Choice, enable_when_chosen};
use super::members::groups;
use super::panel::{
    Panel, PanelResult, Rows, choice_row, entry_text, join_details, label_for, local_time, row,
    selected_value, translated_choices,
};
use super::widgets::hbox;
use crate::i18n::{msgid, tr, trn};
use crate::session::url::path_segment;
use crate::session::{Api, DirectoryError, ServerAddress};

/// The roles that can be granted, with their labels. The first is the default.
pub const ROLES: [(AccessRole, &str); 4] = [
    (AccessRole::Read, msgid("Viewer")),
    (AccessRole::Comment, msgid("Commenter")),
    (AccessRole::Write, msgid("Editor")),
    (AccessRole::Admin, msgid("Manager (can share and delete)")),
];

/// A member's permission levels.
const RIGHTS: [(Permission, &str); 6] = [
    (Permission::Role(None), msgid("No access")),
    (Permission::Role(Some(AccessRole::Read)), msgid("Viewer")),
    (Permission::Role(Some(AccessRole::Comment)), msgid("Commenter")),
    (Permission::Role(Some(AccessRole::Write)), msgid("Editor")),
    (Permission::Role(Some(AccessRole::Admin)), msgid("Manager (can share and delete)")),
    (Permission::Owner, msgid("Owner")),
];

/// The roles of links and personal tokens, which can neither share nor delete.
pub(super) const LIMITED_ROLES: [(AccessRole, &str); 3] = [ROLES[0], ROLES[1], ROLES[2]];

/// The lifetimes that a link can have, in days. The first is the default.
const LINK_DAYS: [u32; 3] = [7, 30, 1];

/// The message shown in the Share dialog when the service does not require tokens.
const OPEN_TO_ALL: &str = msgid("Anyone with access to this server can open this link and edit.");

/// The message shown to users who cannot create links.
const ONLY_OWNERS_SHARE: &str =
    msgid("Only people with access can open this link. Ask the owner to share it with others.");

/// Explains what sharing a folder does.
pub const INHERIT_HINT: &str =
    msgid("Everyone with access to this folder also has access to its documents and subfolders.");

#[derive(Clone, Copy, PartialEq)]
enum Permission {
    Role(Option<AccessRole>),
    Owner,
}

#[derive(Deserialize)]
struct LinkList {
    data: Vec<ShareLink>,
    #[serde(default)]
    has_hidden: bool,
    policy: LinkRules,
}

#[derive(Deserialize)]
struct ShareLink {
    id: String,
    role: AccessRole,
    name: Option<String>,
    expires: Option<Timestamp>,
}

struct ShareDialog {
    /// The document id or the folder's path, as a path segment.
    id: String,
    is_folder: bool,
    /// The signed-in member, who becomes the owner if the document has none.
    member: Option<String>,
    /// Notices above and below the members.
    notices: [Rows; 2],
    people: Rows,
    made: Rows,
    links: Rows,
}

/// Opens the dialog for a document, given the user's access to it.
pub fn open(
    around: (&adw::ApplicationWindow, Api),
    server: &ServerAddress,
    id: &DocumentId,
    title: &str,
    access: &Access,
) {
    let page = adw::PreferencesPage::new();
    let form = adw::PreferencesGroup::builder().title(tr("New guest link")).visible(access.links).build();
    let [warning, above, people, below, address] = [(); 5].map(|()| Rows::add_to(&page, ""));
    // Above the form, so that a new link is visible without scrolling.
    let made = Rows::add_to(&page, "");
    page.add(&form);
    let links = Rows::add_to(&page, tr("Links"));
    let (name, member, notices) = (path_segment(id.as_str()), access.member.clone(), [above, below]);
    let parts = ShareDialog { id: name, is_folder: false, member, notices, people, made, links };
    let can_request = access.member.is_some() && access.role < AccessRole::Write;
    let height = match (access.links, can_request) {
        (true, _) => 680,
        (false, true) => 320,
        (false, false) => 220,
    };
    let panel = Panel::open(around, &tr!("Share “{title}”", title), (520, height), &page, parts);
    let hint = match (access.links, server.has_token()) {
        (true, _) => tr("Only people with access can open this link."),
        (false, true) => tr(ONLY_OWNERS_SHARE),
        (false, false) => tr(OPEN_TO_ALL),
    };
    address.set([panel.address_row(server.document_url(id).unwrap_or_default(), hint)]);
    if can_request {
        let ask = panel.button(tr("Request access"), tr("Request access"), async |panel| {
            panel.parts.made.set([row(request_access(&panel.api, &panel.parts.id).await?, "", [])]);
            Ok(())
        });
        panel.parts.made.set([row(tr("Editor"), "", [ask.upcast()])]);
    }
    if !access.links {
        return;
    }
    let role = choice_row(tr("Role"), &LIMITED_ROLES);
    let end = adw::ComboRow::builder().title(tr("Expires")).build();
    let lifetimes = Rc::new(RefCell::new(Vec::new()));
    set_lifetimes(&end, &lifetimes, None);
    panel.run({
        let form = form.clone();
        let end = end.clone();
        let lifetimes = Rc::clone(&lifetimes);
        async move |panel| {
            let (has_hidden, policy) = panel.load_links().await?;
            form.set_sensitive(policy.allowed);
            form.set_description(
                (!policy.allowed).then(|| tr("An administrator has turned off guest links.")),
            );
            if policy.max_days.is_some() {
                set_lifetimes(&end, &lifetimes, policy.max_days);
            }
            let meta: Meta = panel.api.get(&format!("/documents/{}", panel.parts.id)).await?;
            warning.set(hidden_content_warning(&meta, has_hidden).map(warning_row));
            Ok(())
        }
    });
    let name = adw::EntryRow::builder().title(tr("Recipient (optional)")).build();
    let root = server.base_url().unwrap_or_default();
    for widget in [role.upcast_ref::<gtk::Widget>(), end.upcast_ref(), name.upcast_ref()] {
        form.add(widget);
    }
    let make = panel.button(tr("Create link"), tr("Create link"), async move |panel| {
        let role = selected_value(&role, &LIMITED_ROLES);
        let days = lifetimes.borrow().get(end.selected() as usize).copied().flatten();
        let expires = days.map(|days| format!("{days}d"));
        let body = json!({ "role": role, "expires_in": expires, "name": entry_text(&name) });
        let link: Value =
            panel.api.call(Method::POST, &format!("/documents/{}/links", panel.parts.id), body).await?;
        let address = format!("{root}{}", link["address"].as_str().unwrap_or_default());
        let hint = tr("Copy this link now. You won’t be able to see it again.");
        panel.parts.made.show_copyable(tr("New link"), address, hint);
        panel.load_links().await.map(drop)
    });
    make.add_css_class("suggested-action");
    form.set_header_suffix(Some(&make));
    if access.team {
        panel.run(async |panel| panel.load_members().await);
    }
}

/// Fills a row with the lifetimes that a link can have, and stores them in `values`. `None` means forever.
fn set_lifetimes(row: &adw::ComboRow, values: &RefCell<Vec<Option<u32>>>, max_days: Option<u32>) {
    let shorter = LINK_DAYS.into_iter().filter(|days| max_days.is_none_or(|max| *days < max));
    let days = Vec::from_iter(shorter.map(Some).chain([max_days]));
    let labels = Vec::from_iter(days.iter().map(|days| days.map_or_else(|| tr("Never").to_owned(), in_days)));
    row.set_model(Some(&gtk::StringList::new(&Vec::from_iter(labels.iter().map(String::as_str)))));
    values.replace(days);
}

/// Describes when something expires.
pub(super) fn in_days(count: u32) -> String {
    trn!("In {count} day", "In {count} days", count, count)
}

/// Describes the role and the expiry of a link or a token.
pub(super) fn role_and_expiry(role: AccessRole, expires: Option<Timestamp>) -> String {
    let end = expires
        .map_or_else(|| tr("Never expires").to_owned(), |end| local_time(end.as_millis(), tr("Expires %x")));
    join_details(&[label_for(&ROLES, &role), &end])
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

fn warning_row(text: &str) -> adw::ActionRow {
    let row = row(text, "", []);
    row.add_prefix(&gtk::Image::from_icon_name("dialog-warning-symbolic"));
    row.add_css_class("warning");
    row
}

/// Opens the dialog for a folder.
pub fn open_folder(around: (&adw::ApplicationWindow, Api), path: String) {
    let (parent, api) = (around.0.clone(), around.1);
    relm4::spawn_local(async move {
        let (page, member) = (adw::PreferencesPage::new(), api.fetch_field("/access", "member").await.ok());
        let [above, people, below, made, links] = [(); 5].map(|()| Rows::add_to(&page, ""));
        people.0.set_description(Some(tr(INHERIT_HINT)));
        let (id, notices) = (path_segment(&path), [above, below]);
        let parts = ShareDialog { id, is_folder: true, member, notices, people, made, links };
        let panel =
            Panel::open((&parent, api), &tr!("Share “{title}”", title = path), (520, 480), &page, parts);
        panel.run(async |panel| panel.load_members().await);
    });
}

/// Asks the owner of a document for permission to edit it, and returns the message to show. `id` is a path
/// segment.
///
/// # Errors
///
/// Fails if the request fails.
pub async fn request_access(api: &Api, id: &str) -> Result<&'static str, DirectoryError> {
    api.send_command(
        Method::POST,
        &format!("/documents/{id}/access-requests"),
        json!({ "role": AccessRole::Write }),
    )
    .await?;
    Ok(tr("If this document exists, its owner has been asked to give you access."))
}

impl Panel<ShareDialog> {
    /// Shows the document's plain URL, which does not grant access on its own.
    fn address_row(self: &Rc<Self>, url: String, hint: &str) -> adw::ActionRow {
        let row = row(&url, hint, []);
        row.set_title_lines(1);
        row.add_suffix(&self.button(tr("Copy link"), tr("Copy link"), async move |panel| {
            panel.window.clipboard().set_text(&url);
            panel.toasts.add_toast(adw::Toast::new(tr("Copied")));
            Ok(())
        }));
        row
    }

    /// Shows the links. Returns whether the document has hidden content, and the rules for links.
    async fn load_links(self: &Rc<Self>) -> Result<(bool, LinkRules), DirectoryError> {
        let LinkList { data: links, has_hidden, policy } =
            self.api.get_all(&format!("/documents/{}/links", self.parts.id)).await?;
        self.parts.links.set(links.into_iter().map(|link| self.link_row(link)));
        Ok((has_hidden, policy))
    }

    fn link_row(self: &Rc<Self>, ShareLink { id, role, name, expires }: ShareLink) -> adw::ActionRow {
        let name = name.as_deref().unwrap_or(tr("Anyone"));
        let path = format!("/documents/{}/links/{}", self.parts.id, path_segment(&id));
        let revoke = self.button(tr("Revoke"), &tr!("Revoke link for {name}", name), async move |panel| {
            panel.api.send_command(Method::DELETE, &path, Value::Null).await?;
            Box::pin(panel.load_links()).await.map(drop)
        });
        row(name, &role_and_expiry(role, expires), [revoke.upcast()])
    }

    /// The path for replacing or removing the settings.
    fn path(&self) -> String {
        let id = &self.parts.id;
        if self.parts.is_folder { format!("/folders/{id}") } else { format!("/documents/{id}/sharing") }
    }

    /// Reads the current settings, and shows the notices that depend on them.
    async fn sharing(self: &Rc<Self>) -> Result<Option<Sharing>, DirectoryError> {
        let folders: Vec<SharedFolder> = self.api.list("/folders").await?;
        let [above, below] = &self.parts.notices;
        let notice = |message: &str, label: &str, method: Method, body: Value| {
            let button = self.button(label, label, async move |panel| {
                panel.api.send_command(method.clone(), &panel.path(), body.clone()).await?;
                Box::pin(panel.load_members()).await
            });
            row(message, "", [button.upcast()])
        };
        let sharing = if self.parts.is_folder {
            let own = folders.into_iter().find(|it| path_segment(&it.path) == self.parts.id);
            below.set(own.iter().map(|it| notice(&it.path, tr("Stop sharing"), Method::DELETE, Value::Null)));
            own.map(|it| it.sharing).unwrap_or_default()
        } else {
            let meta: Meta = self.api.get(&format!("/documents/{}", self.parts.id)).await?;
            let hint = tr(
                "Only administrators can open this document after a repair. Check its members and links, \
                then confirm.",
            );
            above.set(
                meta.quarantined
                    .then(|| notice(hint, tr("Confirm access"), Method::PUT, json!(meta.sharing))),
            );
            below.set(meta.shared_folders.iter().map(|id| match folders.iter().find(|it| it.id == *id) {
                Some(it) => row(&tr!("Also shared through the folder “{folder}”.", folder = it.path), "", []),
                None => row(tr("Also shared through a folder."), "", []),
            }));
            meta.sharing
        };
        let owner = sharing.owner().map(str::to_owned).or(self.parts.member.clone());
        Ok(owner.map(|owner| Sharing { owner, ..sharing }))
    }

    async fn load_members(self: &Rc<Self>) -> PanelResult {
        if let Some(sharing) = self.sharing().await? {
            let members: Vec<TeamMember> = self.api.list("/members").await?;
            let groups: Vec<Group> = self.api.list("/groups").await?;
            self.show_members(&sharing, &members, &groups);
        }
        Ok(())
    }

    fn show_members(self: &Rc<Self>, sharing: &Sharing, members: &[TeamMember], groups: &[Group]) {
        let choose = |name: &str, rights: &[_], role: Option<AccessRole>, id: Option<String>| {
            let give = async move |panel: &Rc<Self>, right| panel.grant(id.clone(), right).await;
            let setting =
                self.setting(&tr!("Role for {name}", name), (rights, &Permission::Role(role)), give);
            row(name, "", [setting.upcast()])
        };
        let rights = translated_choices(RIGHTS);
        let (mut rows, mut rest) = (Vec::new(), vec![(None, tr("Add people…"))]);
        for TeamMember { id, name, state, .. } in members {
            match sharing.people.get(id) {
                _ if *id == sharing.owner => {
                    rows.insert(0, row(name, "", [gtk::Label::new(Some(tr("Owner"))).upcast()]))
                }
                _ if *state == MemberState::Removed => {}
                Some(role) => rows.push(choose(name, &rights, Some(*role), Some(id.clone()))),
                None => rest.push((Some(id.clone()), name)),
            }
        }
        // Only a member can be the owner.
        let roles = &rights[..rights.len() - 1];
        let names = Vec::from_iter(groups.iter().map(|group| tr!("{name} (group)", name = group.name)));
        for (group, name) in groups.iter().zip(&names) {
            let id = Some(group.id.clone());
            match sharing.people.get(&group.id) {
                Some(role) => {
                    let row = choose(name, roles, Some(*role), id);
                    row.set_subtitle(&groups::summary(group, members));
                    rows.push(row);
                }
                None => rest.push((id, name)),
            }
        }
        rows.push(choose(tr("All members"), roles, sharing.workspace, None));
        if rest.len() > 1 {
            rows.push(self.add_people_row(&rest));
        }
        self.parts.people.set(rows);
    }

    /// Creates the form for giving another member access. `people` starts with a placeholder.
    fn add_people_row(self: &Rc<Self>, people: &[(Option<String>, &str)]) -> adw::ActionRow {
        let mut roles = vec![(None, tr("Access level"))];
        roles.extend(ROLES.map(|(role, label)| (Some(role), tr(label))));
        let person = Choice::new(tr("Add people"), people, &None);
        let role = Choice::new(tr("Access level"), &roles, &None);
        let person_widget = person.widget.clone();
        let role_widget = role.widget.clone();

        let add = self.button(tr("Add"), tr("Add"), async move |panel| {
            let Some(member) = person.selected().flatten() else { return Ok(()) };
            let Some(role) = role.selected().flatten() else { return Ok(()) };
            panel.grant(Some(member), Permission::Role(Some(role))).await
        });
        add.add_css_class("suggested-action");
        enable_when_chosen(&add, &[&person_widget, &role_widget]);
        person_widget.set_hexpand(true);
        role_widget.set_hexpand(true);
        let controls = hbox(6, &[&person_widget, &role_widget, &add]);
        // The style of a row's own content, which these controls replace so that they get the full width.
        controls.add_css_class("header");
        adw::ActionRow::builder().child(&controls).build()
    }

    /// Grants a permission to a member, a group or everyone. Other grants stay as they are.
    async fn grant(self: &Rc<Self>, member: Option<String>, right: Permission) -> PanelResult {
        let change = match (member, right) {
            (member, Permission::Owner) => json!({ "owner": member }),
            (None, Permission::Role(role)) => json!({ "workspace": role }),
            (Some(id), Permission::Role(role)) => json!({ "people": { id: role } }),
        };
        let kind = if self.parts.is_folder { "folders" } else { "documents" };
        let path = format!("/{kind}/{}/sharing", self.parts.id);
        let done = self.api.send_command(Method::PATCH, &path, change).await;
        done.and(self.load_members().await)
    }
}
