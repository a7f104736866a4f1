//! The shapes that the whole API shares (`docs/building/api-conventions.md`).
//!
//! # Layout
//!
//! - `page`: one page of a list. `timestamp`: times as RFC 3339.
//! - `stored`: the storage format of the types that are both sent and stored.

mod page;
mod stored;
mod timestamp;

pub use page::Page;
pub use stored::Stored;
pub use timestamp::{ParseTimestampError, Timestamp, millis, seconds};
