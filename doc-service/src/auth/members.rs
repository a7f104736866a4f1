//! Team members, stored in the cluster hash `docs:members` (`docs/decisions/members.md`).
//!
//! The `ID` field stores a member, and each `ID/PASS` field stores one of that member's sessions or
//! invitations. A token references both fields and is only valid while both exist. The hash contains none
//! of these tokens. Each `group-ID` field stores a group, and `policy:links` the link policy.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rustidocs_document::api::Stored;
use rustidocs_document::catalog::search::normalize;
use rustidocs_document::users::collaborator::is_deceptive;
use rustidocs_document::users::member::{Budget, ERASED_NAME, Group, MemberState, TeamMember};
use rustidocs_runtime::client::{Client, ClientError, Command, WatchOutcome};
use rustidocs_runtime::rng::random_id;
use rustidocs_runtime::time::Instant;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;
use shared::error_code::ErrorCode;
use shared::limits::{MEMBER_PASSES_MAX, MEMBERS_MAX, SESSION_DAYS};
use shared::resp::Value;

use super::AccessRole;
use super::claims::TokenLimits;
use super::email::EmailState;
use super::groups;
use super::lifetime::now_secs;
use super::link_policy::{self, LinkPolicy};
pub use super::member_cache::MEMBERS_KEY;
use super::member_cache::MemberCache;
use super::provider_state::ProviderState;
use super::revocations::Revocations;
use crate::runtime::outbox::cluster_error_code;

/// Maximum number of attempts per update. An attempt fails if the data is modified concurrently.
const TRIES: usize = 16;

/// The team members stored in a cluster.
#[derive(Debug)]
pub struct Members {
    client: Client,
    pub(super) cache: Arc<MemberCache>,
    revocations: Arc<Revocations>,
}

/// A session, an API token, or an invitation.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberCredential {
    /// True for an invitation, which can only be used once, to obtain a session.
    pub is_invitation: bool,
    /// Expiry, in Unix seconds.
    pub expires: Option<u64>,
    /// The member who created the invitation. An invitation for another user becomes invalid once its creator
    /// is no longer an administrator.
    pub by: Option<String>,
    /// The administrators who let the holder into an account that they did not create, or that was already in
    /// use. Any of them could be the holder, so the credential is revoked once one of them is no longer an
    /// administrator.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub sponsors: BTreeSet<String>,
    /// True for an invitation that was sent by email.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_mailed: bool,
    /// For a session, the address that the member signed in from.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub from: String,
    /// The limits of a personal token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<TokenLimits>,
}

/// A member, including service-internal data.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// The member.
    #[serde(serialize_with = "Stored::serialize_stored")]
    pub member: TeamMember,
    /// The member's id at the identity provider, set on first sign-in.
    pub subject: Option<String>,
    /// The identity provider that assigned `subject`. Earlier versions did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub issuer: Option<String>,
    /// The sponsors of the address through which `subject` was linked.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub subject_sponsors: BTreeSet<String>,
    /// The state of the checks with the identity provider.
    #[serde(default, skip_serializing_if = "ProviderState::is_empty")]
    pub provider: ProviderState,
    /// The origin of the member's address.
    #[serde(default, skip_serializing_if = "EmailState::is_empty")]
    pub email: EmailState,
    /// The administrator who created the account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub added_by: Option<String>,
    /// Changes whenever the member's role is lowered, they are suspended, they leave a group or their email
    /// address is replaced, which revokes the old version.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub version: String,
    /// Credentials by id.
    #[serde(skip)]
    pub passes: BTreeMap<String, MemberCredential>,
}

/// All members and groups.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Team {
    /// The members by id.
    pub accounts: BTreeMap<String, Account>,
    /// The groups by id.
    pub groups: BTreeMap<String, Group>,
    /// The rules for share links.
    pub link_policy: LinkPolicy,
}

