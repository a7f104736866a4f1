//! Identifies callers, and determines their role for each document.

use std::slice;
use std::sync::Arc;

use rustidocs_catalog::Catalog;
use rustidocs_document::api::Timestamp;
use rustidocs_document::catalog::{Meta, MetaLookup};
use rustidocs_document::users::Access;
use rustidocs_document::users::member::{AuditAction, Budget};
use rustidocs_runtime::client::{Client, ClientError};
use rustidocs_runtime::time::{Duration, sleep};
use shared::limits::{LINK_CHAIN_MAX, LINK_CHANGES_MAX};
use shared::names::DocumentId;
use tokio::sync::broadcast;

use super::allowed_origins::AllowedOrigins;
use super::audit::Audit;
use super::claims::{AccessRole, Claims, TokenScope, TokenValidationError};
use super::denied::AccessDenied;
use super::folders::{FolderStore, FolderTree};
use super::keys::Keys;
use super::lifetime::now_secs;
use super::links::{Links, ShareLink};
use super::members::Members;
use super::quota::Quotas;
use super::revocations::Revocations;
use super::{Action, Resource, scope};
use crate::runtime::announce::{self, PermissionChange};
use crate::runtime::rate::KeyedRateLimiter;

/// Timeout for saving a permission change.
const SAVED_DEADLINE: Duration = Duration::from_secs(4);

/// Seconds of a member's request budget that can be used at once.
const BURST_S: f64 = 20.0;

/// Longest delay for a request that exceeds the rate. It is shorter for guests, so that they can never keep
/// the member who invited them from revoking their link.
const GUEST_DELAY_MAX: Duration = Duration::from_secs(1);
const MEMBER_DELAY_MAX: Duration = Duration::from_secs(4);

/// Number of times that a member can change their email address at once, and per second after that.
const EMAIL_CHANGES_BURST: f64 = 5.0;
const EMAIL_CHANGES_PER_SECOND: f64 = 1.0 / 3_600.0;

/// Makes authorization decisions.
#[derive(Debug)]
pub struct Auth {
    /// The origins that can use the service.
    pub allowed_origins: AllowedOrigins,
    /// Share links.
    pub links: Links,
    /// The team's users and API clients.
    pub members: Members,
    /// The folders.
    pub folders: Arc<FolderStore>,
    /// Access that stays revoked even if the cluster loses the change.
    pub revocations: Arc<Revocations>,
    /// The audit log.
    pub audit: Arc<Audit>,
    /// Per-user concurrency quotas.
    pub quotas: Arc<Quotas>,
    pub(super) keys: Option<Keys>,
    client: Client,
    catalog: Catalog,
    request_rates: KeyedRateLimiter,
    email_changes: KeyedRateLimiter,
    changes: broadcast::Sender<PermissionChange>,
}

/// The documents that a user can list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ListScope {
    /// All documents in this workspace.
    Workspace(Option<String>),
    /// Only the given document.
    Document(DocumentId),
}

impl Auth {
    /// Creates the service's authorizer. If no keys are configured, everyone has full access.
    pub fn new(client: Client, keys: Option<Keys>, allowed_origins: AllowedOrigins) -> Auth {
        let revocations = Arc::new(Revocations::new(client.clone()));
        let members = Members::new(client.clone(), revocations.clone());
        Auth {
            allowed_origins,
            links: Links { client: client.clone(), revocations: revocations.clone() },
            folders: Arc::new(FolderStore::new(client.clone(), revocations.clone(), members.cache.clone())),
            members,
            revocations,
            audit: Arc::new(Audit::new(client.clone())),
            quotas: Arc::default(),
            keys,
            catalog: Catalog::new(client.clone()),
            client,
            request_rates: KeyedRateLimiter::default(),
            email_changes: KeyedRateLimiter::default(),
            changes: broadcast::Sender::new(LINK_CHANGES_MAX),
        }
    }

