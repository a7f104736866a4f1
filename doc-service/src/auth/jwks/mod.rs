//! The public keys that an identity provider or an application publishes as a JWKS (RFC 7517).
//!
//! One task reads them again: regularly, and when a token names a key that is not known. Anybody can send
//! such a token, so there is a pause between two reads. If a read fails, the old keys stay.
//!
//! # Layout
//!
//! - This file: the keys, and when they are read. `source`: their file or address.

mod source;

use std::convert::Infallible;

use jsonwebtoken::{DecodingKey, Header};
use rustidocs_runtime::client::Encryption;
use rustidocs_runtime::time::{Duration, sleep, timeout};
use serde::Deserialize;
use serde_json::Value;
use tokio::sync::{Notify, watch};

pub use self::source::JwksSource;
use super::public_key::PublicKey;

/// Longest time between two reads. A key that was withdrawn works for so long.
const READ_EVERY: Duration = Duration::from_secs(5 * 60);

/// Pause after reading again, however many tokens name unknown keys.
const READ_PAUSE: Duration = Duration::from_secs(3);

/// Time limit of one read.
const READ_DEADLINE: Duration = Duration::from_secs(5);

/// The source of published keys, and the claims that their tokens must have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JwksSettings {
    /// The file or address.
    pub source: JwksSource,
    /// The claim `aud` must contain this.
    pub audience: String,
    /// The claim `iss` must be this.
    pub issuer: Option<String>,
}

/// The keys that were read last.
#[derive(Debug)]
pub(super) struct Jwks {
    pub(super) settings: JwksSettings,
    /// It announces the end of every read, also of one that failed.
    keys: watch::Sender<Vec<NamedKey>>,
    wanted: Notify,
}

#[derive(Debug)]
struct NamedKey {
    kid: Option<String>,
    public: PublicKey,
}

impl Jwks {
    /// Reads the keys for the first time. An error says in words why there is none.
    pub(super) async fn open(settings: JwksSettings) -> Result<Jwks, String> {
        let keys = read(&settings.source).await?;
        if keys.is_empty() {
            return Err("it has no key for RS256, ES256 or EdDSA".to_owned());
        }
        Ok(Jwks { settings, keys: watch::Sender::new(keys), wanted: Notify::new() })
    }

    /// Returns the key with the `kid` and the algorithm of a token's head.
    pub(super) fn key(&self, head: &Header) -> Option<DecodingKey> {
        let keys = self.keys.borrow();
        let named = keys.iter().find(|named| named.kid == head.kid && named.public.algorithm == head.alg)?;
        Some(named.public.key.clone())
    }

    /// Asks for the keys to be read again, and waits for the end of the next read.
    pub(super) async fn refreshed(&self) {
        let mut reads = self.keys.subscribe();
        self.wanted.notify_one();
        let _ = timeout(READ_PAUSE + READ_DEADLINE, reads.changed()).await;
    }

    /// Keeps the keys up to date.
    pub(super) async fn refresh(&self) -> Infallible {
        loop {
            let _ = timeout(READ_EVERY - READ_PAUSE, self.wanted.notified()).await;
            match read(&self.settings.source).await {
                Ok(keys) => drop(self.keys.send_replace(keys)),
                Err(why) => {
                    tracing::warn!(why, "--jwks cannot be read, so the old keys stay");
                    self.keys.send_modify(|_| {});
                }
            }
            sleep(READ_PAUSE).await;
        }
    }
}

/// Reads the keys that can be used here. A set may have others, such as keys for encryption.
async fn read(source: &JwksSource) -> Result<Vec<NamedKey>, String> {
    #[derive(Deserialize)]
    struct Set {
        keys: Vec<Value>,
    }
    let late = |_| format!("no answer within {} s", READ_DEADLINE.as_secs());
    let bytes = timeout(READ_DEADLINE, source.read(&Encryption::default())).await.map_err(late)??;
    let set: Set = serde_json::from_slice(&bytes).map_err(|error| format!("this is no JWKS: {error}"))?;
    let named = |jwk: &Value| {
        let kid = jwk.get("kid").and_then(Value::as_str).map(str::to_owned);
        Some(NamedKey { kid, public: PublicKey::of_jwk(jwk)? })
    };
    Ok(set.keys.iter().filter_map(named).collect())
}

#[cfg(test)]
mod tests;
