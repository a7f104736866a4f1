//! The reasons for denying access, and their error codes.

use rustidocs_document::users::AccessRole;
use rustidocs_runtime::client::ClientError;
use shared::error_code::ErrorCode;

use super::claims::TokenValidationError;
use crate::runtime::outbox::{CloseReason, cluster_error_code};

/// Reasons for denying a request.
#[derive(Debug, thiserror::Error)]
pub enum AccessDenied {
    /// There is no valid token.
    #[error(transparent)]
    Token(#[from] TokenValidationError),
    /// The resource is outside the token's scope. Also returned for nonexistent documents, to avoid revealing
    /// which ids are in use.
    #[error("this resource does not exist, or your link or token does not grant access to it")]
    OutOfScope,
    /// The role is insufficient.
    #[error("this action requires the {0} role")]
    Role(AccessRole),
    /// The id of a new document cannot be specified when using a workspace token. The id might already be
    /// used by content that has no metadata, and that content would become part of the workspace.
    #[error("a workspace token cannot choose document ids: omit the id to have one generated")]
    ChosenId,
    /// The service has no members.
    #[error("member accounts require a secret: start the service with --secret-file")]
    NoTeam,
    /// An invitation was used where members must sign in at the identity provider.
    #[error("this server requires single sign-on: sign in with a browser, then choose “Add another device”")]
    SingleSignOnRequired,
    /// The caller's request budget is used up.
    #[error("too many requests, try again later")]
    RateLimited,
    /// The cluster is unavailable.
    #[error("cluster error: {0}")]
    ClusterUnavailable(#[from] ClientError),
}

impl AccessDenied {
    /// Returns a machine-readable code for the reason.
    pub fn code(&self) -> ErrorCode {
        match self {
            AccessDenied::Token(error) => token_code(error),
            AccessDenied::OutOfScope => ErrorCode::NoAccess,
            AccessDenied::Role(_) | AccessDenied::ChosenId => ErrorCode::Forbidden,
            AccessDenied::NoTeam => ErrorCode::NotConfigured,
            AccessDenied::SingleSignOnRequired => ErrorCode::Conflict,
            AccessDenied::RateLimited => ErrorCode::RateLimited,
            AccessDenied::ClusterUnavailable(error) => cluster_error_code(error),
        }
    }
}

fn token_code(error: &TokenValidationError) -> ErrorCode {
    match error {
        TokenValidationError::Missing => ErrorCode::NoToken,
        TokenValidationError::Expired => ErrorCode::TokenExpired,
        TokenValidationError::Revoked => ErrorCode::LinkRevoked,
        TokenValidationError::SignedOut => ErrorCode::SignedOut,
        TokenValidationError::Used => ErrorCode::InvitationUsed,
        TokenValidationError::Malformed
        | TokenValidationError::Algorithm
        | TokenValidationError::Signature
        | TokenValidationError::Claim(_)
        | TokenValidationError::Early
        | TokenValidationError::Invitation => ErrorCode::InvalidToken,
    }
}

impl From<AccessDenied> for CloseReason {
    fn from(denied: AccessDenied) -> CloseReason {
        let code = denied.code();
        match denied {
            AccessDenied::Token(_) => CloseReason::Unauthorized(code, denied.to_string()),
            AccessDenied::OutOfScope
            | AccessDenied::Role(_)
            | AccessDenied::ChosenId
            | AccessDenied::SingleSignOnRequired
            | AccessDenied::NoTeam => CloseReason::Forbidden(code, denied.to_string()),
            AccessDenied::RateLimited => CloseReason::Unavailable(code, denied.to_string()),
            AccessDenied::ClusterUnavailable(error) => CloseReason::ClusterUnavailable(error.to_string()),
        }
    }
}
