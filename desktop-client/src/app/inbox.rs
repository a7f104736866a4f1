//! Keeps the sidebar's inbox count up to date.

use relm4::prelude::*;
use rustidocs_document::users::Access;
use rustidocs_document::users::member::InboxItem;

use super::{App, AppMsg};
use crate::session::changes::ChangeTopic;

impl App {
    /// Watches for changes until the session ends.
    pub(super) fn watch_inbox(&self, sender: &ComponentSender<App>) {
        self.window.sidebar.show_inbox(None);
        if !self.server.has_token() {
            return;
        }
        let (api, to) = (self.session.api(), sender.input_sender().clone());
        relm4::spawn_local(async move {
            let (mut changes, mut known) = (api.watch(ChangeTopic::List).await, None);
            while changes.recv().await.is_some() {
                if known.is_none() && matches!(api.get("/access").await, Ok(Access { member: None, .. })) {
                    return;
                }
                let items = api.list::<InboxItem>("/inbox").await.ok();
                if let Some(items) = items.filter(|items| known.as_ref() != Some(items)) {
                    to.emit(AppMsg::InboxCount(items.len()));
                    known = Some(items);
                }
            }
        });
    }
}
