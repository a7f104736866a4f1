//! User identity in awareness states. Clients write their own state, so they could claim any name. If a
//! client's token identifies the user, the connection writes that identity into `user` before the state
//! reaches the room.
//!
//! - `user.name` is the name from the token. If the token has no name, the client can choose one. A
//!   guest's name is marked as such.
//! - `user.id` is the token's `sub` claim. If the claim is missing, the field is removed, so an id always
//!   comes from a token.

use std::borrow::Cow;

use bytes::Bytes;
use rustidocs_document::users::Author;
use serde_json::{Value, json};
use shared::protocol::awareness::{self, AwarenessEntry};

/// Returns the awareness update with this identity set in every state.
pub(super) fn apply_identity(update: &Bytes, identity: &Author) -> Bytes {
    let Ok(reports) = awareness::decode(update) else { return update.clone() };
    let states: Vec<Cow<'_, str>> = reports.iter().map(|report| state(report, identity)).collect();
    let corrected = reports.iter().zip(&states).map(|(report, state)| AwarenessEntry { state, ..*report });
    awareness::encode(&Vec::from_iter(corrected)).into()
}

fn state<'a>(report: &AwarenessEntry<'a>, identity: &Author) -> Cow<'a, str> {
    if report.is_leaving() {
        return Cow::Borrowed(report.state);
    }
    // Other clients might parse a state that we cannot. Keep only the identity.
    let mut state = serde_json::from_str(report.state).unwrap_or_else(|_| json!({}));
    let Value::Object(fields) = &mut state else { return Cow::Borrowed(report.state) };
    let mut user = fields.get("user").and_then(Value::as_object).cloned().unwrap_or_default();
    if identity.name.is_some() || user.contains_key("name") {
        let own_name = user.get("name").and_then(Value::as_str).unwrap_or_default();
        user.insert("name".to_owned(), json!(identity.shown_name(own_name)));
    }
    match &identity.id {
        Some(id) => drop(user.insert("id".to_owned(), json!(id))),
        None => drop(user.remove("id")),
    }
    if user.is_empty() {
        fields.remove("user");
    } else {
        fields.insert("user".to_owned(), Value::Object(user));
    }
    Cow::Owned(state.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rewritten_state(state: &str, name: Option<&str>, id: Option<&str>) -> String {
        rewritten_for(&Author { name: name.map(str::to_owned), id: id.map(str::to_owned), link: None }, state)
    }

    fn rewritten_for(identity: &Author, state: &str) -> String {
        let update = awareness::encode(&[AwarenessEntry { client: 5, clock: 1, state }]).into();
        let corrected = apply_identity(&update, identity);
        let reports = awareness::decode(&corrected).unwrap();
        assert_eq!((reports[0].client, reports[0].clock), (5, 1));
        reports[0].state.to_owned()
    }

    #[test]
    fn token_determines_identity() {
        let lie = r##"{"cursor":{"head":1},"user":{"color":"#30bced","id":"boss","name":"Boss"}}"##;
        assert_eq!(
            rewritten_state(lie, Some("Ben"), Some("ben@example")),
            r##"{"cursor":{"head":1},"user":{"color":"#30bced","id":"ben@example","name":"Ben"}}"##
        );
        assert_eq!(
            rewritten_state(lie, None, None),
            r##"{"cursor":{"head":1},"user":{"color":"#30bced","name":"Boss"}}"##,
            "the name should be kept and the ID removed"
        );
        assert_eq!(rewritten_state("{}", Some("Ben"), None), r#"{"user":{"name":"Ben"}}"#);
        assert_eq!(rewritten_state(r#"{"user":"Boss"}"#, Some("Ben"), None), r#"{"user":{"name":"Ben"}}"#);
        assert_eq!(rewritten_state("null", Some("Ben"), None), "null", "a null state should be unchanged");
    }

    #[test]
    fn guest_cannot_pass_for_a_member() {
        let guest = Author { link: Some("link".into()), ..Author::default() };
        for (sent, shown) in [(r#""Boss""#, "Boss (guest)"), (r#"["Boss"]"#, "Someone (guest)")] {
            let state = rewritten_for(&guest, &format!(r#"{{"user":{{"name":{sent}}}}}"#));
            assert_eq!(state, json!({"user": {"name": shown}}).to_string());
        }
    }

    #[test]
    fn unparsable_awareness_state_cannot_spoof_a_name() {
        let deep = format!(r#"{{"x":{}{},"user":{{"name":"Boss"}}}}"#, "[".repeat(200), "]".repeat(200));
        assert_eq!(rewritten_state(&deep, Some("Ben"), None), r#"{"user":{"name":"Ben"}}"#);
    }
}