/// Reasons why a member update fails.
#[derive(Debug, thiserror::Error)]
pub enum MemberError {
    /// The member does not exist or was removed.
    #[error("member not found")]
    Unknown,
    /// The group does not exist.
    #[error("group not found")]
    UnknownGroup,
    /// The change conflicts with the team's current state. Contains the reason.
    #[error("{1}")]
    Conflict(ErrorCode, String),
    /// The cluster request failed.
    #[error("cluster error: {0}")]
    Cluster(#[from] ClientError),
}

impl MemberError {
    /// Returns a machine-readable code for the reason.
    pub fn code(&self) -> ErrorCode {
        match self {
            MemberError::Unknown => ErrorCode::NoMember,
            MemberError::UnknownGroup => ErrorCode::NotFound,
            MemberError::Conflict(code, _) => code.clone(),
            MemberError::Cluster(error) => cluster_error_code(error),
        }
    }
}

impl Members {
    /// Opens the member store using the given cluster client.
    pub fn new(client: Client, revocations: Arc<Revocations>) -> Members {
        Members { client, revocations, cache: Arc::default() }
    }

    /// Reads all members and groups.
    ///
    /// # Errors
    ///
    /// Returns an error if the cluster request fails.
    pub async fn team(&self) -> Result<Team, ClientError> {
        let mut team = Team::read(self.client.call(Command::new("HGETALL").key(MEMBERS_KEY)).await?);
        team.revoke(&self.revocations);
        Ok(team)
    }

    /// Returns an active member, and the given credential if it is still valid.
    ///
    /// # Errors
    ///
    /// Returns an error if the cluster request fails.
    pub async fn find(
        &self,
        id: &str,
        pass: &str,
    ) -> Result<Option<(TeamMember, Option<MemberCredential>)>, ClientError> {
        let revocations = self.revocations.count();
        match self.read_member(id, pass).await? {
            // The version that was read may have been replaced a moment later.
            None if self.revocations.count() != revocations => self.read_member(id, pass).await,
            found => Ok(found),
        }
    }

    async fn read_member(
        &self,
        id: &str,
        pass: &str,
    ) -> Result<Option<(TeamMember, Option<MemberCredential>)>, ClientError> {
        let credential = format!("{id}/{pass}");
        let cached = |name: &str| self.cache.field_during_outage(name, Instant::now());
        let account = cached(id);
        let known = account.as_ref().and_then(read::<Account>);
        let needs_credential = !pass.is_empty() && known.is_some_and(|it| it.member.has_access());
        let found = match account.zip(if needs_credential { cached(&credential) } else { Some(Value::Null) })
        {
            Some((account, credential)) => Value::Array(vec![account, credential]),
            None => self.client.call(Command::new("HMGET").key(MEMBERS_KEY).arg(id).arg(credential)).await?,
        };
        if self.revocations.contains(id) || self.revocations.contains(pass) {
            return Ok(None);
        }
        let Some([account, pass]) = found.elements() else { return Ok(None) };
        let account = read::<Account>(account).filter(|it| !self.revocations.contains(&it.version_id()));
        let member =
            account.filter(|it| !it.provider.is_rejected).map(|it| it.member).filter(TeamMember::has_access);
        Ok(member.map(|member| (member, read(pass).filter(MemberCredential::is_valid))))
    }

    /// Reads the rules for share links.
    ///
    /// # Errors
    ///
    /// Returns an error if the cluster request fails.
    pub async fn link_policy(&self) -> Result<LinkPolicy, ClientError> {
        let stored = match self.cache.optional_field_during_outage(link_policy::FIELD, Instant::now()) {
            Some(stored) => stored,
            None => self.client.call(Command::new("HGET").key(MEMBERS_KEY).arg(link_policy::FIELD)).await?,
        };
        let mut policy = LinkPolicy::parse(stored.as_bytes());
        policy.revoke(&self.revocations);
        Ok(policy)
    }

