//! Counts the rounds of each pair of actions, and prints the coverage and examples of the failures.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};

use serde_json::Value;

use crate::law::{self, Verdict, Violation};
use crate::round::{Pair, Round};
use crate::starts::Start;

/// How many pairs each ranking shows.
const RANKED_PAIRS: usize = 12;

/// Maximum number of failed rounds shown for each pair.
const EXAMPLES_MAX: usize = 3;

/// The result of one round.
pub(crate) struct Outcome {
    pair: Pair,
    collides: bool,
    verdict: Verdict,
    /// The seed, the commands and the evidence, if the round failed.
    example: String,
}

#[derive(Default)]
pub(crate) struct Report {
    pairs: BTreeMap<String, Tally>,
}

#[derive(Default)]
struct Tally {
    rounds: usize,
    collisions: usize,
    conflicts: usize,
    /// The rounds that passed only because of a conflict.
    excused: usize,
    false_alarms: usize,
    failures: BTreeMap<Violation, usize>,
    /// The shortest examples of the most severe violations.
    examples: Vec<(Violation, String)>,
}

impl Outcome {
    pub(crate) fn of_round(starts: &[Start], seed: u64) -> Outcome {
        let pair = Pair::of_seed(seed);
        let panicked = || Verdict { violation: Some(Violation::Panic), ..Verdict::default() };
        let mut example = format!("PAIRS_SEED={seed}");

        let (round, replicas) = match catch_unwind(AssertUnwindSafe(|| Round::generate(starts, seed))) {
            Ok(Some(generated)) => generated,
            Ok(None) => return Outcome { pair, collides: false, verdict: Verdict::default(), example },
            Err(_) => return Outcome { pair, collides: false, verdict: panicked(), example },
        };
        let judged = catch_unwind(AssertUnwindSafe(|| law::judge(&round, replicas)));
        let mut verdict = judged.unwrap_or_else(|_| panicked());

        let evidence = std::mem::take(&mut verdict.evidence);
        if verdict.violation.is_some() {
            example.push_str(&format!(" in \"{}\"", round.start.name));
            for (index, (user, commands)) in round.commands().enumerate() {
                let when = if index < round.history.len() { ", earlier" } else { "" };
                example.push_str(&format!("\n  {}{when}: {}", user.name(), Value::from(commands)));
            }
            for line in evidence {
                example.push_str(&format!("\n  {line}"));
            }
        }
        Outcome { pair, collides: round.collides(), verdict, example }
    }
}

impl Report {
    pub(crate) fn add(&mut self, Outcome { pair, collides, verdict, example }: Outcome) {
        let tally = self.pairs.entry(pair.name()).or_default();
        tally.rounds += 1;
        tally.collisions += usize::from(collides);
        tally.false_alarms += usize::from(verdict.is_false_alarm);
        tally.conflicts += usize::from(verdict.has_conflict);

        let Some(violation) = verdict.violation else {
            tally.excused += usize::from(verdict.has_conflict && !verdict.is_serial);
            return;
        };
        *tally.failures.entry(violation).or_default() += 1;
        tally.examples.push((violation, example));
        tally.examples.sort_by_key(|(violation, example)| (*violation, example.len()));
        tally.examples.truncate(EXAMPLES_MAX);
    }

    pub(crate) fn failure_count(&self) -> usize {
        self.pairs.values().map(Tally::failure_count).sum()
    }

    /// Returns the share of the rounds that had a false alarm.
    pub(crate) fn false_alarm_rate(&self) -> f64 {
        let sum = |count: fn(&Tally) -> usize| self.pairs.values().map(count).sum::<usize>() as f64;
        sum(|tally| tally.false_alarms) / sum(|tally| tally.rounds)
    }

    /// Returns the pairs that never touched the same data. Any two kinds of action can.
    pub(crate) fn pairs_without_collision(&self) -> Vec<&str> {
        let missed = self.pairs.iter().filter(|(_, tally)| tally.collisions == 0);
        missed.map(|(name, _)| name.as_str()).collect()
    }

    pub(crate) fn print(&self) {
        let mut pairs: Vec<_> = self.pairs.iter().collect();
        print_table("All pairs", &pairs);

        for (name, tally) in &pairs {
            if !tally.examples.is_empty() {
                println!("\n{name}: {:?} in {} rounds", tally.failures, tally.rounds);
            }
            for (violation, example) in &tally.examples {
                println!("  {violation:?} with {example}");
            }
        }

        let shown = pairs.len().min(RANKED_PAIRS);
        pairs.sort_by_key(|(_, tally)| tally.collisions);
        print_table("Least covered", &pairs[..shown]);
        pairs.sort_by_key(|(_, tally)| std::cmp::Reverse(tally.excused));
        print_table("Most often excused by a conflict", &pairs[..shown]);
        pairs.sort_by_key(|(_, tally)| std::cmp::Reverse(tally.false_alarms));
        print_table("Most false alarms", &pairs[..shown]);

        let sum = |count: fn(&Tally) -> usize| self.pairs.values().map(count).sum::<usize>();
        println!(
            "\n{} rounds, {} collisions, {} with a conflict, {} excused by it, {} false alarms, {} failed",
            sum(|tally| tally.rounds),
            sum(|tally| tally.collisions),
            sum(|tally| tally.conflicts),
            sum(|tally| tally.excused),
            sum(|tally| tally.false_alarms),
            self.failure_count(),
        );
    }
}

impl Tally {
    fn failure_count(&self) -> usize {
        self.failures.values().sum()
    }
}

fn print_table(title: &str, pairs: &[(&String, &Tally)]) {
    println!("\n{title:<36} rounds collisions conflicts excused false failed");
    for (name, tally) in pairs {
        let Tally { rounds, collisions, conflicts, excused, false_alarms, .. } = tally;
        let failed = tally.failure_count();
        println!(
            "{name:<36} {rounds:>6} {collisions:>10} {conflicts:>9} {excused:>7} {false_alarms:>5} {failed:>6}"
        );
    }
}
