//! Server and account management: signing in with a link, saving the link, and signing out.

use std::path::PathBuf;
use std::rc::Rc;

use adw::prelude::*;
use hyper::Method;
use relm4::prelude::*;
use relm4::{Sender, adw, gtk};
use rustidocs_document::users::Access;
use rustidocs_document::users::member::TeamMember;
use serde_json::{Value, json};

use super::prompts::run_after_prompt;
use super::welcome::WelcomePage;
use super::{App, AppMsg, Collaborator};
use crate::command_line::{self, Defaults, DesktopArgs};
use crate::i18n::tr;
use crate::session::logins::Logins;
use crate::session::notice::to_sentence;
use crate::session::startup_cache::StartupCache;
use crate::session::url::PageAddress;
use crate::session::{Api, DirectoryError, ServerAddress, SessionHandle, SessionSettings};
use crate::ui::dialogs::DialogResponse;
use crate::ui::panel::{Panel, PanelResult, Rows, row};
use crate::ui::{dialogs, members};

/// The app's launch parameters, which are reused when connecting to another server.
#[derive(Debug, Clone)]
pub struct LaunchContext {
    /// The command line.
    pub flags: DesktopArgs,
    /// The environment.
    pub defaults: Defaults,
    /// The state directory shared by all applications.
    pub state: PathBuf,
}

impl LaunchContext {
    /// At most one `wake` message is in flight, because the session does not send another until the window
    /// has drained the pending events.
    pub(super) fn start_session(
        &self,
        server: &ServerAddress,
        person: &Collaborator,
        wake: Sender<()>,
    ) -> std::io::Result<SessionHandle> {
        let settings =
            SessionSettings { server: server.clone(), person: person.clone(), state: self.state.clone() };
        SessionHandle::start(settings, move || wake.emit(()))
    }
}

impl App {
    /// Shows the welcome screen if the user has never chosen or used a server.
    pub(super) fn welcome_new_user(&mut self, sender: &ComponentSender<App>) {
        let is_new = self.start.defaults.logins.is_empty() && self.memory.list().is_empty();
        if is_new && !self.start.flags.has_destination() {
            let to = sender.input_sender().clone();
            let welcome = self.welcome.insert(WelcomePage::new(move |link| to.emit(AppMsg::Connect(link))));
            self.window.show_welcome(Some(welcome.root.upcast_ref()));
            welcome.focus();
        }
    }

    /// Checks that the server in a link responds, without redeeming the link's invitation.
    pub(super) fn probe_server(&mut self, link: PageAddress, sender: &ComponentSender<App>) {
        let Some(welcome) = &mut self.welcome else { return };
        let server = PageAddress { server: link.server.clone(), document: None, token: None };
        welcome.show_connecting(link);
        self.sign_in(server, false, sender);
    }

    /// Handles the result of a document list request by dismissing the welcome screen or showing an error.
    pub(super) fn update_welcome(&mut self, error: Option<&DirectoryError>, sender: &ComponentSender<App>) {
        let Some(welcome) = &self.welcome else { return };
        match (error, &welcome.link) {
            (None, _) | (Some(DirectoryError::AccessDenied(_)), Some(PageAddress { token: Some(_), .. })) => {
                if let Some(link) = self.welcome.take().and_then(|welcome| welcome.link) {
                    sender.input(AppMsg::SignIn(link, true));
                }
                self.window.show_welcome(None);
            }
            // The user did not ask for the default server.
            (_, None) => {}
            (Some(error), _) => welcome.show_error(error, self.server.host_and_port()),
        }
    }

