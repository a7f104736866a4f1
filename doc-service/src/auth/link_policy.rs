//! The team's rules for share links. They apply whenever a link is used, so they cover existing links too.

use rustidocs_runtime::rng::random_id;
use serde::{Deserialize, Serialize};

use super::AccessRole;
use super::links::ShareLink;
use super::revocations::Revocations;

/// The policy's field in the members hash.
pub(super) const FIELD: &str = "policy:links";

/// The highest role of a link. Anyone can pass a link on, so it never allows sharing or deleting.
pub const LINK_ROLE_MAX: AccessRole = AccessRole::Write;

const DAY_S: u64 = 24 * 3_600;

/// The team's limits on share links.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkPolicy {
    /// True if no link works, and none can be created.
    pub is_forbidden: bool,
    /// The number of days after its creation at which a link expires at the latest.
    pub max_days: Option<u32>,
    /// Changes whenever the policy may have become stricter, which revokes the old version.
    pub version: String,
}

impl LinkPolicy {
    /// Reads the stored policy, if there is one. One that cannot be read forbids links.
    pub(super) fn parse(stored: Option<&[u8]>) -> LinkPolicy {
        let Some(json) = stored else { return LinkPolicy::default() };
        let unreadable = || LinkPolicy { is_forbidden: true, max_days: None, version: "unreadable".into() };
        serde_json::from_slice(json).unwrap_or_else(|_| unreadable())
    }

    /// Returns the longest lifetime of a link, in seconds.
    pub fn lifetime_max(&self) -> Option<u64> {
        self.max_days.map(|days| u64::from(days) * DAY_S)
    }

    /// Returns a link with the role and the expiry that it has under this policy.
    pub fn apply(&self, link: ShareLink) -> ShareLink {
        let latest = self.lifetime_max().map(|seconds| link.created + seconds);
        ShareLink {
            role: link.role.min(LINK_ROLE_MAX),
            expires: link.expires.into_iter().chain(latest).min(),
            ..link
        }
    }

    /// Changes the policy.
    pub fn set(&mut self, is_forbidden: bool, max_days: Option<u32>) {
        let is_shorter = max_days.unwrap_or(u32::MAX) < self.max_days.unwrap_or(u32::MAX);
        // A policy that forbids links may only do so because its version was revoked.
        if is_forbidden || self.is_forbidden || is_shorter {
            self.version = random_id();
        }
        (self.is_forbidden, self.max_days) = (is_forbidden, max_days);
    }

    pub(super) fn version_id(&self) -> String {
        format!("link-policy-{}", self.version)
    }

    /// Forbids links if a repair or a restore has rolled the policy back.
    pub(super) fn revoke(&mut self, revoked: &Revocations) {
        self.is_forbidden |= revoked.contains(&self.version_id());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_link_is_limited_in_role_and_lifetime() {
        let stored = r#"{"role":"admin","name":null,"created":100,"expires":null}"#;
        let link: ShareLink = serde_json::from_str(stored).unwrap();
        let mut policy = LinkPolicy::default();
        assert_eq!(policy.apply(link.clone()), ShareLink { role: AccessRole::Write, ..link.clone() });

        policy.set(false, Some(2));
        assert_eq!(policy.apply(link.clone()).expires, Some(100 + 2 * DAY_S));
        assert_eq!(policy.apply(ShareLink { expires: Some(500), ..link }).expires, Some(500));
    }
}
