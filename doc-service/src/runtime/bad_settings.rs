//! The error for an invalid flag or environment variable.

/// An invalid value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{name} {value}: {why}")]
pub struct SettingsError {
    pub(crate) name: &'static str,
    pub(crate) value: String,
    pub(crate) why: String,
}
