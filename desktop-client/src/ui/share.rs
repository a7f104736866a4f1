//! The dialog that shares a document: with members, by links with a right and an end, or only its address. It
//! has the words of the page in the browser (`doc-service/web/src/share`).

use std::rc::Rc;

use adw::prelude::*;
use hyper::Method;
use relm4::{adw, gtk};
use rustidocs_document::catalog::Sharing;
use rustidocs_document::people::member::{Member, MemberState};
use rustidocs_document::people::{Access, Role};
use serde::Deserialize;
use serde_json::{Value, json};
use shared::names::DocumentId;

use super::panel::{
    Outcome, Panel, Rows, choice_row, chosen, entered, facts, local_time, row, translated_choices, words,
};
use crate::i18n::{msgid, tr};
use crate::session::url::path_segment;
use crate::session::{Api, DirectoryError, Server};

/// The rights that a link can give, with their words. The first one is chosen at first.
const ROLES: [(Role, &str); 4] = [
    (Role::Write, msgid("can write")),
    (Role::Comment, msgid("can comment")),
    (Role::Read, msgid("can read")),
    (Role::Admin, msgid("can write, share and delete")),
];

/// The rights of a member.
const RIGHTS: [(Right, &str); 6] = [
    (Right::Role(None), msgid("no access")),
    (Right::Role(Some(Role::Read)), msgid("can read")),
    (Right::Role(Some(Role::Comment)), msgid("can comment")),
    (Right::Role(Some(Role::Write)), msgid("can write")),
    (Right::Role(Some(Role::Admin)), msgid("can write, share and delete")),
    (Right::Owner, msgid("owns it")),
];

/// The times for which a link can be valid, with their words. The first one is chosen at first.
const ENDS: [(Option<&str>, &str); 4] = [
    (Some("7d"), msgid("after a week")),
    (Some("30d"), msgid("after 30 days")),
    (Some("1d"), msgid("after a day")),
    (None, msgid("never")),
];

/// Told to people who share a document of a service without tokens.
const OPEN_TO_ALL: &str = msgid("Everybody who reaches this server can open this address and write along.");

/// Told to people who may not make links.
const ONLY_OWNERS_SHARE: &str =
    msgid("This address works for people who have access already. Only its owner can make links for others.");

#[derive(Clone, Copy, PartialEq)]
enum Right {
    Role(Option<Role>),
    Owner,
}

#[derive(Deserialize)]
struct Link {
    id: String,
    role: Role,
    name: Option<String>,
    /// Unix seconds.
    expires: Option<u64>,
}

struct Share {
    /// The id of the document, as a part of a path.
    id: String,
    /// The member at this window. They become the owner of a document that has none.
    member: Option<String>,
    people: Rows,
    made: Rows,
    links: Rows,
}

/// Opens the dialog for a document, to which the person has this access.
pub fn open(
    around: (&adw::ApplicationWindow, Api),
    server: &Server,
    id: &DocumentId,
    title: &str,
    access: &Access,
) {
    let (page, form) =
        (adw::PreferencesPage::new(), adw::PreferencesGroup::builder().visible(access.links).build());
    let people = Rows::on(&page, "");
    page.add(&form);
    let (made, links) = (Rows::on(&page, ""), Rows::on(&page, tr("Links")));
    let parts = Share { id: path_segment(id.as_str()), member: access.member.clone(), people, made, links };
    let panel = Panel::open(
        around,
        &tr!("Share “{title}”", title),
        (520, if access.links { 680 } else { 220 }),
        &page,
        parts,
    );
    if !access.links {
        let hint = if server.has_token() { tr(ONLY_OWNERS_SHARE) } else { tr(OPEN_TO_ALL) };
        return panel.parts.made.show_to_copy(tr("Address"), server.page(id).unwrap_or_default(), hint);
    }
    let (role, end) =
        (choice_row(tr("Whoever has the link"), &ROLES), choice_row(tr("The link ends"), &ENDS));
    let (name, root) = (
        adw::EntryRow::builder().title(tr("For one person (name)")).build(),
        server.root().unwrap_or_default(),
    );
    for widget in [role.upcast_ref::<gtk::Widget>(), end.upcast_ref(), name.upcast_ref()] {
        form.add(widget);
    }
    let make = panel.button(tr("Make a Link"), tr("Make a Link"), async move |panel| {
        let body =
            json!({ "role": chosen(&role, &ROLES), "expires": chosen(&end, &ENDS), "name": entered(&name) });
        let link: Value = panel.api.call(Method::POST, &format!("/links/{}", panel.parts.id), body).await?;
        let address = format!("{root}{}", link["address"].as_str().unwrap_or_default());
        panel.parts.made.show_to_copy(
            tr("Address"),
            address,
            tr("Copy the link now. It is shown only once."),
        );
        panel.read_links().await
    });
    make.set_css_classes(&["pill", "suggested-action"]);
    make.set_halign(gtk::Align::Center);
    make.set_margin_top(18);
    form.add(&make);
    panel.run(async |panel| panel.read_links().await);
    if access.team {
        panel.run(async |panel| panel.read_people().await);
    }
}

