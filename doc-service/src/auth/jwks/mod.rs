//! The public keys that an identity provider or an application publishes as a JWKS (RFC 7517).
//!
//! A single task refreshes the keys periodically and whenever a token refers to an unknown key. Anyone can
//! send a token with an unknown key, so refreshes are rate limited. If a refresh fails, the old keys are
//! kept.
//!
//! # Layout
//!
//! - This file: the keys and their refresh schedule. `source`: loads the keys from a file or URL.

mod source;

use jsonwebtoken::{DecodingKey, Header};
use rustidocs_runtime::client::Encryption;
use rustidocs_runtime::time::{Duration, sleep, timeout};
use serde::Deserialize;
use serde_json::Value;
use tokio::sync::{Notify, watch};

pub use self::source::JwksSource;
use super::public_key::PublicKey;

/// Maximum refresh interval. This is also the longest that a revoked key can remain valid.
const READ_EVERY: Duration = Duration::from_secs(5 * 60);

/// Minimum interval between refreshes, regardless of how many tokens refer to unknown keys.
const READ_PAUSE: Duration = Duration::from_secs(3);

/// Timeout for one refresh.
const READ_DEADLINE: Duration = Duration::from_secs(5);

/// The JWKS source and the claims that tokens signed with its keys must contain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JwksSettings {
    /// The file or URL.
    pub source: JwksSource,
    /// The value that the `aud` claim must contain.
    pub audience: String,
    /// The required value of the `iss` claim.
    pub issuer: Option<String>,
}

/// The most recently loaded keys.
#[derive(Debug)]
pub(super) struct Jwks {
    pub(super) settings: JwksSettings,
    /// The current keys. Watchers are notified after every refresh, even if it fails.
    keys: watch::Sender<Vec<NamedKey>>,
    wanted: Notify,
}

#[derive(Debug)]
struct NamedKey {
    kid: Option<String>,
    public: PublicKey,
}

impl Jwks {
    /// Loads the initial keys. If no keys can be loaded, the error message explains why.
    pub(super) async fn open(settings: JwksSettings) -> Result<Jwks, String> {
        let keys = read(&settings.source).await?;
        if keys.is_empty() {
            return Err("no RS256, ES256 or EdDSA key found".to_owned());
        }
        Ok(Jwks { settings, keys: watch::Sender::new(keys), wanted: Notify::new() })
    }

    /// Returns the key matching a token header's `kid` and algorithm.
    pub(super) fn key(&self, head: &Header) -> Option<DecodingKey> {
        let keys = self.keys.borrow();
        let named = keys.iter().find(|named| named.kid == head.kid && named.public.algorithm == head.alg)?;
        Some(named.public.key.clone())
    }

    /// Requests a refresh and waits for the next one to finish.
    pub(super) async fn request_refresh(&self) {
        let mut reads = self.keys.subscribe();
        self.wanted.notify_one();
        let _ = timeout(READ_PAUSE + READ_DEADLINE, reads.changed()).await;
    }

    /// Keeps the keys up to date.
    pub(super) async fn refresh(&self) -> ! {
        loop {
            let _ = timeout(READ_EVERY - READ_PAUSE, self.wanted.notified()).await;
            match read(&self.settings.source).await {
                Ok(keys) => drop(self.keys.send_replace(keys)),
                Err(why) => {
                    tracing::warn!(why, "failed to refresh --jwks; keeping the old keys");
                    self.keys.send_modify(|_| {});
                }
            }
            sleep(READ_PAUSE).await;
        }
    }
}

/// Loads the keys that can verify tokens. A JWKS may also contain other keys, such as encryption keys.
async fn read(source: &JwksSource) -> Result<Vec<NamedKey>, String> {
    #[derive(Deserialize)]
    struct RawKeySet {
        keys: Vec<Value>,
    }
    let late = |_| format!("timed out after {} s", READ_DEADLINE.as_secs());
    let bytes = timeout(READ_DEADLINE, source.read(&Encryption::default())).await.map_err(late)??;
    let set: RawKeySet = serde_json::from_slice(&bytes).map_err(|error| format!("invalid JWKS: {error}"))?;
    let named = |jwk: &Value| {
        let kid = jwk.get("kid").and_then(Value::as_str).map(str::to_owned);
        Some(NamedKey { kid, public: PublicKey::from_jwk(jwk)? })
    };
    Ok(set.keys.iter().filter_map(named).collect())
}

#[cfg(test)]
mod tests;
