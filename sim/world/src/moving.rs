//! Moves a slot to another node key by key, with the commands of `redis-cli --cluster reshard`. Any fault can
//! interrupt such a move. After all repairs, interrupted moves are finished, like with
//! `redis-cli --cluster fix`.

use std::rc::Rc;
use std::time::Duration;

use shared::resp::value::Value;
use shared::slot::Slot;
use tokio::time::sleep;

use crate::form::{ask, ask_in, text, told};
use crate::trace;
use crate::world::{DATABASES, PORT, Stage, World};

/// Pause of an administrator between two commands. It is long enough for a fault to happen.
const REST: Duration = Duration::from_millis(100);
/// Timeout of a node for the other node, milliseconds.
const MIGRATE_MS: &str = "1000";
/// Most commands for one move. With more keys than this, the move is given up.
const COMMANDS_MAX: usize = 100;
/// Most attempts to finish an interrupted move.
const ATTEMPTS_MAX: usize = 20;

/// Moves the slot of a key to a node while the load lasts.
pub(crate) async fn begin(world: Rc<World>, key: usize, to: usize) {
    let name = {
        let oracle = world.oracle.borrow();
        let count = oracle.keys.len().max(1);
        oracle.keys.keys().nth(key % count).cloned()
    };
    let Some(name) = name else { return };
    if !world.moved.borrow().contains(&name) {
        world.moved.borrow_mut().push(name.clone());
        let done = go(&world, &name, to, || world.stage.get() == Stage::Load).await;
        world.count(if done { "moved by hand" } else { "moves broken off" });
    }
}

/// Finishes all moves. If a slot has keys on two nodes, it goes to the node that some of them have reached.
pub(crate) async fn finish(world: &Rc<World>) {
    let moved = world.moved.borrow().clone();
    for name in moved {
        let mut ended = false;
        for _ in 0..ATTEMPTS_MAX {
            ended = end(world, &name).await;
            if ended {
                break;
            }
            sleep(REST).await;
        }
        if !ended {
            world.fault(format!("the slot of {name} cannot be moved to an end"));
        }
    }
}

/// Tries once to finish the move of a slot.
async fn end(world: &Rc<World>, key: &str) -> bool {
    let slot = Slot::of_key(key.as_bytes()).number().to_string();
    let Some(owner) = owner(world, key).await else { return false };
    let mut others = Vec::new();
    for (number, machine) in world.machines.iter().enumerate() {
        let role = text(&machine.name, &["INFO", "replication"]).await.unwrap_or_default();
        if number == owner || !role.contains("role:master") {
            continue;
        }
        let Some(keys) = first_keys(&machine.name, &slot).await else { return false };
        others.push((number, !keys.is_empty()));
    }
    let holder = others.iter().find(|(_, holds)| *holds).map(|(number, _)| *number);
    if let Some(holder) = holder {
        world.count("moves taken up");
        return go(world, key, holder, || true).await;
    }
    let reply = ask(&world.machines[owner].name, &["CLUSTER", "SETSLOT", &slot, "STABLE"]).await;
    let mut stable = matches!(reply, Some(Value::Simple(_)));
    for (number, _) in others {
        let host = &world.machines[number].name;
        // If the owner has already released the slot, its error names the node that must claim it.
        if let Some(Value::Error(error)) = &reply
            && let Some(id) = text(host, &["CLUSTER", "MYID"]).await
            && error.detail().ends_with(&id)
        {
            told(host, &["CLUSTER", "SETSLOT", &slot, "NODE", &id]).await;
            return false;
        }
        stable &= told(host, &["CLUSTER", "SETSLOT", &slot, "STABLE"]).await;
    }
    stable
}

/// Sends the commands of a move, while they are accepted and `may_go_on` returns true. Returns true if the
/// slot and its keys have arrived.
async fn go(world: &Rc<World>, key: &str, to: usize, may_go_on: impl Fn() -> bool) -> bool {
    let slot = Slot::of_key(key.as_bytes()).number().to_string();
    let Some(from) = owner(world, key).await.filter(|from| *from != to) else { return false };
    let (source, target) = (&world.machines[from].name, &world.machines[to].name);
    let Some(source_id) = text(source, &["CLUSTER", "MYID"]).await else { return false };
    let Some(target_id) = text(target, &["CLUSTER", "MYID"]).await else { return false };
    if !told(target, &["CLUSTER", "SETSLOT", &slot, "IMPORTING", &source_id]).await
        || !told(source, &["CLUSTER", "SETSLOT", &slot, "MIGRATING", &target_id]).await
    {
        return false;
    }
    let (ip, port) = (turmoil::lookup(target.as_str()).to_string(), PORT.to_string());
    for _ in 0..COMMANDS_MAX {
        sleep(REST).await;
        if !may_go_on() {
            return false;
        }
        let Some(keys) = first_keys(source, &slot).await else { return false };
        let Some((database, key)) = keys.first() else { break };
        let words = ["MIGRATE", &ip, &port, "", database, MIGRATE_MS, "REPLACE", "KEYS", key];
        let answer = ask_in(source, database, &words).await;
        trace::line("admin", format_args!("{source}: {words:?}: {answer:?}"));
        if !matches!(answer, Some(Value::Simple(_))) {
            return false;
        }
    }
    // The new owner learns of it first. Otherwise the slot would have no owner for a moment.
    let node = ["CLUSTER", "SETSLOT", &slot, "NODE", &target_id];
    told(target, &node).await && told(source, &node).await
}

/// The first key of a slot in each database of a node that has one, with that database.
async fn first_keys(host: &str, slot: &str) -> Option<Vec<(&'static str, String)>> {
    let mut first = Vec::new();
    for database in DATABASES {
        let keys = ask_in(host, database, &["CLUSTER", "GETKEYSINSLOT", slot, "1"]).await?;
        first.extend(keys.elements()?.iter().filter_map(Value::as_str).map(|key| (database, key.to_owned())));
    }
    Some(first)
}

/// The node that serves the slot of a key, according to the nodes.
async fn owner(world: &Rc<World>, key: &str) -> Option<usize> {
    let address = |number: usize| turmoil::lookup(world.machines[number].name.as_str()).to_string();
    let (mut node, mut asked) = (0, 0);
    while asked < 4 {
        asked += 1;
        match ask(&world.machines[node].name, &["EXISTS", key]).await {
            Some(Value::Error(error)) if error.code() == "MOVED" => {
                let ip = error.detail().split(' ').nth(1)?.rsplit_once(':')?.0.to_owned();
                node = (0..world.machines.len()).find(|number| address(*number) == ip)?;
            }
            // ASK also means that the slot still belongs to this node.
            Some(Value::Error(error)) if error.code() != "ASK" => return None,
            Some(_) => return Some(node),
            None => node = (node + 1) % world.machines.len(),
        }
    }
    None
}
