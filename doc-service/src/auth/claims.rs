//! The permissions that a token gives: what it is for, the role, the person, and the end.
//!
//! A token is a JWT. SECURITY.md has the table of its claims.
//!
//! A token for a workspace is for the documents that are listed there. It can create documents, but the
//! service chooses their ids.

use rustidocs_document::people::Author;
pub use rustidocs_document::people::Role;
use rustidocs_document::people::member::Member;
use serde_json::{Map, Value, json};
use shared::limits::PERSON_BYTES_MAX;
use shared::names::DEFAULT_WORKSPACE;

use super::scope::Pattern;
pub use super::scope::Scope;

/// The claims of a token, as JSON.
pub type RawClaims = Map<String, Value>;

/// Difference between the clocks of two computers that does not matter for `nbf`, seconds.
const CLOCK_SKEW_S: u64 = 60;

/// The person behind a token, as far as the token tells.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Identity {
    /// Name that others see.
    pub name: Option<String>,
    /// Stable id.
    pub id: Option<String>,
}

/// The permissions of one person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claims {
    /// The documents.
    pub scope: Scope,
    /// The role in them.
    pub role: Role,
    /// The person. `None` where nobody needs a token.
    pub identity: Option<Identity>,
    /// End, Unix seconds.
    pub expires: Option<u64>,
    /// Id of the link that the token belongs to.
    pub link: Option<String>,
    /// Id of the session or invitation of a member that the token belongs to.
    pub pass: Option<String>,
    /// The address from which the token came, for the audit log.
    pub from: String,
}

/// Reasons why a token is refused. None of them repeats the token.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BadToken {
    /// There is no token.
    #[error("this needs a token: open a link that somebody shared with you")]
    Missing,
    /// The text is no JWT.
    #[error("the token is damaged: copy the whole link")]
    Malformed,
    /// It is signed in a way that is not accepted here, or not at all.
    #[error("the token is not signed with a key of this service")]
    Algorithm,
    /// Its signature does not fit.
    #[error("the signature of the token is wrong")]
    Signature,
    /// A claim is missing or has no meaning here.
    #[error("the token has a wrong claim: {0}")]
    Claim(&'static str),
    /// Its time is over.
    #[error("this link or token has expired: ask for a new one")]
    Expired,
    /// Its time has not begun.
    #[error("the token is not valid yet")]
    Early,
    /// Its link was revoked, or its document was deleted.
    #[error("this link was revoked: ask for a new one")]
    Revoked,
    /// Its member was removed, or has signed out.
    #[error("you were signed out, or are no member any more")]
    SignedOut,
    /// Its invitation was used, or its time is over.
    #[error("this invitation was used already, or has ended: ask for a new one")]
    Used,
    /// It is an invitation, which opens nothing by itself.
    #[error("this is an invitation: open it in a browser, or sign in with it")]
    Invitation,
}

impl Claims {
    /// The permissions of everybody where nobody needs a token.
    pub fn of_everybody() -> Claims {
        let (identity, expires, link, pass, from) = Default::default();
        Claims { scope: Scope::Everything, role: Role::Admin, identity, expires, link, pass, from }
    }

    /// Returns these claims with the name and the permissions that a member has now.
    pub fn of_member(self, member: &Member) -> Claims {
        let workspace = Scope::Workspace(DEFAULT_WORKSPACE.to_owned());
        let identity = Some(Identity { name: Some(member.name.clone()), id: Some(member.id.clone()) });
        let scope = if member.role == Role::Admin { Scope::Everything } else { workspace };
        // Only a pass marks the id as that of a member. The maker of a link is asked for without one.
        let pass = Some(self.pass.unwrap_or_default());
        Claims { scope, role: member.role, identity, link: None, pass, ..self }
    }

    /// The id of the member, if the token is that of one.
    pub fn member(&self) -> Option<&str> {
        self.pass.as_ref().and(self.identity.as_ref()?.id.as_deref())
    }

    /// Reads the claims of a token whose signature is right.
    ///
    /// # Errors
    ///
    /// [`BadToken::Claim`] if a claim is missing or invalid, [`BadToken::Early`] or [`BadToken::Expired`] if
    /// the token is not valid at `now_s`.
    pub fn read(raw_claims: &RawClaims, now_s: u64) -> Result<Claims, BadToken> {
        let role =
            text(raw_claims, "role", "role is not a text")?.ok_or(BadToken::Claim("there is no role"))?;
        let role = role.parse().map_err(|_| BadToken::Claim("role is not read, comment, write or admin"))?;
        let name = person(text(raw_claims, "name", "name is not a text")?)?;
        let id = person(text(raw_claims, "sub", "sub is not a text")?)?;
        let expires = time(raw_claims, "exp", "exp is not a time")?;
        let begins = time(raw_claims, "nbf", "nbf is not a time")?;
        let scope = scope(raw_claims)?;
        let link = match raw_claims.get("link") {
            None | Some(Value::Null | Value::Bool(false)) => None,
            Some(Value::Bool(true)) if matches!(scope, Scope::Document(_)) => {
                let id = text(raw_claims, "jti", "jti is not a text")?;
                Some(id.ok_or(BadToken::Claim("a link has no jti"))?)
            }
            Some(_) => return Err(BadToken::Claim("link is not true, or not for a document")),
        };
        if begins.is_some_and(|begins| begins > now_s + CLOCK_SKEW_S) {
            return Err(BadToken::Early);
        }
        let pass = text(raw_claims, "rustidocs_pass", "rustidocs_pass is not a text")?;
        let identity = Some(Identity { name, id });
        let claims = Claims { scope, role, identity, expires, link, pass, from: String::new() };
        if claims.is_over(now_s) { Err(BadToken::Expired) } else { Ok(claims) }
    }