    /// Returns the permissions for a token sent from the given address. If the token's signing key is
    /// unknown, waits for the JWKS to be refreshed.
    ///
    /// # Errors
    ///
    /// Returns [`AccessDenied::Token`] if a token is required and it is missing, fails [`Keys::check`], or is
    /// no longer valid.
    pub async fn authenticate(&self, token: Option<&str>, from: String) -> Result<Claims, AccessDenied> {
        let mut claims = Claims { from, ..Claims::unrestricted() };
        let Some(keys) = &self.keys else { return Ok(claims) };
        let token = token.filter(|token| !token.is_empty()).ok_or(TokenValidationError::Missing)?;
        let mut checked = keys.check(token, now_secs());
        if matches!(checked, Err(TokenValidationError::Algorithm | TokenValidationError::Signature))
            && keys.fetch_missing_key(token).await
        {
            checked = keys.check(token, now_secs());
        }
        let entered = async {
            claims = Claims { from: claims.from.clone(), ..checked? };
            if let (TokenScope::Document(own), Some(link)) = (&claims.scope, &claims.link) {
                claims.budget = Some(self.resolve_link(own, link).await?.1);
            }
            self.current_claims(&claims).await
        };
        let entered = entered.await;
        if let Err(AccessDenied::Token(bad)) = &entered {
            self.audit.record(&claims, AuditAction::SignInFailed, None, bad).await;
        }
        entered
    }

    /// Counts a request against the caller's budget, and waits if it exceeds the rate.
    ///
    /// # Errors
    ///
    /// Returns [`AccessDenied::RateLimited`] if the wait would be too long.
    pub async fn throttle(&self, claims: &Claims) -> Result<(), AccessDenied> {
        let Some((holder, budget)) = &claims.budget else { return Ok(()) };
        let rate = f64::from(budget.requests_per_second.max(1));
        let delay_max = if claims.link.is_some() { GUEST_DELAY_MAX } else { MEMBER_DELAY_MAX };
        let delay = self.request_rates.take(holder, rate, rate * BURST_S, delay_max);
        match delay.ok_or(AccessDenied::RateLimited)? {
            Duration::ZERO => {}
            delay => sleep(delay).await,
        }
        Ok(())
    }

    /// Counts a change of a member's email address. Without a limit, they could have mail sent to anyone.
    ///
    /// # Errors
    ///
    /// Returns [`AccessDenied::RateLimited`] after too many changes.
    pub fn throttle_email_change(&self, member: &str) -> Result<(), AccessDenied> {
        let delay =
            self.email_changes.take(member, EMAIL_CHANGES_PER_SECOND, EMAIL_CHANGES_BURST, Duration::ZERO);
        delay.map(drop).ok_or(AccessDenied::RateLimited)
    }

    /// Returns up-to-date permissions for a member's token. The permissions of other tokens never change.
    async fn current_claims(&self, claims: &Claims) -> Result<Claims, AccessDenied> {
        let Some(pass) = &claims.pass else { return Ok(claims.clone()) };
        match self.members.find(claims.member().unwrap_or_default(), pass).await? {
            Some((_, Some(pass))) if pass.is_invitation => Err(TokenValidationError::Invitation.into()),
            Some((member, Some(pass))) => {
                let claims = Claims { sponsors: pass.sponsors, ..claims.clone() }.with_member(&member);
                Ok(match pass.token {
                    Some(token) => claims.limited_to(token),
                    None => claims,
                })
            }
            _ => Err(TokenValidationError::SignedOut.into()),
        }
    }

    /// Subscribes to permission changes.
    pub fn subscribe(&self) -> broadcast::Receiver<PermissionChange> {
        self.changes.subscribe()
    }

    /// Keeps the JWKS and the copy of the member list up to date.
    pub async fn refresh(&self) -> ! {
        let Some(keys) = &self.keys else { std::future::pending().await };
        let refresh_folders = || self.folders.refresh();
        tokio::select! {
            biased;
            never = keys.refresh() => never,
            never = self.members.cache.refresh(&self.client, self.subscribe(), refresh_folders) => never,
        }
    }

    /// Returns the caller's role for a document, if any.
    ///
    /// # Errors
    ///
    /// Returns [`AccessDenied::OutOfScope`] if the token is not for this document, [`AccessDenied::Token`] if
    /// it is expired or revoked, or [`AccessDenied::ClusterUnavailable`] if the cluster is unavailable.
    pub async fn role(&self, claims: &Claims, document: &DocumentId) -> Result<AccessRole, AccessDenied> {
        let revocations = self.revocations.count();
        let role = self.read_role(claims, document).await;
        // Lowering a role revokes its old version, so a check that has just read that version finds no
        // access at all.
        let is_denied = matches!(role, Err(AccessDenied::Token(_) | AccessDenied::OutOfScope));
        if is_denied && self.revocations.count() != revocations {
            return self.read_role(claims, document).await;
        }
        role
    }

