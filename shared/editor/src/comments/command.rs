//! What people do to threads, and who may do it.

use rustidocs_document::people::{Author, Role};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{COMMENT_CHARS_MAX, Comment, CommentAnchor, Thread, ThreadState};

/// Most bytes of an id.
const ID_BYTES_MAX: usize = 64;

/// One request to change the comments of a document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CommentCommand {
    /// An id that the sender chooses: letters, digits, `-` and `_`. However often the command is sent with
    /// it, it is carried out once. A new comment gets this id.
    pub id: Option<String>,
    /// The sender's name. It counts only if their token has none.
    pub name: Option<String>,
    /// The change.
    #[serde(flatten)]
    pub action: CommentAction,
}

/// A change of the comments of a document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "do", rename_all = "snake_case")]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum CommentAction {
    /// Begins a thread: on words to `find`, which are there once, on a `cell` such as `Sheet2!B7`, or on an
    /// `anchor`. In a text it may have a `suggestion` of other words.
    Add {
        #[serde(default)]
        text: String,
        find: Option<String>,
        cell: Option<String>,
        anchor: Option<CommentAnchor>,
        suggestion: Option<String>,
    },
    /// Adds a comment to a thread. A resolved thread opens again.
    Reply { thread: String, text: String },
    /// Closes a thread without a suggestion.
    Resolve { thread: String },
    /// Opens a resolved or rejected thread again.
    Reopen { thread: String },
    /// Replaces the words by the suggestion, as an edit of the sender.
    Accept { thread: String },
    /// Closes a suggestion without an edit.
    Reject { thread: String },
    /// Deletes a comment. The first one takes the thread with it.
    Delete { thread: String, comment: String },
}

/// The sender of a command.
#[derive(Debug, Clone)]
pub struct Commenter {
    /// The person.
    pub author: Author,
    /// Their role in the document.
    pub role: Role,
    /// The time, Unix milliseconds.
    pub time: u64,
    /// The members whom their text [mentions](mentioned).
    pub mentions: Vec<Author>,
}

/// Reasons why a command is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum CommentError {
    /// The sender's role is too low.
    #[error("this needs the role {0}")]
    Role(Role),
    /// The command is malformed.
    #[error("{0}")]
    Invalid(&'static str),
    /// A text has more than [`COMMENT_CHARS_MAX`] characters.
    #[error("a comment, a suggestion and their quotation have at most {COMMENT_CHARS_MAX} characters each")]
    TooLong,
    /// The command does not fit the thread as it is now.
    #[error("{0}")]
    Conflict(&'static str),
}

impl CommentAction {
    /// The id of its thread, unless it begins one.
    pub fn thread(&self) -> Option<&str> {
        match self {
            CommentAction::Add { .. } => None,
            CommentAction::Reply { thread, .. }
            | CommentAction::Resolve { thread }
            | CommentAction::Reopen { thread }
            | CommentAction::Accept { thread }
            | CommentAction::Reject { thread }
            | CommentAction::Delete { thread, .. } => Some(thread),
        }
    }

    /// The text of its new comment, if it has one.
    pub fn text(&self) -> Option<&str> {
        match self {
            CommentAction::Add { text, .. } | CommentAction::Reply { text, .. } => Some(text),
            _ => None,
        }
    }

    /// Returns the thread after the command with this id, or `None` if it is deleted. `known` is the thread
    /// before. The caller turns `find` and `cell` into an anchor, and makes the edit of a suggestion.
    ///
    /// # Errors
    ///
    /// The sender may not do this, the command is malformed, or it does not fit the thread.
    pub fn apply(
        &self,
        id: &str,
        known: Option<Thread>,
        by: &Commenter,
    ) -> Result<Option<Thread>, CommentError> {
        use CommentError::{Conflict, Invalid};
        let needs = |role| if by.role >= role { Ok(()) } else { Err(CommentError::Role(role)) };
        needs(Role::Comment)?;
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        if !(1..=ID_BYTES_MAX).contains(&id.len()) || !id.bytes().all(is_plain) {
            return Err(Invalid("an id has 1 to 64 letters, digits, hyphens and underscores"));
        }
        let is_taken = known.iter().flat_map(|it| &it.comments).any(|it| it.id == id);
        if is_taken && self.text().is_some() {
            return Err(Conflict("another comment has this id"));
        }
        let mut thread = match (self, known) {
            (CommentAction::Add { text, anchor, suggestion, .. }, _) => {
                let anchor = anchor.clone().ok_or(Invalid("name one place: find, cell or anchor"))?;
                return begin(by.comment(id, text)?, anchor, suggestion.clone()).map(Some);
            }
            (CommentAction::Delete { .. }, None) => return Ok(None),
            (_, known) => known.ok_or(Conflict("there is no such thread: somebody may have deleted it"))?,
        };
        let state = match (self, thread.state) {
            (CommentAction::Reply { text, .. }, _) if text.trim().is_empty() => return Err(Invalid(EMPTY)),
            (CommentAction::Reply { text, .. }, state) => {
                thread.comments.push(by.comment(id, text)?);
                if state == ThreadState::Resolved { ThreadState::Open } else { state }
            }
            (CommentAction::Delete { comment, .. }, state) => {
                match thread.comments.iter().position(|it| it.id == *comment) {
                    Some(at) if !thread.may_delete(at, &by.author, by.role) => needs(Role::Admin)?,
                    Some(0) => return Ok(None),
                    Some(at) => _ = thread.comments.remove(at),
                    None => {}
                }
                state
            }
            (CommentAction::Resolve { .. }, _) if thread.suggestion.is_none() => ThreadState::Resolved,
            (CommentAction::Resolve { .. }, _) => {
                return Err(Conflict("a suggestion is accepted or rejected"));
            }
            (CommentAction::Reopen { .. }, _) if thread.suggestion.is_none() => ThreadState::Open,
            _ if thread.suggestion.is_none() => return Err(Conflict("this thread has no suggestion")),
            _ if by.role < Role::Write => return Err(CommentError::Role(Role::Write)),
            (CommentAction::Accept { .. }, _) => ThreadState::Accepted,
            (_, ThreadState::Accepted) => return Err(Conflict("this suggestion was accepted already")),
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

const EMPTY: &str = "a comment needs a text";

impl Commenter {
    fn comment(&self, id: &str, text: &str) -> Result<Comment, CommentError> {
        let Commenter { author, time, mentions, .. } = self.clone();
        check_length(text)?;
        Ok(Comment { id: id.to_owned(), author, time, text: text.to_owned(), mentions, may_delete: false })
    }
}

fn begin(first: Comment, anchor: CommentAnchor, suggestion: Option<String>) -> Result<Thread, CommentError> {
    check_length(anchor.quote())?;
    check_length(suggestion.as_deref().unwrap_or_default())?;
    let words = match (&anchor, &suggestion) {
        (CommentAnchor::Cell(_), Some(_)) => "only texts take suggestions",
        (CommentAnchor::Text(anchor), _) if anchor.quote.is_empty() => "the quotation is empty",
        (_, Some(words)) if words == anchor.quote() => "the suggestion changes nothing",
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
    Err(CommentError::Invalid(words))
}

fn check_length(text: &str) -> Result<(), CommentError> {
    if text.chars().count() <= COMMENT_CHARS_MAX { Ok(()) } else { Err(CommentError::TooLong) }
}

/// Returns the people whom a text names by `@Name`, in small or capital letters. The longest name counts, so
/// `@Ana Souza` does not mention Ana.
pub fn mentioned(text: &str, people: &[Author]) -> Vec<Author> {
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
