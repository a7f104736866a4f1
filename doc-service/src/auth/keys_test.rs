//! Tests tokens with forged headers, wrong keys and wrong algorithms.

use base64::engine::general_purpose::STANDARD;
use futures_util::FutureExt;
use ring::signature::{Ed25519KeyPair, KeyPair};
use rustidocs_runtime::testing::TestDir;
use serde_json::{Value, json};

use super::*;
use crate::auth::claims::{AccessRole, Identity, TokenScope};
use crate::auth::public_key::ED25519_DER;

const SECRET: &str = "0123456789abcdef0123456789abcdef";

/// Loads the keys. This only blocks if a JWKS has to be fetched.
fn open(settings: &AuthSettings, made: impl FnOnce(&Path)) -> Result<Option<Keys>, KeyLoadError> {
    Keys::open(settings, made).now_or_never().unwrap()
}

fn encode_segment(value: &Value) -> String {
    URL_SAFE_NO_PAD.encode(value.to_string())
}

/// Builds a token with an arbitrary header and signature.
fn token(head: &Value, raw_claims: &Value, sign: impl FnOnce(&[u8]) -> Vec<u8>) -> String {
    let message = format!("{}.{}", encode_segment(head), encode_segment(raw_claims));
    let signature = URL_SAFE_NO_PAD.encode(sign(message.as_bytes()));
    format!("{message}.{signature}")
}

fn hs256(secret: &[u8]) -> impl FnOnce(&[u8]) -> Vec<u8> {
    let key = ring::hmac::Key::new(ring::hmac::HMAC_SHA256, secret);
    move |message| ring::hmac::sign(&key, message).as_ref().to_vec()
}

/// Creates service keys consisting of a secret and a public key. Also returns the matching private key.
fn keys() -> (Keys, Ed25519KeyPair, String) {
    let folder = TestDir::new("keys");
    let (secret, public) = (folder.path().join("secret"), folder.path().join("public.pem"));
    std::fs::write(&secret, format!("  {SECRET}\n")).unwrap();
    let pair = Ed25519KeyPair::from_seed_unchecked(&[7; 32]).unwrap();
    let der = [ED25519_DER, pair.public_key().as_ref()].concat();
    let pem = format!("-----BEGIN PUBLIC KEY-----\n{}\n-----END PUBLIC KEY-----\n", STANDARD.encode(der));
    std::fs::write(&public, &pem).unwrap();
    let settings =
        AuthSettings { secret_file: Some(secret), public_key: Some(public), ..AuthSettings::default() };
    let keys = open(&settings, |_| panic!("the secret should already exist")).unwrap().unwrap();
    (keys, pair, pem)
}

#[test]
fn tokens_signed_with_either_key_are_accepted() {
    let (keys, pair, _) = keys();
    let raw_claims = json!({ "document": "notes", "role": "write", "aud": ["x", "rustidocs"] });
    let shared = token(&json!({ "alg": "HS256", "typ": "JWT" }), &raw_claims, hs256(SECRET.as_bytes()));
    let signed =
        token(&json!({ "alg": "EdDSA" }), &raw_claims, |message| pair.sign(message).as_ref().to_vec());
    for token in [shared, signed] {
        assert_eq!(keys.check(&token, 0).unwrap().role, AccessRole::Write, "{token}");
    }
}

