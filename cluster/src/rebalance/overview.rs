//! A cluster's primaries and their slots, as reported by one node.

use rustidocs_runtime::client::Address;
use shared::node_id::NodeId;
use shared::resp::Value;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::RebalanceArgs;
use crate::topology::transfer::parse_slots;

/// A primary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Primary {
    /// The node ID.
    pub id: NodeId,
    /// The client-facing address.
    pub address: (String, u16),
    /// The slots that the primary owns.
    pub slots: SlotSet,
    /// True if the queried node reports this primary as reachable.
    pub reachable: bool,
}

/// One node's view of the cluster.
#[derive(Debug, Clone)]
pub struct ClusterOverview {
    arguments: RebalanceArgs,
    /// The primaries, sorted by ID.
    pub primaries: Vec<Primary>,
}

impl ClusterOverview {
    /// Queries a node.
    ///
    /// # Errors
    /// Fails if the node is unreachable, or the cluster is not in a safe state for moving slots.
    pub async fn fetch(arguments: &RebalanceArgs) -> Result<ClusterOverview, String> {
        let nodes = send_command(arguments, &arguments.node, &["CLUSTER", "NODES"]).await?;
        let text = nodes.as_str().ok_or("the CLUSTER NODES reply is not a string")?;
        let mut primaries = Vec::new();
        for line in text.lines() {
            primaries.extend(parse_primary(line)?);
        }
        for primary in &mut primaries {
            // A node that is listed without an address must be the one we queried.
            if primary.address.0.is_empty() {
                primary.address.0.clone_from(&arguments.node.0);
            }
        }
        primaries.sort_by_key(|primary| primary.id);
        Ok(ClusterOverview { arguments: arguments.clone(), primaries })
    }

    /// Adds a node to the cluster and returns its ID.
    ///
    /// # Errors
    /// Fails if either node rejects the request or is unreachable.
    pub async fn meet(&self, new: &(String, u16)) -> Result<NodeId, String> {
        let id = self.id_of(new).await?;
        let (host, port) = new;
        let argv = ["CLUSTER", "MEET", host, &port.to_string()];
        send_command(&self.arguments, &self.arguments.node, &argv).await.map(|_| id)
    }

    /// Treats a node as an empty primary without adding it to the cluster.
    ///
    /// # Errors
    /// Fails if the node rejects the request or is unreachable.
    pub async fn simulate_join(&mut self, new: &(String, u16)) -> Result<(), String> {
        let id = self.id_of(new).await?;
        if let Err(at) = self.primaries.binary_search_by_key(&id, |primary| primary.id) {
            self.primaries
                .insert(at, Primary { id, address: new.clone(), slots: SlotSet::default(), reachable: true });
        }
        Ok(())
    }

    async fn id_of(&self, node: &(String, u16)) -> Result<NodeId, String> {
        let id = send_command(&self.arguments, node, &["CLUSTER", "MYID"]).await?;
        Ok(id.as_str().and_then(|id| id.parse().ok()).ok_or("the CLUSTER MYID reply is not a node ID")?)
    }

    /// Returns true if all `nodes` are primaries in the cluster.
    pub fn contains_all(&self, nodes: &[NodeId]) -> bool {
        nodes.iter().all(|new| self.primaries.iter().any(|primary| primary.id == *new && primary.reachable))
    }

    /// Returns true if all primaries have discovered each other, which is required before slots can be
    /// migrated.
    pub async fn has_converged(&self) -> bool {
        let names =
            |survey: &ClusterOverview| survey.primaries.iter().map(|primary| primary.id).collect::<Vec<_>>();
        for primary in self.primaries.iter().filter(|primary| primary.reachable) {
            let asked = RebalanceArgs { node: primary.address.clone(), ..self.arguments.clone() };
            // An unresponsive node is retried later.
            if !ClusterOverview::fetch(&asked).await.is_ok_and(|theirs| names(&theirs) == names(self)) {
                return false;
            }
        }
        true
    }

    /// A primary's address, for display.
    pub fn address(&self, id: NodeId) -> String {
        let found = self.primaries.iter().find(|primary| primary.id == id);
        found.map_or_else(|| id.to_string(), |primary| format!("{}:{}", primary.address.0, primary.address.1))
    }

