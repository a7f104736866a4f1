//! Capabilities and settings of the primaries. They determine the durability guarantee for *saved* edits, and
//! whether edits can be reported as saved at all.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use super::address::Address;
use super::command::Command;
use super::core::{Core, Payload};
use super::error::{ClientError, UnsafeSetting};
use super::info::Info;
use super::nodes::Lane;
use crate::time::{Duration, Instant};
use shared::resp::Value;

/// How long a primary's probe results are cached.
const KNOWN_FOR: Duration = Duration::from_secs(10);

/// How long probe results are cached for a primary that has an unsafe setting, which is likely to be
/// corrected soon.
const UNSAFE_FOR: Duration = Duration::from_millis(500);

/// Capabilities and settings of one primary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Capabilities {
    /// The server implementation.
    pub server: ServerFlavor,
    /// True if the server supports `WAITAOF` (Redis 7.2, Valkey, rustidocs-node).
    pub waitaof: bool,
    /// True if the server has the append-only log enabled.
    pub append_only: bool,
    /// The log's fsync policy: `always`, `everysec` or `no`. `None` if the client lacks permission to run
    /// `CONFIG`.
    pub append_fsync: Option<String>,
    /// The setting, if any, that prevents edits from being reported as saved.
    pub unsafe_setting: Option<UnsafeSetting>,
    /// True if the server's last write to the append-only log failed.
    pub has_disk_error: bool,
    /// The size of the shard's in-sync set, including the primary, or 0 while the set is changing. Reported
    /// only by rustidocs-node in cluster mode.
    pub in_sync_copies: Option<usize>,
}

/// Server implementations, which differ in their `WAITAOF` semantics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ServerFlavor {
    /// rustidocs-node, which fsyncs its log on `WAITAOF` regardless of the fsync policy.
    Ours,
    /// Valkey. With `appendfsync everysec`, version 9.1 replies before the fsync completes.
    Valkey,
    /// Redis, which waits for the next fsync scheduled by its fsync policy.
    Redis,
}

/// Specifies when a saved edit is written to the primary's disk. Variants are ordered from weakest to
/// strongest guarantee.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum DiskGuarantee {
    Never,
    AsConfigured,
    SoonAfter,
    Before,
}

/// The latest probe results for each primary.
#[derive(Debug, Default)]
pub(crate) struct CapabilityCache {
    primaries: Mutex<BTreeMap<Address, (Instant, Capabilities)>>,
}

impl Capabilities {
    /// Returns true if a durability barrier can wait for an fsync on the primary. Servers without an
    /// append-only log reject that request.
    pub(crate) fn can_wait_for_fsync(&self) -> bool {
        self.waitaof && self.append_only
    }

    /// Returns true if the primary confirms an fsync only once every replica that could take over has the
    /// write. Also requiring a number of replicas would let one that is out of sync block saving.
    pub(crate) fn waits_for_in_sync_set(&self) -> bool {
        self.can_wait_for_fsync() && self.in_sync_copies.is_some()
    }

    pub(super) fn disk_guarantee(&self) -> DiskGuarantee {
        match self.append_fsync.as_deref() {
            _ if !self.append_only => DiskGuarantee::Never,
            _ if self.waitaof && self.server != ServerFlavor::Valkey => DiskGuarantee::Before,
            Some("always") => DiskGuarantee::Before,
            Some("everysec") => DiskGuarantee::SoonAfter,
            _ => DiskGuarantee::AsConfigured,
        }
    }

    async fn probe(core: &Core, primary: &Address) -> Result<Capabilities, ClientError> {
        let info = Command::new("INFO").arg("server").arg("memory").arg("persistence").arg("replication");
        let waitaof = Command::new("COMMAND").arg("INFO").arg("waitaof");
        let fsync = Command::new("CONFIG").arg("GET").arg("appendfsync");
        let [info, waitaof, fsync] = [info, waitaof, fsync].map(|command| query(core, primary, command));
        let (info, waitaof, fsync) = tokio::try_join!(biased; info, waitaof, fsync)?;
        let waitaof = waitaof.elements().and_then(<[Value]>::first).is_some_and(|known| !known.is_null());
        Ok(Capabilities::read(
            Info::from_reply(&info),
            waitaof,
            fsync.field("appendfsync").and_then(Value::as_str),
        ))
    }

