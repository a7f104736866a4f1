//! Comment commands and their permission checks.

use rustidocs_document::users::{AccessRole, Author};
use serde::{Deserialize, Serialize};
use shared::error_code::ErrorCode;
use utoipa::ToSchema;

use super::{COMMENT_CHARS_MAX, Comment, CommentAnchor, Thread, ThreadState};

/// Maximum id length in bytes.
const ID_BYTES_MAX: usize = 64;

/// A request to change a document's comments.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CommentCommand {
    /// A client-chosen id consisting of letters, digits, `-` and `_`. Resending a command with the same id
    /// does not run it again. Also used as the id of a new comment, and cannot be reused after its deletion.
    pub id: Option<String>,
    /// The sender's name. Only used if the token does not include a name.
    pub name: Option<String>,
    /// A secret that a guest chooses and keeps. Guests can only edit and delete comments that were sent with
    /// the same key.
    pub key: Option<String>,
    /// The change.
    #[serde(flatten)]
    pub action: CommentAction,
}

/// A change to a document's comments.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "do", rename_all = "snake_case")]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum CommentAction {
    /// Starts a thread. The target is given by `find` (text that must occur exactly once), `cell` (such as
    /// `Sheet2!B7`) or `anchor`. In a text document, `suggestion` can propose replacement text.
    Add {
        #[serde(default)]
        text: String,
        find: Option<String>,
        cell: Option<String>,
        anchor: Option<CommentAnchor>,
        suggestion: Option<String>,
    },
    /// Adds a comment to a thread, reopening it if resolved.
    Reply { thread: String, text: String },
    /// Replaces the text of one of the sender's own comments.
    Edit { thread: String, comment: String, text: String },
    /// Resolves a thread that has no suggestion.
    Resolve { thread: String },
    /// Reopens a resolved or rejected thread.
    Reopen { thread: String },
    /// Applies the suggestion as an edit by the sender. `anchor` and `suggestion` repeat what the sender was
    /// shown, and the command fails if the thread proposes anything else.
    Accept { thread: String, anchor: Option<CommentAnchor>, suggestion: Option<String> },
    /// Closes a suggestion without applying it.
    Reject { thread: String },
    /// Deletes a comment. Deleting a thread's first comment deletes the whole thread.
    Delete { thread: String, comment: String },
}

/// The sender of a command.
#[derive(Debug, Clone)]
pub struct Commenter {
    /// The user.
    pub author: Author,
    /// The digest of a guest's [key](CommentCommand::key).
    pub key: Option<String>,
    /// The sender's role in the document.
    pub role: AccessRole,
    /// Timestamp in Unix milliseconds.
    pub time: u64,
    /// The members [mentioned](find_mentions) in the comment.
    pub mentions: Vec<Author>,
}

