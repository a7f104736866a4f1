//! Clients: they write short bursts to one of their keys, and then ask if the writes are saved.

use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use rustidocs_runtime::rng::Rng;
use shared::resp::value::Value;
use tokio::time::sleep;

use crate::oracle::{Key, Kind};
use crate::router::{Outcome, Router};
use crate::world::{DATABASES, Stage, World};
use crate::{job, trace};

/// Number of clients with a computer of their own.
pub(crate) const CLIENTS: u64 = 4;
/// Number of further clients. They share a computer, and ask very late.
pub(crate) const LATE_CLIENTS: u64 = 24;
/// The client that uses another database than 0.
const SELECTS: u64 = 2;
/// The keys of a client.
const KEYS: [Kind; 6] =
    [Kind::Register, Kind::Counter, Kind::Stream, Kind::Register, Kind::Job, Kind::Stream];
/// Longest pause of a client between two bursts, milliseconds.
const PAUSE_MS_MAX: u64 = 60;
/// The same, while slots of its keys move to another node. A few milliseconds matter then.
const HURRY_MS_MAX: u64 = 3;
/// One of this many bursts is followed by a late `WAITAOF`.
const LATE_OF: u64 = 3;
/// Longest delay of a late `WAITAOF`, milliseconds.
const LATE_MS_MAX: u64 = 5_000;
/// Delay of clients that always ask late, milliseconds. Meanwhile, another node may have been primary, and
/// then the old one again.
const VERY_LATE_MS: Range<u64> = 3_000..6_000;
/// Longest time for which a server waits until a write is saved, milliseconds.
const SAVED_MS: &str = "1000";

/// The guarantee that a client relies on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Relies {
    /// The reply to `WAITAOF`.
    Waitaof,
    /// Every reply, after `CLIENT CONSISTENCY QUORUM`.
    Replies,
    /// The reply to a `WAITAOF` that comes seconds later. The connection has no other commands in between.
    LateWaitaof,
}

/// A client. It runs until the load ends.
pub(crate) struct Client {
    world: Rc<World>,
    name: String,
    relies: Relies,
    router: Router,
    keys: Vec<String>,
    rng: Rng,
}

impl Client {
    pub(crate) fn new(world: Rc<World>, number: u64) -> Client {
        let mut rng = Rng::from_seed(world.seed.wrapping_mul(1_000).wrapping_add(number));
        let relies = match number {
            CLIENTS.. => Relies::LateWaitaof,
            _ if number.is_multiple_of(2) => Relies::Waitaof,
            _ => Relies::Replies,
        };
        let hosts = world.machines.iter().map(|machine| machine.name.clone()).collect();
        let database = DATABASES[usize::from(number == SELECTS)];
        let greeting = match relies {
            Relies::Waitaof if number == SELECTS => vec!["SELECT", database],
            Relies::Waitaof | Relies::LateWaitaof => vec![],
            Relies::Replies => vec!["CLIENT", "CONSISTENCY", "QUORUM"],
        };
        let mut keys = Vec::new();
        // A stream shows each lost entry, whatever is written later.
        let kinds = if relies == Relies::LateWaitaof { &[Kind::Stream][..] } else { &KEYS };
        for (index, &kind) in kinds.iter().enumerate() {
            let name = format!("{kind:?}-{number}-{index}-{}", rng.below(1_000)).to_lowercase();
            let key = Key::new(name, database, kind);
            keys.push(key.name.clone());
            world.oracle.borrow_mut().keys.insert(key.name.clone(), key);
        }
        Client { world, name: format!("c{number}"), relies, router: Router::new(hosts, greeting), keys, rng }
    }

    pub(crate) async fn run(mut self) {
        while self.world.stage.get() < Stage::Load {
            sleep(Duration::from_millis(20)).await;
        }
        while self.world.stage.get() == Stage::Load {
            self.burst().await;
            let pause = if self.leaving().is_empty() { PAUSE_MS_MAX } else { HURRY_MS_MAX };
            sleep(Duration::from_millis(self.rng.below(pause))).await;
        }
    }