    /// Connects to the server in a link and saves the link. If the link is an invitation, it is first
    /// exchanged for a session. Switching to another member's account requires confirmation.
    pub(super) fn sign_in(&mut self, link: PageAddress, is_remembered: bool, sender: &ComponentSender<App>) {
        let logins = Logins::new(&self.start.state);
        let defaults = Defaults { logins: logins.all(), ..self.start.defaults.clone() };
        let started =
            command_line::options(self.start.flags.with_link(&link), defaults).and_then(|options| {
                let session = self.start.start_session(&options.server, &self.person, self.wake.clone());
                Ok((session.map_err(|error| error.to_string())?, options))
            });
        let (session, options) = match started {
            Ok(started) => started,
            Err(message) => return self.window.toast(&to_sentence(&message)),
        };
        self.commit_input();
        self.hidden.clear();
        self.former_entries.clear();
        std::mem::take(&mut self.unsaved_bars).values().for_each(WidgetExt::unparent);
        self.close_page();
        self.window.sidebar.show(Vec::new(), None);
        let (api, to) = (session.api(), sender.input_sender().clone());
        std::mem::replace(&mut self.session, session).close();
        self.server = options.server;
        (self.memory, self.last) = (StartupCache::read(&self.start.state, &self.server), None);
        self.show_cached_list();
        self.connect_comments();
        self.watch_inbox(sender);
        self.watch_folders(sender);
        if let Some((id, kind)) = options.document {
            self.open(id, kind, true, sender);
        }
        let switch = link.account_switch(&logins.all()).filter(|_| is_remembered);
        let is_switch = switch.is_some();
        let window = self.window.flap.root().and_downcast::<gtk::Window>();
        let answer: DialogResponse<()> = match (switch, link.invitation(), window) {
            (Some([current, name]), Some(_), Some(window)) => {
                let hint = tr!(
                    "You’re signed in as {current}, but this invitation is for {name}. If you switch, anything \
                     you write will be attributed to {name}.",
                    current,
                    name
                );
                let question = tr!("Switch to the account of {name}?", name);
                // At startup, the dialog must wait for its parent window, or it would open behind it.
                Box::pin(async move {
                    window.present();
                    dialogs::confirm(&window, [&question, &hint, tr("Switch account")]).await
                })
            }
            _ => Box::pin(async move { (is_remembered && !is_switch).then_some(()) }),
        };
        run_after_prompt(answer, sender, async move |()| {
            let mut link = link;
            if let Some(invitation) = link.invitation() {
                let session: Value =
                    api.call(Method::POST, "/session", json!({ "invitation": invitation })).await?;
                link.token = session["token"].as_str().map(str::to_owned);
                // The previous member's local copies must not carry over to the new account.
                to.emit(if is_switch {
                    AppMsg::SignOut(link.clone())
                } else {
                    AppMsg::SignIn(link.clone(), false)
                });
            }
            // An address without a token must not replace the session.
            let is_same =
                |known: &PageAddress| known.is_same_server(&link) && known.document == link.document;
            link.token = link.token.clone().or_else(|| logins.all().into_iter().find(is_same)?.token);
            logins.save(&link).map_err(|error| {
                DirectoryError::Rejected(tr!("Couldn’t save your sign-in details: {error}.", error))
            })
        });
    }

    /// Signs out and continues with the token in `here`, if any. Local files are deleted last, because the
    /// old session saves a local copy of the document on shutdown.
    pub(super) fn sign_out(&mut self, here: PageAddress, sender: &ComponentSender<App>) {
        self.sign_in(here, false, sender);
        self.clear_list();
        self.memory.clear_all();
    }
}

struct Account {
    /// The URL of the current server's document list, without the access token.
    here: Option<PageAddress>,
    logins: Logins,
    to: Sender<AppMsg>,
    own: Rows,
    made: Rows,
}

/// Opens the dialog.
pub(super) fn open(
    around: (&adw::ApplicationWindow, Api),
    server: &ServerAddress,
    start: &LaunchContext,
    to: Sender<AppMsg>,
) {
    let (page, logins) = (adw::PreferencesPage::new(), Logins::new(&start.state));
    let (own, made) = (Rows::add_to(&page, tr("Current server")), Rows::add_to(&page, ""));
    let hint = tr("Paste an invitation, sharing link, or server address. It will be saved on this computer.");
    let form = adw::PreferencesGroup::builder().title(tr("Sign in")).description(hint).build();
    let field = adw::EntryRow::builder().title(tr("Link")).build();
    form.add(&field);
    page.add(&form);
    let known = Rows::add_to(&page, tr("Saved servers"));
    let here = server.base_url().and_then(|root| PageAddress::read(&root));
    let parts = Account { here, logins, to, own, made };
    let panel = Panel::open(around, tr("Server and account"), (620, 620), &page, parts);
    let link = field.downgrade();
    let sign_in =
        panel.button(tr("Sign in"), tr("Sign in"), async move |panel| {
            let link = link.upgrade().and_then(|link| PageAddress::from_input(&link.text()));
            panel.open_link(link.ok_or(DirectoryError::Rejected(
                tr("Links must start with http:// or https://.").to_owned(),
            ))?)
        });
    sign_in.add_css_class("suggested-action");
    field.add_suffix(&sign_in);
    field.connect_entry_activated(move |_| sign_in.emit_clicked());
    field.grab_focus();
    known.set(panel.parts.logins.all().into_iter().map(|link| {
        let (server, document) = (link.server.clone(), link.document.clone().unwrap_or_default());
        let open = panel.button(tr("Open"), &tr!("Open {server}", server), async move |panel| {
            panel.open_link(link.clone())
        });
        row(&server, &document, [open.upcast()])
    }));
    let sign_out = panel.button(tr("Sign out"), tr("Sign out"), async |panel| panel.sign_out().await);
    sign_out.set_visible(server.has_token());
    let address = server.base_url().unwrap_or_else(|| server.to_string());
    panel.parts.own.set([row(&address, "", [sign_out.upcast()])]);
    // The rest of the dialog is only shown to members.
    panel.run(async |panel| {
        if let Ok(Access { member: Some(id), name, .. }) = panel.api.get("/access").await {
            panel.show_member(&id, name.unwrap_or_default());
        } else if panel.api.fetch_field("/session", "mail").await == Ok(true) {
            panel.offer_sign_in_link();
        }
        Ok(())
    });
}

