//! Revisions: the names that API clients use for the states of a document
//! (`docs/decisions/writes-name-their-base.md`).
//!
//! An open document knows the hash of its state, and the history knows positions in the log. Neither is cheap
//! to derive from the other, so a revision is either one, and is translated when a client needs the other.

use std::fmt;
use std::str::FromStr;

use bytes::Bytes;
use rustidocs_document::{Document, DocumentKind, DocumentOptions, TextDocument};
use rustidocs_editor::text::check_plain_text;
use rustidocs_runtime::client::document::{CatchUp, LogId};
use shared::names::DocumentId;

use super::call::{ApiTask, Base};
use super::{ApiCall, Problem, bases};
use crate::auth::Holder;
use crate::room::save::{load, log_search};
use crate::service::Service;
use crate::store::catalog::CatalogError;
use crate::store::history::timeline::Timeline;

/// Maximum number of history entries in one `If-Match`. Each of them loads the document.
const POSITIONS_MAX: usize = 4;

/// A state of a document. Clients see an opaque string.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Revision {
    /// The [hash](Document::revision) of a state, as in an `ETag`, a response or an event.
    State(u64),
    /// The state after this log entry, as in the history.
    Position(LogId),
}

/// The string is not a revision.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("expected a revision from an ETag, a response, an event or the history")]
pub struct ParseRevisionError;

impl fmt::Display for Revision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Revision::State(hash) => write!(f, "{hash:016x}"),
            Revision::Position(position) => fmt::Display::fmt(position, f),
        }
    }
}

impl FromStr for Revision {
    type Err = ParseRevisionError;

    fn from_str(text: &str) -> Result<Revision, ParseRevisionError> {
        if text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return u64::from_str_radix(text, 16).map(Revision::State).map_err(|_| ParseRevisionError);
        }
        text.parse().map(Revision::Position).map_err(|_| ParseRevisionError)
    }
}

/// A state that was loaded from the history.
struct PastState {
    hash: u64,
    /// The content, if it is plain text.
    text: Option<String>,
}

/// Prepares the revisions in a call: replaces history positions with hashes, and looks up the text of its
/// base. Unknown revisions remain, and match nothing.
pub(in crate::replica) async fn resolve_call(
    service: &Service,
    id: &DocumentId,
    call: &mut ApiCall,
) -> Result<(), Problem> {
    let budget = &call.options.budget;
    let conditions = call.options.if_match.as_deref_mut().unwrap_or_default();
    if conditions.iter().filter(|revision| matches!(revision, Revision::Position(_))).count() > POSITIONS_MAX
    {
        return Err(Problem::invalid(format!("at most {POSITIONS_MAX} revisions can be from the history")));
    }
    for revision in conditions {
        if let Some(hash) = hash_of(service, id, budget.clone(), *revision).await? {
            *revision = Revision::State(hash);
        }
    }

    let Some(base) = &mut call.options.base else { return Ok(()) };
    // The writer usually knows what has changed since the base of a command, and otherwise looks it up.
    if matches!(&call.task, ApiTask::Write(op) if op.is_commands()) {
        let hash = hash_of(service, id, budget.clone(), base.revision).await?;
        base.revision = hash.map_or(base.revision, Revision::State);
        return Ok(());
    }
    base.text = bases::find(&service.client, id, base.revision).await?;
    if base.text.is_none()
        && let Some(state) = Box::pin(state_at(service, id, budget.clone(), base.revision)).await?
    {
        if let Some(text) = &state.text {
            bases::record(&service.client, id, state.hash, text).await;
        }
        *base = Base { revision: Revision::State(state.hash), text: state.text };
    }
    Ok(())
}

/// Returns the hash of the state that a revision names, or `None` if the history does not have it.
///
/// # Errors
///
/// Fails if the document does not exist, or its history cannot be read right now.
pub async fn hash_of(
    service: &Service,
    id: &DocumentId,
    budget: Option<Holder>,
    revision: Revision,
) -> Result<Option<u64>, Problem> {
    match revision {
        Revision::State(hash) => Ok(Some(hash)),
        Revision::Position(_) => {
            Ok(Box::pin(state_at(service, id, budget, revision)).await?.map(|state| state.hash))
        }
    }
}

/// Returns the content that a revision names, or `None` if the history does not have it.
pub(super) async fn find_content(
    service: &Service,
    timeline: &Timeline<'_>,
    options: DocumentOptions,
    revision: Revision,
) -> Result<Option<CatchUp>, CatalogError> {
    match revision {
        Revision::Position(position) => timeline.content(position).await,
        Revision::State(hash) => log_search::find_in_history(&service.memory, timeline, options, hash).await,
    }
}

/// Returns the state with this hash as one update, or `None` if neither the log nor the history has it.
pub(super) async fn encoded_state(
    service: &Service,
    id: &DocumentId,
    budget: Option<Holder>,
    hash: u64,
) -> Result<Option<Bytes>, CatalogError> {
    let meta = service.info(id).await?;
    let options = meta.options();
    // The caller holds the document's turn, so a text must not wait behind slow exports.
    let limiter = if options.kind == DocumentKind::Text { &service.text_exports } else { &service.exports };
    let _permit = limiter.acquire(budget).await?;

    let Some(content) = log_search::find(service.directory.context(), &meta, hash).await? else {
        return Ok(None);
    };
    Ok(Some(load::encode(&service.memory, options, content).await?.update))
}

async fn state_at(
    service: &Service,
    id: &DocumentId,
    budget: Option<Holder>,
    revision: Revision,
) -> Result<Option<PastState>, CatalogError> {
    let Some(history) = &service.history else { return Ok(None) };
    let meta = service.info(id).await?;
    let _permit = service.exports.acquire(budget).await?;
    let timeline = history.timeline(&meta).await?;
    let Some(content) = find_content(service, &timeline, meta.options(), revision).await? else {
        return Ok(None);
    };
    load_state(service, meta.options(), content).await.map(Some)
}

async fn load_state(
    service: &Service,
    options: DocumentOptions,
    content: CatchUp,
) -> Result<PastState, CatalogError> {
    let measured = load::measure(&service.memory, content).await?;
    let weight = measured.weight();
    let read = move || {
        let document = load::merge(options, measured.content)?.document;
        let hash = document.revision().map_err(CatalogError::corrupt)?;
        Ok::<_, CatalogError>(PastState { hash, text: plain_text(document) })
    };
    service.memory.with_copy_reservation(weight, read).await?
}

fn plain_text(document: Document) -> Option<String> {
    if document.kind() != DocumentKind::Text {
        return None;
    }
    let text = TextDocument::from_document(document).ok()?;
    check_plain_text(&text).ok()?;
    Some(text.text_without_embeds().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn revisions_survive_formatting_and_nothing_else_parses() {
        // The position has 16 characters, like a hash.
        for revision in
            [Revision::State(7), Revision::Position(LogId { ms: 1_771_061_400_000, sequence: 12 })]
        {
            assert_eq!(revision.to_string().parse(), Ok(revision));
        }
        for text in ["", "7", "current", "+000000000000007"] {
            assert_eq!(text.parse::<Revision>(), Err(ParseRevisionError), "{text}");
        }
    }
}
