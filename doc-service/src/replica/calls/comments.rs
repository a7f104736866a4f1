//! Reads and updates comments for API clients and for the desktop and web apps.

use std::collections::BTreeMap;

use rustidocs_document::DocumentKind;
use rustidocs_document::api::Page;
use rustidocs_document::users::Author;
use rustidocs_document::users::collaborator::Collaborator;
use rustidocs_document::users::member::{InboxKind, MemberState};
use rustidocs_editor::comments::{
    CommentAction, CommentAnchor, CommentCommand, CommentError, CommentLocation, Commenter, Thread,
    ThreadList, ThreadState, ThreadUpdate, find_mentions,
};
use rustidocs_runtime::rng::random_id;
use rustidocs_runtime::time::now_ms;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use sha1::{Digest, Sha1};

use super::call::{ApiTask, Body, CallOptions, Idempotency, ReadOp, WriteOp};
use super::{ApiCall, Problem, commands};
use crate::auth::authorizer::role_for_listed_document;
use crate::auth::members::Account;
use crate::auth::{AccessRole, Action, AuthorizedDocument, Claims};
use crate::replica::Replicas;
use crate::service::Event;
use crate::store::catalog::Meta;
use crate::store::comments::{Comments, Threads, space_used_by};
use crate::store::outbox::{EventType, Subject};
use crate::store::paging::PageQuery;

/// A document's comments, accessed by a user whose role has been checked.
#[derive(Debug, Clone, Copy)]
pub struct CommentContext<'a> {
    /// The service's replicas.
    pub replicas: &'a Replicas,
    /// The document.
    pub id: &'a AuthorizedDocument,
    /// The user.
    pub claims: &'a Claims,
    /// The user's role in the document.
    pub role: AccessRole,
}

/// Orders threads from oldest to newest.
fn sort_key(thread: &Thread) -> (Option<u64>, String) {
    (thread.comments.first().map(|first| first.time), thread.id.clone())
}

