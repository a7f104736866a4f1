//! The permissions that a token grants: scope, role, user and expiry.
//!
//! Tokens are JWTs. SECURITY.md lists the claims.
//!
//! A workspace token covers the documents listed in that workspace. It can create documents, but the service
//! assigns their ids.

use std::collections::BTreeSet;

pub use rustidocs_document::users::AccessRole;
use rustidocs_document::users::Author;
use rustidocs_document::users::member::{Budget, TeamMember};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use shared::limits::PERSON_BYTES_MAX;
use shared::names::{DEFAULT_WORKSPACE, DocumentId};

use super::Holder;
use super::scope::Pattern;
pub use super::scope::TokenScope;

/// The claims of a token, as JSON.
pub type RawClaims = Map<String, Value>;

/// Clock skew tolerated for `nbf`, in seconds.
const CLOCK_SKEW_S: u64 = 60;

/// The user that a token identifies.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Identity {
    /// Display name.
    pub name: Option<String>,
    /// Stable id.
    pub id: Option<String>,
}

/// A user's permissions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claims {
    /// The documents that these permissions apply to.
    pub scope: TokenScope,
    /// The user's role for the documents in scope.
    pub role: AccessRole,
    /// The user. `None` if tokens are not required.
    pub identity: Option<Identity>,
    /// The expiration time, as a Unix timestamp in seconds.
    pub expires: Option<u64>,
    /// Id of the link that the token belongs to.
    pub link: Option<String>,
    /// Id of the member session or invitation that the token belongs to.
    pub pass: Option<String>,
    /// The administrators who may be using the member's session, because they recovered the account.
    pub sponsors: BTreeSet<String>,
    /// The ids of the member's groups.
    pub groups: BTreeSet<String>,
    /// The limits of a member's personal token.
    pub token: Option<TokenLimits>,
    /// The client's address, for the audit log.
    pub from: String,
    /// The budget that the caller uses, and the id of its holder. A share link uses its creator's budget.
    /// Application tokens have none.
    pub budget: Option<(String, Budget)>,
}

/// The limits of a personal token.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenLimits {
    /// The token's name. Its edits appear under this name, after the owner's.
    pub name: String,
    /// The highest role that it has for any document.
    pub role: AccessRole,
    /// The only documents that it can open. Empty means all that its owner can.
    pub documents: Vec<String>,
    /// The id of the session in which it was created.
    pub session: String,
}

impl TokenLimits {
    /// Returns true if the token is not limited to other documents.
    pub fn covers(&self, document: &DocumentId) -> bool {
        self.documents.is_empty() || self.documents.iter().any(|id| id == document.as_str())
    }
}

/// Reasons for rejecting a token. The error messages never include the token itself.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TokenValidationError {
    /// There is no token.
    #[error("a token is required: open a link that was shared with you")]
    Missing,
    /// The string is not a JWT.
    #[error("the token is malformed: make sure you copied the whole link")]
    Malformed,
    /// The token is unsigned or uses an unsupported algorithm.
    #[error("the token was not signed with a trusted key")]
    Algorithm,
    /// The signature is invalid.
    #[error("the token signature is invalid")]
    Signature,
    /// A claim is missing or invalid.
    #[error("the token has an invalid claim: {0}")]
    Claim(&'static str),
    /// The token has expired.
    #[error("this link or token has expired: ask for a new one")]
    Expired,
    /// The token is not valid yet.
    #[error("the token is not valid yet")]
    Early,
    /// The token's share link was revoked, or its document was deleted.
    #[error("this link was revoked: ask for a new one")]
    Revoked,
    /// The member that the token belongs to was removed or has signed out.
    #[error("you were signed out, or no longer have access")]
    SignedOut,
    /// The invitation was already used or has expired.
    #[error("this invitation has expired or was already used: ask for a new one")]
    Used,
    /// The token is an invitation, which grants no direct access.
    #[error("this token is an invitation: open it in a browser, or use it to sign in")]
    Invitation,
}

impl Claims {
    /// Returns the permissions granted to everyone when tokens are not required.
    pub fn unrestricted() -> Claims {
        let (identity, expires, link, pass, sponsors, groups, token, from, budget) = Default::default();
        let (scope, role) = (TokenScope::Everything, AccessRole::Admin);
        Claims { scope, role, identity, expires, link, pass, sponsors, groups, token, from, budget }
    }

    /// Returns these claims with a member's current name and permissions.
    pub fn with_member(self, member: &TeamMember) -> Claims {
        let workspace = TokenScope::Workspace(DEFAULT_WORKSPACE.to_owned());
        let identity = Some(Identity { name: Some(member.name.clone()), id: Some(member.id.clone()) });
        let scope = if member.role == AccessRole::Admin { TokenScope::Everything } else { workspace };
        // An id is only treated as a member id if `pass` is set. A link's creator is looked up without a
        // credential, so default to an empty one.
        let pass = Some(self.pass.unwrap_or_default());
        let budget = Some((member.id.clone(), member.budget));
        let groups = member.groups.clone();
        Claims { scope, role: member.role, identity, link: None, pass, groups, token: None, budget, ..self }
    }

