//! A stub of the sign-in flow for builds without the `client` feature. Every call fails.

use crate::{OidcUser, Provider, SignInAttempt, Transport};

const DISABLED: &str = "this build does not include OpenID Connect";

#[expect(missing_docs, reason = "see client.rs")]
impl Provider {
    pub async fn begin(&self, _: Transport, _: &str) -> Result<(String, SignInAttempt), String> {
        Err(DISABLED.to_owned())
    }

    pub async fn finish(
        &self,
        _: Transport,
        _: &str,
        _: SignInAttempt,
        _: (String, String),
    ) -> Result<OidcUser, String> {
        Err(DISABLED.to_owned())
    }
}