    /// Updates the team atomically across all services. `change` may be called several times. Also records
    /// new revocations, and reapplies any that the cluster has lost.
    ///
    /// # Errors
    ///
    /// Returns an error if `change` or the cluster request fails.
    pub async fn update<T>(
        &self,
        change: impl Fn(&mut Team) -> Result<T, MemberError>,
    ) -> Result<T, MemberError> {
        for _ in 0..TRIES {
            let (read, mut result) =
                (vec![Command::new("HGETALL").key(MEMBERS_KEY)], Err(MemberError::Unknown));
            let mut revoked = Vec::new();
            let watched = self.client.watched_transaction(&[MEMBERS_KEY], read, |replies| {
                let mut team = Team::read(replies.first()?.clone());
                let (old, valid) = (team.fields(), team.valid_ids());
                team.revoke(&self.revocations);
                result = change(&mut team);
                team.revoke_orphaned_credentials();
                team.end_stale_memberships();
                revoked = valid.difference(&team.valid_ids()).cloned().collect();
                let (new, command) = (team.fields(), |name| Command::new(name).key(MEMBERS_KEY));
                let gone = old
                    .keys()
                    .filter(|field| !new.contains_key(*field))
                    .map(|field| command("HDEL").arg(field));
                let set = new.iter().filter(|(field, value)| old.get(*field) != Some(value));
                let commands: Vec<_> =
                    gone.chain(set.map(|(field, value)| command("HSET").arg(field).arg(value))).collect();
                Some(commands).filter(|commands| result.is_ok() && !commands.is_empty())
            });
            if watched.await? != WatchOutcome::Changed {
                if result.is_ok() {
                    self.revocations.add(revoked).await;
                }
                return result;
            }
        }
        Err(ClientError::Deadline("too many concurrent changes to the member list".into()).into())
    }
}

impl Team {
    /// Reapplies revocations. A member whose account is outdated is suspended, and loses their groups and an
    /// email address that may have been replaced.
    pub fn revoke(&mut self, revoked: &Revocations) {
        self.link_policy.revoke(revoked);
        self.groups.retain(|id, _| !revoked.contains(id));
        for (id, account) in &mut self.accounts {
            account.passes.retain(|id, _| !revoked.contains(id));
            if revoked.contains(id) {
                account.remove();
            } else if revoked.contains(&account.version_id()) {
                (account.member.suspended, account.version) = (true, random_id());
                account.member.email.take_if(|_| account.subject.is_none());
                account.email.pending = None;
                account.member.groups.clear();
            }
        }
    }

    /// Returns the ids that grant access: groups, members, their credentials, and the versions of members
    /// and the link policy.
    fn valid_ids(&self) -> BTreeSet<String> {
        let mut ids = BTreeSet::from([self.link_policy.version_id()]);
        ids.extend(self.groups.keys().cloned());
        for (id, account) in self.accounts.iter().filter(|(_, it)| it.member.state != MemberState::Removed) {
            ids.extend(account.passes.keys().cloned().chain([id.clone(), account.version_id()]));
        }
        ids
    }

    fn revoke_orphaned_credentials(&mut self) {
        let members = self.accounts.values().map(|account| &account.member);
        let admins = members.filter(|it| it.role == AccessRole::Admin && it.has_access());
        let admins: BTreeSet<String> = admins.map(|admin| admin.id.clone()).collect();
        for (id, account) in &mut self.accounts {
            account.passes.retain(|_, pass| {
                pass.by.iter().chain(&pass.sponsors).all(|by| by == id || admins.contains(by))
            });
            account.revoke_orphaned_identities(&admins);
        }
    }

    /// Parses the hash fields.
    pub fn from_fields<'f>(fields: impl Iterator<Item = (&'f str, &'f [u8])> + Clone) -> Team {
        let accounts =
            fields.clone().filter_map(|(id, json)| Some((id.to_owned(), serde_json::from_slice(json).ok()?)));
        let groups = fields.clone().filter(|(field, _)| field.starts_with(groups::PREFIX));
        let groups =
            groups.filter_map(|(id, json)| Some((id.to_owned(), serde_json::from_slice(json).ok()?)));
        let policy = fields.clone().find(|(field, _)| *field == link_policy::FIELD).map(|(_, json)| json);
        let link_policy = LinkPolicy::parse(policy);
        let mut team = Team { accounts: accounts.collect(), groups: groups.collect(), link_policy };
        for ((id, pass), json) in fields.filter_map(|(field, json)| Some((field.split_once('/')?, json))) {
            if let Some((account, read)) = team.accounts.get_mut(id).zip(serde_json::from_slice(json).ok()) {
                account.passes.insert(pass.to_owned(), read);
            }
        }
        team
    }

    /// Serializes to hash fields.
    pub fn fields(&self) -> BTreeMap<String, String> {
        let groups = self.groups.iter().map(|(id, group)| (id.clone(), json!(group).to_string()));
        let mut fields = BTreeMap::from_iter(groups);
        if !self.link_policy.version.is_empty() {
            fields.insert(link_policy::FIELD.to_owned(), json!(self.link_policy).to_string());
        }
        for (id, account) in &self.accounts {
            fields.insert(id.clone(), json!(account).to_string());
            fields.extend(
                account.passes.iter().map(|(name, pass)| (format!("{id}/{name}"), json!(pass).to_string())),
            );
        }
        fields
    }

