//! `invite` and `leave`: machines come and go. The nodes move the data themselves.

use std::collections::BTreeSet;
use std::path::Path;

use rustidocs_runtime::client::{Address, Client, ClientConfig, Command};
use rustidocs_runtime::time::{Duration, Instant, sleep};
use shared::limits::LEAVING_PRIORITY;

use crate::config::invitation::Invitation;
use crate::local_node::machine::Machine;
use crate::runtime::fetch::Failure;
use crate::runtime::survey::{self, Node};

/// Time between two looks at the cluster.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// Longest time in which no slot moves, before `leave` stops waiting. A copy of a whole shard must fit in.
const PROGRESS_MAX: Duration = Duration::from_secs(30 * 60);

/// Longest time until all nodes can forget a machine: until its replicas have taken over, or let go of it.
const FORGET_MAX: Duration = Duration::from_secs(15);

/// Largest number of machines in an invitation. One that lives is enough.
const SEEDS_MAX: usize = 3;

/// The set of the nodes that were removed as dead. One that lives after all finds itself there.
const REMOVED_KEY: &str = "docs:removed-nodes";

/// The `replica-priority` of a node that stays: the default of redis.conf.
const STAYING_PRIORITY: &str = "100";

fn machine_of(data: &Path) -> Result<Machine, Failure> {
    let alone =
        || format!("{} is not a machine of a cluster: start its service with --machine", data.display());
    Ok(Machine::of(data)?.ok_or_else(alone)?)
}

/// Prints an invitation that names this machine, and some others that answer.
pub(super) async fn invite(data: &Path) -> Result<(), Failure> {
    let machine = machine_of(data)?;
    let mut nodes = survey::nodes(&machine.client()).await.unwrap_or_default();
    nodes.sort_by_key(|node| (node.machine.clone(), node.address.port()));
    nodes.dedup_by_key(|node| node.machine.clone());
    let others = nodes.iter().filter(|node| node.machine != machine.name && node.info.is_some());
    let others = others.map(|node| Address::new(&node.machine, node.address.port()));
    let seeds = [Address::new(&machine.name, machine.port)].into_iter().chain(others).take(SEEDS_MAX);
    if !machine.shares_its_secret() {
        eprintln!("This machine has a newer secret. After the new one has joined, copy the secret there.");
    }
    println!("{}", Invitation { key: machine.invitation.key.clone(), seeds: seeds.collect() });
    Ok(())
}

/// Makes this machine give everything away, and the others forget it.
pub(super) async fn leave(data: &Path) -> Result<(), Failure> {
    let machine = machine_of(data)?;
    let (own, name) = (machine.client(), &machine.name);
    let nodes = survey::nodes(&own).await.map_err(|why| format!("the service must run for this: {why}"))?;
    if let Some(silent) = nodes.iter().find(|node| node.info.is_none()) {
        let silent = &silent.machine;
        return Err(
            format!("{silent} does not answer: start it, or remove it with `leave --dead {silent}`").into()
        );
    } else if nodes.iter().all(|node| node.machine == *name) {
        return Err("this is the only machine, so no other can take its documents".into());
    }
    let (mut slots, mut moved_at, priority) = (usize::MAX, Instant::now(), LEAVING_PRIORITY.to_string());
    // A node that is restarted forgets this. One that does not answer now is told in the next round.
    let tell = async |priority: &str| {
        for node in &own.seeds {
            let _told = own.ask(node, &["CONFIG", "SET", "replica-priority", priority]).await;
        }
    };
    println!("{name} leaves, also if this command is interrupted. To make it stay, restart its service.");
    while !machine.has_left() {
        if all_leave(&own, nodes.iter().filter(|node| node.machine != *name)).await {
            tell(STAYING_PRIORITY).await;
            return Err(format!("all other machines are leaving, so {name} stays").into());
        }
        tell(&priority).await;
        let left = |now: Vec<Node>| now.iter().filter(|it| it.machine == *name).map(|it| it.slots).sum();
        let left = survey::nodes(&own).await.map_or(slots, left);
        if left != slots {
            println!("{name} has {left} slots");
            (slots, moved_at) = (left, Instant::now());
        } else if moved_at.elapsed() > PROGRESS_MAX {
            return Err("nothing moves; the log of the service says why. Restart it to make it stay".into());
        }
        sleep(LOOK_EVERY).await;
    }
    let others = nodes.iter().filter(|node| node.machine != *name).map(|node| node.address.clone());
    forget(&ClientConfig { seeds: others.collect(), ..own }, name).await?;
    println!("{name} has left the cluster. Its service stops, and its folder is not needed any more.");
    Ok(())
}

async fn all_leave(client: &ClientConfig, nodes: impl Iterator<Item = &Node>) -> bool {
    for node in nodes {
        let said = client.ask(&node.address, &["CONFIG", "GET", "replica-priority"]).await.ok();
        let priority = said.and_then(|said| said.elements()?.get(1)?.as_str()?.parse().ok());
        if priority != Some(LEAVING_PRIORITY) {
            return false;
        }
    }
    true
}

