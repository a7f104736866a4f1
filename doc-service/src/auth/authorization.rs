//! The right of an open connection. It can end or change while the connection lives.
//!
//! # When a right changes
//!
//! The service that changes a link, a member or the sharing of a document tells all others on `docs:control`.
//! Each open connection that depends on such a right then asks the cluster again. A message can be lost, so
//! it also asks every [`CHECK_EVERY`].
//!
//! # When the cluster does not answer
//!
//! The connection keeps its right, and asks again every [`AGAIN`]. This is safe, because the links of a
//! document lie in the same slot as its log: while nobody can read the links, nobody can log an edit either.
//! A room that waits too long closes all its clients. A new connection gets in only when the cluster answers.
//! The end of a token's time needs no cluster.

use std::sync::Arc;

use rustidocs_document::people::Access;
use rustidocs_runtime::time::{Duration, now_ms, timeout};
use shared::names::DocumentId;
use tokio::sync::broadcast::Receiver;
use tokio::sync::watch;

use super::Permissions;
use super::claims::{Claims, Role, Scope};
use super::gate::{Auth, Denied};

/// Time between two checks of a link without news of it.
const CHECK_EVERY: Duration = Duration::from_secs(10);

/// Time until the next check if the cluster did not answer.
const AGAIN: Duration = Duration::from_secs(1);

/// Time limit for the answer of the cluster.
const ANSWER_MAX: Duration = Duration::from_secs(5);

/// The right of one connection for one document.
#[derive(Debug)]
pub struct Authorization {
    auth: Arc<Auth>,
    claims: Claims,
    document: DocumentId,
    role: watch::Sender<Role>,
}

impl Authorization {
    /// Checks the right of a new connection.
    ///
    /// # Errors
    ///
    /// The same as for [`Auth::role`].
    pub async fn begin(
        auth: Arc<Auth>,
        claims: Claims,
        document: DocumentId,
    ) -> Result<Authorization, Denied> {
        let role = auth.role(&claims, &document).await?;
        Ok(Authorization { auth, claims, document, role: watch::Sender::new(role) })
    }

    /// The document.
    pub fn document(&self) -> &DocumentId {
        &self.document
    }

    /// The permissions that the token gives.
    pub fn claims(&self) -> &Claims {
        &self.claims
    }

    /// The current permissions.
    pub fn permissions(&self) -> Permissions {
        Permissions { write: *self.role.borrow() >= Role::Write }
    }

    /// The current right, as the client is told.
    pub fn access(&self) -> Access {
        self.auth.access(&self.claims, *self.role.borrow())
    }

    /// Reports each change of the role from now on.
    pub fn changes(&self) -> watch::Receiver<Role> {
        self.role.subscribe()
    }

    /// Keeps the permissions up to date until there are none any more. Returns the reason.
    pub async fn ended(&self) -> Denied {
        let Claims { link, pass, expires, scope, .. } = &self.claims;
        if link.is_none() && pass.is_none() && expires.is_none() && !matches!(scope, Scope::Workspace(_)) {
            return std::future::pending().await;
        }
        // From now on no change is missed. Changes since `begin` are found by the first check.
        let mut changes = self.auth.subscribe();
        loop {
            let role = self.auth.role(&self.claims, &self.document);
            let wait = match timeout(ANSWER_MAX.min(self.time_left()), role).await {
                Ok(Ok(role)) => {
                    self.role.send_if_modified(|known| std::mem::replace(known, role) != role);
                    CHECK_EVERY
                }
                Ok(Err(Denied::Away(_))) | Err(_) => AGAIN,
                Ok(Err(denied)) => return denied,
            };
            let _ =
                timeout(wait.min(self.time_left()), permissions_changed(&mut changes, Some(&self.document)))
                    .await;
        }
    }

    /// Time until the token ends. It is measured anew each time, because somebody may set the clock.
    pub fn time_left(&self) -> Duration {
        let end_ms = self.claims.expires.map_or(u64::MAX, |expires| expires.saturating_mul(1_000));
        Duration::from_millis(end_ms.saturating_sub(now_ms()))
    }
}

/// Waits until permissions may have changed in this document, or in all documents.
pub async fn permissions_changed(changes: &mut Receiver<Option<DocumentId>>, document: Option<&DocumentId>) {
    while let Ok(Some(changed)) = changes.recv().await {
        if document.is_some_and(|own| changed == *own || changed == super::scope::outermost(own)) {
            return;
        }
    }
}
