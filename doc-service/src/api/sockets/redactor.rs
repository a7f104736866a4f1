//! Keeps a spreadsheet's deleted content from read-only Yjs clients (`docs/decisions/redaction.md`).

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use rustidocs_document::DocumentKind;
use rustidocs_document::update::redact::{Redaction, changes_since};
use rustidocs_runtime::time::{Instant, sleep_until};
use shared::protocol::Message;

use crate::auth::AuthorizedDocument;
use crate::runtime::outbox::{CloseReason, OutboxFrame};
use crate::service::Service;
use crate::store::catalog::CatalogError;
use crate::store::export::ExportError;
use crate::store::redaction::{RedactedState, SharedState, without_deleted};

/// The pause after redacting a document, as a multiple of the time that it took.
const PAUSE_FACTOR: u32 = 3;

/// Filters the outgoing messages of one connection.
pub(super) struct Redactor {
    service: Arc<Service>,
    id: AuthorizedDocument,
    kind: Option<DocumentKind>,
    shared: Option<Arc<SharedState>>,
    /// The generation of the last state that was sent.
    sent: Option<u64>,
}

impl Redactor {
    pub(super) fn new(service: Arc<Service>, id: AuthorizedDocument) -> Redactor {
        Redactor { service, id, kind: None, shared: None, sent: None }
    }

    /// Returns true if the document is known to need no redaction.
    pub(super) fn is_unnecessary(&self) -> bool {
        self.kind == Some(DocumentKind::Text)
    }

    /// Replaces the updates in these frames with one redacted update. Only call this for a read-only client.
    pub(super) async fn redact(&mut self, frames: &mut VecDeque<OutboxFrame>) -> Result<(), CloseReason> {
        let unavailable = |error: CatalogError| CloseReason::Unavailable(error.code(), error.to_string());
        let Some(is_reply) = frames.iter().filter_map(is_sync_reply).max() else { return Ok(()) };
        if self.kind.is_none() {
            self.kind = Some(self.service.options(&self.id).await.map_err(unavailable)?.kind);
        }
        if self.is_unnecessary() {
            return Ok(());
        }

        frames.retain(|frame| is_sync_reply(frame).is_none());
        let RedactedState { generation, state, changes, .. } = self.current().await.map_err(unavailable)?;
        let message = match self.sent.replace(generation) {
            _ if is_reply => Message::SyncStep2(&state),
            Some(sent) if sent == generation => return Ok(()),
            Some(sent) if sent + 1 == generation => Message::Update(&changes),
            _ => Message::Update(&state),
        };
        frames.push_back(OutboxFrame::Message(message.encode().into()));
        Ok(())
    }

    /// Returns a state that includes all edits that the room has relayed so far.
    async fn current(&mut self) -> Result<RedactedState, CatalogError> {
        let asked_at = Instant::now();
        let states = &self.service.redacted_states;
        let mut shared = self.shared.get_or_insert_with(|| states.get(&self.id)).lock().await;
        let earlier = match shared.clone() {
            Some(known) if known.read_at > asked_at => return Ok(known),
            earlier => earlier,
        };
        sleep_until(earlier.as_ref().map_or(asked_at, |earlier| earlier.next_at)).await;

        let read_at = Instant::now();
        let redacted = self.service.export(&self.id, move |document| {
            let state = without_deleted(document.kind, document.update, Redaction::Placeholder)?;
            Ok(match earlier {
                None => (0, Bytes::new(), state),
                Some(earlier) if earlier.state == state => (earlier.generation, earlier.changes, state),
                Some(earlier) => {
                    let changes = changes_since(&earlier.state, &state).map_err(|_| ExportError::Damaged)?;
                    (earlier.generation + 1, changes.into(), state)
                }
            })
        });
        let (generation, changes, state) = redacted.await?;
        let next_at = Instant::now() + PAUSE_FACTOR * read_at.elapsed();
        Ok(shared.insert(RedactedState { generation, state, changes, read_at, next_at }).clone())
    }
}

/// Returns whether a frame's update is the reply to a sync request, or `None` if it has no update.
fn is_sync_reply(frame: &OutboxFrame) -> Option<bool> {
    let OutboxFrame::Message(message) = frame else { return None };
    match Message::decode_unbounded(message) {
        Ok(Message::SyncStep2(_)) => Some(true),
        Ok(Message::Update(_)) => Some(false),
        _ => None,
    }
}