    /// The member id, if this is a member's token.
    pub fn member(&self) -> Option<&str> {
        self.pass.as_ref().and(self.identity.as_ref()?.id.as_deref())
    }

    /// The member id, unless this is one of their personal tokens.
    pub fn signed_in_member(&self) -> Option<&str> {
        self.member().filter(|_| self.token.is_none())
    }

    /// Parses the claims of a token with a verified signature.
    ///
    /// # Errors
    ///
    /// Returns [`TokenValidationError::Claim`] if a claim is missing or invalid,
    /// [`TokenValidationError::Early`] or [`TokenValidationError::Expired`] if the token is not valid at
    /// `now_s`.
    pub fn read(raw_claims: &RawClaims, now_s: u64) -> Result<Claims, TokenValidationError> {
        let role = claim::<String>(raw_claims, "role", "role must be a string")?
            .ok_or(TokenValidationError::Claim("role is missing"))?;
        let role = role
            .parse()
            .map_err(|_| TokenValidationError::Claim("role must be read, comment, write or admin"))?;
        let name = user_claim(raw_claims, "name", "name must be a string")?;
        let id = user_claim(raw_claims, "sub", "sub must be a string")?;
        let expires = time_claim(raw_claims, "exp", "exp must be a timestamp")?;
        let begins = time_claim(raw_claims, "nbf", "nbf must be a timestamp")?;
        let scope = scope(raw_claims)?;
        let link = match raw_claims.get("link") {
            None | Some(Value::Null | Value::Bool(false)) => None,
            Some(Value::Bool(true)) if matches!(scope, TokenScope::Document(_)) => {
                let id = claim::<String>(raw_claims, "jti", "jti must be a string")?;
                Some(id.ok_or(TokenValidationError::Claim("jti is required for links"))?)
            }
            Some(_) => {
                return Err(TokenValidationError::Claim("link must be true and requires the document claim"));
            }
        };
        if begins.is_some_and(|begins| begins > now_s + CLOCK_SKEW_S) {
            return Err(TokenValidationError::Early);
        }
        let pass = claim::<String>(raw_claims, "rustidocs_pass", "rustidocs_pass must be a string")?;
        let identity = Some(Identity { name, id });
        let claims = Claims { scope, role, identity, expires, link, pass, ..Claims::unrestricted() };
        if claims.is_expired(now_s) { Err(TokenValidationError::Expired) } else { Ok(claims) }
    }

    /// Returns true if the claims have expired.
    pub fn is_expired(&self, now_s: u64) -> bool {
        self.expires.is_some_and(|expires| expires <= now_s)
    }

    /// Returns a key that identifies the user. The key is the user id in the token, or the full set of claims
    /// if the token has no id. All users of a share link therefore count as one user. Returns `None` if
    /// tokens are not required.
    pub fn user_key(&self) -> Option<String> {
        let identity = self.identity.as_ref()?;
        let id = identity.id.as_ref().map(|id| format!("id {id}"));
        Some(id.unwrap_or_else(|| Value::Object(self.raw_claims()).to_string()))
    }

    /// Returns the user that shared resources are counted for: the holder of the budget if there is one, or
    /// else [the caller](Self::user_key).
    pub fn holder(&self) -> Option<Holder> {
        match &self.budget {
            Some((id, budget)) => Some(Holder { key: format!("id {id}"), jobs: budget.jobs }),
            None => self.user_key().map(Holder::from),
        }
    }

    /// Combines the role that sharing settings grant with the role in the caller's token.
    pub(super) fn cap_role(&self, granted: Option<AccessRole>) -> Option<AccessRole> {
        match self.role {
            role if self.token.is_some() => granted.min(Some(role)),
            role if self.has_unconditional_access() => Some(role),
            AccessRole::Read | AccessRole::Comment => granted.min(Some(self.role)),
            // An editor of the team can be a manager, but a token is never stronger than it was signed.
            AccessRole::Write if self.member().is_none() => granted.min(Some(self.role)),
            _ => granted,
        }
    }

    /// Returns true if sharing settings do not apply to the caller. Such a token can only be signed with the
    /// operator's keys. Sharing settings apply to all members, even administrators.
    pub fn has_unconditional_access(&self) -> bool {
        match self.scope {
            _ if self.member().is_some() => false,
            TokenScope::Everything => true,
            TokenScope::Workspace(_) => self.role == AccessRole::Admin,
            TokenScope::Document(_) | TokenScope::Documents(_) | TokenScope::Metrics => false,
        }
    }

    /// Returns true for an administrator of the whole service.
    pub fn is_global_admin(&self) -> bool {
        self.scope == TokenScope::Everything && self.role == AccessRole::Admin
    }

