//! A request on `docs:control`, as JSON.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Map, Value};
use shared::limits::{CONTROL_NAME_BYTES_MAX, CONTROL_REQUEST_BYTES_MAX};

use crate::replica::calls::call::Rendering;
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
    /// A request that has an id, so it can be answered.
    Request {
        /// Client-chosen id, echoed in the reply.
        id: String,
        /// The reply channel.
        reply: Option<String>,
        /// The operation, or the reason it is invalid. CONTROL.md lists the fields of each `op`.
        op: Result<Op, String>,
    },
    /// Another service instance deleted this document.
    Deleted(String),
    /// Another service changed this document's permissions. If no document is given, all documents may be
    /// affected.
    Links(PermissionChange),
    /// Another service instance added or removed a webhook.
    Webhooks,
    /// A reply from a service, or a message that needs no reply.
    Nothing,
}

impl ControlMessage {
    /// Parses a channel message.
    pub fn read(payload: &[u8]) -> ControlMessage {
        #[derive(Deserialize)]
        struct Envelope {
            id: Option<String>,
            reply: Option<String>,
            op: Option<serde_json::Value>,
            event: Option<String>,
            document: Option<String>,
            member: Option<String>,
        }
        if payload.len() > CONTROL_REQUEST_BYTES_MAX {
            return ControlMessage::Nothing;
        }
        let Ok(outline) = serde_json::from_slice::<Envelope>(payload) else { return ControlMessage::Nothing };
        match (outline.event.as_deref(), &outline.document) {
            (Some("deleted"), Some(document)) => return ControlMessage::Deleted(document.clone()),
            (Some("links"), document) => {
                let document = document.as_ref().and_then(|id| id.parse().ok());
                let change = document.map(PermissionChange::Document);
                let change = change.or(outline.member.map(PermissionChange::Sessions));
                return ControlMessage::Links(change.unwrap_or(PermissionChange::All));
            }
            (Some("webhooks"), _) => return ControlMessage::Webhooks,
            _ => {}
        }
        let (Some(id), Some(_)) = (outline.id, outline.op) else { return ControlMessage::Nothing };
        let fits = |name: &str| !name.is_empty() && name.len() <= CONTROL_NAME_BYTES_MAX;
        if !fits(&id) || outline.reply.as_deref().is_some_and(|reply| !fits(reply)) {
            return ControlMessage::Nothing;
        }
        let op = serde_json::from_slice(payload).and_then(|mut fields: Map<String, Value>| {
            fields.retain(|name, _| name != "id" && name != "reply");
            Op::deserialize(Value::Object(fields))
        });
        ControlMessage::Request { id, reply: outline.reply, op: op.map_err(|why| why.to_string()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_valid_requests() {
        let message =
            ControlMessage::read(br#"{"id":"r1","op":"rename","document":"notes","title":"N","reply":"me"}"#);
        let op = Op::Rename { document: "notes".into(), title: "N".into() };
        assert_eq!(
            message,
            ControlMessage::Request { id: "r1".into(), reply: Some("me".into()), op: Ok(op) }
        );
    }

    #[test]
    fn invalid_request_with_id_gets_an_error_reply() {
        for (bad, word) in [
            (r#"{"id":"r1","op":"explode"}"#, "explode"),
            (r#"{"id":"r1","op":"rename","document":"notes"}"#, "title"),
            (r#"{"id":"r1","op":7}"#, "7"),
            (r#"{"id":"r1","op":"list","workspce":"w"}"#, "workspce"),
        ] {
            match ControlMessage::read(bad.as_bytes()) {
                ControlMessage::Request { id, op: Err(why), .. } => {
                    assert!(id == "r1" && why.contains(word), "{why}")
                }
                other => panic!("{bad}: {other:?}"),
            }
        }
    }

    #[test]
    fn ignores_messages_that_are_not_requests() {
        assert_eq!(
            ControlMessage::read(br#"{"event":"deleted","document":"x"}"#),
            ControlMessage::Deleted("x".into())
        );
        assert_eq!(
            ControlMessage::read(br#"{"event":"links","document":"x"}"#),
            ControlMessage::Links(PermissionChange::Document("x".parse().unwrap()))
        );
        let long = format!(r#"{{"id":"{}","op":"list"}}"#, "x".repeat(CONTROL_NAME_BYTES_MAX + 1));
        for noise in [r#"{"id":"r1","ok":{}}"#, "hello", "", "{", r#"{"op":"list"}"#, "[[[[", &long] {
            assert_eq!(ControlMessage::read(noise.as_bytes()), ControlMessage::Nothing, "{noise}");
        }
    }
}
