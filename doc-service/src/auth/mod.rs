//! Client permissions. All authorization decisions are made here.
//!
//! When the service listens on loopback with no keys configured, every local user has full access and only
//! cross-origin pages are blocked. When a key is configured, every request needs a token.
//!
//! # Layout
//!
//! - `actions`: the permission check, and the role that each action needs. `denied`: why it can fail.
//! - [`authorizer`]: identifies callers, and determines their roles.
//! - [`claims`]: a token's permissions. [`scope`]: its document lists, prefixes and subdocuments.
//! - [`keys`]: verifies and signs tokens; `signature` computes signatures. `public_key`: external issuers'
//!   keys. [`jwks`]: the keys they publish.
//! - [`links`]: share links, stored in the cluster. [`link_policy`]: the rules for them.
//! - [`authorization`]: an open connection's access.
//! - [`members`]: the team's users and API clients. [`sign_in`]: how they sign in. [`audit`]: the audit log.
//! - [`email`]: confirming and changing an address. [`personal_tokens`]: for members' scripts and agents.
//! - `provider_checks`: keeps accounts in step with the identity provider. `provider_state`: their data.
//! - [`folders`]: the folder tree, from which documents inherit access. [`groups`]: groups of members.
//! - `member_cache`: a copy of the member list for when its shard is down.
//! - [`revocations`]: keeps access revoked after a repair or a restore.
//! - [`allowed_origins`]: allowed origins and hosts. [`quota`]: per-user concurrency limits. [`permits`]:
//!   shared permits for expensive work.
//! - [`command`]: `rustidocs-server token`. [`first_link`]: the first user's link. [`address`]: link URLs.
//!   [`lifetime`]: durations such as `7d`.

mod actions;
pub mod address;
pub mod allowed_origins;
pub mod audit;
pub mod authorization;
pub mod authorizer;
pub mod claims;
pub mod command;
mod denied;
pub mod email;
pub mod first_link;
pub mod folders;
pub mod groups;
pub mod jwks;
pub mod keys;
pub mod lifetime;
pub mod link_policy;
pub mod links;
mod member_cache;
pub mod members;
pub mod permits;
pub mod personal_tokens;
mod provider_checks;
mod provider_state;
mod public_key;
pub mod quota;
pub mod revocations;
pub mod scope;
pub(crate) mod settings;
pub mod sign_in;
mod signature;

pub use actions::{Action, Approval, AuthorizedDocument, Resource};
pub use authorization::Authorization;
pub use authorizer::Auth;
pub use claims::{AccessRole, Claims, Identity};
pub use denied::AccessDenied;
pub use keys::{KeyLoadError, Keys};
pub use permits::{Holder, PermitPool, PoolPermit};

/// An open connection's permissions for its document.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Permissions {
    /// Whether the client can send edits. Every connected client can read.
    pub write: bool,
}
