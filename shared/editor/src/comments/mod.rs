//! Comments: threads on words of a text or on a cell, and suggestions (`docs/COMMENTS.md`).
//!
//! Threads are no part of the Yjs document (`docs/decisions/comments.md`). Only the service changes them.
//!
//! # Layout
//!
//! - `anchor`: what a thread is about, and where that is now. `anchors.tsv` tests this rule and the page's.
//! - `command`: what people do to threads, and who may do it.

mod anchor;
mod command;

pub use anchor::{CellAnchor, CommentAnchor, CommentPlace, Locator, TextAnchor};
pub use command::{CommentAction, CommentCommand, CommentError, Commenter, mentioned};
use rustidocs_document::people::{Author, Role};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Most characters of a comment, of a suggestion, and of the words that they are about.
pub const COMMENT_CHARS_MAX: usize = 5_000;

/// A comment with its replies.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Thread {
    /// Its id, which is also that of its first comment.
    pub id: String,
    /// The words or the cell that it is about.
    pub anchor: CommentAnchor,
    /// The words that should replace those of the anchor. An empty text suggests to delete them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub suggestion: Option<String>,
    /// Its state.
    pub state: ThreadState,
    /// The person who has resolved, accepted or rejected it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub closed_by: Option<Author>,
    /// Its comments, the oldest first.
    pub comments: Vec<Comment>,
    /// The place of its words or its cell in the current document. It is missing if they are gone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<CommentPlace>,
    /// True if it waits for the person who asked.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub for_me: bool,
}

/// The state of a thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "the names say it")]
pub enum ThreadState {
    Open,
    Resolved,
    Accepted,
    Rejected,
}

/// One comment of a thread.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Comment {
    /// Its id.
    pub id: String,
    /// The person who wrote it, as their token says.
    pub author: Author,
    /// The time at which the service got it, Unix milliseconds.
    pub time: u64,
    /// Plain text.
    pub text: String,
    /// The members whom it names by `@Name`, and who may read the document.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mentions: Vec<Author>,
    /// True if the person who asked may delete it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_delete: bool,
}

/// The threads of a document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ThreadList {
    /// It changes whenever a thread does.
    pub revision: String,
    /// The threads, the oldest first. They are missing if the request named this revision.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub threads: Option<Vec<Thread>>,
}

/// The outcome of a command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ChangedThread {
    /// The thread as it is now, or `null` if it is deleted.
    pub thread: Option<Thread>,
}

impl Thread {
    /// Returns the ids of the people for whom it waits, some of them twice. An open thread waits for the
    /// owner of the document, for its writers and for those whom they mention, but not for the last writer.
    pub fn waits_for<'t>(&'t self, owner: Option<&'t str>) -> impl Iterator<Item = &'t str> {
        let last = self.comments.last().and_then(|last| last.author.id.as_deref());
        let people = self.comments.iter().flat_map(|it| it.mentions.iter().chain([&it.author]));
        let ids = people.filter_map(|person| person.id.as_deref()).chain(owner);
        ids.filter(move |id| self.state == ThreadState::Open && Some(*id) != last)
    }

    /// Returns the thread with the fields that depend on the person who asks.
    #[must_use]
    pub fn seen_by(mut self, person: &Author, role: Role, owner: Option<&str>) -> Thread {
        let for_me = self.waits_for(owner).any(|id| Some(id) == person.id.as_deref());
        for at in 0..self.comments.len() {
            self.comments[at].may_delete = self.may_delete(at, person, role);
        }
        Thread { for_me, ..self }
    }

    /// The first comment takes the whole thread with it, so it stays once others have replied.
    fn may_delete(&self, at: usize, person: &Author, role: Role) -> bool {
        let mut going = self.comments.iter().enumerate().filter(|(other, _)| at == 0 || *other == at);
        role == Role::Admin || role >= Role::Comment && going.all(|(_, it)| it.author.is(person))
    }
}

#[cfg(test)]
mod tests;
