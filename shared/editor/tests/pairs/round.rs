//! Generates a round from its seed, and runs both users' actions without syncing them.

use std::rc::Rc;

use rustidocs_runtime::rng::Rng;
use serde_json::{Value, json};

use crate::actions::{KINDS, Kind, Plan, UNDO};
use crate::replica::{Replica, User};
use crate::scene::{Reversal, Scene, Stage};
use crate::starts::Start;
use crate::trail::{Motion, Trail};

/// The number of unordered pairs. A lap of this many consecutive seeds plays each pair once.
pub(crate) const PAIR_COUNT: u64 = (KINDS.len() * (KINDS.len() + 1) / 2) as u64;

/// In each cycle, the actions of three laps are aimed at each other. Those of the last lap are independent,
/// which produces near misses.
pub(crate) const CYCLE_ROUNDS: u64 = 4 * PAIR_COUNT;
const AIMED_ROUNDS: u64 = 3 * PAIR_COUNT;

/// How many start workbooks to try for a round, and how many pairs of actions in each.
const STARTS_MAX: usize = 200;
const DRAWS_MAX: usize = 40;

/// The kinds of Ana's and Ben's actions.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Pair([Kind; 2]);

pub(crate) struct Round<'s> {
    pub(crate) start: &'s Start,
    /// The client ids of the users' replicas.
    pub(crate) clients: [u64; 2],
    /// The commands that both replicas received before the round, for an undo or redo.
    pub(crate) history: Vec<(User, Vec<Value>)>,
    pub(crate) stage: Rc<Stage>,
    pub(crate) plans: [Plan; 2],
}

/// The state of a round before the users act.
struct Setup<'s> {
    start: &'s Start,
    clients: [u64; 2],
    /// Loaded when they are first needed, because that is the most expensive part of a round.
    replicas: Option<[Replica; 2]>,
    history: Vec<(User, Vec<Value>)>,
    stage: Rc<Stage>,
}

impl Pair {
    pub(crate) fn of_seed(seed: u64) -> Pair {
        let mut index = (seed % PAIR_COUNT) as usize;
        let mut first = 0;
        while index >= KINDS.len() - first {
            index -= KINDS.len() - first;
            first += 1;
        }
        Pair([KINDS[first], KINDS[first + index]])
    }

    /// Returns true if `names` is the name of either action, or the names of both with a comma between them.
    pub(crate) fn matches(self, names: &str) -> bool {
        let [one, other] = self.0.map(|kind| kind.name);
        match names.split_once(',') {
            Some(names) => names == (one, other) || names == (other, one),
            None => names == one || names == other,
        }
    }

    pub(crate) fn name(self) -> String {
        self.0.map(|kind| kind.name).join(",")
    }
}

impl<'s> Round<'s> {
    /// Returns the round, and the users' replicas with their own actions applied. Returns `None` if no two
    /// actions were found that are accepted, change something and, if aimed, touch the same data.
    pub(crate) fn generate(starts: &'s [Start], seed: u64) -> Option<(Round<'s>, [Replica; 2])> {
        let mut rng = Rng::from_seed(seed);
        (0..STARTS_MAX).find_map(|_| {
            let start = &starts[rng.below(starts.len() as u64) as usize];
            Round::try_in(start, seed, &mut rng)
        })
    }

    fn try_in(start: &'s Start, seed: u64, rng: &mut Rng) -> Option<(Round<'s>, [Replica; 2])> {
        let Pair(kinds) = Pair::of_seed(seed);
        let mut setup = Setup::new(start, rng);
        for user in User::BOTH {
            if kinds[user as usize].name == UNDO {
                setup.prepare_undo(user, rng)?;
            }
        }
        let stage = Rc::clone(&setup.stage);

        let is_aimed = seed % CYCLE_ROUNDS < AIMED_ROUNDS;
        let plans = (0..DRAWS_MAX).find_map(|_| {
            let ana = draw(kinds[0], Scene::new(&stage, User::Ana, 0, rng))?;
            let ben = draw(kinds[1], Scene::new(&stage, User::Ben, 1, rng))?;
            (!is_aimed || ana.target.overlaps(&ben.target)).then_some([ana, ben])
        })?;

        for user in User::BOTH {
            setup.run(user, &plans[user as usize].commands)?;
        }
        Some((Round { start, clients: setup.clients, history: setup.history, stage, plans }, setup.replicas?))
    }

    /// Returns true if the actions touch the same data.
    pub(crate) fn collides(&self) -> bool {
        self.plans[0].target.overlaps(&self.plans[1].target)
    }

    /// Returns everything that the users ran, in order.
    pub(crate) fn commands(&self) -> impl Iterator<Item = (User, &[Value])> {
        let history = self.history.iter().map(|(user, commands)| (*user, commands.as_slice()));
        history.chain(User::BOTH.map(|user| (user, self.plans[user as usize].commands.as_slice())))
    }
}

impl<'s> Setup<'s> {
    fn new(start: &'s Start, rng: &mut Rng) -> Setup<'s> {
        let clients = if rng.below(2) == 0 { [10, 11] } else { [11, 10] };
        Setup { start, clients, replicas: None, history: Vec::new(), stage: Rc::clone(&start.stage) }
    }

    /// Runs commands on the user's replica. Returns `None` if they are rejected or change nothing.
    fn run(&mut self, user: User, commands: &[Value]) -> Option<()> {
        let load = |client| Replica::load(client, &self.start.snapshot);
        let replicas = self.replicas.get_or_insert_with(|| self.clients.map(load));
        (replicas[user as usize].run(user, commands) == Ok(true)).then_some(())
    }

    /// Runs and syncs an action for the user to undo. Sometimes also undoes it, for the user to redo.
    fn prepare_undo(&mut self, user: User, rng: &mut Rng) -> Option<()> {
        let kind = KINDS[rng.below(KINDS.len() as u64) as usize];
        let Plan { action, mut commands, target } =
            draw(kind, Scene::new(&self.stage, user, 2 + user as usize, rng))?;

        // An undo only reverts the last command. A redo needs the whole action to be reverted.
        let edits = commands.iter().filter(|command| command["do"] != "copy");
        let is_redo = edits.count() == 1 && rng.below(4) == 0;
        if is_redo {
            commands.push(json!({"do": "undo"}));
        }
        self.run(user, &commands)?;
        self.history.push((user, commands));
        let replicas = self.replicas.as_mut()?;
        Replica::sync(replicas);

        let motion = if is_redo { Motion::None } else { action.motion };
        let trail = Trail::new(&self.stage.workbook, replicas[0].workbook(), motion);
        let mut reversals = self.stage.reversals.clone();
        reversals[user as usize] = Some(if is_redo {
            Reversal { command: "redo", target, motion: action.motion }
        } else {
            Reversal { command: "undo", target, motion: action.motion.reversed() }
        });
        for reversal in reversals.iter_mut().flatten() {
            reversal.target = reversal.target.carried_along(&trail);
        }

        let lists = self.stage.lists.iter().map(|list| trail.list(*list)).collect::<Option<_>>()?;
        self.stage = Rc::new(Stage::new(&replicas[0], lists, reversals));
        (!self.stage.occupied.is_empty()).then_some(())
    }
}

fn draw(kind: Kind, mut scene: Scene) -> Option<Plan> {
    (kind.draw)(&mut scene)?.plan(scene.stage)
}
