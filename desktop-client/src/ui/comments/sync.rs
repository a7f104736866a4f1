//! Sends the user's commands and fetches the open document's threads.

use std::rc::Rc;

use rustidocs_document::users::AccessRole;
use rustidocs_editor::comments::ThreadList;

use super::{Comments, DocumentThreads};
use crate::i18n::tr;
use crate::session::comments::CommentStore;
use crate::session::status::ConnectionStatus;

impl Comments {
    /// Sends pending commands and fetches other users' comments.
    pub(super) fn sync(self: &Rc<Self>) {
        let Some(store) = self.store() else { return };
        if self.syncing.replace(Some(true)).is_some() {
            return;
        }
        let this = Rc::clone(self);
        self.requests.set(Some(relm4::spawn_local(async move {
            while this.syncing.replace(Some(false)) == Some(true) {
                this.send(&store).await;
                this.read(&store).await;
            }
            this.syncing.set(None);
        })));
    }

    pub(super) fn retry(self: &Rc<Self>) {
        let is_stale = self.open.borrow().as_ref().is_some_and(|open| !open.is_current);
        if is_stale || self.store().is_some_and(|store| store.has_pending()) {
            self.sync();
        }
    }

    async fn send(&self, store: &Rc<CommentStore>) {
        while let Some((sent, outcome)) = store.send_next().await {
            match outcome {
                Ok(thread) => self.update_if_current(store, &sent.document, |open| {
                    let at = open.threads.iter().position(|it| it.id == sent.thread());
                    open.threads
                        .splice(at.map_or(open.threads.len()..open.threads.len(), |at| at..at + 1), thread);
                }),
                Err(why) => {
                    (self.notify)(tr!("Couldn’t save your comment. {why}", why));
                    self.draw();
                }
            }
        }
    }

    async fn read(&self, store: &Rc<CommentStore>) {
        let online = |open: &&DocumentThreads| {
            open.status.connection == ConnectionStatus::Online
                && open.status.access.role >= AccessRole::Comment
        };
        let open =
            self.open.borrow().as_ref().filter(online).map(|it| (it.id.clone(), it.change_token.clone()));
        let (Some((id, known)), name) = (open, self.name.borrow().clone()) else { return };
        let list = store.read(&id, &name, &known).await;
        if let Some(open) = self.open.borrow_mut().as_mut().filter(|open| open.id == id) {
            open.is_current = list.is_ok();
        }
        // The status bar reports a lost connection.
        if let Ok(ThreadList { page, change_token, unchanged: false }) = list {
            self.update_if_current(store, id.as_str(), |open| {
                open.change_token = change_token;
                open.threads = page.data;
            });
        }
    }

    /// Applies a response, unless the user has since switched documents or servers.
    fn update_if_current(
        &self,
        from: &Rc<CommentStore>,
        document: &str,
        change: impl FnOnce(&mut DocumentThreads),
    ) {
        let is_here = self.store().is_some_and(|store| Rc::ptr_eq(&store, from));
        self.open.borrow_mut().as_mut().filter(|open| is_here && open.id.as_str() == document).map(change);
        self.draw();
    }
}