    /// Resolves the IDs of the primaries to drain.
    ///
    /// # Errors
    /// Fails if one of the specified primaries does not exist.
    pub fn resolve_nodes_to_drain(&self, names: &[String]) -> Result<Vec<NodeId>, String> {
        let find = |name: &String| {
            let named = |primary: &&Primary| {
                primary.id.to_string() == *name
                    || format!("{}:{}", primary.address.0, primary.address.1) == *name
            };
            self.primaries.iter().find(named).map(|primary| primary.id)
        };
        names.iter().map(|name| find(name).ok_or_else(|| format!("unknown primary {name}"))).collect()
    }
}

/// Sends a command to a node and reads the reply.
///
/// # Errors
/// Fails if the node is unreachable or replies with an error.
pub(super) async fn send_command(
    arguments: &RebalanceArgs,
    (host, port): &(String, u16),
    argv: &[&str],
) -> Result<Value, String> {
    Ok(arguments.client_config().query_node(&Address::new(host, *port), argv).await?)
}

/// Parses a line of CLUSTER NODES. Returns `None` if the node is not a primary.
///
/// # Errors
/// Fails if the line is invalid, or one of its slots is already migrating.
fn parse_primary(line: &str) -> Result<Option<Primary>, String> {
    let argv: Vec<&str> = line.split_ascii_whitespace().collect();
    let [id, address, flags, _, _, _, _, _, slots @ ..] = &argv[..] else {
        return Err(format!("cannot parse the CLUSTER NODES reply: {line}"));
    };
    let flags: Vec<&str> = flags.split(',').collect();
    if !flags.contains(&"master") || flags.contains(&"handshake") || flags.contains(&"noaddr") {
        return Ok(None);
    }
    if let Some(moving) = slots.iter().find(|word| word.starts_with('[')) {
        return Err(format!(
            "a slot is already being migrated: {moving}. Resolve this with CLUSTER SETSLOT … STABLE or \
             redis-cli --cluster fix"
        ));
    }
    let wrong = || format!("cannot parse the CLUSTER NODES reply: {line}");
    let client = address.split_once('@').ok_or_else(wrong)?.0;
    let (host, port) = client.rsplit_once(':').ok_or_else(wrong)?;
    let owned: SlotSet = match slots.is_empty() {
        true => SlotSet::new(),
        false => parse_slots(&slots.join(",")).map_err(|_| wrong())?,
    };
    Ok(Some(Primary {
        id: id.parse().map_err(|_| wrong())?,
        address: (host.to_owned(), port.parse().map_err(|_| wrong())?),
        slots: owned,
        reachable: !flags.contains(&"fail") && !flags.contains(&"fail?"),
    }))
}

/// The first unassigned slot, if any.
pub(super) fn first_unassigned_slot(primaries: &[Primary]) -> Option<Slot> {
    Slot::all().find(|slot| !primaries.iter().any(|primary| primary.slots.contains(*slot)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: &str = "35937b1015e794f960f6be191a41f5e16e4ef87a";

    #[test]
    fn parses_primaries_and_skips_other_nodes() {
        let line = format!("{ID} 10.0.0.1:7000@17000 myself,master - 0 0 1 connected 0-5460 9000");
        let read = parse_primary(&line).unwrap().unwrap();
        assert_eq!(
            (read.slots.len(), read.address, read.reachable),
            (5_462, ("10.0.0.1".into(), 7_000), true)
        );
        let failed = format!("{ID} 10.0.0.1:7000@17000 master,fail - 0 0 1 connected");
        assert!(!parse_primary(&failed).unwrap().unwrap().reachable);
        let replica = format!("{ID} 10.0.0.1:7000@17000 slave {ID} 0 0 1 connected");
        assert_eq!(parse_primary(&replica).unwrap(), None);
        assert!(parse_primary("nonsense").is_err());
        let moving = format!("{ID} 10.0.0.1:7000@17000 master - 0 0 1 connected 0-5460 [93->-{ID}]");
        assert!(parse_primary(&moving).unwrap_err().starts_with("a slot is already being migrated: [93->-"));
    }
}
