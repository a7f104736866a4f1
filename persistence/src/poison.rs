//! Poisoning: after a failed write or fsync, the store stops accepting and acknowledging writes. Modeled on
//! fjall's `poison.rs`.
//!
//! The kernel reports a writeback error only once, so a second fsync can succeed even though the data was
//! lost. Nothing is ever retried: the process that runs the store exits or fails over.

use std::sync::{Arc, OnceLock};

use crate::error::Error;

#[derive(Debug, Default)]
pub(crate) struct Poison {
    reason: OnceLock<Arc<str>>,
}

impl Poison {
    /// Rejects all further operations. Only the first reason is kept.
    pub(crate) fn set(&self, reason: &str) {
        if self.reason.set(Arc::from(reason)).is_ok() {
            tracing::error!(reason, "the store no longer accepts writes");
        }
    }

    /// Rejects all further operations because the store was closed. This is not a failure.
    pub(crate) fn close(&self) {
        self.reason.get_or_init(|| Arc::from("the store was closed"));
    }

    #[inline]
    pub(crate) fn is_set(&self) -> bool {
        self.reason.get().is_some()
    }

    #[inline]
    pub(crate) fn check(&self) -> Result<(), Error> {
        if self.is_set() { Err(self.error()) } else { Ok(()) }
    }

    #[cold]
    pub(crate) fn error(&self) -> Error {
        Error::Poisoned { reason: self.reason().unwrap_or_else(|| Arc::from("unknown")) }
    }

    pub(crate) fn reason(&self) -> Option<Arc<str>> {
        self.reason.get().cloned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_poison_reason_wins() {
        let poison = Poison::default();
        assert!(poison.check().is_ok());
        poison.set("the disk is full");
        poison.set("something later");
        poison.close();
        assert_eq!(
            poison.check().unwrap_err().to_string(),
            "the store no longer accepts writes: the disk is full"
        );
    }
}