    fn read(info: Option<Info<'_>>, waitaof: bool, append_fsync: Option<&str>) -> Capabilities {
        let field = |name| info.and_then(|info| info.field(name));
        let server = match (field("rustidocs_version"), field("valkey_version")) {
            (Some(_), _) => ServerFlavor::Ours,
            (_, Some(_)) => ServerFlavor::Valkey,
            _ => ServerFlavor::Redis,
        };
        let append_only = field("aof_enabled") == Some("1");
        let never_syncs = server != ServerFlavor::Ours && append_only && append_fsync == Some("no");
        let unsafe_setting = match info.map(Info::eviction_policy) {
            None => Some(UnsafeSetting::Hidden),
            Some(Some(policy)) => Some(UnsafeSetting::Eviction(policy.to_owned())),
            Some(None) => never_syncs.then_some(UnsafeSetting::NoFsync),
        };
        Capabilities {
            server,
            waitaof,
            append_only,
            append_fsync: append_fsync.map(str::to_owned),
            unsafe_setting,
            has_disk_error: field("aof_last_write_status") == Some("err"),
            in_sync_copies: field("in_sync_copies").and_then(|count| count.parse().ok()),
        }
    }
}

impl CapabilityCache {
    /// Returns a primary's capabilities, probing it if the cached results are stale.
    pub(crate) async fn get(&self, core: &Core, primary: &Address) -> Result<Capabilities, ClientError> {
        let known = self.primaries.lock().get(primary).filter(|(until, _)| Instant::now() < *until).cloned();
        match known {
            Some((_, known)) => Ok(known),
            None => self.refresh(core, primary).await,
        }
    }

    /// Probes a primary immediately.
    pub(crate) async fn refresh(&self, core: &Core, primary: &Address) -> Result<Capabilities, ClientError> {
        let asked = Capabilities::probe(core, primary).await?;
        let until = Instant::now() + if asked.unsafe_setting.is_some() { UNSAFE_FOR } else { KNOWN_FOR };
        let (map, mut primaries) = (core.topology.map(), self.primaries.lock());
        primaries.retain(|known, _| map.shard_by_primary(known).is_some());
        primaries.insert(primary.clone(), (until, asked.clone()));
        Ok(asked)
    }

    /// Drops the cached results for a primary that has changed.
    pub(crate) fn invalidate(&self, primary: &Address) {
        self.primaries.lock().remove(primary);
    }

    /// Returns an error if any primary is known to have an unsafe setting. Otherwise returns immediately,
    /// without sending requests.
    pub(crate) async fn check(&self, core: &Core) -> Result<(), ClientError> {
        let suspects: Vec<Address> = {
            let primaries = self.primaries.lock();
            let suspects = primaries.iter().filter(|(_, (_, known))| known.unsafe_setting.is_some());
            suspects.map(|(address, _)| address.clone()).collect()
        };
        for address in suspects {
            if core.topology.map().shard_by_primary(&address).is_none() {
                self.invalidate(&address);
            } else if let Some(setting) = self.get(core, &address).await?.unsafe_setting {
                return Err(ClientError::Unsafe { address, setting });
            }
        }
        Ok(())
    }
}

/// Queries a primary. Returns null if the command is rejected as unauthorized or unknown.
async fn query(core: &Core, primary: &Address, command: Command) -> Result<Value, ClientError> {
    let payload = Payload::command(&command.on_node(primary).idempotent());
    // One attempt is enough. The caller retries, possibly on another primary.
    let deadline = Instant::now() + core.config.connect_deadline + core.config.reply_deadline;
    let request = payload.request(false, core.config.reply_deadline);
    let reply = core.nodes.link(primary, Lane::Calls).send(request, deadline).await;
    let mut values = reply.map_err(|failure| ClientError::Unreachable(failure.message()))?.values;
    match values.pop() {
        Some(Value::Error(error)) if !matches!(error.code(), "NOPERM" | "ERR") => Err(error.into()),
        Some(Value::Error(_)) | None => Ok(Value::Null),
        Some(answer) => Ok(answer),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(server: ServerFlavor, waitaof: bool, fsync: Option<&str>) -> Capabilities {
        let name = match server {
            ServerFlavor::Ours => "rustidocs",
            ServerFlavor::Valkey => "valkey",
            ServerFlavor::Redis => "redis",
        };
        let info = format!("{name}_version:1\r\nmaxmemory_policy:noeviction\r\naof_enabled:1\r\n");
        Capabilities::read(Info::from_reply(&Value::Bulk(info.into())), waitaof, fsync)
    }

    #[test]
    fn valkey_is_durable_only_with_fsync_always() {
        let disks = [Some("always"), Some("everysec"), None]
            .map(|it| server(ServerFlavor::Valkey, true, it).disk_guarantee());
        assert_eq!(disks, [DiskGuarantee::Before, DiskGuarantee::SoonAfter, DiskGuarantee::AsConfigured]);
        assert_eq!(server(ServerFlavor::Redis, true, None).disk_guarantee(), DiskGuarantee::Before);
    }

    #[test]
    fn disabling_fsync_is_safe_on_rustidocs_but_not_on_redis() {
        assert_eq!(server(ServerFlavor::Ours, true, Some("no")).unsafe_setting, None);
        assert_eq!(
            server(ServerFlavor::Redis, true, Some("no")).unsafe_setting,
            Some(UnsafeSetting::NoFsync)
        );
    }
}
