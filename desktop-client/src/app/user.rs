//! Prompts for the local user's name and shows it to collaborators.

use adw::prelude::*;
use hyper::Method;
use relm4::prelude::*;
use relm4::{adw, gtk};
use rustidocs_document::users::Access;
use rustidocs_document::users::collaborator::{PLACEHOLDER_NAME, with_guest_mark};
use rustidocs_runtime::rng::random_u64;
use serde_json::json;

use super::prompts::run_after_prompt;
use super::{App, AppMsg};
use crate::command_line::DesktopArgs;
use crate::i18n::tr;
use crate::page::PageInput;
use crate::session::presence::USER;
use crate::session::status::ConnectionStatus;
use crate::session::{Api, Collaborator, colors};
use crate::text::preferences::{load, store};
use crate::ui::accessible::flat_icon_button;
use crate::ui::dialogs;

const NAME: &str = "name";
const DEVICE: &str = "device";
/// Set once the user has dismissed the prompt.
const DISMISSED: &str = "name-prompt-dismissed";

/// Restores this computer's device id and the saved user name. `--name` overrides the saved name.
pub(super) fn restore(user: &Collaborator, flags: &DesktopArgs) -> Collaborator {
    let name = flags.name.clone().or_else(|| load(NAME)).unwrap_or_else(|| user.name.clone());
    let device = load(DEVICE).unwrap_or_else(|| {
        let device = random_u64();
        store(DEVICE, device);
        device
    });
    Collaborator::new(&name, flags.color.as_deref()).with_identity(None, Some(&device.to_string()))
}

/// Creates the bar that prompts for the user's name. The bar is initially hidden and never grabs focus.
pub(super) fn name_prompt() -> gtk::Box {
    let bar = gtk::Box::builder().spacing(6).css_classes(["name-prompt"]).visible(false).build();
    let question = gtk::Label::builder().label(tr("What name should others see?"));
    bar.append(&question.wrap(true).xalign(0.0).hexpand(true).build());
    let enter = gtk::Button::builder().label(tr("Enter name…")).action_name("win.your-name");
    bar.append(&enter.focus_on_click(false).build());
    let dismiss = flat_icon_button("window-close-symbolic", tr("Not now"));
    dismiss.connect_clicked(|dismiss| {
        store(DISMISSED, true);
        dismiss.parent().inspect(|bar| bar.set_visible(false));
    });
    bar.append(&dismiss);
    bar
}

impl App {
    /// Publishes the user's name in the open document, and prompts for a name if none is set.
    pub(super) fn publish_user_name(&self) {
        let Some(open) = &self.open else { return };
        // If the session is busy, the previous name stays in effect.
        let _ = open.handle.set_presence(USER, json!(self.user()));
        let Access { member, name, .. } = &open.status.access;
        let needs_name = match member {
            Some(_) => name.as_deref() == Some(PLACEHOLDER_NAME),
            None => name.is_none() && load::<String>(NAME).is_none(),
        };
        let can_ask = self.start.flags.name.is_none() && load(DISMISSED) != Some(true);
        let is_online = open.status.connection == ConnectionStatus::Online;
        self.window.name_prompt.set_visible(needs_name && can_ask && is_online);
        self.window.enable("your-name", member.is_some() || name.is_none());
        self.show_peers();
    }

    /// Shows all users who have the current document open.
    pub(super) fn show_peers(&self) {
        let Some(open) = &self.open else { return };
        let mut peers = open.peers.clone();
        let user = colors::assign_colors(open.handle.client, &self.user(), &mut peers);
        self.window.people.show(&user, &peers);
        let name = if open.status.access.guest { with_guest_mark(&user.name) } else { user.name };
        open.page.emit(PageInput::Person(name));
        open.page.emit(PageInput::Peers(peers));
    }

    /// Returns the local user as shown to collaborators. The name and account from the access token take
    /// precedence.
    fn user(&self) -> Collaborator {
        let Some(open) = &self.open else { return self.person.clone() };
        let Access { name, user, .. } = &open.status.access;
        Collaborator::new(name.as_ref().unwrap_or(&self.person.name), self.start.flags.color.as_deref())
            .with_identity(user.as_deref(), self.person.device.as_deref())
    }

    pub(super) fn prompt_for_name(
        &self,
        (root, api): (&adw::ApplicationWindow, Api),
        sender: &ComponentSender<App>,
    ) {
        let member = self.open.as_ref().and_then(|open| open.status.access.member.clone());
        let answer = dialogs::prompt(root, [tr("Your name"), "", tr("Name"), tr("_Save")], &self.user().name);
        let to = sender.input_sender().clone();
        run_after_prompt(answer, sender, async move |name| {
            if let Some(id) = member {
                api.send_command(Method::PATCH, &format!("/members/{id}"), json!({ "name": name })).await?;
            }
            to.emit(AppMsg::Renamed(name));
            Ok(())
        });
    }

    /// Changes the local user's display name.
    pub(super) fn rename_user(&mut self, name: String, sender: &ComponentSender<App>) {
        store(NAME, &name);
        self.window.comments.set_name(&name);
        self.person.name = name;
        self.publish_user_name();
        // For members, the display name is fixed when the connection is opened.
        if let Some(open) = self.open.as_ref().filter(|open| open.status.access.member.is_some()) {
            let (id, kind) = (open.handle.document.clone(), open.handle.kind);
            self.commit_input();
            let place = open.position();
            self.hidden.clear();
            self.close_page();
            self.open(id, kind, false, sender);
            if let Some(open) = &mut self.open {
                open.place = place;
            }
        }
    }
}
