//! The Share dialog. Users can see who has access, give members access, create links with a role and an
//! expiration, or copy the document's URL. The wording matches the web app (`doc-service/web/src/share`).
//!
//! # Layout
//!
//! - `dialog`: the component. `access_row`, `links`: the factories for its lists.
//! - `preview`: the confirmation for changes that widen access.

mod access_row;
mod dialog;
mod links;
mod preview;

pub use dialog::{Subject, open};
use hyper::Method;
pub use preview::confirm_wider_access;
use rustidocs_document::api::Timestamp;
use rustidocs_document::users::AccessRole;
use serde_json::json;

use super::panel::{join_details, label_for, local_time};
use crate::i18n::{msgid, tr, trn};
use crate::session::{Api, DirectoryError};

/// The roles that can be granted, with their labels. The first is the default.
pub const ROLES: [(AccessRole, &str); 4] = [
    (AccessRole::Read, msgid("Viewer")),
    (AccessRole::Comment, msgid("Commenter")),
    (AccessRole::Write, msgid("Editor")),
    (AccessRole::Admin, msgid("Manager (can share and delete)")),
];

/// The roles of links and personal tokens, which can neither share nor delete.
pub(super) const LIMITED_ROLES: [(AccessRole, &str); 3] = [ROLES[0], ROLES[1], ROLES[2]];

/// Names a role that cannot be chosen here, and therefore needs no explanation.
fn role_name(role: AccessRole) -> &'static str {
    if role == AccessRole::Admin { tr("Manager") } else { label_for(&ROLES, &role) }
}

/// Describes when something expires.
pub(super) fn in_days(count: u32) -> String {
    trn!("In {count} day", "In {count} days", count, count)
}

/// Describes the role and the expiry of a link or a token.
pub(super) fn role_and_expiry(role: AccessRole, expires: Option<Timestamp>) -> String {
    let end = expires
        .map_or_else(|| tr("Never expires").to_owned(), |end| local_time(end.as_millis(), tr("Expires %x")));
    join_details(&[label_for(&ROLES, &role), &end])
}

/// Asks the owner of a document for permission to edit it, and returns the message to show. `path` is the
/// document's.
///
/// # Errors
///
/// Fails if the request fails.
pub async fn request_access(api: &Api, path: &str) -> Result<&'static str, DirectoryError> {
    api.send_command(Method::POST, &format!("{path}/access-requests"), json!({ "role": AccessRole::Write }))
        .await?;
    Ok(tr("If this document exists, its owner has been asked to give you access."))
}
