//! An open connection's authorization, which can expire or change at any time.
//!
//! # When a right changes
//!
//! A service instance that changes a link, member or sharing setting notifies the other instances on
//! `docs:control`. Each affected connection then rechecks its permissions with the cluster. Because messages
//! can be lost, connections also recheck every [`CHECK_EVERY`].
//!
//! # When the cluster does not answer
//!
//! While its permissions cannot be read, the connection keeps its access and retries at the [`AGAIN`]
//! interval, so that it survives a failover. After [`UNVERIFIED_MAX`], it is closed. Members are not stored
//! in the same shard as the document, so a user could otherwise keep editing after losing access. New
//! connections are only admitted once the cluster responds. Token expiry does not depend on the cluster.

use std::sync::Arc;

use rustidocs_document::users::Access;
use rustidocs_runtime::client::ClientError;
use rustidocs_runtime::time::{Duration, Instant, now_ms, sleep, timeout};
use shared::names::DocumentId;
use tokio::sync::broadcast::Receiver;
use tokio::sync::watch;

use super::authorizer::Auth;
use super::claims::{AccessRole, Claims, TokenScope};
use super::denied::AccessDenied;
use super::{Action, AuthorizedDocument, Permissions};
use crate::runtime::announce::PermissionChange;

/// Interval for rechecking a share link's permissions even if no change notification arrives.
const CHECK_EVERY: Duration = Duration::from_secs(10);

/// Retry delay if the cluster did not respond.
const AGAIN: Duration = Duration::from_secs(1);

/// Minimum interval between checks for changes that affect everyone. Any member can cause those by sharing a
/// folder.
const GLOBAL_PAUSE: Duration = Duration::from_secs(1);

/// Timeout for the cluster's reply.
const ANSWER_MAX: Duration = Duration::from_secs(5);

/// How long a connection stays open while its permissions cannot be read. Longer than a failover.
const UNVERIFIED_MAX: Duration = Duration::from_secs(15);

/// One connection's access to one document.
#[derive(Debug)]
pub struct Authorization {
    auth: Arc<Auth>,
    claims: Claims,
    document: AuthorizedDocument,
    role: watch::Sender<AccessRole>,
}

impl Authorization {
    /// Authorizes a new connection.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`Auth::authorize`].
    pub async fn begin(
        auth: Arc<Auth>,
        claims: Claims,
        document: DocumentId,
    ) -> Result<Authorization, AccessDenied> {
        let (document, approval) = auth.authorize_document(&claims, Action::Connect, document).await?;
        Ok(Authorization { auth, claims, document, role: watch::Sender::new(approval.role) })
    }

    /// The document.
    pub fn document(&self) -> &AuthorizedDocument {
        &self.document
    }

    /// The permissions that the token grants.
    pub fn claims(&self) -> &Claims {
        &self.claims
    }

    /// Counts a request on this connection against the caller's budget, and waits until there is room for it.
    pub async fn throttle(&self) {
        while self.auth.throttle(&self.claims).await.is_err() {
            sleep(AGAIN).await;
        }
    }

    /// The current permissions.
    pub fn permissions(&self) -> Permissions {
        Permissions { write: Action::Edit.is_allowed_for(*self.role.borrow()) }
    }

    /// The current access, as reported to the client.
    pub fn access(&self) -> Access {
        self.auth.access(&self.claims, *self.role.borrow())
    }

    /// Subscribes to role changes.
    pub fn changes(&self) -> watch::Receiver<AccessRole> {
        self.role.subscribe()
    }

    /// Keeps the permissions up to date until access is lost. Returns the reason.
    pub async fn wait_revoked(&self) -> AccessDenied {
        let Claims { link, pass, expires, scope, .. } = &self.claims;
        if link.is_none() && pass.is_none() && expires.is_none() && !matches!(scope, TokenScope::Workspace(_))
        {
            return std::future::pending().await;
        }
        // Subscribe first so that no later change is missed. The first check picks up any changes made since
        // `begin`.
        let mut changes = PermissionWatcher::new(&self.auth);
        let mut failing_since = None;
        loop {
            let since = *failing_since.get_or_insert_with(Instant::now);
            // Boxed, because every connection holds this future while it waits.
            let role = Box::pin(self.auth.role(&self.claims, &self.document));
            let wait = match timeout(ANSWER_MAX.min(self.time_left()), role).await {
                Ok(Ok(role)) => {
                    self.role.send_if_modified(|known| std::mem::replace(known, role) != role);
                    failing_since = None;
                    CHECK_EVERY
                }
                Ok(Err(AccessDenied::ClusterUnavailable(_))) | Err(_) if since.elapsed() < UNVERIFIED_MAX => {
                    AGAIN
                }
                Err(_) => return ClientError::Deadline("permissions could not be verified".into()).into(),
                Ok(Err(denied)) => return denied,
            };
            let changed = changes.changed(&self.claims, Some(&self.document));
            let _ = timeout(wait.min(self.time_left()), changed).await;
        }
    }

    /// Time until the token expires. Recomputed each time, because the clock may be adjusted.
    pub fn time_left(&self) -> Duration {
        let end_ms = self.claims.expires.map_or(u64::MAX, |expires| expires.saturating_mul(1_000));
        Duration::from_millis(end_ms.saturating_sub(now_ms()))
    }
}

/// A connection's subscription to permission changes.
#[derive(Debug)]
pub struct PermissionWatcher {
    changes: Receiver<PermissionChange>,
    last_global: Option<Instant>,
}

impl PermissionWatcher {
    /// Subscribes to all later changes.
    pub fn new(auth: &Auth) -> PermissionWatcher {
        PermissionWatcher { changes: auth.subscribe(), last_global: None }
    }

    /// Waits for a change that may affect this caller's access to a document, or to the document list.
    pub async fn changed(&mut self, claims: &Claims, document: Option<&DocumentId>) {
        let is_own = |id: &DocumentId| document.is_some_and(|own| super::scope::belongs_to(own, id));
        loop {
            match self.changes.recv().await {
                Ok(PermissionChange::Document(id)) if !is_own(&id) => {}
                Ok(PermissionChange::Sessions(member)) if claims.member() != Some(&member) => {}
                Ok(PermissionChange::Document(_) | PermissionChange::Sessions(_)) => break,
                Ok(PermissionChange::All) | Err(_) => {
                    let pause = self.last_global.map(|last| GLOBAL_PAUSE.saturating_sub(last.elapsed()));
                    sleep(pause.unwrap_or_default()).await;
                    self.last_global = Some(Instant::now());
                    break;
                }
            }
        }
        // The caller's next check covers all earlier changes.
        self.changes = self.changes.resubscribe();
    }
}