/// The reason a command was rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum CommentError {
    /// The sender's role is insufficient.
    #[error("this action requires the {0} role")]
    Role(AccessRole),
    /// The sender tried to edit another user's comment.
    #[error("you can only edit your own comments")]
    NotAuthor,
    /// The command is malformed.
    #[error("{0}")]
    Invalid(&'static str),
    /// The text exceeds [`COMMENT_CHARS_MAX`] characters.
    #[error("comments, suggestions and quoted text are limited to {COMMENT_CHARS_MAX} characters each")]
    TooLong,
    /// The command conflicts with the thread's current state.
    #[error("{0}")]
    Conflict(&'static str),
    /// The thread or comment does not exist. Contains which of the two.
    #[error("{0} not found: it may have been deleted")]
    NotFound(&'static str),
    /// The suggestion is no longer in the state that the sender saw. Contains the reason.
    #[error("{0}")]
    SuggestionChanged(&'static str),
}

impl CommentError {
    /// Returns a machine-readable code for the reason.
    pub fn code(&self) -> ErrorCode {
        match self {
            CommentError::Role(_) | CommentError::NotAuthor => ErrorCode::Forbidden,
            CommentError::Invalid(_) => ErrorCode::Invalid,
            CommentError::TooLong => ErrorCode::TooLarge,
            CommentError::Conflict(_) => ErrorCode::Conflict,
            CommentError::NotFound(_) => ErrorCode::NoComment,
            CommentError::SuggestionChanged(_) => ErrorCode::SuggestionChanged,
        }
    }
}

impl CommentAction {
    /// The thread id, unless the action starts a new thread.
    pub fn thread(&self) -> Option<&str> {
        match self {
            CommentAction::Add { .. } => None,
            CommentAction::Reply { thread, .. }
            | CommentAction::Edit { thread, .. }
            | CommentAction::Resolve { thread }
            | CommentAction::Reopen { thread }
            | CommentAction::Accept { thread, .. }
            | CommentAction::Reject { thread }
            | CommentAction::Delete { thread, .. } => Some(thread),
        }
    }

    /// The text of the new or edited comment, if any.
    pub fn text(&self) -> Option<&str> {
        match self {
            CommentAction::Add { text, .. }
            | CommentAction::Reply { text, .. }
            | CommentAction::Edit { text, .. } => Some(text),
            _ => None,
        }
    }

    /// Applies the command with the given id and returns the updated thread, or `None` if the thread was
    /// deleted. `known` is the thread's previous state. The caller must resolve `find` and `cell` to an
    /// anchor, and apply any suggested edit.
    ///
    /// # Errors
    ///
    /// Fails if the sender does not have permission, or if the command is malformed or conflicts with the
    /// thread's state.
    pub fn apply(
        &self,
        id: &str,
        known: Option<Thread>,
        by: &Commenter,
    ) -> Result<Option<Thread>, CommentError> {
        use CommentError::{Conflict, Invalid, NotFound, SuggestionChanged};
        let needs = |role| if by.role >= role { Ok(()) } else { Err(CommentError::Role(role)) };
        needs(AccessRole::Comment)?;
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        if !(1..=ID_BYTES_MAX).contains(&id.len()) || !id.bytes().all(is_plain) {
            return Err(Invalid("the id must be 1 to 64 letters, digits, hyphens or underscores"));
        }
        let is_taken = known.iter().flat_map(|it| &it.comments).any(|it| it.id == id);
        if is_taken && self.text().is_some() {
            return Err(Conflict("a comment with this id already exists"));
        }
        let mut thread = match (self, known) {
            (CommentAction::Add { text, anchor, suggestion, .. }, _) => {
                let anchor =
                    anchor.clone().ok_or(Invalid("specify exactly one location: find, cell or anchor"))?;
                return start_thread(by.comment(id, text)?, anchor, suggestion.clone()).map(Some);
            }
            (CommentAction::Delete { .. }, None) => return Ok(None),
            (_, known) => known.ok_or(NotFound("thread"))?,
        };
        let state = match (self, thread.state) {
            _ if self.text().is_some_and(|text| text.trim().is_empty()) => return Err(Invalid(EMPTY)),
            (CommentAction::Edit { comment, text, .. }, state) => {
                let old = thread.comments.iter_mut().find(|it| it.id == *comment);
                by.edit(old.ok_or(NotFound("comment"))?, text)?;
                state
            }
            (CommentAction::Reply { text, .. }, state) => {
                thread.comments.push(by.comment(id, text)?);
                if state == ThreadState::Resolved { ThreadState::Open } else { state }
            }
            (CommentAction::Delete { comment, .. }, state) => {
                match thread.comments.iter().position(|it| it.id == *comment) {
                    Some(at) if !thread.can_delete(at, by) => needs(AccessRole::Admin)?,
                    Some(0) => return Ok(None),
                    Some(at) => _ = thread.comments.remove(at),
                    None => {}
                }
                state
            }
            (CommentAction::Resolve { .. }, _) if thread.suggestion.is_none() => ThreadState::Resolved,
            (CommentAction::Resolve { .. }, _) => {
                return Err(Conflict("a suggestion must be accepted or rejected"));
            }
            (CommentAction::Reopen { .. }, _) if thread.suggestion.is_none() => ThreadState::Open,
            _ if thread.suggestion.is_none() => return Err(Conflict("this thread has no suggestion")),
            _ if by.role < AccessRole::Write => return Err(CommentError::Role(AccessRole::Write)),
            (CommentAction::Accept { anchor, suggestion, .. }, _)
                if anchor.as_ref().is_some_and(|shown| *shown != thread.anchor)
                    || suggestion.is_some() && *suggestion != thread.suggestion =>
            {
                return Err(SuggestionChanged(
                    "this is not the suggestion that you were shown: review it again",
                ));
            }
            (CommentAction::Accept { .. }, _) => ThreadState::Accepted,
            (_, ThreadState::Accepted) => {
                return Err(SuggestionChanged("this suggestion has already been accepted"));
            }
            (CommentAction::Reject { .. }, _) => ThreadState::Rejected,
            _ => ThreadState::Open,
        };
        if state != thread.state {
            (thread.state, thread.closed_by) =
                (state, (state != ThreadState::Open).then(|| by.author.clone()));
        }
        Ok(Some(thread))
    }
}

const EMPTY: &str = "the comment must not be empty";

impl Commenter {
    fn comment(&self, id: &str, text: &str) -> Result<Comment, CommentError> {
        let Commenter { author, key, time, mentions, .. } = self.clone();
        check_length(text)?;
        let (id, text) = (id.to_owned(), text.to_owned());
        Ok(Comment { id, author, key, time, text, mentions, ..Comment::default() })
    }

    fn edit(&self, old: &mut Comment, text: &str) -> Result<(), CommentError> {
        if !old.is_authored_by(self) {
            return Err(CommentError::NotAuthor);
        }
        *old = Comment { time: old.time, edited: true, ..self.comment(&old.id, text)? };
        Ok(())
    }
}

fn start_thread(
    first: Comment,
    anchor: CommentAnchor,
    suggestion: Option<String>,
) -> Result<Thread, CommentError> {
    check_length(anchor.quote())?;
    check_length(suggestion.as_deref().unwrap_or_default())?;
    let text = match (&anchor, &suggestion) {
        (CommentAnchor::Cell(_), Some(_)) => "suggestions are only available in text documents",
        (CommentAnchor::Text(anchor), _) if anchor.quote.is_empty() => "the quoted text is empty",
        (_, Some(text)) if text == anchor.quote() => "the suggestion is identical to the current text",
        (_, None) if first.text.trim().is_empty() => EMPTY,
        _ => {
            let (id, state, comments) = (first.id.clone(), ThreadState::Open, vec![first]);
            return Ok(Thread {
                id,
                anchor,
                suggestion,
                state,
                closed_by: None,
                comments,
                place: None,
                for_me: false,
            });
        }
    };
    Err(CommentError::Invalid(text))
}

fn check_length(text: &str) -> Result<(), CommentError> {
    if text.chars().count() <= COMMENT_CHARS_MAX { Ok(()) } else { Err(CommentError::TooLong) }
}

/// Returns the users mentioned as `@Name`, ignoring case. The longest name wins, so `@Ana Souza` does not
/// mention Ana.
pub fn find_mentions(text: &str, people: &[Author]) -> Vec<Author> {
    let text = text.to_lowercase();
    let names: Vec<String> =
        people.iter().map(|it| it.name.as_deref().unwrap_or("").to_lowercase()).collect();
    let signs = text.match_indices('@').filter(|(at, _)| !text[..*at].ends_with(char::is_alphanumeric));
    let longest = |(at, _): (usize, _)| {
        let ends = |rest: &str| !rest.starts_with(char::is_alphanumeric);
        let fits = |name: &&String| !name.is_empty() && text[at + 1..].strip_prefix(*name).is_some_and(ends);
        names.iter().filter(fits).max_by_key(|name| name.len())
    };
    let found: Vec<&String> = signs.filter_map(longest).collect();
    people.iter().zip(&names).filter(|(_, name)| found.contains(name)).map(|(it, _)| it.clone()).collect()
}
