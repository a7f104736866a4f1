//! Tokens that members create for their scripts and agents (`docs/decisions/members.md`).
//!
//! A personal token is one of its owner's credentials, like a session. It has whatever access its owner has
//! at the moment, up to a role and for a list of documents. It can neither share nor manage an account.

use rustidocs_document::users::member::{MemberState, TeamMember};
use shared::error_code::ErrorCode;
use shared::limits::PERSON_BYTES_MAX;
use shared::names::DEFAULT_WORKSPACE;

use super::claims::{Claims, TokenLimits};
use super::members::{Account, MemberCredential, MemberError};
use super::scope::TokenScope;

/// Maximum number of personal tokens per member.
const TOKENS_MAX: usize = 20;

impl Claims {
    /// Narrows a member's claims to those of a personal token. An administrator's token only has the access
    /// that sharing settings grant.
    pub(super) fn limited_to(mut self, token: TokenLimits) -> Claims {
        if let Some(name) = self.identity.as_mut().and_then(|identity| identity.name.as_mut()) {
            // The owner comes first, so that no token can pass for another member.
            *name = format!("{name} ({})", token.name);
            name.truncate(name.floor_char_boundary(PERSON_BYTES_MAX));
        }
        let scope = TokenScope::Workspace(DEFAULT_WORKSPACE.to_owned());
        Claims { scope, role: self.role.min(token.role), token: Some(token), ..self }
    }
}

impl Account {
    /// Adds a personal token that expires at this Unix time.
    ///
    /// # Errors
    ///
    /// Fails if the session that creates it has ended, the member is an API client, or they have too many
    /// tokens.
    pub fn issue_token(
        &mut self,
        token: TokenLimits,
        expires: u64,
    ) -> Result<(TeamMember, String, MemberCredential), MemberError> {
        let conflict = |message: String| Err(MemberError::Conflict(ErrorCode::Conflict, message));
        if self.member.state == MemberState::Program {
            return conflict("an API client can have only one token".into());
        }
        self.passes.retain(|_, pass| pass.token.is_none() || pass.is_valid());
        if self.passes.values().filter(|pass| pass.token.is_some()).count() >= TOKENS_MAX {
            return conflict(format!("a member can have at most {TOKENS_MAX} tokens: revoke some first"));
        }

        let session = self.passes.get(&token.session).ok_or(MemberError::Unknown)?;
        let sponsors = session.sponsors.clone();
        Ok(self.issue(MemberCredential {
            expires: Some(expires),
            sponsors,
            token: Some(token),
            ..Default::default()
        }))
    }
}
