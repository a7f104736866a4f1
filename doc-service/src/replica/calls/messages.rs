//! The JSON messages that WebSocket and Redis clients send, and the answers to them
//! (`docs/building/http-api.md`).

use rustidocs_document::users::collaborator::Collaborator;
use rustidocs_editor::Command;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use shared::limits::API_JSON_BYTES_MAX;

use super::commands::pointer;
use super::revision::Revision;
use super::{CallResponse, CommandEnvelope, Problem};

/// The fields next to an inline command that belong to its envelope.
const ENVELOPE_FIELDS: [&str; 4] = ["base", "if_match", "idempotency_key", "locale"];

/// A message from a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClientMessage {
    /// The string or number to echo in the answer, or null.
    pub id: Value,
    /// The request, or the reason why it is invalid.
    pub request: Result<ClientRequest, Problem>,
}

/// A valid request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ClientRequest {
    /// Commands to run.
    Edit(CommandEnvelope),
    /// A question about the document.
    Query(Query),
}

/// A request that does not change the document.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Query {
    /// The full content.
    Content,
    /// The users who have the document open.
    Users,
    /// The events after a revision.
    Changes(Revision),
}

impl ClientMessage {
    /// Parses a message.
    pub fn parse(json: &[u8]) -> ClientMessage {
        match parse_fields(json) {
            Ok(fields) => ClientMessage::from_fields(fields),
            Err(problem) => ClientMessage { id: Value::Null, request: Err(problem) },
        }
    }

    /// Parses the result of [`parse_fields`], after the transport has removed its own fields.
    pub fn from_fields(mut fields: Map<String, Value>) -> ClientMessage {
        let id = fields.remove("id").unwrap_or_default();
        if !matches!(id, Value::Null | Value::String(_) | Value::Number(_)) {
            let problem = Problem::invalid("the id must be a string or a number").with_pointer("/id");
            return ClientMessage { id: Value::Null, request: Err(problem) };
        }
        ClientMessage { id, request: parse_request(fields) }
    }
}

/// Parses a message as a JSON object.
///
/// # Errors
///
/// Fails if the message is too large, or is not a JSON object.
pub fn parse_fields(json: &[u8]) -> Result<Map<String, Value>, Problem> {
    if json.len() > API_JSON_BYTES_MAX {
        return Err(Problem::too_large(format!("a message must be at most {API_JSON_BYTES_MAX} bytes")));
    }
    serde_json::from_slice(json).map_err(|error| Problem::invalid(format!("expected a JSON object: {error}")))
}

/// Removes and returns the author's `name` from a Redis client's message. An inline command that has a `name`
/// of its own, such as `add_sheet`, keeps it.
///
/// # Errors
///
/// Fails if the name is not a string.
pub fn take_author_name(fields: &mut Map<String, Value>) -> Result<Option<String>, Problem> {
    let is_inline = fields.contains_key("name") && fields.contains_key("do");
    if is_inline && Command::deserialize(&*fields).is_ok_and(|command| json!(command).get("name").is_some()) {
        return Ok(None);
    }
    match fields.remove("name") {
        None => Ok(None),
        Some(Value::String(name)) => Ok(Some(Collaborator::new(&name, None).name)),
        Some(_) => Err(Problem::invalid("the name must be a string").with_pointer("/name")),
    }
}

fn parse_request(mut fields: Map<String, Value>) -> Result<ClientRequest, Problem> {
    if let Some(wanted) = fields.remove("get") {
        return parse_query(&wanted, fields).map(ClientRequest::Query);
    }
    if fields.contains_key("commands") || !fields.contains_key("do") {
        return CommandEnvelope::parse(fields.into()).map(ClientRequest::Edit);
    }

    let mut envelope = Map::from_iter(ENVELOPE_FIELDS.iter().filter_map(|name| fields.remove_entry(*name)));
    envelope.insert("commands".to_owned(), Value::Array(vec![fields.into()]));
    CommandEnvelope::parse(envelope.into()).map(ClientRequest::Edit)
}