impl CommentContext<'_> {
    /// Lists the threads, unless they are unchanged since the `known` change token. `name` and `key` are
    /// those of a guest. For an editor, the document is only loaded if `with_places` is set.
    ///
    /// # Errors
    ///
    /// Returns an error if the document does not exist or cannot be loaded right now, or the cluster request
    /// fails.
    pub async fn list(
        self,
        known: Option<&str>,
        (name, key): (Option<&str>, Option<&str>),
        with_places: bool,
        page: PageQuery,
    ) -> Result<ThreadList, Problem> {
        let (service, user) = (self.replicas.service(), self.commenter(name, key));
        let comments = Comments::for_document(&service.client, self.id);
        // The role determines what a user can delete.
        let change_token = format!("{}-{}", comments.change_token().await?, self.role);
        if known == Some(&change_token) {
            return Ok(ThreadList { page: Page::default(), change_token, unchanged: true });
        }
        let threads = comments.threads().await?.into_values().collect();
        let mut page = page.within(self.id.as_str()).select_by_key("comments", threads, sort_key)?;
        page.data = self.prepare_for(&user, page.data, with_places).await?;
        Ok(ThreadList { page, change_token, unchanged: false })
    }

    /// Returns all threads with their positions, oldest first.
    ///
    /// # Errors
    ///
    /// See [`CommentContext::list`].
    pub async fn all_threads(self) -> Result<Vec<Thread>, Problem> {
        let comments = Comments::for_document(&self.replicas.service().client, self.id);
        let mut threads: Vec<Thread> = comments.threads().await?.into_values().collect();
        threads.sort_by_cached_key(sort_key);
        self.prepare_for(&self.commenter(None, None), threads, true).await
    }

    /// Fills in what depends on the user and on the document's current content.
    async fn prepare_for(
        self,
        user: &Commenter,
        mut threads: Vec<Thread>,
        with_places: bool,
    ) -> Result<Vec<Thread>, Problem> {
        let service = self.replicas.service();
        if threads.is_empty() {
            service.options(self.id).await?;
            return Ok(threads);
        }
        if with_places {
            let anchors = threads.iter().map(|thread| thread.anchor.clone()).collect();
            let places: Vec<Option<CommentLocation>> = self.read(ReadOp::Places(anchors)).await?;
            threads.iter_mut().zip(places).for_each(|(thread, place)| thread.place = place);
        }
        self.withhold_deleted_quotes(&mut threads).await?;
        let meta = service.auth.folders.locate(service.info(self.id).await?).await?;
        Ok(threads.into_iter().map(|thread| thread.for_viewer(user, meta.sharing.owner())).collect())
    }

    /// Executes a command and waits until it is saved.
    ///
    /// # Errors
    ///
    /// Returns an error if the command is malformed or rejected, or the cluster request fails.
    pub async fn change(self, json: &Value) -> Result<ThreadUpdate, Problem> {
        let CommentCommand { id, name, key, mut action } = commands::read(json)?;
        let (service, id) = (self.replicas.service(), id.unwrap_or_else(random_id));
        let (meta, comments) = (
            service.auth.folders.locate(service.info(self.id).await?).await?,
            Comments::for_document(&service.client, self.id),
        );
        let digest = Sha1::digest(json!([self.claims.user_key(), id, action]).to_string());
        let digest = base16ct::lower::encode_string(&digest);
        let thread = action.thread().unwrap_or(&id).to_owned();
        let mentions = self.mentions(&meta, action.text().unwrap_or_default()).await?;
        let by = Commenter { mentions, ..self.commenter(name.as_deref(), key.as_deref()) };
        // On a retry, the quoted text may no longer exist.
        let is_new = !comments.was_executed(&digest).await?;
        if is_new {
            self.resolve_anchor(&meta, &mut action).await?;
            if let CommentAction::Accept { anchor, suggestion, .. } = &action {
                if (anchor.is_none() || suggestion.is_none()) && !comments.remembers_all_ids().await? {
                    return Err(Problem::invalid(
                        "this document has too many past comments to identify a suggestion by its id: \
                         include the thread's `anchor` and `suggestion`",
                    ));
                }
                let known = comments.threads().await?.remove(&thread);
                action.apply(&id, known.clone(), &by)?;
                self.accept(known, &by.author).await?;
            }
        }
        let change = |threads: &mut Threads| {
            let before = space_used_by(threads, &by.author);
            let changed = action.apply(&id, threads.remove(&thread), &by)?;
            threads.extend(changed.map(|changed| (thread.clone(), changed)));
            for ((old, _), (new, limit)) in before.into_iter().zip(space_used_by(threads, &by.author)) {
                if new > old.max(limit) {
                    return Err(Problem::too_large(format!(
                        "you have used your {} KiB for comments in this document: delete some comments first",
                        limit >> 10
                    )));
                }
            }
            Ok::<(), Problem>(())
        };
        let mut changed = comments.update(&meta, (&id, &digest), change).await?.remove(&thread);
        if is_new {
            let is_added = matches!(action, CommentAction::Add { .. } | CommentAction::Reply { .. });
            let event = if is_added { EventType::CommentCreated } else { EventType::CommentChanged };
            // The text is omitted, because queued messages can outlive a document that is deleted forever.
            let mut subject = Subject::new(&meta, Some(by.author.clone()));
            let comment = if is_added { json!(id) } else { json["comment"].clone() };
            subject.comment = Some(json!({ "action": json["do"], "thread": thread, "id": comment }));
            service.catalog.webhooks.notify(event, subject).await;
        }
        if let Some(thread) = changed.as_ref().filter(|_| is_new) {
            self.notify(&meta, &action, &by, thread).await;
        }
        self.withhold_deleted_quotes(changed.as_mut_slice()).await?;
        Ok(ThreadUpdate { thread: changed.map(|it| it.for_viewer(&by, meta.sharing.owner())) })
    }

    /// Notifies the members who are mentioned, and those in the thread if this is a reply.
    async fn notify(self, meta: &Meta, action: &CommentAction, by: &Commenter, thread: &Thread) {
        let (service, is_reply) = (self.replicas.service(), matches!(action, CommentAction::Reply { .. }));
        if !service.auth.supports_links() || by.mentions.is_empty() && !is_reply {
            return;
        }
        let (Ok(team), Ok(folders)) = (service.auth.members.team().await, service.auth.folders.tree().await)
        else {
            return tracing::warn!("failed to notify members of a comment");
        };
        let (mut kinds, mut recipients) = (BTreeMap::new(), Vec::new());
        for comment in thread.comments.iter().filter(|_| is_reply) {
            kinds.extend(
                comment.mentions.iter().chain([&comment.author]).map(|it| (&it.id, InboxKind::Reply)),
            );
        }
        kinds.extend(by.mentions.iter().map(|it| (&it.id, InboxKind::Mention)));
        for (id, kind) in kinds {
            let Some(Account { member, .. }) = id.as_ref().and_then(|id| team.accounts.get(id)) else {
                continue;
            };
            let claims = Claims::unrestricted().with_member(member);
            if Action::ReadComments.is_allowed_for(role_for_listed_document(&claims, meta, &folders)) {
                recipients.push((member, kind, None));
            }
        }
        let (guest_name, text) = (by.author.name.as_deref(), action.text().unwrap_or_default());
        let event = Event {
            claims: self.claims,
            guest_name,
            document: Some(self.id),
            folder: None,
            title: &meta.title,
            text,
        };
        service.notify(event, recipients).await;
    }

    /// Removes deleted content from the anchors, unless the user can also read it in the history.
    async fn withhold_deleted_quotes(self, threads: &mut [Thread]) -> Result<(), Problem> {
        if !Action::ReadHistory.is_allowed_for(self.role) && !threads.is_empty() {
            let anchors = threads.iter().map(|thread| thread.anchor.clone()).collect();
            let anchors: Vec<CommentAnchor> = self.read(ReadOp::Quotes(anchors)).await?;
            threads.iter_mut().zip(anchors).for_each(|(thread, anchor)| thread.anchor = anchor);
        }
        Ok(())
    }

    /// Turns `find` or `cell` into an anchor, and checks that it matches the document kind.
    async fn resolve_anchor(self, meta: &Meta, action: &mut CommentAction) -> Result<(), Problem> {
        let CommentAction::Add { find, cell, anchor, .. } = action else { return Ok(()) };
        match (find.take(), cell.take(), &*anchor, meta.kind) {
            (Some(place), None, None, DocumentKind::Text)
            | (None, Some(place), None, DocumentKind::Sheet) => {
                *anchor = Some(self.read(ReadOp::Anchor(place)).await?);
            }
            (None, None, Some(CommentAnchor::Text(_)), DocumentKind::Text)
            | (None, None, Some(CommentAnchor::Cell(_)), DocumentKind::Sheet) => {}
            _ => {
                return Err(Problem::invalid(
                    "specify exactly one location: `find` for a text document, or `cell` for a spreadsheet",
                ));
            }
        }
        Ok(())
    }

    /// Applies a suggestion exactly once, even if two users accept it concurrently.
    async fn accept(self, thread: Option<Thread>, author: &Author) -> Result<(), Problem> {
        let Some(Thread { id, anchor: CommentAnchor::Text(anchor), suggestion, state, comments, .. }) =
            thread
        else {
            return Ok(());
        };
        match state {
            ThreadState::Accepted => return Ok(()),
            ThreadState::Open => {}
            _ => {
                return Err(
                    CommentError::SuggestionChanged("this suggestion was rejected: reopen it first").into()
                );
            }
        }
        let key = format!("{id} {}", comments.first().map_or(0, |first| first.time));
        let task = ApiTask::Write(WriteOp::Suggestion(anchor, suggestion.unwrap_or_default()));
        let options = CallOptions {
            author: author.clone(),
            // No token uses this holder name, so clients cannot claim these idempotency keys.
            holder: Some("suggestions".to_owned()),
            idempotency: Some(Idempotency::new(&key, &[])?),
            ..CallOptions::default()
        };
        self.replicas.call(self.id, ApiCall { task, options }).await.map(drop)
    }

    /// Returns the mentioned members who can read the comments.
    async fn mentions(self, meta: &Meta, text: &str) -> Result<Vec<Author>, Problem> {
        if !text.contains('@') {
            return Ok(Vec::new());
        }
        let team = self.replicas.service().auth.members.team().await?;
        let folders = self.replicas.service().auth.folders.tree().await?;
        let members =
            team.accounts.values().map(|it| &it.member).filter(|it| it.state != MemberState::Removed);
        let claims = members.map(|member| Claims::unrestricted().with_member(member));
        let (readers, others): (Vec<_>, Vec<_>) = claims.partition(|it| {
            Action::ReadComments.is_allowed_for(role_for_listed_document(it, meta, &folders))
        });
        // Match all names, so `@Ana Souza` does not notify Ana when Ana Souza has no access.
        let everybody: Vec<Author> = readers.iter().chain(&others).map(Claims::author).collect();
        let may_read = |person: &Author| everybody[..readers.len()].contains(person);
        Ok(find_mentions(text, &everybody).into_iter().filter(may_read).collect())
    }

    fn commenter(self, name: Option<&str>, key: Option<&str>) -> Commenter {
        let mut author = self.claims.author();
        let is_guest = self.claims.identity.is_some()
            && author.id.is_none()
            && (author.link.is_some() || author.name.is_none());
        let key = key.filter(|_| is_guest).map(|key| base16ct::lower::encode_string(&Sha1::digest(key)));
        author.name = author.name.or_else(|| Some(Collaborator::new(name?, None).name));
        Commenter { author, key, role: self.role, time: now_ms(), mentions: Vec::new() }
    }

    async fn read<T: DeserializeOwned>(self, read: ReadOp) -> Result<T, Problem> {
        match self.replicas.call(self.id, ApiCall::new(self.claims, None, ApiTask::Read(read))?).await?.body {
            Body::Json(json) => serde_json::from_value(json).map_err(Problem::corrupt),
            _ => Err(Problem::corrupt("the response is not valid JSON")),
        }
    }
}