    async fn read_role(&self, claims: &Claims, document: &DocumentId) -> Result<AccessRole, AccessDenied> {
        if claims.is_expired(now_secs()) {
            return Err(TokenValidationError::Expired.into());
        }
        match (&claims.scope, &claims.link) {
            // Share links do not grant access to subdocuments, because a guest could fill the disk by
            // creating them.
            (TokenScope::Document(own), Some(link)) if own == document => {
                self.link_role(document, link).await
            }
            (_, Some(_)) => Err(AccessDenied::OutOfScope),
            (_, None) => self.role_by_scope(&self.current_claims(claims).await?, document).await,
        }
    }

    async fn role_by_scope(
        &self,
        claims: &Claims,
        document: &DocumentId,
    ) -> Result<AccessRole, AccessDenied> {
        match &claims.scope {
            TokenScope::Everything if claims.has_unconditional_access() => Ok(claims.role),
            // A subdocument belongs to its parent's workspace, regardless of where it is listed.
            TokenScope::Everything | TokenScope::Workspace(_) => {
                match self.catalog.find(&scope::root_document(document)).await {
                    Ok(MetaLookup::Document(meta)) => {
                        let meta = self.revocations.restrict(meta);
                        let folders = self.folders.tree_for(slice::from_ref(&meta)).await?;
                        role_for_listed_document(claims, &meta, &folders).ok_or(AccessDenied::OutOfScope)
                    }
                    // Administrators can create a document with any id.
                    Ok(_) if claims.is_global_admin() => Ok(claims.role),
                    Ok(_) => Err(AccessDenied::OutOfScope),
                    Err(error) => Err(error.into()),
                }
            }
            TokenScope::Documents(patterns) if patterns.iter().any(|it| it.covers(document)) => {
                Ok(claims.role)
            }
            TokenScope::Document(own) if scope::belongs_to(document, own) => Ok(claims.role),
            TokenScope::Document(_) | TokenScope::Documents(_) | TokenScope::Metrics => {
                Err(AccessDenied::OutOfScope)
            }
        }
    }

    /// Returns a link's effective role. This is the link's own role, capped at the lowest role among its
    /// creators.
    ///
    /// # Errors
    ///
    /// Returns [`AccessDenied::Token`] if any of the link's creators has lost access,
    /// [`AccessDenied::OutOfScope`] while the document is quarantined or links are forbidden, or
    /// [`AccessDenied::ClusterUnavailable`] if the cluster is unavailable.
    pub async fn link_role(&self, document: &DocumentId, id: &str) -> Result<AccessRole, AccessDenied> {
        Ok(self.resolve_link(document, id).await?.0)
    }

    /// Returns a link's effective role, and the budget that it uses.
    async fn resolve_link(
        &self,
        document: &DocumentId,
        id: &str,
    ) -> Result<(AccessRole, (String, Budget)), AccessDenied> {
        let (mut role, mut id) = (AccessRole::Admin, id.to_owned());
        let meta = match self.catalog.find(&scope::root_document(document)).await? {
            MetaLookup::Document(meta) if meta.quarantined => return Err(AccessDenied::OutOfScope),
            MetaLookup::Document(meta) => self.revocations.restrict(meta),
            MetaLookup::Nothing | MetaLookup::Deleted => return Err(TokenValidationError::Revoked.into()),
        };
        let policy = self.members.link_policy().await?;
        for _ in 0..LINK_CHAIN_MAX {
            let link = self.links.find(document, &id).await?.ok_or(TokenValidationError::Revoked)?;
            if policy.is_forbidden {
                return Err(AccessDenied::OutOfScope);
            }
            let link = policy.apply(link);
            if link.is_expired(now_secs()) {
                return Err(TokenValidationError::Expired.into());
            }
            role = role.min(link.role);
            for sponsor in &link.sponsors {
                let admin =
                    self.members.find(sponsor, "").await?.filter(|(it, _)| it.role == AccessRole::Admin);
                admin.ok_or(TokenValidationError::Revoked)?;
            }
            match (link.by_link, link.by_member) {
                (Some(maker), _) => id = maker,
                (None, None) => return Ok((role, (id, Budget::DEFAULT))),
                (None, Some(maker)) => {
                    let (member, _) =
                        self.members.find(&maker, "").await?.ok_or(TokenValidationError::Revoked)?;
                    let folders = self.folders.tree_for(slice::from_ref(&meta)).await?;
                    let creator = Claims::unrestricted().with_member(&member);
                    let limit = role_for_listed_document(&creator, &meta, &folders);
                    return Ok((
                        role.min(limit.ok_or(TokenValidationError::Revoked)?),
                        (maker, member.budget),
                    ));
                }
            }
        }
        Err(TokenValidationError::Revoked.into())
    }