fn parse_query(wanted: &Value, mut fields: Map<String, Value>) -> Result<Query, Problem> {
    let query = match wanted.as_str() {
        Some("content") => Query::Content,
        Some("users") => Query::Users,
        Some("changes") => {
            let base = fields.remove("base").unwrap_or_default();
            let base = base.as_str().unwrap_or_default().parse::<Revision>();
            Query::Changes(base.map_err(|error| Problem::invalid(error).with_pointer("/base"))?)
        }
        _ => return Err(Problem::invalid("expected `content`, `users` or `changes`").with_pointer("/get")),
    };
    match fields.keys().next() {
        Some(name) => Err(Problem::invalid(format!("unknown field `{name}`")).with_pointer(&pointer(name))),
        None => Ok(query),
    }
}

/// Returns the answer to an edit.
pub fn answer(result: Result<CallResponse, Problem>, id: Value) -> Value {
    answer_with(result.map(CallResponse::into_message), id)
}

/// Returns a message of type `result` with the fields of an object, or else of type `error`. The request's
/// `id` is echoed unless it is null.
pub fn answer_with(fields: Result<Value, Problem>, id: Value) -> Value {
    let (kind, mut message) = match fields {
        Ok(fields) => ("result", fields),
        Err(problem) => ("error", json!(problem.details())),
    };
    message["type"] = kind.into();
    if !id.is_null() {
        message["id"] = id;
    }
    message
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(message: &Value) -> ClientMessage {
        ClientMessage::parse(message.to_string().as_bytes())
    }

    #[test]
    fn inline_command_is_an_envelope_with_one_command() {
        let inline = json!({ "id": 7, "do": "append", "text": "x", "base": "b", "idempotency_key": "k" });
        let commands = json!([{ "do": "append", "text": "x" }]);
        let listed = json!({ "id": 7, "commands": commands, "base": "b", "idempotency_key": "k" });
        assert_eq!(parse(&inline), parse(&listed));
        assert!(matches!(parse(&inline).request, Ok(ClientRequest::Edit(_))));
    }

    #[test]
    fn invalid_message_keeps_its_id_and_names_the_field() {
        for (mut message, field) in [
            (json!({}), "/commands"),
            (json!({ "get": "user" }), "/get"),
            (json!({ "get": "changes" }), "/base"),
            (json!({ "get": "content", "do": "append" }), "/do"),
            (json!({ "commands": [], "do": "append" }), "/do"),
            (json!({ "do": "append", "text": "x", "base": 7 }), "/base"),
        ] {
            message["id"] = "a".into();
            let ClientMessage { id, request } = parse(&message);
            assert_eq!(id, "a");
            assert_eq!(request.unwrap_err().pointer.as_deref(), Some(field), "{message}");
        }
        assert!(parse(&json!({ "id": [], "get": "users" })).request.is_err());
        assert!(ClientMessage::parse(b"hello").request.is_err());
    }

    #[test]
    fn inline_command_keeps_its_own_name() {
        for (message, author) in [
            (json!({ "do": "add_sheet", "name": "Ana" }), None),
            (json!({ "do": "rename_sheet", "sheet": "Q1", "name": "Ana" }), None),
            (json!({ "do": "type", "cell": "A1", "text": "x", "name": "Ana" }), Some("Ana")),
            (json!({ "do": "append", "text": "x", "name": "Ana" }), Some("Ana")),
            (json!({ "commands": [{ "do": "add_sheet" }], "name": "Ana" }), Some("Ana")),
        ] {
            let mut fields = message.as_object().unwrap().clone();
            assert_eq!(take_author_name(&mut fields).unwrap().as_deref(), author, "{message}");
            assert_eq!(fields.contains_key("name"), author.is_none(), "{message}");
        }
    }
}
