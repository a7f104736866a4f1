//! Capabilities and settings of the primaries. They decide what *saved* means, and whether anything can be
//! called saved.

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

/// Time for which the answers of a primary are used.
const KNOWN_FOR: Duration = Duration::from_secs(10);

/// The same for a primary with an unsafe setting. Somebody is about to change it.
const UNSAFE_FOR: Duration = Duration::from_millis(500);

/// Capabilities and settings of one primary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Capabilities {
    /// The program.
    pub server: Server,
    /// True if it knows `WAITAOF` (Redis 7.2, Valkey, our node).
    pub waitaof: bool,
    /// True if it keeps an append-only log.
    pub append_only: bool,
    /// The fsync policy of the log: `always`, `everysec` or `no`. `None` without the right to `CONFIG`.
    pub append_fsync: Option<String>,
    /// The setting for which nothing is called saved, if it has one.
    pub unsafe_setting: Option<UnsafeSetting>,
    /// True if its last write to the log failed.
    pub has_disk_error: bool,
}

/// The programs that differ in the meaning of `WAITAOF`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Server {
    /// Our node syncs its log for `WAITAOF`, under every fsync policy.
    Ours,
    /// Valkey 9.1 answers before its fsync under `appendfsync everysec`.
    Valkey,
    /// Redis waits for the next fsync of its policy.
    Redis,
}

/// The time at which a saved edit is on the disk of its primary, weakest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Disk {
    Never,
    AsConfigured,
    SoonAfter,
    Before,
}

/// The last answers of each primary.
#[derive(Debug, Default)]
pub(crate) struct KnownCapabilities {
    primaries: Mutex<BTreeMap<Address, (Instant, Capabilities)>>,
}

impl Capabilities {
    /// Returns true if a barrier can wait for the disk of the primary. Servers without an append-only log
    /// refuse that.
    pub(crate) fn waits_for_disk(&self) -> bool {
        self.waitaof && self.append_only
    }

    pub(super) fn disk(&self) -> Disk {
        match self.append_fsync.as_deref() {
            _ if !self.append_only => Disk::Never,
            _ if self.waitaof && self.server != Server::Valkey => Disk::Before,
            Some("always") => Disk::Before,
            Some("everysec") => Disk::SoonAfter,
            _ => Disk::AsConfigured,
        }
    }

    async fn probe(core: &Core, primary: &Address) -> Result<Capabilities, ClientError> {
        let info = Command::new("INFO").arg("server").arg("memory").arg("persistence");
        let waitaof = Command::new("COMMAND").arg("INFO").arg("waitaof");
        let fsync = Command::new("CONFIG").arg("GET").arg("appendfsync");
        let [info, waitaof, fsync] = [info, waitaof, fsync].map(|command| ask(core, primary, command));
        let (info, waitaof, fsync) = tokio::try_join!(biased; info, waitaof, fsync)?;
        let waitaof = waitaof.elements().and_then(<[Value]>::first).is_some_and(|known| !known.is_null());
        Ok(Capabilities::read(Info::of(&info), waitaof, fsync.field("appendfsync").and_then(Value::as_str)))
    }

    fn read(info: Option<Info<'_>>, waitaof: bool, append_fsync: Option<&str>) -> Capabilities {
        let field = |name| info.and_then(|info| info.field(name));
        let server = match (field("rustidocs_version"), field("valkey_version")) {
            (Some(_), _) => Server::Ours,
            (_, Some(_)) => Server::Valkey,
            _ => Server::Redis,
        };
        let append_only = field("aof_enabled") == Some("1");
        let never_syncs = server != Server::Ours && append_only && append_fsync == Some("no");
        let unsafe_setting = match info.map(Info::eviction) {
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
        }
    }
}

impl KnownCapabilities {
    /// Returns the capabilities of a primary. Asks it if its last answers are old.
    pub(crate) async fn of(&self, core: &Core, primary: &Address) -> Result<Capabilities, ClientError> {
        let known = self.primaries.lock().get(primary).filter(|(until, _)| Instant::now() < *until).cloned();
        match known {
            Some((_, known)) => Ok(known),
            None => self.ask(core, primary).await,
        }
    }

    /// Asks a primary now.
    pub(crate) async fn ask(&self, core: &Core, primary: &Address) -> Result<Capabilities, ClientError> {
        let asked = Capabilities::probe(core, primary).await?;
        let until = Instant::now() + if asked.unsafe_setting.is_some() { UNSAFE_FOR } else { KNOWN_FOR };
        let (map, mut primaries) = (core.topology.map(), self.primaries.lock());
        primaries.retain(|known, _| map.shard_at(known).is_some());
        primaries.insert(primary.clone(), (until, asked.clone()));
        Ok(asked)
    }

    /// Forgets the answers of a primary that has changed.
    pub(crate) fn forget(&self, primary: &Address) {
        self.primaries.lock().remove(primary);
    }

    /// Fails while any primary is known to have an unsafe setting. Otherwise it asks nobody, and does not
    /// wait.
    pub(crate) async fn check(&self, core: &Core) -> Result<(), ClientError> {
        let suspects: Vec<Address> = {
            let primaries = self.primaries.lock();
            let suspects = primaries.iter().filter(|(_, (_, known))| known.unsafe_setting.is_some());
            suspects.map(|(address, _)| address.clone()).collect()
        };
        for address in suspects {
            if core.topology.map().shard_at(&address).is_none() {
                self.forget(&address);
            } else if let Some(setting) = self.of(core, &address).await?.unsafe_setting {
                return Err(ClientError::Unsafe { address, setting });
            }
        }
        Ok(())
    }
}

/// Asks a primary. The answer is null if it refuses: the user lacks the right, or the command is not known.
async fn ask(core: &Core, primary: &Address, command: Command) -> Result<Value, ClientError> {
    let payload = Payload::command(&command.at(primary).idempotent());
    // One attempt is enough. The caller asks again, and perhaps another primary.
    let deadline = Instant::now() + core.config.connect_deadline + core.config.reply_deadline;
    let request = payload.request(false, core.config.reply_deadline);
    let reply = core.nodes.link(primary, Lane::Calls).send(request, deadline).await;
    let mut values = reply.map_err(|failure| ClientError::Unreachable(failure.words()))?.values;
    match values.pop() {
        Some(Value::Error(error)) if !matches!(error.code(), "NOPERM" | "ERR") => Err(error.into()),
        Some(Value::Error(_)) | None => Ok(Value::Null),
        Some(answer) => Ok(answer),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(server: Server, waitaof: bool, fsync: Option<&str>) -> Capabilities {
        let name = match server {
            Server::Ours => "rustidocs",
            Server::Valkey => "valkey",
            Server::Redis => "redis",
        };
        let info = format!("{name}_version:1\r\nmaxmemory_policy:noeviction\r\naof_enabled:1\r\n");
        Capabilities::read(Info::of(&Value::Bulk(info.into())), waitaof, fsync)
    }

    #[test]
    fn valkey_promises_its_disk_only_if_it_always_syncs() {
        let disks =
            [Some("always"), Some("everysec"), None].map(|it| server(Server::Valkey, true, it).disk());
        assert_eq!(disks, [Disk::Before, Disk::SoonAfter, Disk::AsConfigured]);
        assert_eq!(server(Server::Redis, true, None).disk(), Disk::Before);
    }

    #[test]
    fn only_our_node_confirms_its_disk_without_a_policy_to_sync() {
        assert_eq!(server(Server::Ours, true, Some("no")).unsafe_setting, None);
        assert_eq!(server(Server::Redis, true, Some("no")).unsafe_setting, Some(UnsafeSetting::NoFsync));
    }
}
