//! The durability guarantee that the servers provide for *saved* edits.

use std::fmt;

use futures_util::future::join_all;

use super::capabilities::DiskGuarantee;
use super::error::ClientError;
use super::handle::Client;
use super::slot_map::Shard;

/// The durability guarantee for *saved* edits, determined by the primary with the weakest guarantee.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DurabilityGuarantee {
    disk: DiskGuarantee,
    /// True if *saved* edits are also replicated. Requires a replica in every shard.
    replica: bool,
    is_cluster: bool,
}

impl DurabilityGuarantee {
    /// Returns true if saved edits are guaranteed to be on the primary's disk.
    pub fn is_on_disk(&self) -> bool {
        self.disk == DiskGuarantee::Before
    }

    /// Returns the guarantee that holds for both of two shards.
    pub fn weakest(self, other: DurabilityGuarantee) -> DurabilityGuarantee {
        DurabilityGuarantee {
            disk: self.disk.min(other.disk),
            replica: self.replica && other.replica,
            ..self
        }
    }
}

/// The text the service logs at startup and shows in its metrics.
impl fmt::Display for DurabilityGuarantee {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let disk = match self.disk {
            DiskGuarantee::Never => "kept in memory only (appendonly no)",
            DiskGuarantee::AsConfigured => "on the primary's disk if the servers are configured for it",
            DiskGuarantee::SoonAfter => "on the primary's disk shortly afterward (appendfsync everysec)",
            DiskGuarantee::Before => "on the primary's disk",
        };
        let alone = match self.is_cluster {
            true => "not every shard has a replica",
            false => "writes do not wait for replicas outside cluster mode",
        };
        match (self.is_on_disk(), self.replica) {
            (true, true) => write!(f, "{disk} and on a replica"),
            (true, false) => write!(f, "{disk}; {alone}"),
            (false, true) => write!(f, "on a replica, and {disk}"),
            (false, false) => write!(f, "accepted by the primary, and {disk}; {alone}"),
        }
    }
}

impl Client {
    /// Probes every primary and returns the durability guarantee for *saved* edits. The result's `Display`
    /// output is a human-readable sentence.
    ///
    /// # Errors
    /// Fails if a primary does not respond, cannot write to disk ([`ClientError::Disk`]), or has an unsafe
    /// setting. The client then rejects edits until the setting is changed.
    pub async fn durability_guarantee(&self) -> Result<DurabilityGuarantee, ClientError> {
        let map = self.slot_map();
        let shards = join_all(map.shards().iter().map(|shard| self.shard_guarantee(shard))).await;
        let best =
            DurabilityGuarantee { disk: DiskGuarantee::Before, replica: true, is_cluster: map.is_cluster() };
        shards.into_iter().try_fold(best, |all, shard| Ok(all.weakest(shard?)))
    }

    /// Like [`Client::durability_guarantee`], but for a single shard.
    ///
    /// # Errors
    /// Fails if the shard's primary does not respond, cannot write to disk, or has an unsafe setting.
    pub async fn shard_guarantee(&self, shard: &Shard) -> Result<DurabilityGuarantee, ClientError> {
        let (core, address) = (&self.core, shard.primary.clone());
        let primary = core.capabilities.refresh(core, &address).await?;
        if let Some(setting) = primary.unsafe_setting.clone() {
            return Err(ClientError::Unsafe { address, setting });
        }
        if primary.has_disk_error {
            return Err(ClientError::Disk(address));
        }
        let replica = !shard.replicas.is_empty() && primary.in_sync_copies != Some(1);
        let is_cluster = self.slot_map().is_cluster();
        Ok(DurabilityGuarantee { disk: primary.disk_guarantee(), replica, is_cluster })
    }

    /// Checks the server settings before a write to this key that does not use a durability barrier.
    ///
    /// # Errors
    /// Fails if the key's owner does not respond, or a primary has an unsafe setting.
    pub async fn check_settings(&self, key: &str) -> Result<(), ClientError> {
        let core = &self.core;
        if let Some(owner) = self.slot_map().owner(shared::slot::Slot::for_key(key.as_bytes())) {
            // The owner may be down, in which case the write goes to the new primary.
            let asked = core.capabilities.refresh(core, owner);
            let _ = crate::time::timeout(core.config.connect_deadline, asked).await;
        }
        core.capabilities.check(core).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durability_guarantee_is_formatted_as_a_sentence() {
        let guarantee = |disk, replica| DurabilityGuarantee { disk, replica, is_cluster: true }.to_string();
        assert_eq!(guarantee(DiskGuarantee::Before, true), "on the primary's disk and on a replica");
        assert_eq!(
            guarantee(DiskGuarantee::Before, false),
            "on the primary's disk; not every shard has a replica"
        );
        assert_eq!(
            guarantee(DiskGuarantee::SoonAfter, true),
            "on a replica, and on the primary's disk shortly afterward (appendfsync everysec)"
        );
        assert_eq!(
            guarantee(DiskGuarantee::Never, false),
            "accepted by the primary, and kept in memory only (appendonly no); not every shard has a replica"
        );
    }
}
