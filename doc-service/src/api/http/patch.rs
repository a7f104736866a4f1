//! Lets a client send a resource back to `PATCH` as it was read, including its read-only fields.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use super::{HttpError, HttpResult};

/// The body of a `PATCH` request.
pub(super) type PatchBody = Map<String, Value>;

/// Parses a body, without the fields that have the same value in `current` and the fields in `ignored`, which
/// the service changes by itself. Changing any other read-only field is therefore still an error. The fields
/// in `kept` are parsed even if they are unchanged.
pub(super) fn parse<T: DeserializeOwned>(
    mut body: PatchBody,
    current: &impl Serialize,
    kept: &[&str],
    ignored: &[&str],
) -> HttpResult<T> {
    let current = json!(current);
    body.retain(|name, value| {
        let is_unchanged = current.get(name) == Some(value);
        kept.contains(&name.as_str()) || !is_unchanged && !ignored.contains(&name.as_str())
    });
    T::deserialize(body).map_err(HttpError::bad_request)
}