    /// Returns the role that the caller had for a deleted document. Share links no longer apply, because they
    /// are deleted with the document.
    pub fn role_for_deleted_document(
        &self,
        claims: &Claims,
        meta: &Meta,
        folders: &FolderTree,
    ) -> Option<AccessRole> {
        let covers = match &claims.scope {
            TokenScope::Everything | TokenScope::Workspace(_) | TokenScope::Documents(_) => {
                return role_for_listed_document(claims, meta, folders);
            }
            TokenScope::Document(own) => claims.link.is_none() && scope::belongs_to(&meta.id, own),
            TokenScope::Metrics => false,
        };
        covers.then_some(claims.role)
    }

    /// Returns true if the service has members and the caller is allowed to list them.
    pub fn can_view_team(&self, claims: &Claims) -> bool {
        self.supports_links() && (claims.signed_in_member().is_some() || claims.is_global_admin())
    }

    /// Checks that the caller can create a document. Returns the workspace to create it in.
    ///
    /// # Errors
    ///
    /// Returns [`AccessDenied::OutOfScope`] if the token is for another workspace or document,
    /// [`AccessDenied::Role`] if it cannot write, or [`AccessDenied::ChosenId`] if a workspace token
    /// specifies an id. A document token can also fail as in [`Self::role`].
    pub async fn authorize_create(
        &self,
        claims: &Claims,
        id: Option<&str>,
        workspace: Option<String>,
    ) -> Result<Option<String>, AccessDenied> {
        if claims.token.as_ref().is_some_and(|token| !token.documents.is_empty()) {
            return Err(AccessDenied::OutOfScope);
        }
        match &claims.scope {
            TokenScope::Everything => {
                require_at_least(claims.role, AccessRole::Write)?;
                Ok(workspace)
            }
            TokenScope::Workspace(own) if workspace.as_ref().is_none_or(|workspace| workspace == own) => {
                require_at_least(claims.role, AccessRole::Write)?;
                if id.is_some() { Err(AccessDenied::ChosenId) } else { Ok(Some(own.clone())) }
            }
            TokenScope::Document(_) | TokenScope::Documents(_) if workspace.is_none() => {
                let id = id.and_then(|id| id.parse().ok()).ok_or(AccessDenied::OutOfScope)?;
                // The desktop app tries this whenever it opens a link, so it is not logged as a denial.
                require_at_least(self.role(claims, &id).await?, AccessRole::Write)?;
                Ok(None)
            }
            TokenScope::Workspace(_)
            | TokenScope::Document(_)
            | TokenScope::Documents(_)
            | TokenScope::Metrics => Err(AccessDenied::OutOfScope),
        }
    }

    /// Returns which of a workspace's documents the caller can list.
    ///
    /// # Errors
    ///
    /// Returns [`AccessDenied::OutOfScope`] if the token is not for this workspace. A token for a document
    /// can also fail as in [`Self::role`].
    pub async fn list_scope(
        &self,
        claims: &Claims,
        workspace: Option<String>,
    ) -> Result<ListScope, AccessDenied> {
        match &claims.scope {
            TokenScope::Everything => Ok(ListScope::Workspace(workspace)),
            TokenScope::Workspace(own) if workspace.as_ref().is_none_or(|workspace| workspace == own) => {
                Ok(ListScope::Workspace(Some(own.clone())))
            }
            TokenScope::Document(own) if workspace.is_none() => {
                self.authorize(claims, Action::ReadMetadata, Resource::Document(own)).await?;
                Ok(ListScope::Document(own.clone()))
            }
            TokenScope::Workspace(_)
            | TokenScope::Document(_)
            | TokenScope::Documents(_)
            | TokenScope::Metrics => Err(AccessDenied::OutOfScope),
        }
    }

    /// Returns the caller's role for the document list.
    ///
    /// # Errors
    ///
    /// Returns [`AccessDenied::OutOfScope`] if the token is for specific documents.
    pub fn document_list_role(&self, claims: &Claims) -> Result<AccessRole, AccessDenied> {
        match claims.scope {
            TokenScope::Everything | TokenScope::Workspace(_) => Ok(claims.role),
            TokenScope::Document(_) | TokenScope::Documents(_) | TokenScope::Metrics => {
                Err(AccessDenied::OutOfScope)
            }
        }
    }

