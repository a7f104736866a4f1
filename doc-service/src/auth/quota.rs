//! Per-user concurrency quotas. They are lower than the service-wide limits, so one user cannot starve the
//! rest.
//!
//! The last user to leave a document or spreadsheet keeps their permit until this service closes the document
//! or another user joins. Otherwise, a user could bypass the quota by opening documents in quick succession,
//! since each one stays open for a while.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use parking_lot::Mutex;
use shared::limits::{PERSON_CONNECTIONS_MAX, PERSON_SHEET_VIEWERS_MAX, PERSON_SHEETS_MAX};
use shared::names::DocumentId;

use super::claims::Claims;
use crate::runtime::outbox::CloseReason;

/// Service usage per token [holder](Claims::holder).
#[derive(Debug, Default)]
pub struct Quotas {
    used: Mutex<HashMap<String, Usage>>,
}

#[derive(Debug, Default)]
struct Usage {
    connections: usize,
    /// Number of web clients per spreadsheet.
    sheets: BTreeMap<DocumentId, usize>,
}

/// Permit for one connection, released on drop.
#[derive(Debug)]
pub struct QuotaPermit {
    quotas: Arc<Quotas>,
    /// `None` if tokens are not required.
    holder: Option<String>,
    sheet: Option<DocumentId>,
}

impl Quotas {
    /// Acquires a connection permit. For a web client, `sheet` is the spreadsheet being displayed.
    ///
    /// # Errors
    /// Fails if the user is over quota.
    pub fn acquire(
        self: &Arc<Quotas>,
        claims: &Claims,
        sheet: Option<&DocumentId>,
    ) -> Result<QuotaPermit, CloseReason> {
        let holder = claims.holder().map(|holder| holder.key);
        if let Some(holder) = &holder {
            let mut all = self.used.lock();
            let used = all.entry(holder.clone()).or_default();
            used.check(sheet)?;
            used.connections += 1;
            if let Some(sheet) = sheet {
                *used.sheets.entry(sheet.clone()).or_default() += 1;
            }
        }
        Ok(QuotaPermit { quotas: self.clone(), holder, sheet: sheet.cloned() })
    }
}

impl Usage {
    fn check(&self, sheet: Option<&DocumentId>) -> Result<(), CloseReason> {
        let viewers = sheet.map(|sheet| self.sheets.get(sheet).copied().unwrap_or_default());
        if self.connections >= PERSON_CONNECTIONS_MAX {
            Err(CloseReason::Full("connections using your link or token"))
        } else if viewers == Some(0) && self.sheets.len() >= PERSON_SHEETS_MAX {
            Err(CloseReason::Full("open spreadsheets using your link or token"))
        } else if viewers >= Some(PERSON_SHEET_VIEWERS_MAX) {
            Err(CloseReason::Full("connections to this spreadsheet using your link or token"))
        } else {
            Ok(())
        }
    }
}

impl Drop for QuotaPermit {
    fn drop(&mut self) {
        let Some(holder) = &self.holder else { return };
        let mut all = self.quotas.used.lock();
        let Some(used) = all.get_mut(holder) else { return };
        used.connections -= 1;
        if let Some(sheet) = &self.sheet
            && let Some(viewers) = used.sheets.get_mut(sheet)
        {
            *viewers -= 1;
            if *viewers == 0 {
                used.sheets.remove(sheet);
            }
        }
        if used.connections == 0 {
            all.remove(holder);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::claims::{AccessRole, Identity, TokenScope};
    use super::*;

    fn user_claims(id: Option<&str>, name: &str) -> Claims {
        let identity = Identity { name: Some(name.to_owned()), id: id.map(str::to_owned) };
        Claims {
            scope: TokenScope::Everything,
            role: AccessRole::Write,
            identity: Some(identity),
            ..Claims::unrestricted()
        }
    }

    fn sheet(number: usize) -> DocumentId {
        format!("sheet {number}").parse().unwrap()
    }

    #[test]
    fn one_user_cannot_starve_others() {
        let quotas = Arc::new(Quotas::default());
        let (ana, ben) = (user_claims(Some("ana"), "Ana"), user_claims(None, "Ben"));
        let again = user_claims(Some("ana"), "Ana with another token");
        let refused = |claims: &Claims, sheet: Option<&DocumentId>, what: &str| {
            let refused = quotas.acquire(claims, sheet).unwrap_err();
            assert!(
                refused.to_string().starts_with(&format!("too many {what} using your link")),
                "{refused}"
            );
        };
        let mut permits: Vec<_> = (0..PERSON_SHEETS_MAX)
            .map(|number| quotas.acquire(&ana, Some(&sheet(number))).unwrap())
            .collect();
        refused(&again, Some(&sheet(PERSON_SHEETS_MAX)), "open spreadsheets");
        let more = 1..PERSON_SHEET_VIEWERS_MAX;
        permits.extend(more.map(|_| quotas.acquire(&ana, Some(&sheet(0))).unwrap()));
        refused(&ana, Some(&sheet(0)), "connections to this spreadsheet");
        let rest = permits.len()..PERSON_CONNECTIONS_MAX;
        permits.extend(rest.map(|_| quotas.acquire(&again, None).unwrap()));
        refused(&ana, None, "connections");
        let _other = quotas.acquire(&ben, Some(&sheet(0))).unwrap();
        drop(permits);
        assert_eq!(quotas.used.lock().len(), 1, "only Ben should remain");
        assert!(quotas.acquire(&ana, Some(&sheet(99))).is_ok());
    }

    #[test]
    fn quotas_do_not_apply_when_token_auth_is_disabled() {
        let quotas = Arc::new(Quotas::default());
        let everybody = Claims::unrestricted();
        let permits: Vec<_> =
            (0..=PERSON_CONNECTIONS_MAX).map(|_| quotas.acquire(&everybody, None)).collect();
        assert!(permits.iter().all(Result::is_ok));
    }
}
