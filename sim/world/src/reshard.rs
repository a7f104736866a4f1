//! Migrates a slot key by key, using the same commands as `redis-cli --cluster reshard`. Any fault can
//! interrupt a migration. After all faults are repaired, interrupted migrations are completed, as with
//! `redis-cli --cluster fix`.

use std::rc::Rc;
use std::time::Duration;

use shared::resp::value::Value;
use shared::slot::Slot;
use tokio::time::sleep;

use crate::bootstrap::{query, query_db, query_text, try_command};
use crate::trace;
use crate::world::{DATABASES, PORT, SimStage, World};

/// Pause between admin commands, long enough for a fault to occur.
const REST: Duration = Duration::from_millis(100);
/// Node-to-node migration timeout, in milliseconds.
const MIGRATE_MS: &str = "1000";
/// Maximum number of commands per migration. The migration is abandoned if the slot has more keys than this.
const COMMANDS_MAX: usize = 100;
/// Maximum number of attempts to finish an interrupted migration.
const ATTEMPTS_MAX: usize = 20;

/// Migrates a key's slot to a node while the workload runs.
pub(crate) async fn begin(world: Rc<World>, key: usize, to: usize) {
    let name = {
        let oracle = world.oracle.borrow();
        let count = oracle.keys.len().max(1);
        oracle.keys.keys().nth(key % count).cloned()
    };
    let Some(name) = name else { return };
    if !world.moved.borrow().contains(&name) {
        world.moved.borrow_mut().push(name.clone());
        let done = migrate_slot(&world, &name, to, || world.stage.get() == SimStage::Load).await;
        world.count(if done { "manual migrations" } else { "migrations aborted" });
    }
}

/// Finishes all migrations. A slot that is split across two nodes is assigned to the node that has already
/// received some of its keys.
pub(crate) async fn finish(world: &Rc<World>) {
    let moved = world.moved.borrow().clone();
    for name in moved {
        let mut ended = false;
        for _ in 0..ATTEMPTS_MAX {
            ended = try_finish(world, &name).await;
            if ended {
                break;
            }
            sleep(REST).await;
        }
        if !ended {
            world.report_failure(format!("failed to finish migrating the slot of {name}"));
        }
    }
}

/// Makes one attempt to finish a slot migration.
async fn try_finish(world: &Rc<World>, key: &str) -> bool {
    let slot = Slot::for_key(key.as_bytes()).number().to_string();
    let Some(owner) = owner(world, key).await else { return false };
    let mut others = Vec::new();
    for (number, machine) in world.machines.iter().enumerate() {
        let role = query_text(&machine.name, &["INFO", "replication"]).await.unwrap_or_default();
        if number == owner || !role.contains("role:master") {
            continue;
        }
        let Some(keys) = first_keys(&machine.name, &slot).await else { return false };
        others.push((number, !keys.is_empty()));
    }
    let holder = others.iter().find(|(_, holds)| *holds).map(|(number, _)| *number);
    if let Some(holder) = holder {
        world.count("migrations resumed");
        return migrate_slot(world, key, holder, || true).await;
    }
    let reply = query(&world.machines[owner].name, &["CLUSTER", "SETSLOT", &slot, "STABLE"]).await;
    let mut stable = matches!(reply, Some(Value::Simple(_)));
    for (number, _) in others {
        let host = &world.machines[number].name;
        // If the owner has already released the slot, its error reply identifies the node that must claim the
        // slot.
        if let Some(Value::Error(error)) = &reply
            && let Some(id) = query_text(host, &["CLUSTER", "MYID"]).await
            && error.detail().ends_with(&id)
        {
            try_command(host, &["CLUSTER", "SETSLOT", &slot, "NODE", &id]).await;
            return false;
        }
        stable &= try_command(host, &["CLUSTER", "SETSLOT", &slot, "STABLE"]).await;
    }
    stable
}

/// Sends migration commands as long as they succeed and `may_go_on` returns true. Returns true if the slot
/// and its keys have moved.
async fn migrate_slot(world: &Rc<World>, key: &str, to: usize, may_go_on: impl Fn() -> bool) -> bool {
    let slot = Slot::for_key(key.as_bytes()).number().to_string();
    let Some(from) = owner(world, key).await.filter(|from| *from != to) else { return false };
    let (source, target) = (&world.machines[from].name, &world.machines[to].name);
    let Some(source_id) = query_text(source, &["CLUSTER", "MYID"]).await else { return false };
    let Some(target_id) = query_text(target, &["CLUSTER", "MYID"]).await else { return false };
    if !try_command(target, &["CLUSTER", "SETSLOT", &slot, "IMPORTING", &source_id]).await
        || !try_command(source, &["CLUSTER", "SETSLOT", &slot, "MIGRATING", &target_id]).await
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
        let argv = ["MIGRATE", &ip, &port, "", database, MIGRATE_MS, "REPLACE", "KEYS", key];
        let answer = query_db(source, database, &argv).await;
        trace::record("admin", format_args!("{source}: {argv:?}: {answer:?}"));
        if !matches!(answer, Some(Value::Simple(_))) {
            return false;
        }
    }
    // Notify the new owner first. Otherwise the slot would briefly have no owner.
    let node = ["CLUSTER", "SETSLOT", &slot, "NODE", &target_id];
    try_command(target, &node).await && try_command(source, &node).await
}

/// Returns the first key of a slot in each of a node's databases, paired with the database. Databases with no
/// keys in the slot are skipped.
async fn first_keys(host: &str, slot: &str) -> Option<Vec<(&'static str, String)>> {
    let mut first = Vec::new();
    for database in DATABASES {
        let keys = query_db(host, database, &["CLUSTER", "GETKEYSINSLOT", slot, "1"]).await?;
        first.extend(keys.elements()?.iter().filter_map(Value::as_str).map(|key| (database, key.to_owned())));
    }
    Some(first)
}

/// The node that serves a key's slot, according to the cluster.
async fn owner(world: &Rc<World>, key: &str) -> Option<usize> {
    let address = |number: usize| turmoil::lookup(world.machines[number].name.as_str()).to_string();
    let (mut node, mut asked) = (0, 0);
    while asked < 4 {
        asked += 1;
        match query(&world.machines[node].name, &["EXISTS", key]).await {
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
