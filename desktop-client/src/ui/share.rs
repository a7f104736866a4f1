//! The Share dialog. Users can give members access, create links with a role and an expiration, or copy the
//! document's URL. The wording matches the web app (`doc-service/web/src/share`).

use std::rc::Rc;

use adw::prelude::*;
use hyper::Method;
use relm4::{adw, gtk};
use rustidocs_document::DocumentKind;
use rustidocs_document::catalog::{Meta, Sharing};
use rustidocs_document::users::member::{MemberState, TeamMember};
use rustidocs_document::users::{Access, AccessRole};
use serde::Deserialize;
use serde_json::{Value, json};
use shared::names::DocumentId;

use super::panel::{
    Panel, PanelResult, Rows, choice_row, entry_text, join_details, label_for, local_time, row,
    selected_value, translated_choices,
};
use crate::i18n::{msgid, tr};
use crate::session::url::path_segment;
use crate::session::{Api, DirectoryError, ServerAddress};

/// The roles a link can grant, with their labels. The first is the default.
const ROLES: [(AccessRole, &str); 4] = [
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

/// The link expiry options, with their labels. The first is the default.
const ENDS: [(Option<&str>, &str); 4] = [
    (Some("7d"), msgid("In 7 days")),
    (Some("30d"), msgid("In 30 days")),
    (Some("1d"), msgid("In 1 day")),
    (None, msgid("Never")),
];

/// The message shown in the Share dialog when the service does not require tokens.
const OPEN_TO_ALL: &str = msgid("Anyone with access to this server can open this link and edit.");

/// The message shown to users who cannot create links.
const ONLY_OWNERS_SHARE: &str =
    msgid("Only people with access can open this link. Ask the owner to share it with others.");

#[derive(Clone, Copy, PartialEq)]
enum Permission {
    Role(Option<AccessRole>),
    Owner,
}

#[derive(Deserialize)]
struct ShareLink {
    id: String,
    role: AccessRole,
    name: Option<String>,
    /// The expiration time, as a Unix timestamp in seconds.
    expires: Option<u64>,
}

struct ShareDialog {
    /// The document id, as a path segment.
    id: String,
    /// The signed-in member, who becomes the owner if the document has none.
    member: Option<String>,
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
    let (page, form) = (
        adw::PreferencesPage::new(),
        adw::PreferencesGroup::builder().title(tr("New guest link")).visible(access.links).build(),
    );
    let people = Rows::add_to(&page, "");
    let address = Rows::add_to(&page, "");
    let group = address.0.clone();
    // Above the form, so that a new link is visible without scrolling.
    let made = Rows::add_to(&page, "");
    page.add(&form);
    let links = Rows::add_to(&page, tr("Links"));
    let parts =
        ShareDialog { id: path_segment(id.as_str()), member: access.member.clone(), people, made, links };
    let panel = Panel::open(
        around,
        &tr!("Share “{title}”", title),
        (520, if access.links { 680 } else { 220 }),
        &page,
        parts,
    );
    let hint = match (access.links, server.has_token()) {
        (true, _) => tr("Only people with access can open this link."),
        (false, true) => tr(ONLY_OWNERS_SHARE),
        (false, false) => tr(OPEN_TO_ALL),
    };
    address.set([panel.address_row(server.document_url(id).unwrap_or_default(), hint)]);
    if !access.links {
        return;
    }
    panel.run(async move |panel| {
        let meta: Meta = panel.api.get(&format!("/documents/{}?format=info", panel.parts.id)).await?;
        group.set_description(match meta.kind {
            DocumentKind::Sheet => {
                Some(tr("Anyone with access can also read hidden sheets, rows and columns."))
            }
            DocumentKind::Text => meta.keep_deleted.then(|| {
                tr("Anyone with access can also read deleted content, because this document \
                    was created to keep it.")
            }),
        });
        Ok(())
    });
    let (role, end) = (choice_row(tr("Role"), &ROLES), choice_row(tr("Expires"), &ENDS));
    let (name, root) = (
        adw::EntryRow::builder().title(tr("Recipient (optional)")).build(),
        server.base_url().unwrap_or_default(),
    );
    for widget in [role.upcast_ref::<gtk::Widget>(), end.upcast_ref(), name.upcast_ref()] {
        form.add(widget);
    }
    let make = panel.button(tr("Create link"), tr("Create link"), async move |panel| {
        let body =
            json!({ "role": selected_value(&role, &ROLES), "expires": selected_value(&end, &ENDS), "name": entry_text(&name) });
        let link: Value = panel.api.call(Method::POST, &format!("/links/{}", panel.parts.id), body).await?;
        let address = format!("{root}{}", link["address"].as_str().unwrap_or_default());
        panel.parts.made.show_copyable(
            tr("New link"),
            address,
            tr("Copy this link now. You won’t be able to see it again."),
        );
        panel.load_links().await
    });
    make.add_css_class("suggested-action");
    form.set_header_suffix(Some(&make));
    panel.run(async |panel| panel.load_links().await);
    if access.team {
        panel.run(async |panel| panel.load_members().await);
    }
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

    async fn load_links(self: &Rc<Self>) -> PanelResult {
        let links: Vec<ShareLink> =
            self.api.fetch_field(&format!("/links/{}", self.parts.id), "links").await?;
        self.parts.links.set(links.into_iter().map(|link| self.link_row(link)));
        Ok(())
    }

    fn link_row(self: &Rc<Self>, ShareLink { id, role, name, expires }: ShareLink) -> adw::ActionRow {
        let (name, path) = (
            name.as_deref().unwrap_or(tr("Anyone")),
            format!("/links/{}?link={}", self.parts.id, path_segment(&id)),
        );
        let revoke = self.button(tr("Revoke"), &tr!("Revoke link for {name}", name), async move |panel| {
            panel.api.send_command(Method::DELETE, &path, Value::Null).await?;
            panel.load_links().await
        });
        let end = expires.map_or_else(
            || tr("Never expires").to_owned(),
            |end| local_time(end.saturating_mul(1_000), tr("Expires %x")),
        );
        row(name, &join_details(&[label_for(&ROLES, &role), &end]), [revoke.upcast()])
    }

    async fn sharing(&self) -> Result<Option<Sharing>, DirectoryError> {
        let sharing: Option<Sharing> =
            self.api.fetch_field(&format!("/documents/{}?format=info", self.parts.id), "sharing").await?;
        let everyone = Sharing { workspace: Some(AccessRole::Write), ..Sharing::default() };
        Ok(match sharing.unwrap_or(everyone) {
            sharing if sharing.owner.is_empty() => {
                self.parts.member.clone().map(|owner| Sharing { owner, ..sharing })
            }
            sharing => Some(sharing),
        })
    }

    async fn load_members(self: &Rc<Self>) -> PanelResult {
        if let Some(sharing) = self.sharing().await? {
            self.show_members(
                &sharing,
                &self.api.fetch_field::<Vec<TeamMember>>("/members", "members").await?,
            );
        }
        Ok(())
    }

    fn show_members(self: &Rc<Self>, sharing: &Sharing, members: &[TeamMember]) {
        let choose = |name: &str, rights: &[_], role: Option<AccessRole>, id: Option<String>| {
            let give = async move |panel: &Rc<Self>, right| panel.grant(id.clone(), right).await;
            row(name, "", [self.dropdown(name, (rights, &Permission::Role(role)), give).upcast()])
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
        rows.push(choose(tr("All members"), &rights[..4], sharing.workspace, None));
        if rest.len() > 1 {
            let add = self.dropdown(tr("Add people"), (&rest, &None), async |panel, id| match id {
                Some(_) => panel.grant(id, Permission::Role(Some(AccessRole::Write))).await,
                None => Ok(()),
            });
            rows.push(row("", "", [add.upcast()]));
        }
        self.parts.people.set(rows);
    }

    /// Grants a permission to one member or to everyone. Other permissions may have changed while the dialog
    /// was open.
    async fn grant(self: &Rc<Self>, member: Option<String>, right: Permission) -> PanelResult {
        let Some(mut sharing) = self.sharing().await? else { return Ok(()) };
        match (member, right) {
            (None, Permission::Role(role)) => sharing.workspace = role,
            (None, Permission::Owner) => {}
            (Some(id), Permission::Role(None)) => _ = sharing.people.remove(&id),
            (Some(id), Permission::Role(Some(role))) => _ = sharing.people.insert(id, role),
            (Some(id), Permission::Owner) => {
                _ = sharing.people.insert(std::mem::replace(&mut sharing.owner, id), AccessRole::Admin)
            }
        }
        let done =
            self.api.send_command(Method::PUT, &format!("/sharing/{}", self.parts.id), json!(sharing)).await;
        done.and(self.load_members().await)
    }
}
