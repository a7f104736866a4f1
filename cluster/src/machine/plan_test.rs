//! Planner tests, using a cluster model that applies each step instantly.

use proptest::prelude::*;
use rustidocs_runtime::rng::Rng;
use shared::limits::{MACHINE_NODES, SAVED_COPIES_MIN, SLOTS};
use shared::slot::Slot;

use super::*;

struct Model {
    peers: Vec<Peer>,
    rng: Rng,
    names: usize,
}

/// Statistics on the steps taken before the layout converged.
#[derive(Debug, Default, PartialEq)]
struct ConvergenceStats {
    moved: usize,
    takeovers: usize,
    /// True if a step reduced the number of copies of a slot.
    has_exposed: bool,
}

impl Model {
    fn bootstrap(seed: u64) -> Model {
        let mut model = Model { peers: Vec::new(), rng: Rng::from_seed(seed), names: 0 };
        model.join();
        model.peers[0].slots = Slot::all().collect();
        model
    }

    fn with_machines(machines: usize, seed: u64) -> Model {
        let mut model = Model::bootstrap(seed);
        for _ in 1..machines {
            model.join();
            model.converge();
        }
        model
    }

    fn join(&mut self) {
        self.names += 1;
        let machine = format!("{}-{}", self.rng.below(100), self.names);
        for _ in 0..MACHINE_NODES {
            let id = NodeId::from_bytes(std::array::from_fn(|_| self.rng.below(256) as u8));
            let slots = SlotSet::new();
            self.peers.push(Peer { id, machine: machine.clone(), is_leaving: false, primary: None, slots });
        }
        self.peers.sort_by_key(|peer| peer.id);
    }

    fn machines(&self) -> BTreeSet<String> {
        self.peers.iter().filter(|it| !it.is_leaving).map(|it| it.machine.clone()).collect()
    }

    fn any_machine(&mut self) -> String {
        let machines = self.machines();
        machines.iter().nth(self.rng.below(machines.len() as u64) as usize).unwrap().clone()
    }

    fn leave(&mut self) {
        let machine = self.any_machine();
        self.peers.iter_mut().filter(|it| it.machine == machine).for_each(|it| it.is_leaving = true);
    }

    /// Simulates a machine failure by promoting the replicas of that machine's primaries. Returns the
    /// machine's name, or `None` if any of its slots has no replica on another machine.
    fn fail(&mut self) -> Option<String> {
        let machine = self.any_machine();
        let owners = self.peers.iter().filter(|it| it.machine == machine && !it.slots.is_empty());
        let heirs: Option<Vec<NodeId>> = owners.map(|owner| self.remote_replica_of(owner)).collect();
        heirs?.into_iter().for_each(|heir| self.apply(LayoutStep::TakeOver(heir)));
        Some(machine)
    }

    fn forget(&mut self, machine: &str) {
        self.peers.retain(|peer| peer.machine != machine);
        let known: Vec<NodeId> = self.peers.iter().map(|peer| peer.id).collect();
        self.peers.iter_mut().for_each(|it| it.primary = it.primary.filter(|id| known.contains(id)));
    }

    fn remote_replica_of(&self, owner: &Peer) -> Option<NodeId> {
        self.peers
            .iter()
            .find(|it| it.primary == Some(owner.id) && it.machine != owner.machine)
            .map(|it| it.id)
    }

    fn peer(&mut self, id: NodeId) -> &mut Peer {
        self.peers.iter_mut().find(|peer| peer.id == id).unwrap()
    }

    fn follow(&mut self, node: NodeId, primary: NodeId) {
        assert!(self.peer(node).slots.is_empty() && self.peer(primary).primary.is_none() && node != primary);
        let followers = self.peers.iter_mut().filter(|it| it.id == node || it.primary == Some(node));
        followers.for_each(|it| it.primary = Some(primary));
    }

    fn apply(&mut self, step: LayoutStep) {
        match step {
            LayoutStep::TakeOver(node) => {
                let old = self.peer(node).primary.take().unwrap();
                self.peer(node).slots = std::mem::take(&mut self.peer(old).slots);
                self.follow(old, node);
            }
            LayoutStep::Replicate { node, primary } => {
                let before = self.copies(primary);
                self.follow(node, primary);
                assert!(self.copies(primary) > before, "the machine already has a copy");
            }
            LayoutStep::Release(node) => self.peer(node).primary = None,
            LayoutStep::Move(step) => {
                if self.machines().len() >= SHARD_COPIES {
                    for primary in [step.from, step.to] {
                        assert!(self.copies(primary) >= SAVED_COPIES_MIN, "the move cannot be saved");
                    }
                }
                // A move may be interrupted.
                let part = step.slots.len().div_ceil(1 + self.rng.below(2) as usize).max(64);
                for slot in step.slots.iter().take(part) {
                    assert!(self.peer(step.from).slots.remove(slot) && self.peer(step.to).slots.insert(slot));
                }
            }
        }
    }