/// Waits until this machine has given its documents away, or finds that it was removed. Then it makes the
/// others forget it. `leave` does that too, but it may have been interrupted.
pub(crate) async fn until_left(machine: &Machine, client: &Client) {
    let (own, mut id) = (machine.client(), None);
    while !machine.has_left() {
        if let (None, Some(node)) = (&id, own.seeds.first()) {
            id = own.ask(node, &["CLUSTER", "MYID"]).await.ok().and_then(|id| Some(id.as_str()?.to_owned()));
        }
        let asked = Command::new("SISMEMBER").key(REMOVED_KEY).arg(id.clone().unwrap_or_default());
        if client.call(asked.idempotent()).await.is_ok_and(|is_removed| is_removed.as_int() == Some(1)) {
            tracing::error!("this machine was removed from its cluster as dead");
            let _next_start_finds_out = machine.mark_as_left();
            break;
        }
        sleep(2 * LOOK_EVERY).await;
    }
    if let Err(why) = forget(&client.config(), &machine.name).await {
        tracing::error!("the others still know this machine; run `leave --dead` on one of them: {why}");
    }
}

/// Makes the cluster forget another machine, which is dead.
pub(super) async fn remove(data: &Path, name: &str, force: bool) -> Result<(), Failure> {
    let client = machine_of(data)?.client();
    let nodes =
        survey::nodes(&client).await.map_err(|why| format!("the service must run for this: {why}"))?;
    let dead: Vec<&Node> = nodes.iter().filter(|node| node.machine == name).collect();
    if dead.is_empty() {
        let names: Vec<_> =
            nodes.iter().map(|it| &*it.machine).collect::<BTreeSet<_>>().into_iter().collect();
        return Err(format!("no machine is called {name}; there are {}", names.join(", ")).into());
    } else if dead.iter().any(|node| node.info.is_some()) {
        return Err(format!("{name} is not dead: run `leave` there").into());
    }
    // Nothing is changed before it is clear that every slot keeps a living copy.
    let mut heirs = Vec::new();
    for primary in nodes.iter().filter(|node| node.slots > 0 && node.info.is_none()) {
        let replicas = || nodes.iter().filter(|it| it.primary.as_ref() == Some(&primary.id));
        match replicas().find(|replica| replica.info.is_some()) {
            Some(heir) if primary.machine == name => heirs.push(heir),
            None if primary.machine == name || replicas().any(|replica| replica.machine == name) => {
                let copies: BTreeSet<&str> = replicas().chain([primary]).map(|it| &*it.machine).collect();
                let copies = copies.into_iter().collect::<Vec<_>>().join(" and ");
                return Err(format!(
                    "{} slots are only on {copies}. Keep the disks, and start one of them again. If that \
                     cannot be, restore a backup into a new cluster",
                    primary.slots
                )
                .into());
            }
            _ => {}
        }
    }
    for heir in &heirs {
        if force {
            client.ask(&heir.address, &["CLUSTER", "FAILOVER", "TAKEOVER"]).await?;
        }
        println!("Waiting for {} to take over from {name}.", heir.machine);
    }
    forget(&client, name).await?;
    let note =
        dead.iter().fold(Command::new("SADD").key(REMOVED_KEY), |note, node| note.arg(node.id.clone()));
    if let Err(why) = async { Client::connect(client).await?.call(note.idempotent()).await }.await {
        eprintln!("If {name} comes back, it will not find out that it was removed: {why}");
    }
    println!("The cluster has forgotten {name}. It can join again with an empty folder.");
    Ok(())
}

/// Makes all nodes that answer forget those of a machine, which has no slots.
async fn forget(client: &ClientConfig, name: &str) -> Result<(), Failure> {
    let deadline = Instant::now() + FORGET_MAX;
    let mut forgotten = BTreeSet::new();
    loop {
        match forget_once(client, name, &mut forgotten).await {
            Err(_) if Instant::now() < deadline => sleep(LOOK_EVERY).await,
            done => return done,
        }
    }
}

/// `ids` collects the nodes of the machine. In the next attempt, the node that is asked may not know them.
async fn forget_once(client: &ClientConfig, name: &str, ids: &mut BTreeSet<String>) -> Result<(), Failure> {
    let (gone, others): (Vec<Node>, Vec<Node>) =
        survey::nodes(client).await?.into_iter().partition(|node| node.machine == name);
    if gone.iter().any(|node| node.slots > 0) {
        return Err(format!(
            "{name} still has slots, because too few machines are left to elect its replica. Start it again. If \
             it is gone for good, add --force"
        )
        .into());
    }
    ids.extend(gone.into_iter().map(|node| node.id));
    for node in others.iter().filter(|node| node.info.is_some()) {
        for id in ids.iter() {
            match client.ask(&node.address, &["CLUSTER", "FORGET", id]).await {
                Err(why) if !why.contains("Unknown node") => return Err(why.into()),
                _ => {}
            }
        }
    }
    Ok(())
}
