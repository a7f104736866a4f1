//! Tests the claims of tokens.

use super::*;

const NOW_S: u64 = 1_000_000;

fn read(raw_claims: Value) -> Result<Claims, BadToken> {
    Claims::read(raw_claims.as_object().unwrap(), NOW_S)
}

#[test]
fn what_is_written_is_read_again() {
    let link = Claims {
        scope: Scope::Document("a/b".parse().unwrap()),
        role: Role::Write,
        identity: Some(Identity { name: Some("Ana".into()), id: Some("ana@example".into()) }),
        expires: Some(NOW_S + 1),
        link: Some("x7".into()),
        ..Claims::of_everybody()
    };
    let plain = Claims { identity: Some(Identity::default()), expires: None, link: None, ..link.clone() };
    let workspace = Claims { scope: Scope::Workspace("team".into()), ..plain.clone() };
    let everything = Claims { scope: Scope::Everything, ..plain.clone() };
    let patterns = ["notes", "project/*"].map(|pattern| pattern.parse().unwrap());
    let documents = Claims { scope: Scope::Documents(patterns.into()), ..plain.clone() };
    for claims in [link, plain, workspace, everything, documents] {
        assert_eq!(Claims::read(&claims.raw_claims(), NOW_S), Ok(claims));
    }
}

#[test]
fn a_host_may_add_claims_of_its_own() {
    let raw_claims =
        json!({ "document": "a", "role": "read", "iss": "shop", "iat": 1, "jti": "17", "plan": [] });
    assert_eq!(read(raw_claims).unwrap().link, None);
}

#[test]
fn missing_wrong_and_double_claims_are_named() {
    for (raw_claims, words) in [
        (json!({ "role": "read" }), "exactly one"),
        (json!({ "role": "read", "documnet": "a" }), "exactly one"),
        (json!({ "role": "read", "document": "a", "workspace": "b" }), "exactly one"),
        (json!({ "role": "read", "document": "a", "everything": true }), "exactly one"),
        (json!({ "role": "read", "everything": false }), "everything is not true"),
        (json!({ "role": "read", "workspace": "" }), "exactly one"),
        (json!({ "role": "read", "document": "a{b" }), "not an id"),
        (json!({ "role": "read", "document": 7 }), "document is not a text"),
        (json!({ "role": "read", "document": "a", "documents": ["b"] }), "exactly one"),
        (json!({ "role": "read", "documents": "a" }), "not a list"),
        (json!({ "role": "read", "documents": ["a", "b*"] }), "not a list"),
        (json!({ "documents": ["a"], "role": "read", "link": true, "jti": "1" }), "not for a document"),
        (json!({ "document": "a" }), "no role"),
        (json!({ "document": "a", "role": "owner" }), "role is not"),
        (json!({ "document": "a", "role": ["admin"] }), "role is not a text"),
        (json!({ "document": "a", "role": "read", "name": " " }), "name is empty"),
        (json!({ "document": "a", "role": "read", "name": "x".repeat(PERSON_BYTES_MAX + 1) }), "too long"),
        (json!({ "document": "a", "role": "read", "exp": "tomorrow" }), "exp is not a time"),
        (json!({ "document": "a", "role": "read", "exp": -1 }), "exp is not a time"),
        (json!({ "document": "a", "role": "read", "link": true }), "no jti"),
        (json!({ "workspace": "a", "role": "read", "link": true, "jti": "1" }), "not for a document"),
    ] {
        let refused = read(raw_claims.clone()).unwrap_err().to_string();
        assert!(refused.contains(words), "{raw_claims}: {refused}");
    }
}

#[test]
fn a_token_is_valid_from_its_beginning_to_its_end() {
    let at = |exp: f64, nbf: u64| read(json!({ "document": "a", "role": "read", "exp": exp, "nbf": nbf }));
    let now = NOW_S as f64;
    assert!(at(now + 1.0, NOW_S).is_ok());
    assert_eq!(at(now, NOW_S), Err(BadToken::Expired));
    assert_eq!(at(now + 0.5, NOW_S), Err(BadToken::Expired));
    assert!(at(now + 1.0, NOW_S + CLOCK_SKEW_S).is_ok(), "clocks differ a little");
    assert_eq!(at(now + 9e9, NOW_S + CLOCK_SKEW_S + 1), Err(BadToken::Early));
}