impl Panel<Share> {
    async fn read_links(self: &Rc<Self>) -> Outcome {
        let links: Vec<Link> = self.api.field(&format!("/links/{}", self.parts.id), "links").await?;
        self.parts.links.set(links.into_iter().map(|link| self.link_row(link)));
        Ok(())
    }

    fn link_row(self: &Rc<Self>, Link { id, role, name, expires }: Link) -> adw::ActionRow {
        let (name, path) = (
            name.as_deref().unwrap_or(tr("Anybody")),
            format!("/links/{}?link={}", self.parts.id, path_segment(&id)),
        );
        let revoke =
            self.button(tr("Revoke"), &tr!("Revoke the link for {name}", name), async move |panel| {
                panel.api.change(Method::DELETE, &path, Value::Null).await?;
                panel.read_links().await
            });
        let end = expires.map_or_else(
            || tr("never ends").to_owned(),
            |end| local_time(end.saturating_mul(1_000), tr("until %x")),
        );
        row(name, &facts(&[words(&ROLES, &role), &end]), [revoke.upcast()])
    }

    async fn sharing(&self) -> Result<Option<Sharing>, DirectoryError> {
        let sharing: Option<Sharing> =
            self.api.field(&format!("/documents/{}?format=info", self.parts.id), "sharing").await?;
        let first = |owner| Sharing { owner, workspace: Some(Role::Write), ..Sharing::default() };
        Ok(sharing.or(self.parts.member.clone().map(first)))
    }

    async fn read_people(self: &Rc<Self>) -> Outcome {
        if let Some(sharing) = self.sharing().await? {
            self.show_people(&sharing, &self.api.field::<Vec<Member>>("/members", "members").await?);
        }
        Ok(())
    }

    fn show_people(self: &Rc<Self>, sharing: &Sharing, members: &[Member]) {
        let choose = |name: &str, rights: &[_], role: Option<Role>, id: Option<String>| {
            let give = async move |panel: &Rc<Self>, right| panel.give(id.clone(), right).await;
            row(name, "", [self.choice(name, (rights, &Right::Role(role)), give).upcast()])
        };
        let rights = translated_choices(RIGHTS);
        let (mut rows, mut rest) = (Vec::new(), vec![(None, tr("Add a member…"))]);
        for Member { id, name, state, .. } in members {
            match sharing.people.get(id) {
                _ if *id == sharing.owner => {
                    rows.insert(0, row(name, "", [gtk::Label::new(Some(tr("owns it"))).upcast()]))
                }
                _ if *state == MemberState::Removed => {}
                Some(role) => rows.push(choose(name, &rights, Some(*role), Some(id.clone()))),
                None => rest.push((Some(id.clone()), name)),
            }
        }
        rows.push(choose(tr("All members"), &rights[..4], sharing.workspace, None));
        if rest.len() > 1 {
            let add = self.choice(tr("Add a member"), (&rest, &None), async |panel, id| match id {
                Some(_) => panel.give(id, Right::Role(Some(Role::Write))).await,
                None => Ok(()),
            });
            rows.push(row("", "", [add.upcast()]));
        }
        self.parts.people.set(rows);
    }

    /// Gives a right to a member, or to all. Somebody else may have changed others while the dialog was open.
    async fn give(self: &Rc<Self>, member: Option<String>, right: Right) -> Outcome {
        let Some(mut sharing) = self.sharing().await? else { return Ok(()) };
        match (member, right) {
            (None, Right::Role(role)) => sharing.workspace = role,
            (None, Right::Owner) => {}
            (Some(id), Right::Role(None)) => _ = sharing.people.remove(&id),
            (Some(id), Right::Role(Some(role))) => _ = sharing.people.insert(id, role),
            (Some(id), Right::Owner) => {
                _ = sharing.people.insert(std::mem::replace(&mut sharing.owner, id), Role::Admin)
            }
        }
        let done = self.api.change(Method::PUT, &format!("/sharing/{}", self.parts.id), json!(sharing)).await;
        done.and(self.read_people().await)
    }
}