    /// Returns the number of machines that have a copy of a primary's shard.
    fn copies(&self, primary: NodeId) -> usize {
        let copies = self.peers.iter().filter(|peer| peer.id == primary || peer.primary == Some(primary));
        BTreeSet::from_iter(copies.map(|copy| &copy.machine)).len()
    }

    /// Returns the number of copies that every slot has, not counting surplus ones.
    fn fewest_copies(&self) -> usize {
        let owners = self.peers.iter().filter(|peer| !peer.slots.is_empty());
        owners.map(|owner| self.copies(owner.id)).fold(SHARD_COPIES, usize::min)
    }

    fn converge(&mut self) -> ConvergenceStats {
        let mut work = ConvergenceStats::default();
        for _ in 0..500 {
            let Some(step) = next(&self.peers) else {
                self.peers.retain(|it| !it.is_leaving);
                self.assert_converged();
                return work;
            };
            let before = self.peers.clone();
            let copies = self.fewest_copies();
            self.apply(step.clone());
            work.takeovers += usize::from(matches!(step, LayoutStep::TakeOver(_)));
            work.has_exposed |= self.fewest_copies() < copies;
            if let LayoutStep::Move(_) = step {
                let gained = |(old, new): (&Peer, &Peer)| new.slots.difference(&old.slots).len();
                work.moved += before.iter().zip(&self.peers).map(gained).sum::<usize>();
            }
        }
        panic!("the steps go in circles, at {:?}", next(&self.peers));
    }

    fn assert_converged(&self) {
        let machines = self.machines().len();
        let owners: Vec<&Peer> = self.peers.iter().filter(|it| !it.slots.is_empty()).collect();
        let places: BTreeSet<&str> = owners.iter().map(|it| it.machine.as_str()).collect();
        let shards = if machines < 3 { 1 } else { machines };
        assert_eq!((owners.len(), places.len()), (shards, shards));
        assert_eq!(owners.iter().map(|it| it.slots.len()).sum::<usize>(), SLOTS);
        assert!(owners.iter().all(|it| it.slots.len().abs_diff(SLOTS / shards) <= 1));
        assert_eq!(self.fewest_copies(), machines.min(SHARD_COPIES));
        let is_known = |id: NodeId| self.peers.iter().any(|peer| peer.id == id);
        assert!(self.peers.iter().all(|peer| peer.primary.is_none_or(is_known)));
    }
}

#[test]
fn adding_a_machine_keeps_slots_replicated() {
    for seed in 0..4 {
        let mut model = Model::bootstrap(seed);
        for share in [0, SLOTS * 2 / 3, SLOTS / 4, SLOTS / 5] {
            model.join();
            let work = model.converge();
            assert!(work.moved.abs_diff(share) <= 4 && !work.has_exposed, "seed {seed}: {work:?}");
        }
    }
}

#[test]
fn recovered_machine_becomes_primary_again_without_moving_slots() {
    for seed in 0..4 {
        let mut model = Model::with_machines(3 + seed as usize % 2, seed);
        model.fail().unwrap();
        assert_eq!(
            model.converge(),
            ConvergenceStats { moved: 0, takeovers: 1, has_exposed: false },
            "seed {seed}"
        );
    }
}

#[test]
fn removing_a_machine_moves_only_its_slots() {
    for seed in 0..4 {
        let machines = 4 + seed as usize % 2;
        let mut model = Model::with_machines(machines, seed);
        model.leave();
        let work = model.converge();
        assert!(work.moved.abs_diff(SLOTS / machines) <= 4, "seed {seed}: {work:?}");
    }
}

#[test]
fn cluster_with_two_copies_gains_the_third_without_moving_slots() {
    for machines in 3..7 {
        let mut model = Model::with_machines(machines, machines as u64);
        // Earlier versions ran one replica on each machine.
        let owners = Vec::from_iter(model.peers.iter().filter(|peer| !peer.slots.is_empty()).cloned());
        for (owner, next) in owners.iter().zip(owners.iter().cycle().skip(1)) {
            let replicas =
                model.peers.iter_mut().filter(|it| it.machine == owner.machine && it.id != owner.id);
            for (replica, primary) in replicas.zip([Some(next.id), None]) {
                replica.primary = primary;
            }
        }
        assert_eq!(model.fewest_copies(), 2);
        assert_eq!(model.converge(), ConvergenceStats::default(), "{machines} machines");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(rustidocs_runtime::testing::cases(12, 1_000)))]

    #[test]
    fn layout_converges_after_any_event_sequence(
        seed: u64,
        events in proptest::collection::vec((0..6_u8, 0..6_usize), 1..14),
    ) {
        let mut model = Model::bootstrap(seed);
        for (event, steps) in events {
            let has_others = model.machines().len() > 1;
            match event {
                0 if has_others => model.leave(),
                1 => drop(model.fail()),
                2 if has_others => model.fail().into_iter().for_each(|machine| model.forget(&machine)),
                3 => drop(model.converge()),
                _ => model.join(),
            }
            for _ in 0..steps {
                next(&model.peers).into_iter().for_each(|step| model.apply(step));
            }
        }
        model.converge();
    }
}