    /// The author of edits made with these claims.
    pub fn author(&self) -> Author {
        let Identity { name, id } = self.identity.clone().unwrap_or_default();
        // Reverting the edits of an agent must not revert those of its owner.
        let id = match (id, self.token.as_ref().and(self.pass.as_ref())) {
            (Some(member), Some(token)) => Some(format!("{member}.{token}")),
            (id, _) => id,
        };
        Author { id, link: self.link.clone(), name }
    }

    /// The author that a token vouches for. Returns `None` if the service runs without sign-in.
    pub fn verified_author(&self) -> Option<Author> {
        self.identity.is_some().then(|| self.author())
    }

    /// Converts these permissions to token claims.
    pub fn raw_claims(&self) -> RawClaims {
        let mut raw_claims = RawClaims::new();
        let (name, value) = match &self.scope {
            TokenScope::Everything => ("everything", json!(true)),
            TokenScope::Metrics => ("metrics", json!(true)),
            TokenScope::Workspace(workspace) => ("workspace", json!(workspace)),
            TokenScope::Document(id) => ("document", json!(id.as_str())),
            TokenScope::Documents(patterns) => {
                ("documents", patterns.iter().map(Pattern::to_string).collect())
            }
        };
        raw_claims.insert(name.to_owned(), value);
        raw_claims.insert("role".to_owned(), json!(self.role));
        let Identity { name, id } = self.identity.clone().unwrap_or_default();
        let optional = [
            ("name", json!(name)),
            ("sub", json!(id)),
            ("exp", json!(self.expires)),
            ("jti", json!(self.link)),
            ("rustidocs_pass", json!(self.pass)),
            ("link", self.link.as_ref().map_or(Value::Null, |_| json!(true))),
        ];
        let present = optional.into_iter().filter(|(_, value)| !value.is_null());
        raw_claims.extend(present.map(|(name, value)| (name.to_owned(), value)));
        raw_claims
    }
}

fn scope(raw_claims: &RawClaims) -> Result<TokenScope, TokenValidationError> {
    let document = claim::<String>(raw_claims, "document", "document must be a string")?;
    let workspace = claim::<String>(raw_claims, "workspace", "workspace must be a string")?;
    let everything = match raw_claims.get("everything") {
        None | Some(Value::Null) => false,
        Some(Value::Bool(true)) => true,
        Some(_) => return Err(TokenValidationError::Claim("`everything` must be true")),
    };
    let invalid = "documents must be a list of ids or prefixes such as project/*";
    let patterns = claim::<Vec<String>>(raw_claims, "documents", invalid)?;
    let patterns = patterns.map(|list| list.iter().map(|pattern| pattern.parse()).collect()).transpose();
    match (document, patterns.map_err(|_| TokenValidationError::Claim(invalid))?, workspace, everything) {
        (Some(id), None, None, false) => Ok(TokenScope::Document(
            id.parse().map_err(|_| TokenValidationError::Claim("document must be a valid id"))?,
        )),
        (None, Some(patterns), None, false) => Ok(TokenScope::Documents(patterns)),
        (None, None, Some(workspace), false) if !workspace.is_empty() => Ok(TokenScope::Workspace(workspace)),
        (None, None, None, true) => Ok(TokenScope::Everything),
        (None, None, None, false) if raw_claims.get("metrics") == Some(&json!(true)) => {
            Ok(TokenScope::Metrics)
        }
        _ => Err(TokenValidationError::Claim(
            "exactly one of document, documents, workspace or everything is required",
        )),
    }
}

/// The value of a claim, or `None` if it is missing or null.
type OptionalClaim<T> = Result<Option<T>, TokenValidationError>;

fn claim<T: DeserializeOwned>(claims: &RawClaims, name: &str, invalid: &'static str) -> OptionalClaim<T> {
    claims.get(name).map_or(Ok(None), Option::deserialize).map_err(|_| TokenValidationError::Claim(invalid))
}

/// Reads a time in seconds, which may have a fraction (RFC 7519).
fn time_claim(claims: &RawClaims, name: &str, invalid: &'static str) -> OptionalClaim<u64> {
    let Some(time) = claim::<Value>(claims, name, invalid)? else { return Ok(None) };
    let whole = |time: f64| (time >= 0.0 && time < u64::MAX as f64).then_some(time as u64);
    time.as_u64().or_else(|| whole(time.as_f64()?)).map(Some).ok_or(TokenValidationError::Claim(invalid))
}

fn user_claim(claims: &RawClaims, name: &str, invalid: &'static str) -> OptionalClaim<String> {
    let text = claim::<String>(claims, name, invalid)?;
    let why = "a name is empty, is too long, or contains control characters";
    if text.as_deref().is_none_or(is_valid_user) { Ok(text) } else { Err(TokenValidationError::Claim(why)) }
}

/// Returns true if a string is a valid user name or id.
pub fn is_valid_user(text: &str) -> bool {
    !text.trim().is_empty() && text.len() <= PERSON_BYTES_MAX && !text.chars().any(char::is_control)
}

#[cfg(test)]
#[path = "claims_tests.rs"]
mod tests;
