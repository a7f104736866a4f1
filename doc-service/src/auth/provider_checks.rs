//! Keeps accounts in step with the identity provider (`docs/decisions/members.md`).
//!
//! The provider does not report changes. The service therefore keeps each member's refresh token, and uses it
//! to ask whether they still have an account, and what their address and groups are.

use futures_util::future::join_all;
use rustidocs_document::users::member::AuditAction;
use rustidocs_oidc::Transport;
use rustidocs_runtime::time::{Duration, sleep, timeout};

use super::lifetime::now_secs;
use super::members::{MemberError, Team};
use super::provider_state::{BATCH_ACCOUNTS, Batch, Check};
use super::settings::OidcSettings;
use super::sign_in::transport;
use super::{Auth, Claims, Identity};
use crate::runtime::announce::PermissionChange;

/// Longest and shortest interval between two searches for accounts that are due.
const SEARCH_INTERVAL: Duration = Duration::from_secs(60);
const SEARCH_PAUSE: Duration = Duration::from_millis(500);

impl Auth {
    /// Checks accounts as they become due, until the future is dropped.
    pub async fn check_with_provider(&self, settings: &OidcSettings) -> ! {
        loop {
            let mut changes = self.subscribe();
            let checked = self.check_batch(settings).await;
            if let Err(error) = &checked {
                tracing::warn!(%error, "failed to check accounts with the identity provider");
            }
            sleep(SEARCH_PAUSE).await;
            if !matches!(checked, Ok(BATCH_ACCOUNTS)) {
                // A new group makes all accounts due.
                let changed =
                    async { while changes.recv().await.is_ok_and(|it| it != PermissionChange::All) {} };
                let _ = timeout(SEARCH_INTERVAL, changed).await;
            }
        }
    }

    /// Returns the number of accounts that were due.
    async fn check_batch(&self, settings: &OidcSettings) -> Result<usize, MemberError> {
        let claim = |team: &mut Team| Ok(team.claim_checks(settings, now_secs()));
        let Batch { checks, changes } = self.members.update(claim).await?;
        let count = checks.len() + changes.len();
        self.announce_provider_changes(changes).await;

        let ask = async |check: Check| {
            let answer =
                settings.provider.refresh(Transport(transport), &check.subject, &check.refresh_token);
            match answer.await {
                Ok(answer) => Some((check, answer)),
                Err(error) => {
                    tracing::warn!(
                        error,
                        member = check.member,
                        "the identity provider did not confirm an account"
                    );
                    None
                }
            }
        };
        let answers = Vec::from_iter(join_all(checks.into_iter().map(ask)).await.into_iter().flatten());
        if !answers.is_empty() {
            let finish = |team: &mut Team| {
                Ok(answers.iter().filter_map(|(check, answer)| team.finish_check(check, answer)).collect())
            };
            self.announce_provider_changes(self.members.update(finish).await?).await;
        }
        Ok(count)
    }

    /// Records changes that the provider has caused, and makes open connections recheck their access.
    pub(super) async fn announce_provider_changes(&self, changes: Vec<String>) {
        if changes.is_empty() {
            return;
        }
        self.broadcast_permission_change(PermissionChange::All).await;
        let identity = Some(Identity { name: Some("Identity provider".to_owned()), id: None });
        let provider = Claims { identity, ..Claims::unrestricted() };
        for detail in changes {
            self.audit.record(&provider, AuditAction::ChangedMember, None, detail).await;
        }
    }
}