    /// The client's keys in slots that are about to move to another node.
    fn leaving(&self) -> Vec<&String> {
        let (first, count, until) = self.world.leaving.get();
        if trace::now() >= until || self.relies == Relies::LateWaitaof {
            return Vec::new();
        }
        let oracle = self.world.oracle.borrow();
        let leaves = |key: &&String| {
            oracle
                .keys
                .get(*key)
                .is_some_and(|key| key.slot.number().checked_sub(first).is_some_and(|at| at < count))
        };
        self.keys.iter().filter(leaves).collect()
    }

    async fn burst(&mut self) {
        let at = self.rng.below(self.keys.len() as u64) as usize;
        let leaving = self.leaving();
        let name =
            if leaving.is_empty() { self.keys[at].clone() } else { leaving[at % leaving.len()].clone() };
        let Some(key) = self.world.oracle.borrow().keys.get(&name).map(|key| (key.slot, key.kind)) else {
            return;
        };
        let (mut written, mut connection) = (Vec::new(), None);
        for _ in 0..=self.rng.below(4) {
            let Some((write, on)) = self.write(&name, key.1).await else { return };
            if connection.is_some_and(|connection| connection != on) {
                written.clear();
            }
            connection = Some(on);
            written.push(write);
        }
        if self.relies == Relies::Replies || self.router.connection(key.0) != connection {
            return;
        }
        if self.relies == Relies::LateWaitaof {
            let late = VERY_LATE_MS.start + self.rng.below(VERY_LATE_MS.end - VERY_LATE_MS.start);
            sleep(Duration::from_millis(late)).await;
        } else if self.rng.below(LATE_OF) == 0 {
            sleep(Duration::from_millis(self.rng.below(LATE_MS_MAX))).await;
        }
        let saved = self.router.ask(key.0, &["WAITAOF", "1", "1", SAVED_MS]).await;
        let Outcome::Answered(Value::Array(counts), on) = saved else { return };
        let is_saved = counts.first().and_then(Value::as_int) == Some(1);
        if is_saved && Some(on) == connection {
            self.with(&name, |key| key.save(&written));
            self.world.count(if self.relies == Relies::LateWaitaof { "saved late" } else { "saved" });
        }
        trace::line(&self.name, format_args!("{name} {written:?} saved: {is_saved}"));
    }

    /// Writes once. Returns the number of the write, and that of the connection with the reply.
    async fn write(&mut self, name: &str, kind: Kind) -> Option<(u64, u64)> {
        let (write, slot) = self.with(name, |key| {
            key.sent += 1;
            key.unknown.insert(key.sent);
            (key.sent, key.slot)
        })?;
        let number = write.to_string();
        let script;
        let words = match kind {
            Kind::Register => vec!["SET", name, &number],
            Kind::Counter => vec!["INCR", name],
            Kind::Stream => vec!["XADD", name, "*", "n", &number],
            Kind::Job => {
                script = job::request(name, &number);
                script.iter().map(String::as_str).collect()
            }
        };
        self.world.count("sent");
        match self.router.ask(slot, &words).await {
            Outcome::Answered(value, on) => {
                let saved = self.relies == Relies::Replies;
                self.with(name, |key| {
                    key.unknown.remove(&write);
                    key.answered.insert(write);
                    if saved {
                        key.save(&[write]);
                    }
                });
                self.world.count("answered");
                trace::line(&self.name, format_args!("{name} {write} answered {value:?}"));
                Some((write, on))
            }
            Outcome::Refused => {
                self.with(name, |key| key.unknown.remove(&write));
                self.world.count("refused");
                trace::line(&self.name, format_args!("{name} {write} refused"));
                None
            }
            Outcome::Unknown => {
                self.world.count("unknown");
                trace::line(&self.name, format_args!("{name} {write} unknown"));
                None
            }
        }
    }

    fn with<T>(&self, name: &str, change: impl FnOnce(&mut Key) -> T) -> Option<T> {
        self.world.oracle.borrow_mut().keys.get_mut(name).map(change)
    }
}

/// Reads a number from a reply. A null reply counts as 0.
pub(crate) fn number(value: &Value) -> Option<u64> {
    match value {
        Value::Null => Some(0),
        Value::Int(number) => u64::try_from(*number).ok(),
        value => value.as_str()?.parse().ok(),
    }
}
