//! The primaries of a cluster and their slots, as one node reports them.

use rustidocs_runtime::client::Address;
use shared::node_id::NodeId;
use shared::resp::Value;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::Arguments;
use crate::topology::transfer::parse_slots;

/// A primary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Primary {
    /// Its name.
    pub id: NodeId,
    /// Its address for clients.
    pub address: (String, u16),
    /// The slots that it owns.
    pub slots: SlotSet,
    /// True if it answers, as far as the asked node knows.
    pub reachable: bool,
}

/// The result of a survey.
#[derive(Debug, Clone)]
pub struct Survey {
    arguments: Arguments,
    /// The primaries, in the order of their names.
    pub primaries: Vec<Primary>,
}

impl Survey {
    /// Asks a node.
    ///
    /// # Errors
    /// The node cannot be reached, or the cluster is in a state in which slots should not move.
    pub async fn of(arguments: &Arguments) -> Result<Survey, String> {
        let nodes = ask(arguments, &arguments.node, &["CLUSTER", "NODES"]).await?;
        let text = nodes.as_str().ok_or("what CLUSTER NODES answers is no text")?;
        let mut primaries = Vec::new();
        for line in text.lines() {
            primaries.extend(primary(line)?);
        }
        for primary in &mut primaries {
            // A node that does not know its own address is the one that was asked.
            if primary.address.0.is_empty() {
                primary.address.0.clone_from(&arguments.node.0);
            }
        }
        primaries.sort_by_key(|primary| primary.id);
        Ok(Survey { arguments: arguments.clone(), primaries })
    }

    /// Makes a node join the cluster. Returns its id.
    ///
    /// # Errors
    /// One of both nodes refuses, or cannot be reached.
    pub async fn meet(&self, new: &(String, u16)) -> Result<NodeId, String> {
        let id = self.id_of(new).await?;
        let (host, port) = new;
        let words = ["CLUSTER", "MEET", host, &port.to_string()];
        ask(&self.arguments, &self.arguments.node, &words).await.map(|_| id)
    }

    /// Counts a node as a primary without slots, but does not make it join.
    ///
    /// # Errors
    /// The node refuses, or cannot be reached.
    pub async fn suppose(&mut self, new: &(String, u16)) -> Result<(), String> {
        let id = self.id_of(new).await?;
        if let Err(at) = self.primaries.binary_search_by_key(&id, |primary| primary.id) {
            self.primaries
                .insert(at, Primary { id, address: new.clone(), slots: SlotSet::default(), reachable: true });
        }
        Ok(())
    }

    async fn id_of(&self, node: &(String, u16)) -> Result<NodeId, String> {
        let id = ask(&self.arguments, node, &["CLUSTER", "MYID"]).await?;
        Ok(id.as_str().and_then(|id| id.parse().ok()).ok_or("the answer to CLUSTER MYID is not an id")?)
    }

    /// Returns true if all these nodes are primaries of the cluster.
    pub fn knows(&self, nodes: &[NodeId]) -> bool {
        nodes.iter().all(|new| self.primaries.iter().any(|primary| primary.id == *new && primary.reachable))
    }

    /// Returns true if each primary knows all others. Otherwise it would send them no slots.
    pub async fn is_known_to_all(&self) -> bool {
        let names = |survey: &Survey| survey.primaries.iter().map(|primary| primary.id).collect::<Vec<_>>();
        for primary in self.primaries.iter().filter(|primary| primary.reachable) {
            let asked = Arguments { node: primary.address.clone(), ..self.arguments.clone() };
            // A node that does not answer now is asked again later.
            if !Survey::of(&asked).await.is_ok_and(|theirs| names(&theirs) == names(self)) {
                return false;
            }
        }
        true
    }

    /// The address of a primary, for people.
    pub fn address(&self, id: NodeId) -> String {
        let found = self.primaries.iter().find(|primary| primary.id == id);
        found.map_or_else(|| id.to_string(), |primary| format!("{}:{}", primary.address.0, primary.address.1))
    }

    /// The names of the primaries that will be drained.
    ///
    /// # Errors
    /// One of them does not exist.
    pub fn drained(&self, names: &[String]) -> Result<Vec<NodeId>, String> {
        let find = |name: &String| {
            let named = |primary: &&Primary| {
                primary.id.to_string() == *name
                    || format!("{}:{}", primary.address.0, primary.address.1) == *name
            };
            self.primaries.iter().find(named).map(|primary| primary.id)
        };
        names.iter().map(|name| find(name).ok_or_else(|| format!("no primary is called {name}"))).collect()
    }
}

/// Sends a command to a node, and reads its reply.
///
/// # Errors
/// The node cannot be reached, or answers with an error.
pub(super) async fn ask(
    arguments: &Arguments,
    (host, port): &(String, u16),
    words: &[&str],
) -> Result<Value, String> {
    arguments.client().ask(&Address::new(host, *port), words).await
}

/// Parses a line of CLUSTER NODES. Returns `None` if the node is not a primary.
///
/// # Errors
/// The line is invalid, or one of its slots is already moving.
fn primary(line: &str) -> Result<Option<Primary>, String> {
    let words: Vec<&str> = line.split_ascii_whitespace().collect();
    let [id, address, flags, _, _, _, _, _, slots @ ..] = &words[..] else {
        return Err(format!("what CLUSTER NODES answers is not understood: {line}"));
    };
    let flags: Vec<&str> = flags.split(',').collect();
    if !flags.contains(&"master") || flags.contains(&"handshake") || flags.contains(&"noaddr") {
        return Ok(None);
    }
    if let Some(moving) = slots.iter().find(|word| word.starts_with('[')) {
        return Err(format!(
            "a slot is on the move already: {moving}. CLUSTER SETSLOT … STABLE, or redis-cli --cluster fix, ends that"
        ));
    }
    let wrong = || format!("what CLUSTER NODES answers is not understood: {line}");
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

/// The first slot without an owner, if there is one.
pub(super) fn missing(primaries: &[Primary]) -> Option<Slot> {
    Slot::all().find(|slot| !primaries.iter().any(|primary| primary.slots.contains(*slot)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: &str = "35937b1015e794f960f6be191a41f5e16e4ef87a";

    #[test]
    fn primaries_are_read_and_others_passed_over() {
        let line = format!("{ID} 10.0.0.1:7000@17000 myself,master - 0 0 1 connected 0-5460 9000");
        let read = primary(&line).unwrap().unwrap();
        assert_eq!(
            (read.slots.len(), read.address, read.reachable),
            (5_462, ("10.0.0.1".into(), 7_000), true)
        );
        let failed = format!("{ID} 10.0.0.1:7000@17000 master,fail - 0 0 1 connected");
        assert!(!primary(&failed).unwrap().unwrap().reachable);
        let replica = format!("{ID} 10.0.0.1:7000@17000 slave {ID} 0 0 1 connected");
        assert_eq!(primary(&replica).unwrap(), None);
        assert!(primary("nonsense").is_err());
        let moving = format!("{ID} 10.0.0.1:7000@17000 master - 0 0 1 connected 0-5460 [93->-{ID}]");
        assert!(primary(&moving).unwrap_err().starts_with("a slot is on the move already: [93->-"));
    }
}
