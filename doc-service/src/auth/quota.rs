//! What each person uses at the same time. The bounds for one person are lower than those of the whole
//! service, so that nobody takes the places of all others.
//!
//! The last person who leaves a document or a sheet keeps the permit until it is closed here, or until
//! somebody comes. Otherwise, one could open one document after the other, and each would stay open for a
//! while.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use parking_lot::Mutex;
use shared::limits::{PERSON_CONNECTIONS_MAX, PERSON_SHEET_VIEWERS_MAX, PERSON_SHEETS_MAX};
use shared::names::DocumentId;

use super::claims::Claims;
use crate::runtime::outbox::CloseReason;

/// The use of the service by each [holder](Claims::holder) of a token.
#[derive(Debug, Default)]
pub struct Quotas {
    used: Mutex<HashMap<String, Used>>,
}

#[derive(Debug, Default)]
struct Used {
    connections: usize,
    /// Number of browsers by sheet.
    sheets: BTreeMap<DocumentId, usize>,
}

/// Permit for one connection. It is given back when it is dropped.
#[derive(Debug)]
pub struct QuotaPermit {
    quotas: Arc<Quotas>,
    /// `None` where nobody needs a token.
    holder: Option<String>,
    sheet: Option<DocumentId>,
}

impl Quotas {
    /// Permits a connection. `sheet` is the sheet that it shows in a browser.
    ///
    /// # Errors
    /// The person uses too much.
    pub fn take(
        self: &Arc<Quotas>,
        claims: &Claims,
        sheet: Option<&DocumentId>,
    ) -> Result<QuotaPermit, CloseReason> {
        let holder = claims.holder();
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

impl Used {
    fn check(&self, sheet: Option<&DocumentId>) -> Result<(), CloseReason> {
        let viewers = sheet.map(|sheet| self.sheets.get(sheet).copied().unwrap_or_default());
        if self.connections >= PERSON_CONNECTIONS_MAX {
            Err(CloseReason::Full("connections with your link or token"))
        } else if viewers == Some(0) && self.sheets.len() >= PERSON_SHEETS_MAX {
            Err(CloseReason::Full("open sheets with your link or token"))
        } else if viewers >= Some(PERSON_SHEET_VIEWERS_MAX) {
            Err(CloseReason::Full("browsers in this sheet with your link or token"))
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
    use super::super::claims::{Identity, Role, Scope};
    use super::*;

    fn person(id: Option<&str>, name: &str) -> Claims {
        let identity = Identity { name: Some(name.to_owned()), id: id.map(str::to_owned) };
        Claims {
            scope: Scope::Everything,
            role: Role::Write,
            identity: Some(identity),
            ..Claims::of_everybody()
        }
    }

    fn sheet(number: usize) -> DocumentId {
        format!("sheet {number}").parse().unwrap()
    }

    #[test]
    fn nobody_takes_the_places_of_others() {
        let quotas = Arc::new(Quotas::default());
        let (ana, ben) = (person(Some("ana"), "Ana"), person(None, "Ben"));
        let again = person(Some("ana"), "Ana with another token");
        let refused = |claims: &Claims, sheet: Option<&DocumentId>, what: &str| {
            let refused = quotas.take(claims, sheet).unwrap_err();
            assert!(refused.words().starts_with(&format!("too many {what} with your link")), "{refused}");
        };
        let mut permits: Vec<_> =
            (0..PERSON_SHEETS_MAX).map(|number| quotas.take(&ana, Some(&sheet(number))).unwrap()).collect();
        refused(&again, Some(&sheet(PERSON_SHEETS_MAX)), "open sheets");
        let more = 1..PERSON_SHEET_VIEWERS_MAX;
        permits.extend(more.map(|_| quotas.take(&ana, Some(&sheet(0))).unwrap()));
        refused(&ana, Some(&sheet(0)), "browsers in this sheet");
        let rest = permits.len()..PERSON_CONNECTIONS_MAX;
        permits.extend(rest.map(|_| quotas.take(&again, None).unwrap()));
        refused(&ana, None, "connections");
        let _other = quotas.take(&ben, Some(&sheet(0))).unwrap();
        drop(permits);
        assert_eq!(quotas.used.lock().len(), 1, "only Ben is left");
        assert!(quotas.take(&ana, Some(&sheet(99))).is_ok());
    }

    #[test]
    fn without_tokens_there_are_no_persons_to_tell_apart() {
        let quotas = Arc::new(Quotas::default());
        let everybody = Claims::of_everybody();
        let permits: Vec<_> = (0..=PERSON_CONNECTIONS_MAX).map(|_| quotas.take(&everybody, None)).collect();
        assert!(permits.iter().all(Result::is_ok));
    }
}
