//! Workload clients, which write short bursts to one of their keys and then check that the writes are saved.

use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use rustidocs_runtime::rng::Rng;
use shared::resp::value::Value;
use tokio::time::sleep;

use crate::oracle::{Key, KeyKind};
use crate::router::{RequestOutcome, Router};
use crate::world::{DATABASES, SimStage, World};
use crate::{job, trace};

/// Number of clients that each run on a dedicated machine.
pub(crate) const CLIENTS: u64 = 4;
/// Number of additional clients that share a machine and send `WAITAOF` only after a long delay.
pub(crate) const LATE_CLIENTS: u64 = 24;
/// The client that uses a database other than 0.
const SELECTS: u64 = 2;
/// The keys of a client.
const KEYS: [KeyKind; 6] =
    [KeyKind::Register, KeyKind::Counter, KeyKind::Stream, KeyKind::Register, KeyKind::Job, KeyKind::Stream];
/// Maximum pause between a client's bursts, in milliseconds.
const PAUSE_MS_MAX: u64 = 60;
/// Maximum pause between bursts while the client's slots are being migrated. It is short because a few
/// milliseconds matter during a migration.
const HURRY_MS_MAX: u64 = 3;
/// How often a burst is followed by a delayed `WAITAOF`. A value of N means one in N bursts.
const LATE_OF: u64 = 3;
/// Maximum delay before a delayed `WAITAOF` is sent, in milliseconds.
const LATE_MS_MAX: u64 = 5_000;
/// Delay range for the clients that always delay `WAITAOF`, in milliseconds. Long enough for a failover and a
/// failback.
const VERY_LATE_MS: Range<u64> = 3_000..6_000;
/// Server-side timeout for a write to be saved, in milliseconds.
const SAVED_MS: &str = "1000";

/// The guarantee that a client relies on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Guarantee {
    /// The client relies on the reply to `WAITAOF`.
    Waitaof,
    /// The client sends `CLIENT CONSISTENCY QUORUM` and then relies on every reply.
    Replies,
    /// The client relies on the reply to a `WAITAOF` that it sends seconds after the write, leaving the
    /// connection idle in between.
    LateWaitaof,
}

/// A client that runs until the workload ends.
pub(crate) struct LoadClient {
    world: Rc<World>,
    name: String,
    relies: Guarantee,
    router: Router,
    keys: Vec<String>,
    rng: Rng,
}

impl LoadClient {
    pub(crate) fn new(world: Rc<World>, number: u64) -> LoadClient {
        let mut rng = Rng::from_seed(world.seed.wrapping_mul(1_000).wrapping_add(number));
        let relies = match number {
            CLIENTS.. => Guarantee::LateWaitaof,
            _ if number.is_multiple_of(2) => Guarantee::Waitaof,
            _ => Guarantee::Replies,
        };
        let hosts = world.machines.iter().map(|machine| machine.name.clone()).collect();
        let database = DATABASES[usize::from(number == SELECTS)];
        let greeting = match relies {
            Guarantee::Waitaof if number == SELECTS => vec!["SELECT", database],
            Guarantee::Waitaof | Guarantee::LateWaitaof => vec![],
            Guarantee::Replies => vec!["CLIENT", "CONSISTENCY", "QUORUM"],
        };
        let mut keys = Vec::new();
        // A stream reveals every lost entry, regardless of later writes.
        let kinds = if relies == Guarantee::LateWaitaof { &[KeyKind::Stream][..] } else { &KEYS };
        for (index, &kind) in kinds.iter().enumerate() {
            let name = format!("{kind:?}-{number}-{index}-{}", rng.below(1_000)).to_lowercase();
            let key = Key::new(name, database, kind);
            keys.push(key.name.clone());
            world.oracle.borrow_mut().keys.insert(key.name.clone(), key);
        }
        LoadClient {
            world,
            name: format!("c{number}"),
            relies,
            router: Router::new(hosts, greeting),
            keys,
            rng,
        }
    }

    pub(crate) async fn run(mut self) {
        while self.world.stage.get() < SimStage::Load {
            sleep(Duration::from_millis(20)).await;
        }
        while self.world.stage.get() == SimStage::Load {
            self.burst().await;
            let pause = if self.migrating_keys().is_empty() { PAUSE_MS_MAX } else { HURRY_MS_MAX };
            sleep(Duration::from_millis(self.rng.below(pause))).await;
        }
    }

    /// The client's keys in slots that are about to migrate.
    fn migrating_keys(&self) -> Vec<&String> {
        let (first, count, until) = self.world.leaving.get();
        if trace::now() >= until || self.relies == Guarantee::LateWaitaof {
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
        let leaving = self.migrating_keys();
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
        if self.relies == Guarantee::Replies || self.router.connection(key.0) != connection {
            return;
        }
        if self.relies == Guarantee::LateWaitaof {
            let late = VERY_LATE_MS.start + self.rng.below(VERY_LATE_MS.end - VERY_LATE_MS.start);
            sleep(Duration::from_millis(late)).await;
        } else if self.rng.below(LATE_OF) == 0 {
            sleep(Duration::from_millis(self.rng.below(LATE_MS_MAX))).await;
        }
        let saved = self.router.request(key.0, &["WAITAOF", "1", "1", SAVED_MS]).await;
        let RequestOutcome::Answered(Value::Array(counts), on) = saved else { return };
        let is_saved = counts.first().and_then(Value::as_int) == Some(1);
        if is_saved && Some(on) == connection {
            self.with_key(&name, |key| key.mark_saved(&written));
            self.world.count(if self.relies == Guarantee::LateWaitaof { "saved late" } else { "saved" });
        }
        trace::record(&self.name, format_args!("{name} {written:?} saved: {is_saved}"));
    }

    /// Performs one write. Returns the write number and the id of the connection that replied.
    async fn write(&mut self, name: &str, kind: KeyKind) -> Option<(u64, u64)> {
        let (write, slot) = self.with_key(name, |key| {
            key.sent += 1;
            key.unknown.insert(key.sent);
            (key.sent, key.slot)
        })?;
        let number = write.to_string();
        let script;
        let argv = match kind {
            KeyKind::Register => vec!["SET", name, &number],
            KeyKind::Counter => vec!["INCR", name],
            KeyKind::Stream => vec!["XADD", name, "*", "n", &number],
            KeyKind::Job => {
                script = job::request(name, &number);
                script.iter().map(String::as_str).collect()
            }
        };
        self.world.count("sent");
        match self.router.request(slot, &argv).await {
            RequestOutcome::Answered(value, on) => {
                let saved = self.relies == Guarantee::Replies;
                self.with_key(name, |key| {
                    key.unknown.remove(&write);
                    key.answered.insert(write);
                    if saved {
                        key.mark_saved(&[write]);
                    }
                });
                self.world.count("answered");
                trace::record(&self.name, format_args!("{name} {write} answered {value:?}"));
                Some((write, on))
            }
            RequestOutcome::Refused => {
                self.with_key(name, |key| key.unknown.remove(&write));
                self.world.count("refused");
                trace::record(&self.name, format_args!("{name} {write} refused"));
                None
            }
            RequestOutcome::Unknown => {
                self.world.count("unknown");
                trace::record(&self.name, format_args!("{name} {write} unknown"));
                None
            }
        }
    }

    fn with_key<T>(&self, name: &str, change: impl FnOnce(&mut Key) -> T) -> Option<T> {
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
