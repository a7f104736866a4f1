//! Permissions of clients. This module makes every decision about them.
//!
//! On loopback and without keys, everybody on this machine may do everything, and only pages of other origins
//! are kept out. With a key, every request needs a token.
//!
//! # Layout
//!
//! - [`gate`]: the decisions: who may do what with which document.
//! - [`claims`]: the permissions in a token. [`scope`]: its lists and prefixes of documents, and
//!   subdocuments.
//! - [`keys`]: reads and signs tokens; `signature` computes signatures. `public_key`: the keys of other
//!   programs. [`jwks`]: the keys that they publish.
//! - [`links`]: links to documents, in the cluster. [`authorization`]: the right of an open connection.
//! - [`members`]: the people and programs of the team. [`sign_in`]: how they come in. [`audit`]: what they
//!   did.
//! - [`allowed_origins`]: origins and hosts that may use the service. [`quota`]: what one person may use at
//!   the same time. [`places`]: places for long work, which everybody shares.
//! - [`command`]: `rustidocs-server token`. [`first_link`]: the link for the first person. [`address`]: the
//!   form of a link. [`lifetime`]: times such as `7d`.

pub mod address;
pub mod allowed_origins;
pub mod audit;
pub mod authorization;
pub mod claims;
pub mod command;
pub mod first_link;
pub mod gate;
pub mod jwks;
pub mod keys;
pub mod lifetime;
pub mod links;
pub mod members;
pub mod places;
mod public_key;
pub mod quota;
pub mod scope;
pub(crate) mod settings;
pub mod sign_in;
mod signature;

pub use authorization::Authorization;
pub use claims::{Claims, Identity, Role};
pub use gate::{Auth, Denied};
pub use keys::{BadKey, Keys};
pub use places::{Place, Places};

/// Permissions of one open connection for its document.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Permissions {
    /// The client may send edits. Every client that may connect may read.
    pub write: bool,
}