    /// Returns true if the time of this right is over.
    pub fn is_over(&self, now_s: u64) -> bool {
        self.expires.is_some_and(|expires| expires <= now_s)
    }

    /// Returns a text by which people are told apart: the id in the token, or else all that the token says.
    /// So everybody who shares a link counts as one person. `None` where nobody needs a token.
    pub fn holder(&self) -> Option<String> {
        let identity = self.identity.as_ref()?;
        let id = identity.id.as_ref().map(|id| format!("id {id}"));
        Some(id.unwrap_or_else(|| Value::Object(self.raw_claims()).to_string()))
    }

    /// The author of the edits that are made with these permissions.
    pub fn author(&self) -> Author {
        let Identity { name, id } = self.identity.clone().unwrap_or_default();
        Author { id, link: self.link.clone(), name }
    }

    /// The claims of a token with these permissions.
    pub fn raw_claims(&self) -> RawClaims {
        let mut raw_claims = RawClaims::new();
        let (name, value) = match &self.scope {
            Scope::Everything => ("everything", json!(true)),
            Scope::Metrics => ("metrics", json!(true)),
            Scope::Workspace(workspace) => ("workspace", json!(workspace)),
            Scope::Document(id) => ("document", json!(id.as_str())),
            Scope::Documents(patterns) => ("documents", patterns.iter().map(Pattern::to_string).collect()),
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

fn scope(raw_claims: &RawClaims) -> Result<Scope, BadToken> {
    let document = text(raw_claims, "document", "document is not a text")?;
    let workspace = text(raw_claims, "workspace", "workspace is not a text")?;
    let everything = match raw_claims.get("everything") {
        None | Some(Value::Null) => false,
        Some(Value::Bool(true)) => true,
        Some(_) => return Err(BadToken::Claim("everything is not true")),
    };
    match (document, patterns(raw_claims)?, workspace, everything) {
        (Some(id), None, None, false) => {
            Ok(Scope::Document(id.parse().map_err(|_| BadToken::Claim("document is not an id"))?))
        }
        (None, Some(patterns), None, false) => Ok(Scope::Documents(patterns)),
        (None, None, Some(workspace), false) if !workspace.is_empty() => Ok(Scope::Workspace(workspace)),
        (None, None, None, true) => Ok(Scope::Everything),
        (None, None, None, false) if raw_claims.get("metrics") == Some(&json!(true)) => Ok(Scope::Metrics),
        _ => Err(BadToken::Claim("it needs exactly one of document, documents, workspace and everything")),
    }
}

/// Reads the claim `documents`. The length of a token bounds the list.
fn patterns(raw_claims: &RawClaims) -> Result<Option<Vec<Pattern>>, BadToken> {
    let Some(list) = raw_claims.get("documents").filter(|list| !list.is_null()) else { return Ok(None) };
    let pattern = |entry: &Value| entry.as_str()?.parse().ok();
    let patterns = list.as_array().and_then(|list| list.iter().map(pattern).collect::<Option<_>>());
    patterns.map(Some).ok_or(BadToken::Claim("documents is not a list of ids and prefixes such as project/*"))
}

fn text(raw_claims: &RawClaims, name: &str, otherwise: &'static str) -> Result<Option<String>, BadToken> {
    match raw_claims.get(name) {
        None | Some(Value::Null) => Ok(None),
        Some(Value::String(text)) => Ok(Some(text.clone())),
        Some(_) => Err(BadToken::Claim(otherwise)),
    }
}

/// Reads a time. RFC 7519 allows fractions.
fn time(raw_claims: &RawClaims, name: &str, otherwise: &'static str) -> Result<Option<u64>, BadToken> {
    match raw_claims.get(name) {
        None | Some(Value::Null) => Ok(None),
        Some(value) => {
            let whole = |time: f64| (time >= 0.0 && time < u64::MAX as f64).then_some(time as u64);
            let time = value.as_u64().or_else(|| value.as_f64().and_then(whole));
            time.map(Some).ok_or(BadToken::Claim(otherwise))
        }
    }
}

fn person(text: Option<String>) -> Result<Option<String>, BadToken> {
    match text {
        Some(text) if !is_person(&text) => {
            Err(BadToken::Claim("a name is empty, too long, or has control characters"))
        }
        text => Ok(text),
    }
}

/// Returns true if a text can be the name or the id of a person.
pub fn is_person(text: &str) -> bool {
    !text.trim().is_empty() && text.len() <= PERSON_BYTES_MAX && !text.chars().any(char::is_control)
}

#[cfg(test)]
#[path = "claims_tests.rs"]
mod tests;
