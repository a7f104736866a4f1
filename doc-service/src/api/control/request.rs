//! A request on `docs:control`, as JSON.

use serde::Deserialize;
use serde_json::{Map, Value};
use shared::limits::{CONTROL_NAME_BYTES_MAX, CONTROL_REQUEST_BYTES_MAX};

use crate::replica::calls::call::Rendering;

/// One request. CONTROL.md lists the fields of each `op`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Request {
    /// Id that the client chose. The answer repeats it.
    pub id: String,
    /// Channel for the answer.
    pub reply: Option<String>,
    /// The operation.
    pub op: Op,
}

/// Operations on documents.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(tag = "op", rename_all = "lowercase", deny_unknown_fields)]
pub enum Op {
    /// Opens a document and keeps it open.
    Open {
        /// Its id.
        document: String,
    },
    /// Creates a document.
    Create {
        /// `text` or `sheet`.
        kind: String,
        /// Its title.
        title: Option<String>,
        /// Its id, if the requester chooses it.
        document: Option<String>,
        /// Its workspace, if not the default one.
        workspace: Option<String>,
        /// True if deleted content must stay in it.
        #[serde(default)]
        keep_deleted: bool,
    },
    /// Lists the documents of a workspace.
    List {
        /// Workspace, if not the default one.
        workspace: Option<String>,
        /// Letters that the title must contain.
        #[serde(default)]
        search: String,
        /// Number of documents to skip.
        #[serde(default)]
        offset: usize,
        /// Maximum number of documents.
        limit: Option<usize>,
    },
    /// Returns the metadata of a document.
    Info {
        /// Its id.
        document: String,
    },
    /// Gives a document a new title.
    Rename {
        /// Its id.
        document: String,
        /// The title.
        title: String,
    },
    /// Deletes a document.
    Delete {
        /// Its id.
        document: String,
    },
    /// Reads cells.
    Values {
        /// Id of the document.
        document: String,
        /// An address, a defined name, or the name of a sheet.
        range: String,
        /// The form of the cells.
        #[serde(default, rename = "as")]
        rendering: Rendering,
        /// The way in which numbers and dates are shown, such as `de_DE`.
        locale: Option<String>,
    },
    /// Carries out commands of the editor.
    Edit {
        /// Id of the document.
        document: String,
        /// The commands.
        commands: Value,
        /// The name that people see.
        name: Option<String>,
        /// The way in which numbers and dates are typed.
        locale: Option<String>,
        /// The `revision` of an earlier answer. After any other edit, the request is refused.
        if_match: Option<String>,
        /// Makes it harmless to repeat the request under another `id`.
        idempotency_key: Option<String>,
    },
}

/// A message on the control channel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ControlMessage {
    /// A valid request.
    Request(Request),
    /// A request that is not valid but has an id, so that an error can be returned.
    Invalid {
        /// Its id.
        id: String,
        /// Channel for the answer.
        reply: Option<String>,
        /// The reason.
        why: String,
    },
    /// Another service deleted this document.
    Deleted(String),
    /// Another service changed the permissions in this document, or in any.
    Links(Option<String>),
    /// Another service added or removed a webhook.
    Webhooks,
    /// An answer of a service, or a message that needs no answer.
    Nothing,
}

impl ControlMessage {
    /// Parses a message of the channel.
    pub fn read(payload: &[u8]) -> ControlMessage {
        #[derive(Deserialize)]
        struct Outline {
            id: Option<String>,
            reply: Option<String>,
            op: Option<serde_json::Value>,
            event: Option<String>,
            document: Option<String>,
        }
        if payload.len() > CONTROL_REQUEST_BYTES_MAX {
            return ControlMessage::Nothing;
        }
        let Ok(outline) = serde_json::from_slice::<Outline>(payload) else { return ControlMessage::Nothing };
        match (outline.event.as_deref(), &outline.document) {
            (Some("deleted"), Some(document)) => return ControlMessage::Deleted(document.clone()),
            (Some("links"), document) => return ControlMessage::Links(document.clone()),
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
        match op {
            Ok(op) => ControlMessage::Request(Request { id, reply: outline.reply, op }),
            Err(why) => ControlMessage::Invalid { id, reply: outline.reply, why: why.to_string() },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_understood() {
        let message =
            ControlMessage::read(br#"{"id":"r1","op":"rename","document":"notes","title":"N","reply":"me"}"#);
        let op = Op::Rename { document: "notes".into(), title: "N".into() };
        assert_eq!(
            message,
            ControlMessage::Request(Request { id: "r1".into(), reply: Some("me".into()), op })
        );
    }

    #[test]
    fn a_request_with_an_id_hears_why_it_is_not_understood() {
        for (bad, word) in [
            (r#"{"id":"r1","op":"explode"}"#, "explode"),
            (r#"{"id":"r1","op":"rename","document":"notes"}"#, "title"),
            (r#"{"id":"r1","op":7}"#, "7"),
            (r#"{"id":"r1","op":"list","workspce":"w"}"#, "workspce"),
        ] {
            match ControlMessage::read(bad.as_bytes()) {
                ControlMessage::Invalid { id, why, .. } => assert!(id == "r1" && why.contains(word), "{why}"),
                other => panic!("{bad}: {other:?}"),
            }
        }
    }

    #[test]
    fn answers_events_and_noise_are_not_requests() {
        assert_eq!(
            ControlMessage::read(br#"{"event":"deleted","document":"x"}"#),
            ControlMessage::Deleted("x".into())
        );
        assert_eq!(
            ControlMessage::read(br#"{"event":"links","document":"x"}"#),
            ControlMessage::Links(Some("x".into()))
        );
        let long = format!(r#"{{"id":"{}","op":"list"}}"#, "x".repeat(CONTROL_NAME_BYTES_MAX + 1));
        for noise in [r#"{"id":"r1","ok":{}}"#, "hello", "", "{", r#"{"op":"list"}"#, "[[[[", &long] {
            assert_eq!(ControlMessage::read(noise.as_bytes()), ControlMessage::Nothing, "{noise}");
        }
    }
}
