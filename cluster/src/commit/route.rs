//! Routing: the locks that a request needs, and the check that this node serves its slot (Redis Cluster
//! specification, MOVED redirection).

use shared::slot::Slot;

use crate::command::keys::reads_by_pattern;
use crate::command::{Args, CommandError, CommandSpec, flag};
use crate::config::Config;
use crate::topology::view::{ClusterView, Ownership};

/// The locks that a request needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Route {
    /// The lock of one slot.
    Slot(Slot),
    /// The locks of these partitions, each once, in ascending order. Only without cluster mode.
    Several(Vec<usize>),
    /// The locks of these partitions, and of those that a script uses later.
    Growing(Vec<usize>),
    /// All locks.
    All,
    /// All locks, one after another.
    OneByOne,
    /// No lock: the request has no key.
    NoKeys,
}

/// Flags that a client has set for requests on slots of other nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ClientFlags {
    /// ASKING: the client was redirected here for a slot that is being imported.
    pub asking: bool,
    /// READONLY: the client reads from replicas, and accepts older data.
    pub readonly: bool,
}

/// Returns the locks that a request needs, or the reason why it is refused here.
///
/// # Errors
///
/// [`CommandError::CrossSlot`] if the keys lie in several slots of a cluster, and the errors of [`serves`].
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
    spec.keys.each(args, &mut |index| {
        let slot = Slot::of_key(args.at(index));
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
    let crossing = !partitions.is_empty();
    let Some(slot) = first else {
        return Ok(match spec.flags {
            flags if flags & flag::WHOLE != 0 => Route::All,
            // A walk could see a part of a write over several slots.
            flags if flags & flag::SURVEYS != 0 && !config.cluster_enabled => Route::All,
            flags if flags & flag::WALKS != 0 => Route::OneByOne,
            _ => Route::NoKeys,
        });
    };
    if crossing && !config.cluster_enabled {
        partitions.sort_unstable();
        partitions.dedup();
        return Ok(Route::Several(partitions));
    }
    if crossing {
        return Err(CommandError::CrossSlot);
    }
    serves(config, view, slot, spec.flags, client)?;
    Ok(Route::Slot(slot))
}

/// Refuses a command with these flags if this node does not serve the slot.
///
/// # Errors
///
/// The same as for [`serves_owned`].
#[inline]
pub fn serves(
    config: &Config,
    view: &ClusterView,
    slot: Slot,
    flags: u32,
    client: ClientFlags,
) -> Result<(), CommandError> {
    if view.is_mine(slot) {
        return Ok(());
    }
    serves_owned(config, view, (slot, view.owner(slot)), flags, client)
}

/// Does the same for a slot whose owner is already known. The configuration may allow the command although
/// the cluster is down.
///
/// # Errors
///
/// [`CommandError::Moved`] if another node serves the slot, [`CommandError::InTransfer`] while it changes its
/// owner, `CLUSTERDOWN` if nobody serves it or the cluster is down.
#[cold]
pub fn serves_owned(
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
        Ownership::Importing { from: None } => Err(CommandError::text("CLUSTERDOWN Hash slot not served")),
        Ownership::Other(_) if client.readonly && flags & flag::READ != 0 && view.follows(slot) => Ok(()),
        Ownership::Other(address) => Err(CommandError::Moved(slot, address)),
        Ownership::Unassigned => Err(CommandError::text("CLUSTERDOWN Hash slot not served")),
        Ownership::InTransfer => Err(CommandError::InTransfer(slot)),
        Ownership::Down { elsewhere } => {
            let channel = flags & flag::CHANNEL_KEYS != 0;
            let allowed = if channel {
                config.cluster_allow_pubsubshard_when_down
            } else {
                config.cluster_allow_reads_when_down && flags & flag::WRITE == 0
            };
            match (allowed, elsewhere) {
                (true, Some(address)) => Err(CommandError::Moved(slot, address)),
                (true, None) => Ok(()),
                (false, _) if config.cluster_allow_reads_when_down && !channel => {
                    Err(CommandError::text("CLUSTERDOWN The cluster is down and only accepts read commands"))
                }
                (false, _) => Err(CommandError::text("CLUSTERDOWN The cluster is down")),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Settings;
    use crate::topology::tests::{id, three_nodes};

    fn config(pairs: &[(&str, &str)]) -> Config {
        let mut settings = Settings::default();
        pairs.iter().for_each(|(name, value)| settings.put(name, &[value]).unwrap());
        Config::of(&settings).unwrap()
    }

    fn outcome(config: &Config, view: &ClusterView, slot: u16, flags: u32) -> String {
        match serves(config, view, Slot::new(slot).unwrap(), flags, ClientFlags::default()) {
            Ok(()) => "served".to_owned(),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn each_slot_is_served_or_refused_in_the_words_of_the_specification() {
        let mut topology = three_nodes();
        topology.assign(Slot::new(1).unwrap(), id(1));
        topology.assign(Slot::new(2).unwrap(), id(2));
        let (view, strict) = (ClusterView::down(false), config(&[]));
        view.show(&topology, true);
        assert_eq!(outcome(&strict, &view, 1, flag::WRITE), "served");
        assert_eq!(outcome(&strict, &view, 2, flag::READ), "MOVED 2 127.0.0.2:7000");
        assert_eq!(outcome(&strict, &view, 3, flag::READ), "CLUSTERDOWN Hash slot not served");
        view.show(&topology, false);
        assert_eq!(outcome(&strict, &view, 1, flag::READ), "CLUSTERDOWN The cluster is down");
        assert_eq!(outcome(&strict, &view, 3, flag::READ), "CLUSTERDOWN Hash slot not served");
        assert_eq!(outcome(&strict, &view, 1, flag::CHANNEL_KEYS), "served");
    }

    #[test]
    fn configuration_lets_reads_through_and_keeps_channels_back() {
        let mut topology = three_nodes();
        topology.assign(Slot::new(1).unwrap(), id(1));
        topology.assign(Slot::new(2).unwrap(), id(2));
        let view = ClusterView::down(false);
        view.show(&topology, false);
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
