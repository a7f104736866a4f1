//! Poisoning: after a failed write or fsync, the store stops accepting and acknowledging writes. Modeled on
//! fjall's `poison.rs`.
//!
//! The kernel reports a writeback error only once, so a second fsync can succeed even though the data was
//! lost. Nothing is ever retried: the process that runs the store exits or fails over.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use crate::error::Error;

#[derive(Debug, Default)]
pub(crate) struct Poison {
    set: AtomicBool,
    reason: OnceLock<Arc<str>>,
    /// True if operations are rejected for any reason other than a lack of space.
    broken: AtomicBool,
}

impl Poison {
    /// Rejects all further operations. Only the first reason is kept.
    pub(crate) fn set(&self, reason: &str) {
        self.broken.store(true, Ordering::Release);
        self.reject(reason);
    }

    /// Rejects all further operations because of `error`.
    pub(crate) fn set_error(&self, error: &Error) {
        if error.is_out_of_space() || matches!(error, Error::Poisoned { .. }) {
            self.reject(&error.to_string());
        } else {
            self.set(&error.to_string());
        }
    }

    /// True if a lack of space is the only reason that operations are rejected.
    pub(crate) fn is_out_of_space(&self) -> bool {
        self.is_set() && !self.broken.load(Ordering::Acquire)
    }

    fn reject(&self, reason: &str) {
        self.reason.get_or_init(|| Arc::from(reason));
        if !self.set.swap(true, Ordering::AcqRel) {
            tracing::error!(reason, "the store no longer accepts writes");
        }
    }

    /// Rejects all further operations because the store was closed. This is not a failure.
    pub(crate) fn close(&self) {
        self.reason.get_or_init(|| Arc::from("the store was closed"));
        self.broken.store(true, Ordering::Release);
        self.set.store(true, Ordering::Release);
    }

    #[inline]
    pub(crate) fn is_set(&self) -> bool {
        self.set.load(Ordering::Acquire)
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
    fn failed_fsync_is_never_treated_as_a_lack_of_space() {
        let source = Arc::new(std::io::Error::from(std::io::ErrorKind::StorageFull));
        let poison = Poison::default();
        for (doing, expected) in [("cannot write", true), ("cannot fsync", false), ("cannot write", false)] {
            poison.set_error(&Error::Io { doing, file: "log.1".into(), source: Arc::clone(&source) });
            assert_eq!(poison.is_out_of_space(), expected, "{doing}");
        }
    }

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
