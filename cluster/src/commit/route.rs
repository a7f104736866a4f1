//! Routing: determines which locks a request needs, and checks that this node serves its slot (Redis Cluster
//! specification, MOVED redirection).

use shared::slot::Slot;

use crate::command::keys::reads_by_pattern;
use crate::command::{Args, CommandError, CommandSpec, ensure, flag};
use crate::config::Config;
use crate::topology::view::{ClusterView, Ownership};

/// The locks that a request needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Route {
    /// Lock a single slot.
    Slot(Slot),
    /// Lock these partitions (deduplicated, ascending). Standalone mode only.
    Several(Vec<usize>),
    /// Lock these partitions, plus any that a script accesses later.
    Growing(Vec<usize>),
    /// Lock all partitions at once.
    All,
    /// Lock each partition in turn.
    OneByOne,
    /// No lock: the request has no key.
    NoKeys,
}

/// Client flags for accessing slots owned by other nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ClientFlags {
    /// ASKING: the client was redirected here for a slot that is being imported.
    pub asking: bool,
    /// READONLY: the client reads from replicas and accepts stale data.
    pub readonly: bool,
}

/// Returns the locks that a request needs, or an error if this node rejects the request.
///
/// # Errors
///
/// Returns [`CommandError::CrossSlot`] if the keys span multiple slots in a cluster, or any error from
/// [`check_slot`].
#[inline]
pub fn route(
    spec: &CommandSpec,
    args: &Args<'_>,
    config: &Config,
    view: &ClusterView,
    client: ClientFlags,
) -> Result<Route, CommandError> {
    if reads_by_pattern(spec, args) && !config.cluster_enabled {
        return Ok(Route::All);
    }

    let mut first: Option<Slot> = None;
    // The partitions of all keys, if the keys are in more than one slot.
    let mut partitions = Vec::new();
    spec.keys.for_each_key(args, &mut |index| {
        let slot = Slot::for_key(args.at(index));
        match first {
            None => first = Some(slot),
            Some(first) if first == slot => {}
            Some(first) => {
                if partitions.is_empty() {
                    partitions.push(first.partition());
                }
                partitions.push(slot.partition());
            }
        }
    });

    let Some(slot) = first else { return Ok(route_without_keys(spec, config)) };
    if partitions.is_empty() {
        check_slot(config, view, slot, spec.flags, client)?;
        return Ok(Route::Slot(slot));
    }
    if config.cluster_enabled {
        return Err(CommandError::CrossSlot);
    }
    partitions.sort_unstable();
    partitions.dedup();
    Ok(Route::Several(partitions))
}

#[inline]
fn route_without_keys(spec: &CommandSpec, config: &Config) -> Route {
    match spec.flags {
        flags if flags & flag::WHOLE != 0 => Route::All,
        // Locking one at a time could expose a partial multi-slot write.
        flags if flags & flag::SURVEYS != 0 && !config.cluster_enabled => Route::All,
        flags if flags & flag::WALKS != 0 => Route::OneByOne,
        _ => Route::NoKeys,
    }
}

/// Rejects a command with these flags unless this node serves the slot.
///
/// # Errors
///
/// Same as [`check_slot_with_owner`].
#[inline]
pub fn check_slot(
    config: &Config,
    view: &ClusterView,
    slot: Slot,
    flags: u32,
    client: ClientFlags,
) -> Result<(), CommandError> {
    if view.serves_slot(slot) {
        return Ok(());
    }
    check_slot_with_owner(config, view, (slot, view.owner(slot)), flags, client)
}

/// Checks a slot whose owner is already known. The configuration may allow the command even when the cluster
/// is down.
///
/// # Errors
///
/// Returns [`CommandError::Moved`] if another node serves the slot, [`CommandError::InTransfer`] if the slot
/// is changing owners, or `CLUSTERDOWN` if it is unassigned or the cluster is down.
#[cold]
pub fn check_slot_with_owner(
    config: &Config,
    view: &ClusterView,
    (slot, owner): (Slot, Ownership),
    flags: u32,
    client: ClientFlags,
) -> Result<(), CommandError> {
    match owner {
        // Whether the key is still here is checked later, under its lock (`commit`).
        Ownership::Mine | Ownership::Migrating(_) => Ok(()),
        Ownership::Importing { .. } if client.asking || flags & flag::ASKING != 0 => Ok(()),
        Ownership::Importing { from: Some(address) } => Err(CommandError::Moved(slot, address)),
        Ownership::Importing { from: None } => {
            Err(CommandError::from_static("CLUSTERDOWN Hash slot not served"))
        }
        Ownership::Other(_) if is_allowed_on_replica(flags, client) && view.replicates_slot(slot) => Ok(()),
        Ownership::Other(address) => Err(CommandError::Moved(slot, address)),
        Ownership::Unassigned => Err(CommandError::from_static("CLUSTERDOWN Hash slot not served")),
        Ownership::InTransfer => Err(CommandError::InTransfer(slot)),
        Ownership::Down { elsewhere } => {
            check_allowed_while_down(config, flags)?;
            match elsewhere {
                Some(address) => Err(CommandError::Moved(slot, address)),
                None => Ok(()),
            }
        }
    }
}