#[test]
fn forged_tokens_are_rejected() {
    let (keys, _, pem) = keys();
    let raw_claims = json!({ "everything": true, "role": "admin" });
    let pair = Ed25519KeyPair::from_seed_unchecked(&[8; 32]).unwrap();
    let signed = |head: Value, secret: &[u8]| token(&head, &raw_claims, hs256(secret));
    let good = signed(json!({ "alg": "HS256" }), SECRET.as_bytes());
    assert!(keys.check(&good, 0).is_ok());
    let (message, signature) = good.rsplit_once('.').unwrap();
    let public = STANDARD.decode(pem.lines().nth(1).unwrap()).unwrap();
    let other = json!({ "everything": true, "role": "admin", "aud": "shop" });
    for (forged, why) in [
        (token(&json!({ "alg": "none" }), &raw_claims, |_| Vec::new()), TokenValidationError::Algorithm),
        (token(&json!({ "alg": "NONE" }), &raw_claims, |_| Vec::new()), TokenValidationError::Algorithm),
        (token(&json!({ "typ": "JWT" }), &raw_claims, |_| Vec::new()), TokenValidationError::Algorithm),
        // Uses the public key as an HMAC secret.
        (signed(json!({ "alg": "HS256" }), pem.as_bytes()), TokenValidationError::Signature),
        (signed(json!({ "alg": "HS256" }), pem.trim().as_bytes()), TokenValidationError::Signature),
        (signed(json!({ "alg": "HS256" }), &public), TokenValidationError::Signature),
        (signed(json!({ "alg": "HS256" }), &public[12..]), TokenValidationError::Signature),
        (signed(json!({ "alg": "EdDSA" }), SECRET.as_bytes()), TokenValidationError::Signature),
        (signed(json!({ "alg": "HS512" }), SECRET.as_bytes()), TokenValidationError::Algorithm),
        (signed(json!({ "alg": "RS256" }), SECRET.as_bytes()), TokenValidationError::Algorithm),
        (
            signed(json!({ "alg": "HS256" }), b"another secret, as long as the first"),
            TokenValidationError::Signature,
        ),
        (
            signed(json!({ "alg": "HS256", "crit": ["exp"] }), SECRET.as_bytes()),
            TokenValidationError::Malformed,
        ),
        (
            token(&json!({ "alg": "EdDSA" }), &raw_claims, |message| pair.sign(message).as_ref().to_vec()),
            TokenValidationError::Signature,
        ),
        (format!("{message}."), TokenValidationError::Signature),
        (message.to_owned(), TokenValidationError::Malformed),
        (format!("{message}x.{signature}"), TokenValidationError::Signature),
        (format!("{good}.{good}"), TokenValidationError::Malformed),
        (String::new(), TokenValidationError::Malformed),
        ("x".repeat(TOKEN_BYTES_MAX + 1), TokenValidationError::Malformed),
        (
            token(&json!({ "alg": "HS256" }), &other, hs256(SECRET.as_bytes())),
            TokenValidationError::Claim("aud does not include this service"),
        ),
    ] {
        assert_eq!(keys.check(&forged, 0), Err(why), "{forged}");
    }
}

#[test]
fn generates_private_secret_file_on_first_use() {
    use std::os::unix::fs::PermissionsExt;
    let folder = TestDir::new("secret");
    let path = folder.path().join("secret");
    let settings = AuthSettings { secret_file: Some(path.clone()), ..AuthSettings::default() };
    let mut made = 0;
    let first = open(&settings, |_| made += 1).unwrap().unwrap();
    let mode = std::fs::metadata(&path).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    let (scope, role, identity) = (TokenScope::Everything, AccessRole::Admin, Some(Identity::default()));
    let token = first.sign(&Claims { scope, role, identity, ..Claims::unrestricted() }).unwrap();
    let again = open(&settings, |_| made += 1).unwrap().unwrap();
    assert!(again.check(&token, 0).is_ok());
    assert_eq!(made, 1);
}

#[test]
fn invalid_key_error_includes_the_file_name() {
    let folder = TestDir::new("bad-keys");
    let path = folder.path().join("key");
    std::fs::write(&path, "short\n").unwrap();
    let secret = AuthSettings { secret_file: Some(path.clone()), ..AuthSettings::default() };
    let public = AuthSettings { public_key: Some(path), ..AuthSettings::default() };
    for (settings, message) in [(secret, "at least 32 bytes"), (public, "not a supported public key")] {
        let refused = open(&settings, |_| {}).unwrap_err().to_string();
        assert!(refused.contains("/key: ") && refused.contains(message), "{refused}");
    }
}