    /// Returns an active member.
    ///
    /// # Errors
    ///
    /// Fails if no active member has this id.
    pub fn account(&mut self, id: &str) -> Result<&mut Account, MemberError> {
        self.accounts
            .get_mut(id)
            .filter(|account| account.member.state != MemberState::Removed)
            .ok_or(MemberError::Unknown)
    }

    /// Checks that no other member has a name that differs only in case, accents, spacing or punctuation.
    /// Only an administrator (`can_reuse`) can reassign the name of a removed member.
    ///
    /// # Errors
    ///
    /// Fails if the name is taken, or contains characters that could make it look like another.
    pub fn check_name(&self, name: &str, own_id: &str, can_reuse: bool) -> Result<(), MemberError> {
        if name.contains(is_deceptive) {
            return Err(MemberError::Conflict(
                ErrorCode::Conflict,
                "a name cannot contain invisible characters".into(),
            ));
        }
        let letters = |name: &str| normalize(name).replace(|it: char| !it.is_alphanumeric(), "");
        let (wanted, members) = (letters(name), self.accounts.values().map(|account| &account.member));
        let (own, mut others): (Vec<_>, Vec<_>) =
            members.filter(|it| letters(&it.name) == wanted).partition(|it| it.id == own_id);
        others.retain(|it| !can_reuse || it.state != MemberState::Removed);
        match others.first().filter(|_| own.is_empty()) {
            Some(TeamMember { name, .. }) => {
                let message =
                    format!("another member is already named {name}: add a last name or an initial");
                Err(MemberError::Conflict(ErrorCode::NameTaken { name: name.clone() }, message))
            }
            None => Ok(()),
        }
    }

    /// Returns the current member with this lowercase email address.
    pub fn with_email(&self, email: &str) -> Option<&Account> {
        let mut accounts = self.accounts.values().filter(|it| it.member.state != MemberState::Removed);
        accounts.find(|it| it.member.email.as_deref() == Some(email))
    }

    /// Checks that no other member uses this lowercase email address.
    ///
    /// # Errors
    ///
    /// Fails if the address is taken.
    pub fn check_email(&self, email: &str, own_id: &str) -> Result<(), MemberError> {
        let other = self.with_email(email).map(|it| &it.member).filter(|it| it.id != own_id);
        let Some(other) = other else { return Ok(()) };

        let message = format!("{} already uses this email address", other.name);
        Err(MemberError::Conflict(ErrorCode::EmailTaken { name: other.name.clone() }, message))
    }

    /// Adds a member.
    ///
    /// # Errors
    ///
    /// Fails if the team is full, or the email address is taken.
    pub fn add(
        &mut self,
        name: &str,
        email: Option<&str>,
        role: AccessRole,
        state: MemberState,
    ) -> Result<&mut Account, MemberError> {
        let email = email.map(str::to_ascii_lowercase);
        if self.accounts.len() >= MEMBERS_MAX {
            let message = format!("a team can have at most {MEMBERS_MAX} members");
            return Err(MemberError::Conflict(ErrorCode::TooManyMembers { limit: MEMBERS_MAX }, message));
        }
        email.iter().try_for_each(|email| self.check_email(email, ""))?;
        let member = TeamMember {
            id: random_id(),
            name: name.to_owned(),
            email,
            role,
            state,
            created: now_secs(),
            suspended: false,
            budget: Budget::DEFAULT,
            groups: BTreeSet::new(),
        };
        Ok(self.accounts.entry(member.id.clone()).or_insert(Account {
            member,
            subject: None,
            issuer: None,
            subject_sponsors: BTreeSet::new(),
            provider: ProviderState::default(),
            email: EmailState::default(),
            added_by: None,
            version: String::new(),
            passes: BTreeMap::new(),
        }))
    }

    fn read(hash: Value) -> Team {
        let pairs = hash.into_pairs().unwrap_or_default();
        Team::from_fields(pairs.iter().filter_map(|(field, json)| Some((field.as_str()?, json.as_bytes()?))))
    }
}