/// Returns true for SSUBSCRIBE and SUNSUBSCRIBE, and for reads after READONLY.
fn is_allowed_on_replica(flags: u32, client: ClientFlags) -> bool {
    const SHARDED_SUBSCRIPTION: u32 = flag::CHANNEL_KEYS | flag::WHILE_SUBSCRIBED;
    (client.readonly && flags & flag::READ != 0) || flags & SHARDED_SUBSCRIPTION == SHARDED_SUBSCRIPTION
}

/// Rejects a command with these flags unless the configuration allows it while the cluster is down.
fn check_allowed_while_down(config: &Config, flags: u32) -> Result<(), CommandError> {
    const DOWN: &str = "CLUSTERDOWN The cluster is down";
    if flags & flag::CHANNEL_KEYS != 0 {
        ensure!(config.cluster_allow_pubsubshard_when_down, CommandError::from_static(DOWN));
        return Ok(());
    }
    ensure!(config.cluster_allow_reads_when_down, CommandError::from_static(DOWN));
    ensure!(flags & flag::WRITE == 0, "CLUSTERDOWN The cluster is down and only accepts read commands");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::RawSettings;
    use crate::topology::tests::{id, three_nodes};

    fn config(pairs: &[(&str, &str)]) -> Config {
        let mut settings = RawSettings::default();
        pairs.iter().for_each(|(name, value)| settings.force_set(name, &[value]).unwrap());
        Config::from_settings(&settings).unwrap()
    }

    fn outcome(config: &Config, view: &ClusterView, slot: u16, flags: u32) -> String {
        match check_slot(config, view, Slot::new(slot).unwrap(), flags, ClientFlags::default()) {
            Ok(()) => "served".to_owned(),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn slot_routing_replies_match_cluster_specification() {
        let mut topology = three_nodes();
        topology.assign(Slot::new(1).unwrap(), id(1));
        topology.assign(Slot::new(2).unwrap(), id(2));
        let (view, strict) = (ClusterView::down(false), config(&[]));
        view.update(&topology, true);
        assert_eq!(outcome(&strict, &view, 1, flag::WRITE), "served");
        assert_eq!(outcome(&strict, &view, 2, flag::READ), "MOVED 2 127.0.0.2:7000");
        assert_eq!(outcome(&strict, &view, 3, flag::READ), "CLUSTERDOWN Hash slot not served");
        view.update(&topology, false);
        assert_eq!(outcome(&strict, &view, 1, flag::READ), "CLUSTERDOWN The cluster is down");
        assert_eq!(outcome(&strict, &view, 3, flag::READ), "CLUSTERDOWN Hash slot not served");
        assert_eq!(outcome(&strict, &view, 1, flag::CHANNEL_KEYS), "served");
    }

    #[test]
    fn config_controls_what_is_served_while_cluster_is_down() {
        let mut topology = three_nodes();
        topology.assign(Slot::new(1).unwrap(), id(1));
        topology.assign(Slot::new(2).unwrap(), id(2));
        let view = ClusterView::down(false);
        view.update(&topology, false);
        let config = config(&[
            ("cluster-allow-reads-when-down", "yes"),
            ("cluster-allow-pubsubshard-when-down", "no"),
        ]);
        let refused = "CLUSTERDOWN The cluster is down and only accepts read commands";
        assert_eq!(outcome(&config, &view, 1, flag::READ), "served");
        assert_eq!(outcome(&config, &view, 2, flag::READ), "MOVED 2 127.0.0.2:7000");
        assert_eq!(outcome(&config, &view, 1, flag::WRITE), refused);
        assert_eq!(outcome(&config, &view, 1, flag::CHANNEL_KEYS), "CLUSTERDOWN The cluster is down");
    }
}
