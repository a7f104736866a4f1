//! The person in an awareness state. A client writes its own state, so it could use any name. If its token
//! tells who it is, the connection writes that into `user` before the room gets the state.
//!
//! - `user.name` is the name of the token. Without one, the client chooses its name.
//! - `user.id` is the `sub` of the token. Without one, the field is removed. So an id always comes from a
//!   token.

use std::borrow::Cow;

use bytes::Bytes;
use serde_json::{Map, Value, json};
use shared::protocol::awareness::{self, Report};

use crate::auth::Identity;

/// Returns an awareness update with this person in each state.
pub(super) fn corrected(update: &Bytes, identity: &Identity) -> Bytes {
    let Ok(reports) = awareness::decode(update) else { return update.clone() };
    let states: Vec<Cow<'_, str>> = reports.iter().map(|report| state(report, identity)).collect();
    let with =
        |(report, state): (&Report<'_>, _)| Report { client: report.client, clock: report.clock, state };
    let corrected: Vec<Report<'_>> = reports.iter().zip(states.iter().map(Cow::as_ref)).map(with).collect();
    awareness::encode(&corrected).into()
}

fn state<'a>(report: &Report<'a>, identity: &Identity) -> Cow<'a, str> {
    if report.leaves() {
        return Cow::Borrowed(report.state);
    }
    // A state that cannot be read here may still be read by others. Only the person remains of it.
    let mut state = serde_json::from_str(report.state).unwrap_or_else(|_| json!({}));
    let Value::Object(fields) = &mut state else { return Cow::Borrowed(report.state) };
    let mut user = match fields.get("user") {
        Some(Value::Object(user)) => user.clone(),
        _ => Map::new(),
    };
    if let Some(name) = &identity.name {
        user.insert("name".to_owned(), json!(name));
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

    fn seen(state: &str, name: Option<&str>, id: Option<&str>) -> String {
        let identity = Identity { name: name.map(str::to_owned), id: id.map(str::to_owned) };
        let update = awareness::encode(&[Report { client: 5, clock: 1, state }]).into();
        let corrected = corrected(&update, &identity);
        let reports = awareness::decode(&corrected).unwrap();
        assert_eq!((reports[0].client, reports[0].clock), (5, 1));
        reports[0].state.to_owned()
    }

    #[test]
    fn the_token_says_who_somebody_is() {
        let lie = r##"{"cursor":{"head":1},"user":{"color":"#30bced","id":"boss","name":"Boss"}}"##;
        assert_eq!(
            seen(lie, Some("Ben"), Some("ben@example")),
            r##"{"cursor":{"head":1},"user":{"color":"#30bced","id":"ben@example","name":"Ben"}}"##
        );
        assert_eq!(
            seen(lie, None, None),
            r##"{"cursor":{"head":1},"user":{"color":"#30bced","name":"Boss"}}"##,
            "a free name, but no id"
        );
        assert_eq!(seen("{}", Some("Ben"), None), r#"{"user":{"name":"Ben"}}"#);
        assert_eq!(seen(r#"{"user":"Boss"}"#, Some("Ben"), None), r#"{"user":{"name":"Ben"}}"#);
        assert_eq!(seen("null", Some("Ben"), None), "null", "it leaves");
    }

    #[test]
    fn a_state_that_cannot_be_read_hides_no_name() {
        let deep = format!(r#"{{"x":{}{},"user":{{"name":"Boss"}}}}"#, "[".repeat(200), "]".repeat(200));
        assert_eq!(seen(&deep, Some("Ben"), None), r#"{"user":{"name":"Ben"}}"#);
    }
}
