//! A request on `docs:control`, as JSON.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Map, Value, json};
use shared::limits::{CONTROL_NAME_BYTES_MAX, CONTROL_REQUEST_BYTES_MAX};
use shared::names::{CONTROL_CHANNEL, DocumentId};

use crate::replica::calls::Problem;
use crate::replica::calls::call::Rendering;
use crate::room::writes::Answer;
use crate::runtime::announce::PermissionChange;

/// Operations on documents.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(tag = "op", rename_all = "lowercase", deny_unknown_fields)]
pub enum Op {
    /// Opens a document and keeps it open.
    Open {
        /// The document id.
        document: String,
    },
    /// Creates a document.
    Create {
        /// `text` or `sheet`.
        kind: String,
        /// The title.
        title: Option<String>,
        /// The document id, if chosen by the client.
        document: Option<String>,
        /// The workspace, if not the default.
        workspace: Option<String>,
        /// Whether to retain deleted content.
        #[serde(default)]
        keep_deleted: bool,
    },
    /// Lists the documents of a workspace.
    List {
        /// The workspace, if not the default.
        workspace: Option<String>,
        /// Words that the title or the content must contain.
        #[serde(default)]
        search: String,
        /// Maximum number of documents.
        limit: Option<usize>,
        /// The `next_cursor` of the previous page.
        cursor: Option<String>,
    },
    /// Returns the metadata of a document.
    Info {
        /// The document id.
        document: String,
    },
    /// Renames a document.
    Rename {
        /// The document id.
        document: String,
        /// The title.
        title: String,
    },
    /// Deletes a document.
    Delete {
        /// The document id.
        document: String,
    },
    /// Reads cells.
    Values {
        /// The document id.
        document: String,
        /// An address, a defined name, or a sheet name.
        range: String,
        /// How to render the cells.
        #[serde(default, rename = "as")]
        rendering: Rendering,
        /// Locale for formatting numbers and dates, such as `de_DE`.
        locale: Option<String>,
    },
    /// Describes a workbook's sheets and tables.
    Tables {
        /// The document id.
        document: String,
        /// Maximum number of tables.
        limit: Option<usize>,
        /// The `next_cursor` of the previous page.
        cursor: Option<String>,
    },
    /// Lists records. See [`RecordQuery`](crate::replica::calls::call::RecordQuery).
    #[expect(missing_docs, reason = "the fields are those of the query")]
    Records {
        document: String,
        table: String,
        #[serde(default)]
        filter: BTreeMap<String, Value>,
        cursor: Option<String>,
        limit: Option<usize>,
        #[serde(default, rename = "as")]
        rendering: Rendering,
        locale: Option<String>,
    },
    /// Runs editor commands.
    Commands(CommandsRequest),
}

/// The fields of [`Op::Commands`].
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct CommandsRequest {
    /// The document id.
    pub document: String,
    /// The author's display name. Other transports take it from the token.
    pub name: Option<String>,
    /// The fields of a [`CommandEnvelope`](crate::replica::calls::CommandEnvelope).
    #[serde(flatten)]
    pub envelope: Map<String, Value>,
}

/// A message on the control channel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ControlMessage {
    /// A request, which may be invalid.
    Request(Box<ControlRequest>),
    /// A notification from a service.
    Event(ControlEvent),
    /// A reply from a service, or a notification that this version does not know.
    Nothing,
}

/// A request from a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ControlRequest {
    /// The recipient of the reply.
    pub sender: ControlSender,
    /// The document that the request names.
    pub document: Option<DocumentId>,
    /// The operation, or the reason it is invalid. CONTROL.md lists the fields of each `op`.
    pub op: Result<Op, Problem>,
}

/// The client that is waiting for a reply.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ControlSender {
    /// The string or number to echo in the reply, or null.
    pub id: Value,
    channel: String,
}

/// A notification from a service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ControlEvent {
    /// This document was deleted.
    Deleted(DocumentId),
    /// Permissions have changed.
    Links(PermissionChange),
    /// A webhook was added or removed.
    Webhooks,
}

/// The fields that determine what kind of message this is. Any of them can be missing or invalid.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Outline {
    id: Value,
    reply: Value,
    document: Value,
    member: Value,
    event: Value,
    op: Option<IgnoredAny>,
    ok: Option<IgnoredAny>,
    error: Option<IgnoredAny>,
}

impl ControlMessage {
    /// Parses a channel message.
    pub fn read(payload: &[u8]) -> ControlMessage {
        let outline: Outline = serde_json::from_slice(payload).unwrap_or_default();
        let document = outline.document.as_str().and_then(|id| id.parse().ok());
        if outline.op.is_none() && !outline.event.is_null() {
            return ControlEvent::read(&outline, document)
                .map_or(ControlMessage::Nothing, ControlMessage::Event);
        }
        if outline.op.is_none() && (outline.ok.is_some() || outline.error.is_some()) {
            return ControlMessage::Nothing;
        }

        let mut sender = ControlSender { id: Value::Null, channel: CONTROL_CHANNEL.to_owned() };
        let op = sender.read(outline).and_then(|()| parse_op(payload));
        ControlMessage::Request(Box::new(ControlRequest { sender, document, op }))
    }
}

