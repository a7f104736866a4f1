//! The server of the window, and the person's account there: sign in by a link, remember it, sign out.

use std::path::PathBuf;
use std::rc::Rc;

use adw::prelude::*;
use hyper::Method;
use relm4::prelude::*;
use relm4::{Sender, adw, gtk};
use rustidocs_document::people::Access;
use serde_json::{Value, json};

use super::asking::after;
use super::{App, AppMsg};
use crate::command_line::{self, Defaults, Flags};
use crate::i18n::tr;
use crate::session::logins::Logins;
use crate::session::memory::Memory;
use crate::session::notice::sentence;
use crate::session::url::PageAddress;
use crate::session::{Api, DirectoryError, Server, Session, Settings};
use crate::ui::panel::{Outcome, Panel, Rows, row};
use crate::ui::{dialogs, members};

/// The way in which the program was started. Another server is reached in the same way.
#[derive(Debug, Clone)]
pub struct Start {
    /// The command line.
    pub flags: Flags,
    /// The environment.
    pub defaults: Defaults,
    /// The folder for the state of all programs.
    pub state: PathBuf,
}

impl App {
    /// Goes to the server of a link, and remembers the link. An invitation is exchanged for a session first.
    pub(super) fn sign_in(&mut self, link: PageAddress, is_remembered: bool, sender: &ComponentSender<App>) {
        let (logins, wake) = (Logins::new(&self.start.state), self.wake.clone());
        let defaults = Defaults { logins: logins.all(), ..self.start.defaults.clone() };
        let started =
            command_line::options(self.start.flags.with_link(&link), defaults).and_then(|options| {
                let settings = Settings {
                    server: options.server.clone(),
                    person: self.person.clone(),
                    state: self.start.state.clone(),
                };
                Ok((
                    Session::start(settings, move || wake.emit(())).map_err(|error| error.to_string())?,
                    options,
                ))
            });
        let (session, options) = match started {
            Ok(started) => started,
            Err(words) => return self.window.toast(&sentence(&words)),
        };
        self.finish();
        self.close_page();
        self.window.sidebar.show(Vec::new(), None);
        let (api, to) = (session.api(), sender.input_sender().clone());
        self.session.replace(session).into_iter().for_each(Session::close);
        self.server = options.server;
        (self.memory, self.last) = (Memory::read(&self.start.state, &self.server), None);
        self.show_kept_list();
        self.connect_comments();
        if let Some((id, kind)) = options.document {
            self.open(id, kind, true, sender);
        }
        after(async move { is_remembered.then_some(()) }, sender, async move |()| {
            let mut link = link;
            if let Some(invitation) = link.invitation() {
                let session: Value =
                    api.call(Method::POST, "/session", json!({ "invitation": invitation })).await?;
                link.token = session["token"].as_str().map(str::to_owned);
                to.emit(AppMsg::SignIn(link.clone(), false));
            }
            // An address without a token must not replace the session.
            let is_same = |known: &PageAddress| known.has_server_of(&link) && known.document == link.document;
            link.token = link.token.clone().or_else(|| logins.all().into_iter().find(is_same)?.token);
            logins.remember(&link).map_err(|error| {
                DirectoryError::Refused(tr!("The link cannot be remembered: {error}.", error))
            })
        });
    }

    /// Goes on without a token. The files go last, because the old session writes a copy when it ends.
    pub(super) fn sign_out(&mut self, here: PageAddress, sender: &ComponentSender<App>) {
        self.sign_in(here, false, sender);
        self.forget_list();
        self.memory.forget_all();
    }
}

struct Account {
    /// The address of the list on the window's server, without a token.
    here: Option<PageAddress>,
    logins: Logins,
    to: Sender<AppMsg>,
    own: Rows,
    made: Rows,
}

