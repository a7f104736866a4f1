//! A request that a Redis client has published.

use bytes::Bytes;
use futures_util::future::join_all;
use rustidocs_runtime::client::{Client, Command};
use serde::Deserialize;
use serde::de::IgnoredAny;
use shared::names::DocumentId;

use crate::api::control::request::ControlRequest;
use crate::replica::calls::{Problem, inbox};
use crate::room::writes::Answer;

/// A published request.
#[derive(Debug)]
pub(super) enum Request {
    /// A message on a document's channel. It is parsed once it is in the document's stream of edits.
    Document(DocumentId, Bytes),
    /// A request on `docs:control`.
    Control(Box<ControlRequest>),
}

impl Request {
    /// Returns the request in a message on a channel that starts with `doc:`, if there is one.
    pub(super) fn from_document_channel(channel: &[u8], payload: &Bytes) -> Option<Request> {
        let id = channel_document(channel)?;
        (!is_from_service(payload)).then(|| Request::Document(id, payload.clone()))
    }

    /// Returns the document whose requests must stay in order with this one.
    pub(super) fn document(&self) -> Option<&DocumentId> {
        match self {
            Request::Document(id, _) => Some(id),
            Request::Control(request) => request.document.as_ref(),
        }
    }

    /// Returns the message that reports an error to the sender.
    pub(super) fn rejection(&self, problem: Problem) -> Answer {
        match self {
            Request::Document(id, json) => inbox::rejection(id, json, problem),
            Request::Control(request) => request.sender.answer(Err(problem)),
        }
    }
}

/// Returns the document that a channel belongs to.
pub(super) fn channel_document(channel: &[u8]) -> Option<DocumentId> {
    str::from_utf8(channel).ok()?.strip_prefix("doc:{")?.strip_suffix('}')?.parse().ok()
}

/// Publishes answers. Those for the same channel stay in order. On failure, an answer is lost.
pub(super) async fn publish_answers(client: &Client, answers: Vec<Answer>) {
    let publish = |Answer { channel, json }| async move {
        if let Err(error) = client.call(Command::new("PUBLISH").key(&channel).arg(json)).await {
            tracing::warn!(%error, channel, "failed to publish a reply");
        }
    };
    join_all(answers.into_iter().map(publish)).await;
}

/// Returns true for an event or an answer. They have a known `type`, and never contain a request's fields.
fn is_from_service(payload: &[u8]) -> bool {
    #[derive(Deserialize)]
    #[serde(rename_all = "lowercase")]
    enum MessageType {
        Content,
        Change,
        Join,
        Leave,
        Conflict,
        Result,
        Error,
    }
    #[derive(Deserialize)]
    struct Outline {
        r#type: Option<MessageType>,
        r#do: Option<IgnoredAny>,
        commands: Option<IgnoredAny>,
        get: Option<IgnoredAny>,
    }
    let outline = serde_json::from_slice(payload);
    payload.starts_with(b"{")
        && matches!(outline, Ok(Outline { r#type: Some(_), r#do: None, commands: None, get: None }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_message_on_a_document_channel_is_a_request_unless_a_service_sent_it() {
        let is_request = |channel: &str, payload: &'static str| {
            Request::from_document_channel(channel.as_bytes(), &payload.into()).is_some()
        };
        for payload in [r#"{"do":"append"}"#, r#"{"do":"add_chart","type":"bar"}"#, "{}", "hello", "", "[1]"]
        {
            assert!(is_request("doc:{notes}", payload), "{payload}");
            assert!(!is_request("doc:{notes}:replies", payload), "{payload}");
        }
        assert!(is_request("doc:{notes}", r#"{"type":"append","text":"x"}"#));
        assert!(!is_request("doc:{notes}", r#"{"revision":"1","type":"change"}"#));
    }
}
