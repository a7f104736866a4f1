//! Tokens as a host application signs them, and as attackers forge them.

use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use ring::hmac;
use ring::signature::{Ed25519KeyPair, KeyPair};
use rustidocs_runtime::time::now_ms;
use serde_json::{Value, json};

/// The secret of the services in the tests.
pub(crate) const SECRET: &str = "a secret that the service shares with its host";

/// Writes the secret and a public key. Returns the options of a service that uses them.
pub(crate) fn keys(folder: &Path) -> [String; 4] {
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

/// The public key of the host, as openssl writes it.
pub(crate) fn pem() -> String {
    let der = [b"\x30\x2a\x30\x05\x06\x03\x2b\x65\x70\x03\x21\x00", pair(7).public_key().as_ref()].concat();
    format!("-----BEGIN PUBLIC KEY-----\n{}\n-----END PUBLIC KEY-----\n", STANDARD.encode(der))
}

/// Signs claims with the shared secret.
pub(crate) fn token(claims: Value) -> String {
    forged(json!({ "alg": "HS256", "typ": "JWT" }), claims, by_secret(SECRET))
}

/// Makes a token from any head, claims and signature.
pub(crate) fn forged(head: Value, claims: Value, sign: impl FnOnce(&[u8]) -> Vec<u8>) -> String {
    let part = |value: Value| URL_SAFE_NO_PAD.encode(value.to_string());
    let message = format!("{}.{}", part(head), part(claims));
    let signature = URL_SAFE_NO_PAD.encode(sign(message.as_bytes()));
    format!("{message}.{signature}")
}

/// Signs by HMAC with SHA-256.
pub(crate) fn by_secret(secret: &str) -> impl FnOnce(&[u8]) -> Vec<u8> {
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
    move |message| hmac::sign(&key, message).as_ref().to_vec()
}

/// Signs by Ed25519. The service knows the public key of seed 7.
pub(crate) fn by_key(seed: u8) -> impl FnOnce(&[u8]) -> Vec<u8> {
    move |message| pair(seed).sign(message).as_ref().to_vec()
}

/// Unix seconds, some seconds from now.
pub(crate) fn after_s(seconds: i64) -> i64 {
    now_ms() as i64 / 1_000 + seconds
}

fn pair(seed: u8) -> Ed25519KeyPair {
    Ed25519KeyPair::from_seed_unchecked(&[seed; 32]).unwrap()
}