    /// Returns the access details to report to a client that has the given role for a document.
    pub fn access(&self, claims: &Claims, role: AccessRole) -> Access {
        let super::Identity { name, id: user } = claims.identity.clone().unwrap_or_default();
        Access {
            role,
            name,
            user,
            expires: claims.expires.map(Timestamp::from_seconds),
            links: Action::CreateLink.is_allowed_for(role) && self.supports_links(),
            member: claims.signed_in_member().map(str::to_owned),
            team: self.can_view_team(claims),
            guest: claims.link.is_some(),
        }
    }

    /// Returns true if links can be created, which requires a secret.
    pub fn supports_links(&self) -> bool {
        self.keys.as_ref().is_some_and(Keys::can_sign)
    }

    /// Signs a token. Returns `None` if no secret is configured.
    pub fn sign(&self, claims: &Claims) -> Option<String> {
        self.keys.as_ref()?.sign(claims)
    }

    /// Changes the role that a link grants to everyone who uses it. Returns `None` if there is no such link.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError`] if the cluster is unreachable or rejects the command.
    pub async fn change_link(
        &self,
        document: &DocumentId,
        id: &str,
        role: AccessRole,
        by: &Claims,
    ) -> Result<Option<ShareLink>, ClientError> {
        let changed = self.links.set_role(document, id, role, by).await?;
        self.broadcast_permission_change(PermissionChange::Document(document.clone())).await;
        Ok(changed)
    }

    /// Revokes a link. Returns false if there is no such link.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError`] if the cluster is unreachable or rejects the command.
    pub async fn revoke_link(&self, document: &DocumentId, id: &str) -> Result<bool, ClientError> {
        let is_removed = self.links.remove(document, id).await?;
        self.revocations.add(Vec::from_iter(is_removed.then(|| id.to_owned()))).await;
        self.broadcast_permission_change(PermissionChange::Document(document.clone())).await;
        Ok(is_removed)
    }

    /// Makes the affected connections recheck their permissions.
    pub fn recheck_permissions(&self, change: PermissionChange) {
        // Without open connections, there is no one to notify.
        let _ = self.changes.send(change);
    }

    /// Handles a change that this service or another one has made.
    pub fn handle_permission_change(&self, change: PermissionChange) {
        if !matches!(change, PermissionChange::Document(_)) {
            self.members.cache.invalidate();
        }
        self.recheck_permissions(change);
    }

    /// Notifies all service instances of a permission change. Returns once the change is saved.
    pub async fn broadcast_permission_change(&self, change: PermissionChange) {
        self.handle_permission_change(change.clone());
        announce::permissions_changed(&self.client, &change).await;
        self.wait_saved().await;
    }

    /// Waits until every primary has saved its data, so that a crash cannot restore revoked access.
    pub async fn wait_saved(&self) {
        if let Err(error) = self.client.verify_durable_writes(SAVED_DEADLINE).await {
            tracing::warn!(%error, "could not confirm that a permission change was saved");
        }
    }
}

/// Returns the role that a token for several documents grants for a listed document.
pub fn role_for_listed_document(claims: &Claims, meta: &Meta, folders: &FolderTree) -> Option<AccessRole> {
    match &claims.scope {
        TokenScope::Everything if claims.has_unconditional_access() => Some(claims.role),
        TokenScope::Workspace(own) if *own != meta.workspace => None,
        TokenScope::Everything | TokenScope::Workspace(_) => {
            // A subdocument inherits its parent's permissions.
            let is_subdocument = scope::root_document(&meta.id) != meta.id;
            if is_subdocument || claims.token.as_ref().is_some_and(|token| !token.covers(&meta.id)) {
                None
            } else if meta.quarantined {
                claims.cap_role(claims.is_global_admin().then_some(AccessRole::Admin))
            } else {
                claims.cap_role(folders.granted_role(claims, meta))
            }
        }
        TokenScope::Documents(patterns) => {
            patterns.iter().any(|it| it.covers(&meta.id)).then_some(claims.role)
        }
        TokenScope::Document(_) | TokenScope::Metrics => None,
    }
}

fn require_at_least(role: AccessRole, needed: AccessRole) -> Result<(), AccessDenied> {
    if role >= needed { Ok(()) } else { Err(AccessDenied::Role(needed)) }
}
