//! Replication: a primary sends its log to its replicas while it writes it.
//!
//! In each range, the log of a replica is a prefix of its primary's, with the same records at the same
//! offsets. So 16 offsets and the history of the log (`persistence::History`) describe the state of a
//! replica. A partial sync reads the missing records from the primary's files. If the log of a range does not
//! reach back far enough, a full sync sends the entries of the slots that differ. Writes go on meanwhile.
//!
//! # Layout
//!
//! - [`frame`]: the messages on a link. `entries`: the form of a slot's entries in them.
//! - [`digests`]: compares the data of replicas with their primary's. `catch_up`: does the same in a full
//!   sync.
//! - [`feed`]: the primary's side of a link.
//! - [`link`]: the replica's side. `greeting`: the beginning of a link. [`intake`]: turns frames into log and
//!   keys. `held`: records that wait for the other parts of their writes.
//! - `foreign`: the link to a primary that is a Redis or a Valkey.

mod catch_up;
pub mod digests;
pub(crate) mod entries;
pub mod feed;
mod foreign;
pub mod frame;
pub(crate) mod greeting;
mod held;
pub mod intake;
pub mod link;
