//! Checks that every saved write is on every node of its shard once all faults are repaired. There must be no
//! spurious or duplicate writes, and each author's writes must be in order.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use shared::resp::value::Value;

use crate::job;
use crate::link::NodeConnection;
use crate::load::number;
use crate::oracle::{Key, KeyKind};
use crate::world::World;

const TIMEOUT: Duration = Duration::from_secs(2);

/// Reads each key from all nodes that store it.
pub(crate) async fn check(world: &Rc<World>) {
    let keys: Vec<Key> = world.oracle.borrow().keys.values().cloned().collect();
    let mut found: Vec<Vec<(String, Value)>> = vec![Vec::new(); keys.len()];
    for machine in &world.machines {
        let Ok(mut link) = NodeConnection::open(&machine.name, TIMEOUT).await else {
            return world.report_failure(format!("{} is not accepting connections", machine.name));
        };
        let _readonly = link.request(&["READONLY"], TIMEOUT).await;
        for (key, found) in keys.iter().zip(&mut found) {
            let argv = match key.kind {
                KeyKind::Register | KeyKind::Counter => vec!["GET", &key.name],
                KeyKind::Stream | KeyKind::Job => vec!["XRANGE", &key.name, "-", "+"],
            };
            let _selected = link.request(&["SELECT", key.database], TIMEOUT).await;
            match link.request(&argv, TIMEOUT).await {
                Ok(Value::Error(error)) if error.code() == "MOVED" => {}
                Ok(value) => {
                    if let Some(writes) = entries(&value).filter(|_| key.kind == KeyKind::Job) {
                        world.count_by("scripts checked", writes.len() as u64);
                        if let Err(why) = job::check(&mut link, &key.name, writes).await {
                            world.report_failure(format!("{}: {why}", machine.name));
                        }
                    }
                    found.push((machine.name.clone(), value));
                }
                Err(_) => return world.report_failure(format!("{} is not responding", machine.name)),
            }
        }
    }
    for (key, found) in keys.iter().zip(found) {
        if found.len() < world.plan.copies {
            world.report_failure(format!("{} was found on only {} nodes", key.name, found.len()));
        }
        for (node, value) in found {
            world.count("keys checked");
            if let Err(why) = check_key(key, &value) {
                world.report_failure(format!("{node}: {why}"));
            }
        }
    }
}

fn check_key(key: &Key, value: &Value) -> Result<(), String> {
    match key.kind {
        KeyKind::Register => check_register(key, key.last_saved(), number(value)),
        KeyKind::Counter => check_counter(key, number(value)),
        KeyKind::Stream | KeyKind::Job => check_stream(key, value),
    }
}

/// Checks a register. Its value must come from write number `saved`, a later write, or a write whose outcome
/// is unknown.
pub(crate) fn check_register(key: &Key, saved: u64, value: Option<u64>) -> Result<(), String> {
    let is_known = |value: u64| {
        value == saved
            || key.unknown.contains(&value)
            || value > saved && (key.answered.contains(&value) || key.saved.contains(&value))
    };
    match value {
        Some(value) if is_known(value) => Ok(()),
        value => Err(format!("{} is {value:?} (last saved: {saved}, last sent: {})", key.name, key.sent)),
    }
}

/// Checks a counter. Its value must include every saved increment, and must not include increments that were
/// never sent.
fn check_counter(key: &Key, value: Option<u64>) -> Result<(), String> {
    let least = key.saved.len() as u64;
    let most = least + (key.answered.len() + key.unknown.len()) as u64;
    match value {
        Some(value) if (least..=most).contains(&value) => Ok(()),
        value => Err(format!("{} is {value:?}, expected {least} to {most}", key.name)),
    }
}

/// The numbers in a reply to `XRANGE`.
fn entries(value: &Value) -> Option<Vec<u64>> {
    value.elements()?.iter().map(|entry| number(entry.elements()?.get(1)?.elements()?.get(1)?)).collect()
}

/// Checks a stream. Every saved entry must appear exactly once, acknowledged entries must be in order, and
/// there must be no entries that were never sent.
fn check_stream(key: &Key, value: &Value) -> Result<(), String> {
    let numbers =
        entries(value).ok_or_else(|| format!("{} is not a stream of numbers: {value:?}", key.name))?;
    let held: BTreeSet<u64> = numbers.iter().copied().collect();
    if held.len() != numbers.len() {
        return Err(format!("{} has a duplicate entry: {numbers:?}", key.name));
    }
    if let Some(lost) = key.saved.iter().find(|saved| !held.contains(saved)) {
        return Err(format!("{} is missing saved entry {lost}: {numbers:?}", key.name));
    }
    let known = |number: &u64| {
        key.saved.contains(number) || key.answered.contains(number) || key.unknown.contains(number)
    };
    if let Some(invented) = held.iter().find(|number| !known(number)) {
        return Err(format!("{} has entry {invented}, which was rejected or never sent", key.name));
    }
    let answered: Vec<u64> = numbers.into_iter().filter(|number| !key.unknown.contains(number)).collect();
    if !answered.is_sorted() {
        return Err(format!("{} is out of order: {answered:?}", key.name));
    }
    Ok(())
}
