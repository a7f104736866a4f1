//! Runs commands concurrently and checks the result against the [test oracle](crate::oracle).

use std::panic::{AssertUnwindSafe, catch_unwind};

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{cases, test_seed};

use super::*;
use crate::oracle::{self, ListEditor, PriceListKind, STRUCTURAL, USERS};

struct Round {
    editors: Vec<ListEditor>,
    is_conflict_free: bool,
    title: String,
}

/// Returns the names of all commands. The list is obtained from serde, so new commands are included
/// automatically.
fn command_names() -> Vec<String> {
    let unknown = json!({"do": "?"});
    let errors = [
        serde_json::from_value::<Command>(unknown.clone()).unwrap_err().to_string(),
        serde_json::from_value::<crate::Gesture>(unknown).unwrap_err().to_string(),
    ];
    let variants = errors.iter().flat_map(|error| error.split('`').skip(3).step_by(2));
    let mut names: Vec<String> = variants.map(str::to_owned).collect();
    names.extend(["paste_values", "paste_formats", "paste_transposed"].map(String::from));
    assert!(STRUCTURAL.iter().all(|name| names.contains(&name.to_string())), "{names:?}");
    names
}

/// Generates one test round per seed.
fn seeded_rounds(first_seed: u64) -> impl Iterator<Item = Round> {
    let states = [PriceListKind::Plain, PriceListKind::Table, PriceListKind::Table].map(|list| {
        let mut creator = ListEditor::new(list, 0, SheetDocument::new(7).unwrap(), |_| 0);
        creator.create_list();
        (list, creator.document.document().snapshot().unwrap())
    });
    (first_seed..).map(move |seed| {
        let mut random = Rng::from_seed(seed);
        let ((list, state), shift) = (&states[random.below(3) as usize], random.below(USERS as u64) as usize);
        // The client id decides which of two concurrent writes wins.
        let load = |user| SheetDocument::load((10 + (user + shift) % USERS) as u64, state).unwrap();
        let editors = (0..USERS).map(|user| {
            let mut own = Rng::from_seed(random.next_u64());
            ListEditor::new(*list, user, load(user), move |bound| own.below(bound))
        });
        Round { editors: editors.collect(), is_conflict_free: true, title: format!("seed {seed}, {list:?}") }
    })
}

impl Round {
    fn pick<T: Clone>(&mut self, from: &[T]) -> T {
        self.editors[0].pick(from)
    }

    fn synchronize(&mut self) {
        for from in 0..USERS {
            self.editors[from].trace.push("synchronize".into());
            let sent = std::mem::take(&mut self.editors[from].outbox);
            (0..USERS).filter(|to| *to != from).for_each(|to| self.editors[to].receive(&sent));
        }
        let all = Vec::from_iter(&self.editors);
        all.iter().for_each(|editor| oracle::check(&editor.document, &all, self.is_conflict_free));
    }

    fn play(mut self, pair: [&str; 2]) {
        let (earlier, user) = (self.pick(&STRUCTURAL), self.pick(&[0, 1, 2]));
        self.editors[user].perform(earlier);
        self.synchronize();
        // The third user is offline in some rounds.
        let mut has_reordered = false;
        for _ in 0..self.pick(&[0, 0, 1, 3]) {
            let name = self.pick(&STRUCTURAL);
            self.is_conflict_free &= !(has_reordered && name == "delete");
            has_reordered |= ["sort", "move"].contains(&name);
            self.editors[2].perform(name);
        }
        pair.iter().enumerate().for_each(|(user, name)| self.editors[user].perform(name));
        self.synchronize();
        if self.pick(&[true, false]) {
            let user = self.pick(&[0, 1]);
            self.editors[user].undo();
            self.synchronize();
        }
        // Check that rows can still be added to the list.
        self.editors[2].perform("append_rows");
        self.synchronize();
    }
}

impl Drop for Round {
    fn drop(&mut self) {
        for (user, editor) in self.editors.iter().enumerate().filter(|_| std::thread::panicking()) {
            eprintln!("{}, user {user}:\n{}", self.title, editor.trace.join("\n"));
        }
    }
}

fn play_all<'a>(pairs: impl Iterator<Item = [&'a str; 2]>) {
    // A long run reports several failing seeds, not only the first.
    let results = pairs
        .zip(seeded_rounds(test_seed()))
        .map(|(pair, round)| catch_unwind(AssertUnwindSafe(|| round.play(pair))));
    assert_eq!(results.filter(Result::is_err).take(10).count(), 0, "some rounds failed");
}

#[test]
fn deleting_a_running_total_does_not_conflict_with_a_move() {
    seeded_rounds(1140).next().unwrap().play(["choices", "move"]);
}

#[test]
fn concurrent_structural_edits_preserve_records_and_totals() {
    let pairs = STRUCTURAL.iter().flat_map(|one| STRUCTURAL.map(|other| [*one, other]));
    play_all(pairs.cycle().take(cases(162, 20_000)));
}

#[test]
fn all_commands_can_run_concurrently() {
    let names = command_names();
    let others = cases(vec!["sort".to_owned(), "append_rows".to_owned()], names.clone());
    play_all(names.iter().flat_map(|one| others.iter().map(|other| [&one[..], &other[..]])));
}

#[test]
fn bulk_commands_preserve_concurrent_structural_edits() {
    let bulk = ["duplicate_sheet", "remove_duplicates"];
    let pairs = bulk.into_iter().flat_map(|one| STRUCTURAL.into_iter().chain(bulk).map(move |it| [one, it]));
    play_all(pairs.cycle().take(cases(22, 2_000)));
}

#[test]
fn offline_edits_by_three_users_preserve_records_and_totals() {
    for mut round in seeded_rounds(test_seed()).take(cases(20, 10_000)) {
        round.is_conflict_free = false;
        for _ in 0..2 {
            for _ in 0..8 {
                let (user, name) = (round.pick(&[0, 1, 2]), round.pick(&STRUCTURAL));
                round.editors[user].perform(name);
            }
            round.synchronize();
        }
    }
}
