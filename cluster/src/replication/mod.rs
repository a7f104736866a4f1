//! Replication: a primary streams its log to replicas as it is written.
//!
//! For each range, a replica's log is a prefix of its primary's, with the same records at the same offsets,
//! so its state is described by 16 offsets and the log history (`persistence::History`). A partial sync reads
//! the missing records from the primary's files. If a range's log does not go back far enough, a full sync
//! sends the entries of the slots that differ. Writes continue throughout.
//!
//! # Layout
//!
//! - [`frame`]: link messages. `codec`: their fields. `entries`: the encoding of slot entries within them.
//! - [`digests`]: compares replica data with the primary's. `catch_up`: does the same during a full sync.
//! - [`feed`]: the primary's side of a link.
//! - [`link`]: the replica's side of a link. `handshake`: connection setup. [`ingest`]: applies frames to the
//!   log and keyspace. `buffered`: buffers partially received writes. `silence`: timeouts for a silent
//!   primary.
//! - [`channel_relay`]: sharded messages for a replica's subscribers.
//! - `foreign`: the link to a Redis or Valkey primary.

mod buffered;
mod catch_up;
pub mod channel_relay;
pub(crate) mod codec;
pub mod digests;
pub(crate) mod entries;
pub mod feed;
mod foreign;
pub mod frame;
pub(crate) mod handshake;
pub mod ingest;
pub mod link;
mod silence;