impl Account {
    /// Changes the member's role and suspension.
    pub fn set_access(&mut self, role: AccessRole, suspended: bool) {
        if role < self.member.role || suspended && !self.member.suspended {
            self.version = random_id();
        }
        (self.member.role, self.member.suspended) = (role, suspended);
    }

    fn version_id(&self) -> String {
        format!("{}-{}", self.member.id, self.version)
    }

    /// Adds a credential. Returns the member and the credential id.
    pub fn issue(&mut self, pass: MemberCredential) -> (TeamMember, String, MemberCredential) {
        // Personal tokens have their own limit, and never make room for anything.
        let others = self.passes.iter().filter(|(_, other)| other.token.is_none());
        if pass.token.is_none() && others.clone().count() >= MEMBER_PASSES_MAX {
            let first = others.min_by_key(|(_, pass)| pass.expires).map(|(id, _)| id.clone());
            self.passes.retain(|id, _| Some(id) != first.as_ref());
        }
        if !pass.is_invitation && self.member.state == MemberState::Invited {
            self.member.state = MemberState::Active;
            self.email.confirm();
        }
        // A new session means that the provider or an administrator has vouched for the member.
        self.provider.is_rejected &= !pass.is_session();
        let id = random_id();
        self.passes.insert(id.clone(), pass.clone());
        (self.member.clone(), id, pass)
    }

    /// Exchanges an invitation for a session. An invitation from another user revokes all other credentials,
    /// so that nobody can use an account alongside its owner without being noticed.
    ///
    /// # Errors
    ///
    /// Fails if the account has no valid invitation with this id, or is suspended.
    pub fn redeem(
        &mut self,
        id: &str,
        from: &str,
    ) -> Result<(TeamMember, String, MemberCredential), MemberError> {
        let invitation = self.passes.remove(id).filter(|pass| pass.is_invitation && pass.is_valid());
        let invitation = invitation.filter(|_| self.member.has_access());
        let MemberCredential { by, mut sponsors, .. } = invitation.ok_or(MemberError::Unknown)?;
        if by.as_ref() != Some(&self.member.id) {
            self.passes.clear();
            self.email.pending = None;
            // A new member does not depend on the administrator who created their account.
            let is_from_creator = self.member.state == MemberState::Invited && by == self.added_by;
            sponsors.extend(by.filter(|_| !is_from_creator));
        }
        Ok(self.issue(MemberCredential { sponsors, ..MemberCredential::session(from) }))
    }

    /// Permanently revokes all of the member's permissions.
    pub fn remove(&mut self) {
        self.member.state = MemberState::Removed;
        self.provider = ProviderState::default();
        self.passes.clear();
    }

    /// Erases everything that identifies a removed member.
    ///
    /// # Errors
    ///
    /// Fails if the member has not been removed.
    pub fn erase(&mut self) -> Result<(), MemberError> {
        if self.member.state != MemberState::Removed {
            return Err(MemberError::Conflict(ErrorCode::Conflict, "remove the member first".into()));
        }
        self.member.name = ERASED_NAME.to_owned();
        self.member.email = None;
        self.email = EmailState::default();
        self.subject = None;
        self.issuer = None;
        Ok(())
    }

    /// Returns true after [`Self::erase`].
    pub fn is_erased(&self) -> bool {
        self.member.state == MemberState::Removed && self.member.name == ERASED_NAME
    }
}

impl MemberCredential {
    /// Creates a credential valid for this many days.
    pub fn valid_for_days(days: u64, is_invitation: bool) -> MemberCredential {
        MemberCredential {
            is_invitation,
            expires: Some(now_secs() + days * 24 * 3_600),
            ..Default::default()
        }
    }

    /// Creates a session for a user at this address.
    pub fn session(from: &str) -> MemberCredential {
        MemberCredential { from: from.to_owned(), ..MemberCredential::valid_for_days(SESSION_DAYS, false) }
    }

    /// Returns true unless this is an invitation or a personal token.
    pub fn is_session(&self) -> bool {
        !self.is_invitation && self.token.is_none()
    }

    /// Returns true unless the credential has expired.
    pub fn is_valid(&self) -> bool {
        self.expires.is_none_or(|expires| expires > now_secs())
    }
}

fn read<T: DeserializeOwned>(json: &Value) -> Option<T> {
    serde_json::from_slice(json.as_bytes()?).ok()
}