impl Panel<Account> {
    #[expect(clippy::unnecessary_wraps, reason = "button handlers return this result directly")]
    fn open_link(&self, link: PageAddress) -> PanelResult {
        self.parts.to.emit(AppMsg::SignIn(link, true));
        self.window.close();
        Ok(())
    }

    async fn sign_out(&self) -> PanelResult {
        let sessions = async {
            let member: String = self.api.fetch_field("/access", "member").await.ok()?;
            self.api.get::<Value>(&format!("/members/{member}/sessions")).await.ok()
        };
        let hint = match sessions.await {
            Some(list) if list["can_sign_in"] == true || list["data"].get(1).is_some() => {
                tr("Offline copies will be removed from this device.")
            }
            Some(_) => tr("This is your last session. You’ll need a new invitation to sign back in."),
            None => tr("You’ll need a new invitation or link to sign back in."),
        };
        let answer = dialogs::confirm(&self.window, [tr("Sign out?"), hint, tr("_Sign out")]);
        let (Some(here), Some(())) = (&self.parts.here, answer.await) else { return Ok(()) };
        // This request may fail: a share link has no session to end, and the local token must be removed even
        // if the server is unreachable.
        let ended = self.api.send_command(Method::DELETE, "/session", Value::Null).await;
        self.parts.logins.remove_server(here).map_err(|error| {
            DirectoryError::Rejected(tr!("Couldn’t remove your sign-in details: {error}.", error))
        })?;
        if ended == Err(DirectoryError::Unreachable) {
            self.parts.to.emit(AppMsg::Notice(
                tr("You’re signed out on this computer, but your session couldn’t be ended on the server.")
                    .into(),
            ));
        }
        self.parts.to.emit(AppMsg::SignOut(here.clone()));
        self.window.close();
        Ok(())
    }

    fn offer_sign_in_link(self: &Rc<Self>) {
        let label = tr("Email me a sign-in link");
        let send = self.button(label, label, async move |panel| {
            let answer = dialogs::prompt(&panel.window, [tr("Sign in"), "", tr("Email"), label], "");
            let Some(email) = answer.await else { return Ok(()) };

            panel.api.send_command(Method::POST, "/session/link", json!({ "email": email })).await?;
            let notice = tr("If this address belongs to a member, a sign-in link is on its way.");
            panel.parts.made.set([row(notice, "", [])]);
            Ok(())
        });
        self.parts.own.extend([row(tr("Not signed in"), "", [send.upcast()])]);
    }

    fn show_member(self: &Rc<Self>, id: &str, name: String) {
        let (path, title) = (format!("/members/{id}"), tr!("Signed in as {name}", name));
        let invitations = format!("{path}/invitations");
        let device = self.button(tr("Add another device"), tr("Add another device"), async move |panel| {
            let root = panel.parts.here.as_ref().map_or("", |here| &here.server);
            let issued = panel.api.call(Method::POST, &invitations, Value::Null).await?;
            members::show_credential(&panel.parts.made, root, &issued);
            Ok(())
        });
        let sessions = self.sessions_button(id, &name);
        let tokens = self.tokens_button(id, &name, true);
        let own = id.to_owned();
        let email = self.button(tr("Email…"), tr("Your email address"), async move |panel| {
            let members: Vec<TeamMember> = panel.api.list("/members").await?;
            let known =
                members.into_iter().find(|it| it.id == own).and_then(|it| it.email).unwrap_or_default();
            panel.prompt_for_email(tr("Your email address"), &own, &known).await
        });
        let rename = self.button(tr("Rename…"), tr("Your name"), async move |panel| {
            if let Some(name) =
                dialogs::prompt(&panel.window, [tr("Your name"), "", tr("Name"), tr("_Rename")], &name).await
            {
                panel.api.send_command(Method::PATCH, &path, json!({ "name": name })).await?;
                panel.parts.to.emit(AppMsg::Renamed(name));
                panel.window.close();
            }
            Ok(())
        });
        self.parts.own.extend([row(&title, "", [rename, email, device, sessions, tokens].map(Cast::upcast))]);
    }
}