/// Opens the dialog.
pub(super) fn open(
    around: (&adw::ApplicationWindow, Api),
    server: &Server,
    start: &Start,
    to: Sender<AppMsg>,
) {
    let (page, logins) = (adw::PreferencesPage::new(), Logins::new(&start.state));
    let (own, made) = (Rows::on(&page, tr("This Server")), Rows::on(&page, ""));
    let hint =
        tr("Paste an invitation, a link, or the address of a server. It is remembered on this computer.");
    let form = adw::PreferencesGroup::builder().title(tr("Sign In")).description(hint).build();
    let field = adw::EntryRow::builder().title(tr("Link")).build();
    form.add(&field);
    page.add(&form);
    let (known, here) =
        (Rows::on(&page, tr("Remembered")), server.root().and_then(|root| PageAddress::read(&root)));
    let panel = Panel::open(
        around,
        tr("Server and Account"),
        (620, 620),
        &page,
        Account { here, logins, to, own, made },
    );
    let link = field.downgrade();
    let sign_in = panel.button(tr("Sign In"), tr("Sign in"), async move |panel| {
        let link = link.upgrade().and_then(|link| PageAddress::read(link.text().trim()));
        panel
            .go(link
                .ok_or(DirectoryError::Refused(tr("A link begins with http:// or https://.").to_owned()))?)
    });
    sign_in.add_css_class("suggested-action");
    field.add_suffix(&sign_in);
    field.connect_entry_activated(move |_| sign_in.emit_clicked());
    field.grab_focus();
    known.set(panel.parts.logins.all().into_iter().map(|link| {
        let (server, document) = (link.server.clone(), link.document.clone().unwrap_or_default());
        row(
            &server,
            &document,
            [panel
                .button(tr("Open"), &tr!("Open {server}", server), async move |panel| panel.go(link.clone()))
                .upcast()],
        )
    }));
    let sign_out = panel.button(tr("Sign Out"), tr("Sign out"), async |panel| panel.sign_out().await);
    sign_out.set_visible(server.has_token());
    panel.parts.own.set([row(&server.root().unwrap_or_else(|| server.to_string()), "", [sign_out.upcast()])]);
    // Who is no member has nothing more to see.
    panel.run(async |panel| {
        if let Ok(Access { member: Some(id), name, .. }) = panel.api.get("/access").await {
            panel.show_member(&id, name.unwrap_or_default());
        }
        Ok(())
    });
}

impl Panel<Account> {
    #[expect(clippy::unnecessary_wraps, reason = "it is the last step of the work of buttons")]
    fn go(&self, link: PageAddress) -> Outcome {
        self.parts.to.emit(AppMsg::SignIn(link, true));
        self.window.close();
        Ok(())
    }

    async fn sign_out(&self) -> Outcome {
        let hint = tr("You need a new invitation or link to come back.");
        let (Some(here), Some(())) = (
            &self.parts.here,
            dialogs::confirm(&self.window, [tr("Sign Out?"), hint, tr("_Sign Out")]).await,
        ) else {
            return Ok(());
        };
        // A link is no session, and a server that is away must not keep the token on this computer.
        let ended = self.api.change(Method::DELETE, "/session", Value::Null).await;
        self.parts
            .logins
            .forget(here)
            .map_err(|error| DirectoryError::Refused(tr!("The link is still remembered: {error}.", error)))?;
        if ended == Err(DirectoryError::Unreachable) {
            self.parts.to.emit(AppMsg::Notice(
                tr("This computer has forgotten the link, but the server could not be told.").into(),
            ));
        }
        self.parts.to.emit(AppMsg::SignOut(here.clone()));
        self.window.close();
        Ok(())
    }

    fn show_member(self: &Rc<Self>, id: &str, name: String) {
        let (path, title) = (format!("/members/{id}"), tr!("Signed in as {name}", name));
        let invitations = format!("{path}/invitations");
        let device = self.button(tr("Use Another Device"), tr("Use another device"), async move |panel| {
            let root = panel.parts.here.as_ref().map_or("", |here| &here.server);
            members::show_pass(
                &panel.parts.made,
                root,
                &panel.api.call(Method::POST, &invitations, Value::Null).await?,
            );
            Ok(())
        });
        let rename = self.button(tr("Rename…"), tr("Your name"), async move |panel| {
            if let Some(name) =
                dialogs::ask(&panel.window, [tr("Your Name"), "", tr("Name"), tr("_Rename")], &name).await
            {
                panel.api.change(Method::PATCH, &path, json!({ "name": name })).await?;
                panel.window.close();
            }
            Ok(())
        });
        self.parts.own.extend([row(&title, "", [rename, device].map(Cast::upcast::<gtk::Widget>))]);
    }
}
