//! Members' email addresses. Anyone with access to the mailbox can sign in, so a member confirms a new
//! address with a code, and an address that an administrator has set depends on that administrator.

use std::collections::BTreeSet;

use rustidocs_document::users::member::MemberState;
use rustidocs_runtime::rng::{random_id, random_u64};
use serde::{Deserialize, Serialize};

use super::lifetime::now_secs;
use super::members::Account;

/// Lifetime of a confirmation code.
pub const CODE_MINUTES: u64 = 60;

/// The number of wrong codes after which a new one must be requested.
const WRONG_CODES_MAX: u32 = 5;

/// The number of earlier addresses that are remembered. The oldest are kept, so that an intruder cannot push
/// them out.
const FORMER_ADDRESSES_MAX: usize = 10;

/// The origin of a member's address, and a change that is in progress.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct EmailState {
    /// False for an address from an earlier version, which accepted any that a member entered.
    is_confirmed: bool,
    /// The administrators who may have chosen an address of their own. Sessions that are started with the
    /// address depend on them.
    pub(super) sponsors: BTreeSet<String>,
    /// The member's earlier addresses that had no sponsors.
    former: Vec<String>,
    pub(super) pending: Option<PendingEmail>,
}

/// An address that has yet to be confirmed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PendingEmail {
    address: String,
    code: String,
    /// Expiry, in Unix seconds.
    expires: u64,
    wrong_codes: u32,
}

impl EmailState {
    pub(super) fn is_empty(&self) -> bool {
        *self == EmailState::default()
    }

    pub(super) fn confirm(&mut self) {
        self.is_confirmed = true;
    }
}

impl Account {
    /// Returns true if the address is known to be the member's. A member who has not joined yet cannot have
    /// changed it.
    pub fn has_confirmed_email(&self) -> bool {
        self.email.is_confirmed || self.member.state == MemberState::Invited || self.subject.is_some()
    }

    /// Starts a change to a lowercase address, and returns the code to send there.
    pub fn request_email(&mut self, address: &str) -> String {
        let code = format!("{:08}", random_u64() % 100_000_000);
        self.email.pending = Some(PendingEmail {
            address: address.to_owned(),
            code: code.clone(),
            expires: now_secs() + CODE_MINUTES * 60,
            wrong_codes: 0,
        });
        code
    }

    /// Returns the address that a code confirms. The account must be stored even if the code is wrong,
    /// because wrong codes are counted.
    pub fn redeem_email_code(&mut self, code: &str) -> Option<String> {
        let mut pending = self.email.pending.take().filter(|pending| pending.expires > now_secs())?;
        if pending.code == code {
            return Some(pending.address);
        }
        pending.wrong_codes += 1;
        self.email.pending = Some(pending).filter(|pending| pending.wrong_codes < WRONG_CODES_MAX);
        None
    }

    /// Sets a confirmed, lowercase address on behalf of the administrators in `sponsors`, if any. They do not
    /// become its sponsors if the member has used the address before. Returns the address that was replaced.
    pub fn set_email(&mut self, address: &str, sponsors: BTreeSet<String>) -> Option<String> {
        let current = self.member.email.clone().filter(|_| self.email.sponsors.is_empty());
        let is_own = current.iter().chain(&self.email.former).any(|own| own == address);
        let former = &mut self.email.former;
        if self.member.state == MemberState::Active && former.len() < FORMER_ADDRESSES_MAX {
            let unknown = current.filter(|current| !former.contains(current));
            former.extend(unknown);
        }

        let replaced = self.replace_email(Some(address));
        self.email.sponsors = if is_own { BTreeSet::new() } else { sponsors };
        self.email.confirm();
        replaced
    }

    /// Removes the address, and the link to the identity provider, if a sponsor is not among `admins`.
    pub(super) fn revoke_orphaned_identities(&mut self, admins: &BTreeSet<String>) {
        if !self.email.sponsors.is_subset(admins) {
            self.replace_email(None);
            self.email.sponsors.clear();
        }
        if !self.subject_sponsors.is_subset(admins) {
            self.subject = None;
            self.issuer = None;
            self.provider = Default::default();
            self.subject_sponsors.clear();
        }
    }

    /// Revokes the links and the code that are in the mail. Returns the previous address if it is another.
    fn replace_email(&mut self, address: Option<&str>) -> Option<String> {
        self.email.pending = None;
        let previous = std::mem::replace(&mut self.member.email, address.map(str::to_owned));
        let replaced = previous.filter(|previous| Some(previous.as_str()) != address)?;
        self.version = random_id();
        self.passes.retain(|_, pass| !pass.is_mailed);
        Some(replaced)
    }
}

#[cfg(test)]
mod tests {
    use super::super::AccessRole;
    use super::super::members::Team;
    use super::*;

    fn ben() -> Account {
        let mut team = Team::default();
        team.add("Ben", Some("ben@team.example"), AccessRole::Write, MemberState::Active).unwrap().clone()
    }

    #[test]
    fn code_works_once_and_not_after_too_many_guesses() {
        for (guesses, is_valid) in [(WRONG_CODES_MAX - 1, true), (WRONG_CODES_MAX, false)] {
            let mut ben = ben();
            let code = ben.request_email("ben@home.example");
            for _ in 0..guesses {
                assert_eq!(ben.redeem_email_code("wrong"), None);
            }
            assert_eq!(ben.redeem_email_code(&code).is_some(), is_valid);
            assert_eq!(ben.redeem_email_code(&code), None);
        }
    }

    #[test]
    fn only_an_address_that_the_member_has_used_outlives_the_administrator_who_set_it() {
        for (address, remains) in [("ben@team.example", true), ("eve@team.example", false)] {
            let mut ben = ben();
            for address in ["eve@team.example", "other@team.example", address] {
                ben.set_email(address, BTreeSet::from(["eve".to_owned()]));
            }
            ben.revoke_orphaned_identities(&BTreeSet::new());
            assert_eq!(ben.member.email.is_some(), remains, "{address}");
        }
    }
}
