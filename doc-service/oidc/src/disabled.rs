//! Replaces the sign-in flow in builds without the `client` feature. Every call fails.

use crate::{Attempt, Person, Provider, Transport};

const DISABLED: &str = "this build does not include OpenID Connect";

#[expect(missing_docs, reason = "see client.rs")]
impl Provider {
    pub async fn begin(&self, _: Transport, _: &str) -> Result<(String, Attempt), String> {
        Err(DISABLED.to_owned())
    }

    pub async fn finish(
        &self,
        _: Transport,
        _: &str,
        _: Attempt,
        _: (String, String),
    ) -> Result<Person, String> {
        Err(DISABLED.to_owned())
    }
}
