//! Clients that read other clients' writes at QUORUM. Once any read has returned a write, all later reads
//! must return it too, regardless of the writer's consistency guarantee.

use std::rc::Rc;
use std::time::Duration;

use rustidocs_runtime::rng::Rng;
use tokio::time::sleep;

use crate::invariants::saved::check_register;
use crate::load::number;
use crate::oracle::{Key, KeyKind};
use crate::router::{RequestOutcome, Router};
use crate::trace;
use crate::world::{DATABASES, SimStage, World};

/// Number of readers. They share a machine.
pub(crate) const READERS: u64 = 3;
/// Maximum pause between reads, in milliseconds.
const PAUSE_MS_MAX: u64 = 40;

/// A reader that runs until the workload ends.
pub(crate) struct QuorumReader {
    world: Rc<World>,
    name: String,
    router: Router,
    rng: Rng,
}

impl QuorumReader {
    pub(crate) fn new(world: Rc<World>, number: u64) -> QuorumReader {
        let rng = Rng::from_seed(!world.seed.wrapping_mul(1_000).wrapping_add(number));
        let hosts = world.machines.iter().map(|machine| machine.name.clone()).collect();
        let router = Router::new(hosts, vec!["CLIENT", "CONSISTENCY", "QUORUM"]);
        QuorumReader { world, name: format!("r{number}"), router, rng }
    }

    pub(crate) async fn run(mut self) {
        while self.world.stage.get() < SimStage::Load {
            sleep(Duration::from_millis(20)).await;
        }
        let registers: Vec<Key> = {
            let oracle = self.world.oracle.borrow();
            let keys = oracle.keys.values().filter(|key| key.database == DATABASES[0]);
            keys.filter(|key| key.kind == KeyKind::Register).cloned().collect()
        };
        while self.world.stage.get() == SimStage::Load {
            let register = &registers[self.rng.below(registers.len() as u64) as usize];
            self.read(register).await;
            sleep(Duration::from_millis(self.rng.below(PAUSE_MS_MAX))).await;
        }
    }

    async fn read(&mut self, register: &Key) {
        let before = self.world.oracle.borrow().keys.get(&register.name).map_or(0, Key::last_saved);
        let read = self.router.request(register.slot, &["GET", &register.name]).await;
        let RequestOutcome::Answered(value, _) = read else { return };
        self.world.count("read");
        let value = number(&value);
        trace::record(
            &self.name,
            format_args!("{} read {value:?}, but {before} was already saved", register.name),
        );
        let mut oracle = self.world.oracle.borrow_mut();
        let Some(key) = oracle.keys.get_mut(&register.name) else { return };
        if let Err(why) = check_register(key, before, value) {
            self.world.report_failure(format!("QUORUM read failed: {why}"));
        }
        // The write was on every required disk before it became visible.
        if let Some(seen @ 1..) = value {
            key.mark_saved(&[seen]);
        }
    }
}
