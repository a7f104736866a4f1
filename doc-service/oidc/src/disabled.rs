//! A stub of the sign-in flow for builds without the `client` feature. Every call fails.

use crate::{Provider, Refresh, SignInAttempt, SignedIn, Transport};

const DISABLED: &str = "this build does not include OpenID Connect";

#[expect(missing_docs, reason = "see client.rs")]
impl Provider {
    pub async fn begin(&self, _: Transport, _: &str, _: bool) -> Result<(String, SignInAttempt), String> {
        Err(DISABLED.to_owned())
    }

    pub async fn finish(
        &self,
        _: Transport,
        _: &str,
        _: SignInAttempt,
        _: (String, String),
    ) -> Result<SignedIn, String> {
        Err(DISABLED.to_owned())
    }

    pub async fn refresh(&self, _: Transport, _: &str, _: &str) -> Result<Refresh, String> {
        Err(DISABLED.to_owned())
    }
}
