//! Randomized test of concurrent spreadsheet edits, written from the guides in `docs/using`.
//!
//! In each round, Ana and Ben perform one action each without seeing the other's, and then sync. The result
//! must equal that of one serial order, with each action following the records that it was aimed at, or else
//! a conflict must be stored. [`law`] has the details.
//!
//! | variable | effect |
//! |---|---|
//! | `PAIRS_SEED=123` | plays only the round with this seed |
//! | `PAIRS_ONLY=cut,sort` | plays only this pair of actions, or with one name, all pairs that include it |
//! | `PAIRS_START=table` | starts only in the workbooks with this word in their names |
//! | `PAIRS_ROUNDS=5000` | sets the number of rounds; `cargo xtask test --pairs` plays 100,000 |
//!
//! # Layout
//!
//! - Generator: [`round`] chooses one of the [`starts`] and two [`actions`], which take their arguments from
//!   a [`scene`]. [`commands`] checks that no command is left out.
//! - Oracle: [`law`] compares [`view`]s. For the serial orders, [`aim`] directs an action at the cells that
//!   it was meant for, and [`trail`] finds out where those went.
//! - Support: [`grid`], [`list`], [`replica`] and [`report`].
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod actions;
mod aim;
mod commands;
mod grid;
mod law;
mod list;
mod replica;
mod report;
mod round;
mod scene;
mod starts;
mod trail;
mod view;

use std::num::NonZero;
use std::{env, thread};

use rustidocs_runtime::testing::test_seed;

use crate::report::{Outcome, Report};
use crate::round::{CYCLE_ROUNDS, PAIR_COUNT, Pair};

/// The largest share of rounds in which a right result may be reported as a conflict between actions.
const FALSE_ALARM_RATE_MAX: f64 = 0.125;

/// A short run is a small sample, so its rate may exceed the limit by three standard errors.
const SHORT_RUN_MARGIN: f64 = 0.04;

#[test]
fn concurrent_actions_equal_a_serial_order_or_store_a_conflict() {
    let mut report = Report::default();
    for outcome in play_all(&seeds()) {
        report.add(outcome);
    }
    report.print();

    assert_eq!(report.failure_count(), 0, "some rounds broke the law");
    if number_from_env("PAIRS_SEED").is_none() {
        assert_eq!(report.pairs_without_collision(), [""; 0], "these pairs never touched the same data");
    }
    if number_from_env("PAIRS_SEED").is_none() && env::var_os("PAIRS_ONLY").is_none() {
        let margin = if number_from_env("PAIRS_ROUNDS").is_none() { SHORT_RUN_MARGIN } else { 0.0 };
        let rate = report.false_alarm_rate();
        assert!(rate <= FALSE_ALARM_RATE_MAX + margin, "too many right results were reported: {rate}");
    }
}

/// Returns the seeds of the rounds to play. A short run plays each pair once.
fn seeds() -> Vec<u64> {
    if let Some(seed) = number_from_env("PAIRS_SEED") {
        return vec![seed];
    }
    let rounds = number_from_env("PAIRS_ROUNDS").unwrap_or(PAIR_COUNT);
    let only = env::var("PAIRS_ONLY").ok();
    let is_selected = |pair: Pair| only.as_deref().is_none_or(|names| pair.matches(names));
    assert!((0..PAIR_COUNT).map(Pair::of_seed).any(is_selected), "PAIRS_ONLY matches no pair");

    let first = test_seed() % u64::from(u32::MAX) * CYCLE_ROUNDS;
    (first..).filter(|seed| is_selected(Pair::of_seed(*seed))).take(rounds as usize).collect()
}

fn number_from_env(name: &str) -> Option<u64> {
    let text = env::var(name).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{name} should be a number")))
}

/// Plays the rounds on all CPU cores.
fn play_all(seeds: &[u64]) -> Vec<Outcome> {
    let cores = thread::available_parallelism().map_or(1, NonZero::get);
    let play = |seeds: &[u64]| -> Vec<Outcome> {
        let starts = starts::selected();
        seeds.iter().map(|seed| Outcome::of_round(&starts, *seed)).collect()
    };
    thread::scope(|scope| {
        let shares = seeds.chunks(seeds.len().div_ceil(cores));
        let workers: Vec<_> = shares.map(|share| scope.spawn(move || play(share))).collect();
        workers.into_iter().flat_map(|worker| worker.join().unwrap()).collect()
    })
}
