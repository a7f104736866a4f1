//! Sign-in by OpenID Connect: the authorization code flow with PKCE (OpenID Connect Core 1.0, 3.1; RFC 7636).
//!
//! The library `openidconnect` checks everything. Its types are slow to compile, so they stay in this crate.
//!
//! # Examples
//!
//! The browser keeps the secrets of its attempt in a cookie, so the service remembers nothing.
//!
//! ```
//! let attempt: rustidocs_oidc::Attempt = "state.nonce.verifier".parse()?;
//! assert_eq!(attempt.to_string(), "state.nonce.verifier");
//! # Ok::<(), String>(())
//! ```

#[cfg_attr(not(feature = "client"), path = "disabled.rs")]
mod client;

use std::pin::Pin;
use std::str::FromStr;
use std::{fmt, io};

/// Whether this build can sign users in (feature `client`).
pub const IS_ENABLED: bool = cfg!(feature = "client");

/// A request to the provider.
pub type HttpRequest = http::Request<Vec<u8>>;

/// A response from the provider.
pub type HttpResponse = http::Response<Vec<u8>>;

/// Work that ends later.
pub type Later<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Sends a request to the provider. It must follow no redirect.
#[derive(Clone, Copy, Debug)]
pub struct Transport(pub fn(HttpRequest) -> Later<'static, io::Result<HttpResponse>>);

/// An identity provider, and the account of this service there.
#[derive(Clone, PartialEq, Eq)]
pub struct Provider {
    /// Its address, exactly as its tokens name it.
    pub issuer: String,
    /// The id of this service.
    pub client_id: String,
    /// Its secret, unless it is a public client.
    pub client_secret: Option<String>,
}

/// The secrets of one sign-in, from its start to its end.
pub struct Attempt {
    state: String,
    nonce: String,
    verifier: String,
}

/// A person, as the provider knows them.
#[derive(Debug)]
pub struct Person {
    /// The id that the provider never changes.
    pub subject: String,
    /// The address, if the provider has verified it.
    pub email: Option<String>,
    /// The full name.
    pub name: Option<String>,
}

impl fmt::Debug for Provider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Provider").field("issuer", &self.issuer).finish_non_exhaustive()
    }
}

impl fmt::Display for Attempt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.state, self.nonce, self.verifier)
    }
}

impl FromStr for Attempt {
    type Err = String;

    fn from_str(text: &str) -> Result<Attempt, String> {
        let parts: Vec<String> = text.split('.').map(str::to_owned).collect();
        let [state, nonce, verifier] = parts.try_into().map_err(|_| "this browser has begun no sign-in")?;
        Ok(Attempt { state, nonce, verifier })
    }
}
