//! Tokens signed by a host application or forged by attackers.

use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use ring::hmac;
use ring::signature::{Ed25519KeyPair, KeyPair};
use rustidocs_document::api::Timestamp;
use rustidocs_runtime::time::now_ms;
use serde_json::{Value, json};

/// The secret used by test services.
pub(crate) const SECRET: &str = "a secret that the service shares with its host";

/// Writes the secret and a public key to files, and returns the options that configure the service to use
/// them.
pub(crate) fn write_keys(folder: &Path) -> [String; 4] {
    let (secret, public) = (folder.join("secret"), folder.join("public.pem"));
    std::fs::write(&secret, SECRET).unwrap();
    std::fs::write(&public, pem()).unwrap();
    [
        "--secret-file".into(),
        secret.display().to_string(),
        "--public-key".into(),
        public.display().to_string(),
    ]
}

/// The host's public key, in OpenSSL's format.
pub(crate) fn pem() -> String {
    let der =
        [b"\x30\x2a\x30\x05\x06\x03\x2b\x65\x70\x03\x21\x00", key_pair(7).public_key().as_ref()].concat();
    format!("-----BEGIN PUBLIC KEY-----\n{}\n-----END PUBLIC KEY-----\n", STANDARD.encode(der))
}

/// Signs claims with the shared secret.
pub(crate) fn token(claims: Value) -> String {
    forge_token(json!({ "alg": "HS256", "typ": "JWT" }), claims, hmac_signer(SECRET))
}

/// Builds a token with arbitrary header, claims and signature.
pub(crate) fn forge_token(head: Value, claims: Value, sign: impl FnOnce(&[u8]) -> Vec<u8>) -> String {
    let part = |value: Value| URL_SAFE_NO_PAD.encode(value.to_string());
    let message = format!("{}.{}", part(head), part(claims));
    let signature = URL_SAFE_NO_PAD.encode(sign(message.as_bytes()));
    format!("{message}.{signature}")
}

/// Signs with HMAC-SHA-256.
pub(crate) fn hmac_signer(secret: &str) -> impl FnOnce(&[u8]) -> Vec<u8> {
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
    move |message| hmac::sign(&key, message).as_ref().to_vec()
}

/// Signs with Ed25519. The service has the public key for seed 7.
pub(crate) fn ed25519_signer(seed: u8) -> impl FnOnce(&[u8]) -> Vec<u8> {
    move |message| key_pair(seed).sign(message).as_ref().to_vec()
}

/// The Unix timestamp `seconds` from now.
pub(crate) fn seconds_from_now(seconds: i64) -> i64 {
    now_ms() as i64 / 1_000 + seconds
}

fn key_pair(seed: u8) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[seed; 32]).unwrap()
}

/// Converts an RFC 3339 time from a response to a Unix timestamp.
#[track_caller]
pub(crate) fn unix_seconds(time: &Value) -> i64 {
    let time: Timestamp = serde_json::from_value(time.clone()).unwrap();
    (time.as_millis() / 1_000).cast_signed()
}
