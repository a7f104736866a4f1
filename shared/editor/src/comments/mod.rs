//! Comment threads on text ranges or cells, and suggestions (`docs/using/comments.md`).
//!
//! Threads are not part of the Yjs document (`docs/decisions/comments.md`). Only the service modifies them.
//!
//! # Layout
//!
//! - `anchor`: a thread's target and its current location. The test cases in `anchors.tsv` are shared with
//!   the web app's implementation.
//! - `cut`: makes comments follow text that is cut and pasted.
//! - `command`: comment commands and their permission checks.

mod anchor;
mod command;
mod cut;

pub use anchor::{CellAnchor, CommentAnchor, CommentLocation, Locator, TextAnchor};
pub use command::{CommentAction, CommentCommand, CommentError, Commenter, find_mentions};
pub use cut::CutText;
use rustidocs_document::api::{Page, Stored, Timestamp, millis};
use rustidocs_document::users::{AccessRole, Author};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use utoipa::ToSchema;

/// Maximum length in characters of a comment, suggestion or quote.
pub const COMMENT_CHARS_MAX: usize = 5_000;

/// A comment with its replies.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Thread {
    /// Thread id, which is also the id of its first comment.
    pub id: String,
    /// The text or cell the thread is attached to.
    pub anchor: CommentAnchor,
    /// Suggested replacement for the anchored text. An empty string suggests deleting it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub suggestion: Option<String>,
    /// Thread state.
    pub state: ThreadState,
    /// The user who resolved, accepted or rejected the thread.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub closed_by: Option<Author>,
    /// The comments, oldest first.
    pub comments: Vec<Comment>,
    /// Current location of the anchored text or cell. Absent if it was deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<CommentLocation>,
    /// True if the thread is awaiting a response from the requesting user.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub for_me: bool,
}

/// The state of a thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "the names are self-explanatory")]
pub enum ThreadState {
    Open,
    Resolved,
    Accepted,
    Rejected,
}

/// A comment in a thread.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Comment {
    /// Comment id.
    pub id: String,
    /// The author, as identified by their token.
    pub author: Author,
    /// The digest of the guest's key. Stored, but never sent to clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(ignore)]
    pub key: Option<String>,
    /// When the service received the comment.
    #[serde(with = "millis")]
    #[schema(value_type = Timestamp)]
    pub time: u64,
    /// Plain text.
    pub text: String,
    /// Members mentioned with `@Name` who can read the document.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mentions: Vec<Author>,
    /// True if the author has edited the text.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub edited: bool,
    /// True if the comment came from a file, so its author and time are unverified.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub imported: bool,
    /// True if the requesting user can edit the comment.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_edit: bool,
    /// True if the requesting user can delete the comment.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_delete: bool,
}

/// A page of threads, oldest first.
pub type ThreadPage = Page<Thread>;

/// One page of a document's threads.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ThreadList {
    /// The threads, oldest first.
    #[serde(flatten)]
    pub page: ThreadPage,
    /// A token that changes whenever any thread is modified.
    pub change_token: String,
    /// True if the request's `known` token is still current. The page is empty in that case.
    pub unchanged: bool,
}

/// The outcome of a command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ThreadUpdate {
    /// The updated thread, or `null` if it was deleted.
    pub thread: Option<Thread>,
}

impl Stored for Thread {
    fn to_stored(&self) -> Value {
        let mut json = json!(self);
        json["comments"] = self.comments.to_stored();
        json
    }
}

impl Stored for Comment {
    fn to_stored(&self) -> Value {
        let mut json = json!(self);
        json["time"] = self.time.into();
        json
    }
}

impl Comment {
    /// Returns true if the given user is the author. Guests share a link and choose their own names, so only
    /// their keys distinguish them.
    fn is_authored_by(&self, user: &Commenter) -> bool {
        let has_key = if self.key.is_some() { self.key == user.key } else { self.author.link.is_none() };
        self.author.is_same_as(&user.author) && has_key && !self.imported
    }
}

impl Thread {
    /// Returns the ids of the users who are expected to respond, possibly with duplicates. For an open
    /// thread, these are the document owner, the thread's participants and any mentioned users, excluding the
    /// last commenter.
    pub fn awaiting_reply_from<'t>(&'t self, owner: Option<&'t str>) -> impl Iterator<Item = &'t str> {
        let last = self.comments.last().and_then(|last| last.author.id.as_deref());
        let people = self.comments.iter().flat_map(|it| it.mentions.iter().chain([&it.author]));
        let ids = people.filter_map(|person| person.id.as_deref()).chain(owner);
        ids.filter(move |id| self.state == ThreadState::Open && Some(*id) != last)
    }

    /// Fills in the fields that depend on the requesting user.
    #[must_use]
    pub fn for_viewer(mut self, user: &Commenter, owner: Option<&str>) -> Thread {
        let for_me = self.awaiting_reply_from(owner).any(|id| Some(id) == user.author.id.as_deref());
        for at in 0..self.comments.len() {
            self.comments[at].may_edit =
                user.role >= AccessRole::Comment && self.comments[at].is_authored_by(user);
            self.comments[at].may_delete = self.can_delete(at, user);
        }
        self.comments.iter_mut().for_each(|comment| comment.key = None);
        Thread { for_me, ..self }
    }

    /// Once other users have replied, the first comment is protected from deletion, because deleting it would
    /// delete the whole thread.
    fn can_delete(&self, at: usize, user: &Commenter) -> bool {
        let mut going = self.comments.iter().enumerate().filter(|(other, _)| at == 0 || *other == at);
        user.role == AccessRole::Admin
            || user.role >= AccessRole::Comment && going.all(|(_, it)| it.is_authored_by(user))
    }
}

#[cfg(test)]
mod tests;
