//! The format level, which lets a release run beside the previous one (`docs/decisions/upgrades.md`).
//!
//! A build reads every level up to [`FORMAT_MAX`]. It writes a level only once every server supports it.
//!
//! | level | adds |
//! |---|---|
//! | 1 | everything that builds without a format level wrote |
//! | 2 | `format`, `inSyncAt`, `restored` and a file identity in `nodes.conf`; restored logs in heartbeats |

/// The level of data that does not state its level, and of builds that do not report theirs.
pub const FORMAT_MIN: u32 = 1;

/// The highest level that this build can read and write.
pub const FORMAT_MAX: u32 = 2;

/// The level from which `nodes.conf` records whether its node is up to date.
pub const FORMAT_FRESHNESS: u32 = 2;

/// The file in a service's data directory that holds its format level.
pub const FORMAT_FILE: &str = "format";

/// The version of this build.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// An error for data that a later release has written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "the data has format {0}, but this build supports only formats up to {FORMAT_MAX}. Nothing was changed: \
     install the newer release again"
)]
pub struct TooNew(pub u32);

/// Checks that this build can use data of the given level.
///
/// # Errors
/// Fails if the level is higher than [`FORMAT_MAX`].
pub fn check(level: u32) -> Result<(), TooNew> {
    if level > FORMAT_MAX { Err(TooNew(level)) } else { Ok(()) }
}
