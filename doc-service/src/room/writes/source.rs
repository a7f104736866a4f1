//! Where an edit came from. The source is stored with the edit, in the log and on the channel.

use bytes::Bytes;
use rustidocs_document::users::Author;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use shared::protocol::message::is_valid_author_suffix;
use utoipa::ToSchema;

/// The encoded source of an update that was taken from a whole state. It may combine edits of any origin.
pub const COMBINED_EDITS: &[u8] = br#"{"origin":"combined"}"#;

/// The way in which an edit was made.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Origin {
    /// The desktop app, the web app or another Yjs client.
    #[default]
    Editor,
    /// An HTTP request.
    Http,
    /// An MCP tool.
    Mcp,
    /// A JSON message on a WebSocket.
    Socket,
    /// A JSON message from a Redis client.
    Redis,
    /// A Redis client's `SET` of the readable snapshot.
    Set,
    /// An accepted suggestion.
    Suggestion,
    /// A restored version.
    Restore,
    /// A revert of an author's edits.
    Revert,
    /// Several edits that the service could not report one by one. They may have any origin.
    Combined,
}

/// An edit's author and origin. The JSON is an [`Author`] with additional fields, so readers that only need
/// the author can decode it as one.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EditSource {
    /// The user or API client.
    #[serde(flatten)]
    pub author: Author,
    /// The way in which the edit was made.
    #[serde(default)]
    pub origin: Origin,
    /// The `id` of the JSON message that made the edit.
    pub request: Option<Value>,
    /// The states between which the write was computed.
    pub revisions: Option<WriteRevisions>,
}

/// The revisions of the writer's copy before and after a write. If a user's edit reaches the log first, no
/// other copy ever has these states, but the write's response still names the second one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteRevisions {
    /// The revision that the write was applied to.
    pub before: u64,
    /// The revision that the write produced.
    pub after: u64,
}

impl EditSource {
    /// Parses the JSON attached to an edit. An edit without it comes from an unknown editor.
    pub fn decode(bytes: &[u8]) -> EditSource {
        serde_json::from_slice(bytes).unwrap_or_default()
    }

    /// Serializes to JSON. A request id that is too long to attach to an edit is omitted.
    pub fn encode(&self) -> Bytes {
        let json = serde_json::to_vec(self).unwrap_or_default();
        if self.request.is_some() && !is_valid_author_suffix(&json) {
            return EditSource { request: None, ..self.clone() }.encode();
        }
        json.into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn source_and_author_can_be_decoded_as_each_other() {
        let author = Author { name: Some("Ana".into()), ..Author::default() };
        let revisions = Some(WriteRevisions { before: 1, after: u64::MAX });
        let source =
            EditSource { author: author.clone(), origin: Origin::Redis, request: Some(7.into()), revisions };
        assert_eq!(EditSource::decode(&source.encode()), source);
        assert_eq!(Author::decode(&source.encode()), Some(author.clone()));
        assert_eq!(EditSource::decode(&author.encode()), EditSource { author, ..EditSource::default() });
    }

    #[test]
    fn long_request_id_does_not_cost_the_edit_its_author() {
        let author = Author { name: Some("Ana".into()), ..Author::default() };
        let request = Some("x".repeat(1 << 20).into());
        let source = EditSource { author, origin: Origin::Socket, request, revisions: None };
        assert_eq!(EditSource::decode(&source.encode()), EditSource { request: None, ..source });
    }
}
