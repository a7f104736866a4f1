//! The meaning of *saved* on the servers of a client.

use std::fmt;

use futures_util::future::join_all;

use super::capabilities::Disk;
use super::error::ClientError;
use super::handle::Client;

/// The meaning of *saved* on the servers of a client. It is that of the weakest primary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SavedMeaning {
    disk: Disk,
    /// True if *saved* includes a replica. This needs a replica in every shard.
    replica: bool,
    is_cluster: bool,
}

impl SavedMeaning {
    /// Returns true if a saved edit is on the disk of its primary.
    pub fn is_on_disk(&self) -> bool {
        self.disk == Disk::Before
    }
}

/// The text that the service logs at its start and shows in its metrics.
impl fmt::Display for SavedMeaning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let disk = match self.disk {
            Disk::Never => "kept in memory only (appendonly no)",
            Disk::AsConfigured => "on the disk of its primary as the servers are configured",
            Disk::SoonAfter => "on the disk of its primary soon after (appendfsync everysec)",
            Disk::Before => "on the disk of its primary",
        };
        let alone = match self.is_cluster {
            true => "not every shard has a replica",
            false => "without cluster mode, no replica is waited for",
        };
        match (self.is_on_disk(), self.replica) {
            (true, true) => write!(f, "{disk} and on a replica"),
            (true, false) => write!(f, "{disk}; {alone}"),
            (false, true) => write!(f, "on a replica, and {disk}"),
            (false, false) => write!(f, "taken by its primary, and {disk}; {alone}"),
        }
    }
}

impl Client {
    /// Asks every primary for its capabilities, and returns the meaning of *saved*. Its `Display` text is a
    /// sentence for people.
    ///
    /// # Errors
    /// A primary does not answer, cannot write to its disk ([`ClientError::Disk`]), or has an unsafe setting.
    /// From then on, this client refuses edits until the setting is changed.
    pub async fn saved_meaning(&self) -> Result<SavedMeaning, ClientError> {
        let (core, map) = (self.core(), self.slot_map());
        let asked = map.shards().iter().map(|shard| core.capabilities.ask(core, &shard.primary));
        let mut disk = Disk::Before;
        for (shard, asked) in map.shards().iter().zip(join_all(asked).await) {
            let (address, asked) = (shard.primary.clone(), asked?);
            if let Some(setting) = asked.unsafe_setting.clone() {
                return Err(ClientError::Unsafe { address, setting });
            }
            if asked.has_disk_error {
                return Err(ClientError::Disk(address));
            }
            disk = disk.min(asked.disk());
        }
        let replica = map.shards().iter().all(|shard| !shard.replicas.is_empty());
        Ok(SavedMeaning { disk, replica, is_cluster: map.is_cluster() })
    }

    /// Checks the settings before a write to this key that no barrier follows.
    ///
    /// # Errors
    /// The owner of the key does not answer, or a primary has an unsafe setting.
    pub async fn check_settings(&self, key: &str) -> Result<(), ClientError> {
        let core = self.core();
        if let Some(owner) = self.slot_map().owner(shared::slot::Slot::of_key(key.as_bytes())) {
            // The owner may be gone. The write then finds its successor.
            let asked = core.capabilities.ask(core, owner);
            let _ = crate::time::timeout(core.config.connect_deadline, asked).await;
        }
        core.capabilities.check(core).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_meaning_of_saved_is_said_in_words() {
        let words = |disk, replica| SavedMeaning { disk, replica, is_cluster: true }.to_string();
        assert_eq!(words(Disk::Before, true), "on the disk of its primary and on a replica");
        assert_eq!(words(Disk::Before, false), "on the disk of its primary; not every shard has a replica");
        assert_eq!(
            words(Disk::SoonAfter, true),
            "on a replica, and on the disk of its primary soon after (appendfsync everysec)"
        );
        assert_eq!(
            words(Disk::Never, false),
            "taken by its primary, and kept in memory only (appendonly no); not every shard has a replica"
        );
    }
}
