//! Parses commands from JSON and, on failure, reports which field is invalid.
//!
//! Serde buffers tagged and flattened types, so it neither tracks error paths nor rejects unknown fields.
//! This module locates invalid and unknown fields by trial and error.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde::de::value::MapDeserializer;
use serde_json::{Map, Value, json};

use super::Problem;
use super::schemas::CommandResult;
use super::scratch::PendingEdit;

/// The field that selects the operation. Removing it always changes the error, so it is tried last.
const TAG: &str = "do";

/// Maximum number of fields to check when locating an error. Every valid command has fewer fields than this.
const FIELDS_MAX: usize = 16;

/// Runs a list of commands in order and returns their results. Errors point to the command that failed.
pub(super) fn run_all<C: Serialize + DeserializeOwned>(
    commands: &[Value],
    pending: &mut PendingEdit,
    mut run: impl FnMut(C, &mut PendingEdit) -> Result<CommandResult, Problem>,
) -> Result<Value, Problem> {
    let mut results = Vec::new();
    for (index, command) in commands.iter().enumerate() {
        let result = pending.check_deadline().and_then(|()| run(read(command)?, pending));
        results.push(result.map_err(|problem| problem.with_pointer(&format!("/commands/{index}")))?);
    }
    Ok(json!({ "results": results }))
}

/// Adds the fields of a request body to the part of a command that its URL determines.
///
/// # Errors
///
/// Fails if the body is not an object, or would override the URL.
pub fn complete(mut command: Value, body: Value) -> Result<Value, Problem> {
    let Value::Object(fields) = body else { return Err(Problem::invalid("the body must be a JSON object")) };
    for (name, value) in fields {
        if !std::mem::replace(&mut command[&name], value).is_null() {
            return Err(unknown_field(&name));
        }
    }
    Ok(command)
}

/// Parses one command.
pub(super) fn read<T: Serialize + DeserializeOwned>(json: &Value) -> Result<T, Problem> {
    let fields = json.as_object().ok_or_else(|| Problem::invalid("expected a JSON object"))?;
    let command = T::deserialize(json).map_err(|error| {
        let message = error.to_string();
        let field = message.strip_prefix("missing field `").map(|name| pointer(name.trim_end_matches('`')));
        Problem {
            pointer: field.or_else(|| find_invalid_field::<T>(fields, &message)),
            ..Problem::invalid(message)
        }
    })?;
    let known = serde_json::to_value(&command).map_err(Problem::invalid)?;
    // Serialization omits these fields if they are empty.
    let is_known = |name: &str| known.get(name).is_some() || ["sheet", "more"].contains(&name);
    if let Some(name) = fields.keys().find(|name| !is_known(name)) {
        return Err(unknown_field(name));
    }
    let Some((name, at)) = find_ignored_field(json, &known) else { return Ok(command) };
    let message = format!("unknown field `{name}`: see /api/v1/openapi.json for the valid fields");
    Err(Problem::invalid(message).with_pointer(&at))
}

/// Finds a nested field, such as a style key, that parsing has dropped. Returns its name and JSON pointer.
fn find_ignored_field<'a>(sent: &'a Value, parsed: &Value) -> Option<(&'a str, String)> {
    // Serialization may omit these values, and ignoring them does no harm.
    let is_default = |value: &Value| match value {
        Value::Object(fields) => fields.values().all(Value::is_null),
        Value::Array(items) => items.is_empty(),
        other => other.is_null() || *other == false || *other == "",
    };
    let inside = |step: &str, (name, at): (&'a str, String)| (name, pointer(step) + &at);
    match (sent, parsed) {
        (Value::Object(sent), Value::Object(parsed)) => {
            sent.iter().find_map(|(name, value)| match parsed.get(name) {
                Some(parsed) => Some(inside(name, find_ignored_field(value, parsed)?)),
                None if is_default(value) => None,
                None => Some((&name[..], pointer(name))),
            })
        }
        (Value::Array(sent), Value::Array(parsed)) => {
            (sent.iter().zip(parsed).enumerate()).find_map(|(at, (sent, parsed))| {
                find_ignored_field(sent, parsed).map(|it| inside(&at.to_string(), it))
            })
        }
        _ => None,
    }
}

/// Rejects an unknown field, since it could be a misspelling of an important field such as `sheet`.
fn unknown_field(name: &str) -> Problem {
    Problem::invalid(format!("unknown field `{name}`")).with_pointer(&pointer(name))
}

/// Finds the field whose removal changes the error.
fn find_invalid_field<T: DeserializeOwned>(fields: &Map<String, Value>, error: &str) -> Option<String> {
    let others = fields.keys().map(String::as_str).filter(|name| *name != TAG);
    let name = others.take(FIELDS_MAX).chain([TAG]).find(|name| {
        let rest =
            fields.iter().filter(|(other, _)| other != name).map(|(name, value)| (name.as_str(), value));
        let without = T::deserialize(MapDeserializer::<_, serde_json::Error>::new(rest));
        without.err().is_none_or(|other| other.to_string() != error)
    })?;
    // In a list of values, report the first invalid one.
    let mut rows =
        fields.get(name)?.as_array().filter(|_| name == "values").into_iter().flatten().enumerate();
    let inside = rows.find_map(|(at, row)| match row.as_array() {
        Some(row) => Some(format!("/{at}/{}", row.iter().position(|one| one.is_array() || one.is_object())?)),
        None => Some(format!("/{at}")),
    });
    Some(pointer(name) + &inside.unwrap_or_default())
}

/// Returns the JSON pointer (RFC 6901) to a member of an object.
pub fn pointer(name: &str) -> String {
    format!("/{}", name.replace('~', "~0").replace('/', "~1"))
}

#[cfg(test)]
mod tests {
    use rustidocs_editor::Command;
    use serde_json::json;

    use super::*;

    #[test]
    fn error_points_to_invalid_field() {
        let rule =
            |style| json!({"do": "add_rule", "range": "A1", "test": "empty", "operands": [], "style": style});
        for (command, field) in [
            (rule(json!({"bold": true, "g": "#ff0000"})), "/style/g"),
            (rule(json!({"borders": {"sides": "top", "line": "thin", "c": "#ff0000"}})), "/style/borders/c"),
            (json!({"do": "sort", "range": "A1", "by": [{"column": "A", "desc": true}]}), "/by/0/desc"),
            (json!({"do": "type", "cell": "A1"}), "/text"),
            (json!({"do": "type", "cell": 7, "text": "x"}), "/cell"),
            (json!({"do": "type", "cell": "A1", "text": 7}), "/text"),
            (json!({"do": "type", "cell": "A1", "text": "x", "shet": "Prices"}), "/shet"),
            (json!({"do": "typ", "cell": "A1", "text": "x"}), "/do"),
            (json!({"do": "replace", "find": "a", "with": "b", "match_case": "yes"}), "/match_case"),
            (json!({"do": "append_rows", "values": [[1], [2, {}]]}), "/values/1/1"),
            (json!({"do": "append_rows", "values": ["tea", 3]}), "/values/0"),
            // Only the apps can send gestures, or the old name of a field.
            (json!({"do": "bold", "range": "A1"}), "/do"),
            (json!({"do": "type", "at": "A1", "text": "x"}), "/at"),
        ] {
            assert_eq!(read::<Command>(&command).unwrap_err().pointer.as_deref(), Some(field), "{command}");
        }
        assert!(read::<Command>(&rule(json!({"bold": false, "fill": null, "italic": true}))).is_ok());
        assert!(read::<Command>(&json!({"do": "paste", "range": "A1", "text": "x", "html": null})).is_ok());
    }
}
