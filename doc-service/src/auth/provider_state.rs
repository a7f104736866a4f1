//! The state of each account's checks with the identity provider.

use rustidocs_document::users::member::MemberState;
use rustidocs_oidc::{OidcUser, Refresh};
use serde::{Deserialize, Serialize};

use super::lifetime::now_secs;
use super::members::{Account, Team};
use super::settings::OidcSettings;

/// Seconds between two checks of an account. A failed one is repeated twice within an hour.
const CHECK_INTERVAL_S: u64 = 15 * 60;

/// Seconds after a sign-in at which the member's sessions end if the provider gave no refresh token.
const UNCHECKED_SESSION_S: u64 = 58 * 60;

/// The value of [`ProviderState::next_check`] while there is nothing to check.
const NEVER: u64 = u64::MAX;

/// Maximum number of accounts that one service checks at once.
pub(super) const BATCH_ACCOUNTS: usize = 32;

/// An account's refresh token and the time of its next check. The default is due immediately, which applies
/// to accounts that an earlier version linked.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ProviderState {
    refresh_token: Option<String>,
    /// Unix time in seconds.
    next_check: u64,
    /// True from when the provider rejects the refresh token until the member signs in again. Their share
    /// links do not work during that time.
    pub is_rejected: bool,
}

/// A check that this service has claimed.
pub(super) struct Check {
    pub(super) member: String,
    pub(super) subject: String,
    pub(super) refresh_token: String,
}

/// The accounts that were due.
#[derive(Default)]
pub(super) struct Batch {
    pub(super) checks: Vec<Check>,
    /// Describes what happened to those that cannot be checked, for the audit log.
    pub(super) changes: Vec<String>,
}

impl std::fmt::Debug for ProviderState {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ProviderState").field("next_check", &self.next_check).finish_non_exhaustive()
    }
}

impl ProviderState {
    pub(super) fn is_empty(&self) -> bool {
        *self == ProviderState::default()
    }

    /// Records a sign-in. Some providers only send a refresh token the first time.
    pub(super) fn start(&mut self, refresh_token: Option<String>) {
        self.refresh_token = refresh_token.or(self.refresh_token.take());
        let delay = if self.refresh_token.is_some() { CHECK_INTERVAL_S } else { UNCHECKED_SESSION_S };
        self.next_check = now_secs() + delay;
    }
}

impl Account {
    /// Returns the member's refresh token, if it belongs to this provider.
    fn refresh_token(&self, issuer: &str) -> Option<&String> {
        self.provider.refresh_token.as_ref().filter(|_| self.issuer.as_deref() == Some(issuer))
    }

    fn is_due(&self, settings: &OidcSettings, now: u64) -> bool {
        let is_unchecked = self.subject.is_none() || self.provider.next_check == NEVER;
        match self.member.state {
            MemberState::Active if is_unchecked => settings.is_required && !self.passes.is_empty(),
            MemberState::Active => self.provider.next_check <= now,
            MemberState::Invited | MemberState::Program | MemberState::Removed => false,
        }
    }

    /// Revokes the member's sessions, invitations and tokens.
    fn sign_out_everywhere(&mut self, is_rejected: bool) {
        self.passes.clear();
        self.provider = ProviderState { refresh_token: None, next_check: NEVER, is_rejected };
    }
}

impl Team {
    /// Returns true if the service can check this user's account without a new refresh token.
    pub fn has_refresh_token(&self, user: &OidcUser) -> bool {
        let mut accounts = self.accounts.values().filter(|it| it.subject.as_ref() == Some(&user.subject));
        accounts.any(|account| account.refresh_token(&user.issuer).is_some())
    }

    /// Makes the accounts that have a refresh token due now.
    pub fn check_all_accounts(&mut self) {
        for account in self.accounts.values_mut().filter(|it| it.provider.refresh_token.is_some()) {
            account.provider.next_check = 0;
        }
    }

    /// Gives a member the address and the groups that the provider has reported. Describes any change.
    pub(super) fn follow_provider(&mut self, id: &str, user: &OidcUser) -> Option<String> {
        let old = self.accounts.get(id)?.member.clone();
        if let Some(groups) = &user.groups {
            self.follow_provider_groups(id, groups);
        }
        let email = user.email.as_ref().map(|email| email.to_ascii_lowercase());
        let email =
            email.filter(|email| old.email.as_ref() != Some(email) && self.check_email(email, id).is_ok());
        let account = self.accounts.get_mut(id)?;
        if let Some(email) = &email {
            account.set_email(email, account.subject_sponsors.clone());
        }

        let new = &account.member;
        let name = |id: &String| self.groups.get(id).map_or("", |group| group.name.as_str());
        let joined = new.groups.difference(&old.groups).map(|id| format!("added to group {}", name(id)));
        let left = old.groups.difference(&new.groups).map(|id| format!("removed from group {}", name(id)));
        let changes = Vec::from_iter(email.into_iter().chain(joined).chain(left));
        (!changes.is_empty()).then(|| format!("{} ({})", old.name, changes.join(", ")))
    }

