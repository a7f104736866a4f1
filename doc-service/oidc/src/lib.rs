//! OpenID Connect sign-in: the authorization code flow with PKCE (OpenID Connect Core 1.0, 3.1; RFC 7636).
//!
//! The `openidconnect` crate does all validation. Its types are slow to compile, so they are not exposed
//! outside this crate.
//!
//! # Examples
//!
//! The browser stores each attempt's secrets in a cookie, so the service is stateless.
//!
//! ```
//! let attempt: rustidocs_oidc::SignInAttempt = "state.nonce.verifier.false".parse()?;
//! assert_eq!(attempt.to_string(), "state.nonce.verifier.false");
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

/// A boxed future.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Sends a request to the provider. Must not follow redirects.
#[derive(Clone, Copy, Debug)]
pub struct Transport(pub fn(HttpRequest) -> BoxFuture<'static, io::Result<HttpResponse>>);

/// An identity provider and this service's client credentials.
#[derive(Clone, PartialEq, Eq)]
pub struct Provider {
    /// The issuer URL, exactly as it appears in tokens.
    pub issuer: String,
    /// This service's client id.
    pub client_id: String,
    /// The client secret, unless this is a public client.
    pub client_secret: Option<String>,
    /// True if an address counts as verified when the provider sends no `email_verified` claim.
    pub trusts_email: bool,
    /// Audiences that an ID token can name in addition to the client id.
    pub audiences: Vec<String>,
}

/// The secrets for a pending sign-in attempt.
pub struct SignInAttempt {
    state: String,
    nonce: String,
    verifier: String,
    asks_consent: bool,
}

/// A user, as reported by the provider.
#[derive(Debug)]
pub struct OidcUser {
    /// The provider's issuer URL. A subject is only unique within its issuer.
    pub issuer: String,
    /// The provider's stable id for the user.
    pub subject: String,
    /// The email address, if verified by the provider.
    pub email: Option<String>,
    /// The full name.
    pub name: Option<String>,
    /// The values of the `groups` claim, or `None` if they could not be fetched.
    pub groups: Option<Vec<String>>,
}

/// The outcome of a sign-in.
pub struct SignedIn {
    /// The user.
    pub user: OidcUser,
    /// A token for [`Provider::refresh`], if the provider sent one.
    pub refresh_token: Option<String>,
    /// True if there is no refresh token, but an attempt that asks for the user's consent may get one.
    pub needs_consent: bool,
}

/// The provider's answer to a refresh token.
pub enum Refresh {
    /// The user still has an account.
    Confirmed {
        /// The token to use next time. The old one may no longer work.
        refresh_token: String,
        /// The user's current details, unless they could not be fetched.
        user: Option<OidcUser>,
    },
    /// The account was deleted or disabled, or the token has expired.
    Rejected,
}

impl fmt::Debug for Provider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Provider").field("issuer", &self.issuer).finish_non_exhaustive()
    }
}

impl fmt::Display for SignInAttempt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}.{}", self.state, self.nonce, self.verifier, self.asks_consent)
    }
}

impl FromStr for SignInAttempt {
    type Err = String;

    fn from_str(text: &str) -> Result<SignInAttempt, String> {
        let parts: Vec<String> = text.split('.').map(str::to_owned).collect();
        let [state, nonce, verifier, asks_consent] =
            parts.try_into().map_err(|_| "no sign-in is in progress in this browser")?;
        Ok(SignInAttempt { state, nonce, verifier, asks_consent: asks_consent == "true" })
    }
}