impl ControlEvent {
    fn read(outline: &Outline, document: Option<DocumentId>) -> Option<ControlEvent> {
        match outline.event.as_str()? {
            "deleted" => document.map(ControlEvent::Deleted),
            "links" => {
                let sessions =
                    outline.member.as_str().map(|member| PermissionChange::Sessions(member.into()));
                let change = document.map(PermissionChange::Document).or(sessions);
                Some(ControlEvent::Links(change.unwrap_or(PermissionChange::All)))
            }
            "webhooks" => Some(ControlEvent::Webhooks),
            _ => None,
        }
    }
}

impl ControlRequest {
    /// Returns true if executing the request twice has the same effect as executing it once.
    pub fn is_repeatable(&self) -> bool {
        !matches!(self.op, Ok(Op::Create { .. } | Op::Commands(_)))
    }
}

impl ControlSender {
    /// Returns the message that reports a result to this client.
    pub fn answer(&self, result: Result<Value, Problem>) -> Answer {
        let mut message = match result {
            Ok(value) => json!({ "ok": value }),
            Err(problem) => json!({ "error": problem.details() }),
        };
        if !self.id.is_null() {
            message["id"] = self.id.clone();
        }
        Answer { channel: self.channel.clone(), json: message.to_string().into() }
    }

    /// Copies the `id` and `reply` of a request, if they are valid.
    fn read(&mut self, outline: Outline) -> Result<(), Problem> {
        let is_name = |value: &Value| {
            value.as_str().is_some_and(|name| (1..=CONTROL_NAME_BYTES_MAX).contains(&name.len()))
        };
        let mut invalid = None;
        match outline.reply.as_str() {
            Some(channel) if is_name(&outline.reply) => channel.clone_into(&mut self.channel),
            _ if outline.reply.is_null() => {}
            _ => invalid = Some("/reply"),
        }
        if outline.id.is_null() || outline.id.is_number() || is_name(&outline.id) {
            self.id = outline.id;
        } else {
            invalid = Some("/id");
        }

        let Some(pointer) = invalid else { return Ok(()) };
        let message = format!("expected a string of 1 to {CONTROL_NAME_BYTES_MAX} bytes");
        Err(Problem::invalid(message).with_pointer(pointer))
    }
}

fn parse_op(payload: &[u8]) -> Result<Op, Problem> {
    if payload.len() > CONTROL_REQUEST_BYTES_MAX {
        return Err(Problem::too_large(format!(
            "a request must be at most {CONTROL_REQUEST_BYTES_MAX} bytes: publish a larger edit on the \
             document's channel"
        )));
    }
    let mut fields: Map<String, Value> = serde_json::from_slice(payload).map_err(Problem::invalid)?;
    fields.retain(|name, _| name != "id" && name != "reply");
    Op::deserialize(Value::Object(fields)).map_err(Problem::invalid)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(json: &str) -> ControlRequest {
        match ControlMessage::read(json.as_bytes()) {
            ControlMessage::Request(request) => *request,
            other => panic!("{json}: {other:?}"),
        }
    }

    #[test]
    fn parses_valid_requests() {
        let rename = request(r#"{"id":"r1","op":"rename","document":"notes","title":"N","reply":"me"}"#);
        assert_eq!(rename.op, Ok(Op::Rename { document: "notes".into(), title: "N".into() }));
        assert_eq!(rename.sender, ControlSender { id: "r1".into(), channel: "me".into() });
        assert!(request(r#"{"op":"list"}"#).op.is_ok());
        assert_eq!(request(r#"{"id":7,"op":"list"}"#).sender.id, 7);
    }

    #[test]
    fn invalid_request_gets_an_error_reply() {
        let long = "x".repeat(CONTROL_REQUEST_BYTES_MAX);
        for (bad, word) in [
            (r#"{"id":"r1","op":"explode"}"#, "explode"),
            (r#"{"id":"r1","op":"rename","document":"notes"}"#, "title"),
            (r#"{"id":"r1","op":7}"#, "7"),
            (r#"{"id":"r1"}"#, "op"),
            (r#"{"id":"r1","op":"list","workspce":"w"}"#, "workspce"),
            (r#"{"id":"r1","op":"list","reply":7}"#, "string"),
            (&format!(r#"{{"id":"r1","op":"list","search":"{long}"}}"#), "at most"),
        ] {
            let ControlRequest { sender, op, .. } = request(bad);
            assert_eq!(sender.id, "r1");
            assert!(op.unwrap_err().message.contains(word), "{bad}");
        }
        for noise in ["hello", "", "{", "[[[[", &format!(r#"{{"id":"{long}","op":"list"}}"#)] {
            let ControlRequest { sender, op, .. } = request(noise);
            assert!(sender.id.is_null() && op.is_err(), "{noise}");
        }
    }

    #[test]
    fn events_and_replies_are_not_requests() {
        let id: DocumentId = "x".parse().unwrap();
        assert_eq!(
            ControlMessage::read(br#"{"event":"deleted","document":"x"}"#),
            ControlMessage::Event(ControlEvent::Deleted(id.clone()))
        );
        assert_eq!(
            ControlMessage::read(br#"{"event":"links","document":"x"}"#),
            ControlMessage::Event(ControlEvent::Links(PermissionChange::Document(id)))
        );

        let sender = request("hello").sender;
        for result in [Ok(json!({})), Err(Problem::invalid("why"))] {
            assert_eq!(ControlMessage::read(&sender.answer(result).json), ControlMessage::Nothing);
        }
    }
}