    /// Takes a batch of the accounts that are due, so that no other service uses their refresh tokens at the
    /// same time. Members whose accounts cannot be checked are signed out.
    pub(super) fn claim_checks(&mut self, settings: &OidcSettings, now: u64) -> Batch {
        let mut batch = Batch::default();
        for account in self.accounts.values_mut().filter(|it| it.is_due(settings, now)).take(BATCH_ACCOUNTS) {
            let refresh_token = account.refresh_token(&settings.provider.issuer).cloned();
            if let Some((subject, refresh_token)) = account.subject.clone().zip(refresh_token) {
                account.provider.next_check = now + CHECK_INTERVAL_S;
                batch.checks.push(Check { member: account.member.id.clone(), subject, refresh_token });
            } else {
                account.sign_out_everywhere(account.provider.is_rejected);
                batch.changes.push(format!("{} (signed out: not confirmed)", account.member.name));
            }
        }
        batch
    }

    /// Stores the provider's answer, unless the member has signed in since. Describes any change.
    pub(super) fn finish_check(&mut self, check: &Check, answer: &Refresh) -> Option<String> {
        let account = self.accounts.get_mut(&check.member)?;
        if account.provider.refresh_token.as_ref() != Some(&check.refresh_token) {
            return None;
        }
        match answer {
            Refresh::Rejected => {
                account.sign_out_everywhere(true);
                Some(format!("{} (signed out: rejected)", account.member.name))
            }
            Refresh::Confirmed { refresh_token, user } => {
                account.provider.refresh_token = Some(refresh_token.clone());
                self.follow_provider(&check.member, user.as_ref()?)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_oidc::Provider;

    use super::super::AccessRole;
    use super::super::members::MemberCredential;
    use super::*;

    const HOUR_S: u64 = 3_600;

    fn settings(issuer: &str) -> OidcSettings {
        let (client_id, client_secret, trusts_email, audiences) = Default::default();
        let provider = Provider { issuer: issuer.into(), client_id, client_secret, trusts_email, audiences };
        OidcSettings { provider, domains: Vec::new(), is_required: false }
    }

    /// Returns a team whose only member has just signed in at the provider `a`.
    fn signed_in(refresh_token: Option<&str>) -> Team {
        let mut team = Team::default();
        let ana = team.add("Ana", None, AccessRole::Write, MemberState::Active).unwrap();
        (ana.issuer, ana.subject) = (Some("a".into()), Some("1".into()));
        ana.provider.start(refresh_token.map(str::to_owned));
        ana.issue(MemberCredential::session(""));
        team
    }

    fn has_session(team: &Team) -> bool {
        team.accounts.values().any(|account| !account.passes.is_empty())
    }

    #[test]
    fn account_is_checked_several_times_an_hour_by_one_service() {
        let (mut team, now) = (signed_in(Some("token")), now_secs());
        let mut checks_at = |time| team.claim_checks(&settings("a"), time).checks.len();
        let times = [now, now + HOUR_S / 4, now + HOUR_S / 4, now + HOUR_S / 2];
        assert_eq!(times.map(&mut checks_at), [0, 1, 0, 1]);
        assert!(has_session(&team), "a provider that does not answer signs nobody out");
    }

    #[test]
    fn sessions_that_cannot_be_checked_end_within_an_hour() {
        for (refresh_token, issuer) in [(None, "a"), (Some("token"), "another provider")] {
            let (mut team, now) = (signed_in(refresh_token), now_secs());
            team.claim_checks(&settings(issuer), now + 60);
            assert!(has_session(&team));
            let last_search = now + HOUR_S - 60;
            assert!(team.claim_checks(&settings(issuer), last_search).checks.is_empty());
            assert!(!has_session(&team));
        }
    }

    #[test]
    fn rejection_of_an_old_token_does_not_end_a_newer_sign_in() {
        let mut team = signed_in(Some("old"));
        let check = team.claim_checks(&settings("a"), now_secs() + HOUR_S).checks.remove(0);
        team.account(&check.member).unwrap().provider.start(Some("new".into()));
        assert_eq!(team.finish_check(&check, &Refresh::Rejected), None);
        assert!(has_session(&team));
    }
}
