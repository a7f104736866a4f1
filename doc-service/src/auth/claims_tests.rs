//! Tests for token claims.

use super::*;

const NOW_S: u64 = 1_000_000;

fn read(raw_claims: Value) -> Result<Claims, TokenValidationError> {
    Claims::read(raw_claims.as_object().unwrap(), NOW_S)
}

#[test]
fn claims_round_trip() {
    let link = Claims {
        scope: TokenScope::Document("a/b".parse().unwrap()),
        role: AccessRole::Write,
        identity: Some(Identity { name: Some("Ana".into()), id: Some("ana@example".into()) }),
        expires: Some(NOW_S + 1),
        link: Some("x7".into()),
        ..Claims::unrestricted()
    };
    let plain = Claims { identity: Some(Identity::default()), expires: None, link: None, ..link.clone() };
    let workspace = Claims { scope: TokenScope::Workspace("team".into()), ..plain.clone() };
    let everything = Claims { scope: TokenScope::Everything, ..plain.clone() };
    let patterns = ["notes", "project/*"].map(|pattern| pattern.parse().unwrap());
    let documents = Claims { scope: TokenScope::Documents(patterns.into()), ..plain.clone() };
    for claims in [link, plain, workspace, everything, documents] {
        assert_eq!(Claims::read(&claims.raw_claims(), NOW_S), Ok(claims));
    }
}

#[test]
fn custom_claims_are_allowed() {
    let raw_claims =
        json!({ "document": "a", "role": "read", "iss": "shop", "iat": 1, "jti": "17", "plan": [] });
    assert_eq!(read(raw_claims).unwrap().link, None);
}

#[test]
fn errors_identify_the_invalid_claim() {
    for (raw_claims, message) in [
        (json!({ "role": "read" }), "exactly one"),
        (json!({ "role": "read", "documnet": "a" }), "exactly one"),
        (json!({ "role": "read", "document": "a", "workspace": "b" }), "exactly one"),
        (json!({ "role": "read", "document": "a", "everything": true }), "exactly one"),
        (json!({ "role": "read", "everything": false }), "`everything` must be true"),
        (json!({ "role": "read", "workspace": "" }), "exactly one"),
        (json!({ "role": "read", "document": "a{b" }), "must be a valid id"),
        (json!({ "role": "read", "document": 7 }), "document must be a string"),
        (json!({ "role": "read", "document": "a", "documents": ["b"] }), "exactly one"),
        (json!({ "role": "read", "documents": "a" }), "must be a list"),
        (json!({ "role": "read", "documents": ["a", "b*"] }), "must be a list"),
        (json!({ "documents": ["a"], "role": "read", "link": true, "jti": "1" }), "document claim"),
        (json!({ "document": "a" }), "role is missing"),
        (json!({ "document": "a", "role": "owner" }), "role must be"),
        (json!({ "document": "a", "role": ["admin"] }), "role must be a string"),
        (json!({ "document": "a", "role": "read", "name": " " }), "name is empty"),
        (json!({ "document": "a", "role": "read", "name": "x".repeat(PERSON_BYTES_MAX + 1) }), "too long"),
        (json!({ "document": "a", "role": "read", "exp": "tomorrow" }), "exp must be a timestamp"),
        (json!({ "document": "a", "role": "read", "exp": -1 }), "exp must be a timestamp"),
        (json!({ "document": "a", "role": "read", "link": true }), "jti is required"),
        (json!({ "workspace": "a", "role": "read", "link": true, "jti": "1" }), "document claim"),
    ] {
        let refused = read(raw_claims.clone()).unwrap_err().to_string();
        assert!(refused.contains(message), "{raw_claims}: {refused}");
    }
}

#[test]
fn token_is_valid_between_nbf_and_exp() {
    let at = |exp: f64, nbf: u64| read(json!({ "document": "a", "role": "read", "exp": exp, "nbf": nbf }));
    let now = NOW_S as f64;
    assert!(at(now + 1.0, NOW_S).is_ok());
    assert_eq!(at(now, NOW_S), Err(TokenValidationError::Expired));
    assert_eq!(at(now + 0.5, NOW_S), Err(TokenValidationError::Expired));
    assert!(at(now + 1.0, NOW_S + CLOCK_SKEW_S).is_ok(), "a small clock skew should be tolerated");
    assert_eq!(at(now + 9e9, NOW_S + CLOCK_SKEW_S + 1), Err(TokenValidationError::Early));
}
