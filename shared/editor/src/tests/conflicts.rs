//! Checks that no entered value is silently lost, and that deliberate changes cause no conflicts.

use std::collections::BTreeSet;

use proptest::prelude::RngExt;
use proptest::test_runner::{RngAlgorithm, TestRng};
use rustidocs_runtime::testing::test_seeds;
use rustidocs_sheet::conflict::{CONFLICTS_LISTED_MAX, Conflict, DeletedPart};

use super::*;

const ROWS: usize = 4;

impl Fixture {
    pub(super) fn conflicts(&self) -> Vec<Conflict> {
        self.document.conflicts(&Default::default()).conflicts
    }

    pub(super) fn fork(&self, client: u64, name: &str) -> Fixture {
        let document = SheetDocument::load(client, &self.document.document().snapshot().unwrap()).unwrap();
        Fixture { document, user: EditorUser::writer(name) }
    }

    /// Returns the contents of all cells that are not deleted.
    fn visible_values(&self) -> BTreeSet<String> {
        let workbook = self.document.workbook();
        let cells =
            workbook.sheets().iter().flat_map(|sheet| sheet.cells().map(move |(key, _)| (sheet, key)));
        cells
            .filter_map(|(sheet, key)| sheet.position(key).map(|_| workbook.input_text(sheet, key)))
            .collect()
    }

    fn lost_values(&self) -> BTreeSet<String> {
        let lost_values = self.conflicts().into_iter().filter(|conflict| conflict.actions.is_empty());
        lost_values.map(|conflict| conflict.lost.value).collect()
    }

    /// Returns the listed lost values in the row or column that a command deletes.
    fn lost_values_deleted_by(&self, command: &Value) -> BTreeSet<String> {
        let Some(cell) = command["range"].as_str().filter(|_| command["do"] == "delete") else {
            return BTreeSet::new();
        };
        let line = |cell: &str| if command["axis"] == "rows" { at(cell).row } else { at(cell).col };
        let is_deleted = |conflict: &Conflict| conflict.cell.as_deref().map(line) == Some(line(cell));
        self.conflicts().into_iter().filter(is_deleted).map(|conflict| conflict.lost.value).collect()
    }

    pub(super) fn resolve_all(&mut self, keep: &str) {
        let ids = Vec::from_iter(self.conflicts().into_iter().map(|conflict| conflict.id));
        self.run(json!({"do": "resolve_conflicts", "conflicts": ids, "keep": keep})).unwrap();
    }
}

/// Simulates a reconnect by sending a replica the edits that it is missing. The update omits values that have
/// since been overwritten.
fn send(users: &mut [Fixture], from: usize, to: usize) {
    let known = users[to].document.document().state_vector();
    let update = users[from].document.document().encode_since(&known).unwrap();
    users[to].document.apply(&[&update]).1.remove(0).unwrap();
}

pub(super) fn synchronize(users: &mut [Fixture]) {
    (1..users.len()).for_each(|user| send(users, user, 0));
    (1..users.len()).for_each(|user| send(users, 0, user));
    users.iter().for_each(|user| assert_eq!(user.conflicts(), users[0].conflicts()));
}

fn ana_and_ben() -> [Fixture; 2] {
    let mut ana = Fixture::with_rows("tea\t1\ncake\t2\nmilk\t3");
    ana.run(json!({"do": "add_sheet"})).unwrap();
    let ben = ana.fork(8, "Ben");
    [ana, ben]
}

/// Returns the commands that remove the value in B2. Each is listed with the part of the sheet that it
/// deletes and the resulting cell content.
fn conflicting_commands() -> [(Value, Option<DeletedPart>, &'static str); 4] {
    [
        (json!({"do": "paste", "range": "B2", "text": "7"}), None, "7"),
        (json!({"do": "delete", "range": "B2", "axis": "rows"}), Some(DeletedPart::Row), ""),
        (json!({"do": "delete", "range": "B2", "axis": "cols"}), Some(DeletedPart::Column), ""),
        (json!({"do": "delete_sheet"}), Some(DeletedPart::Sheet), ""),
    ]
}

#[test]
fn conflict_is_reported_until_resolved() {
    for (command, deleted, current) in conflicting_commands() {
        let mut users = ana_and_ben();
        users[0].run(json!({"do": "type", "cell": "B2", "text": "=B1*5"})).unwrap();
        users[1].run(command).unwrap();
        synchronize(&mut users);
        let [conflict] = &users[0].fork(9, "Eve").conflicts()[..] else {
            panic!("{:?}", users[0].conflicts())
        };
        let cell = (deleted != Some(DeletedPart::Sheet)).then_some("B2");
        assert_eq!((&*conflict.sheet, conflict.cell.as_deref(), conflict.deleted), ("Sheet1", cell, deleted));
        assert_eq!(
            [&conflict.lost.author, &conflict.current.author, &conflict.current.value],
            ["Ana", "Ben", current]
        );
        for (user, keep) in [(0, "current"), (1, "lost"), (0, "lost")] {
            users[user].resolve_all(keep);
            synchronize(&mut users);
            assert_eq!(
                (users[0].conflicts(), users[0].input_text("B2") == "=B1*5"),
                (vec![], keep == "lost")
            );
            let again = json!({"do": "resolve_conflicts", "conflicts": [conflict.id], "keep": keep});
            assert_eq!(users[user].run(again), Err(EditError::NoConflict.into()));
            users[user].run(json!({"do": "undo"})).unwrap();
            synchronize(&mut users);
            assert_eq!(
                users[0].conflicts(),
                std::slice::from_ref(conflict),
                "{deleted:?}: after undoing {keep}"
            );
        }
    }
}

#[test]
fn stale_command_conflicts_only_with_edits_by_other_users() {
    for command in
        conflicting_commands().into_iter().map(|it| it.0).chain([json!({"do": "clear", "range": "A1:B3"})])
    {
        for (second_user, expected) in [(1, vec!["5"]), (0, vec![])] {
            let [mut service, _] = ana_and_ben();
            service.user.seen = Some(service.document.seen_token());
            service.run(json!({"do": "type", "cell": "B2", "text": "5"})).unwrap();
            service.user.id = AuthorId(second_user);
            service.run(command.clone()).unwrap();
            assert_eq!(Vec::from_iter(service.lost_values()), expected, "{command}");
        }
    }
}

#[test]
fn typing_into_a_deleted_row_creates_a_conflict() {
    let mut users = ana_and_ben();
    users[0].user.seen = Some(users[0].document.seen_token());
    users[1].run(json!({"do": "delete", "range": "A2", "axis": "rows"})).unwrap();
    synchronize(&mut users);
    for text in ["soon", "2026-02-14"] {
        users[0].run(json!({"do": "type", "cell": ["r1", "c1"], "text": text})).unwrap();
    }
    assert_eq!(Vec::from_iter(users[0].lost_values()), ["2026-02-14"]);
}

#[test]
fn conflicts_are_paginated_and_equal_values_do_not_conflict() {
    let mut users = ana_and_ben();
    for (user, row) in users.iter_mut().zip(["same\tana\n", "same\tben\n"]) {
        user.run(json!({"do": "paste", "range": "A1", "text": row.repeat(130)})).unwrap();
    }
    synchronize(&mut users);
    assert_eq!(users[0].document.conflicts(&Default::default()).total, 130);
    users[0].resolve_all("lost");
    assert_eq!(users[0].conflicts().len(), 130 - CONFLICTS_LISTED_MAX);
    assert_eq!([users[0].input_text("B100"), users[0].input_text("B101")], ["ana", "ben"]);
}

#[test]
fn command_resent_after_reconnect_does_not_conflict() {
    let [mut service, _] = ana_and_ben();
    service.user.seen = Some(service.document.seen_token());
    for (connection, texts) in (1..).zip([&["a"][..], &["a", "b"], &["a", "b", "c"]]) {
        service.user.id = AuthorId(connection);
        texts
            .iter()
            .for_each(|text| _ = service.run(json!({"do": "type", "cell": "B2", "text": text})).unwrap());
        assert_eq!(service.conflicts(), []);
    }
}

#[test]
fn rewritten_formula_is_not_treated_as_user_input() {
    for (command, expected) in [
        (json!({"do": "delete", "range": "B3", "axis": "rows"}), vec![]),
        (json!({"do": "type", "cell": "B3", "text": "typed"}), vec!["typed"]),
    ] {
        let ana = Fixture::with_rows("1\n\n\t=A1");
        let mut users = [ana.fork(8, "Ben"), ana];
        let copied = users[0].run(json!({"do": "copy", "range": "A1", "cut": true})).unwrap().copied.unwrap();
        users[0].run(json!({"do": "paste", "range": "C1", "text": copied.text})).unwrap();
        assert_eq!((users[0].input_text("B3"), users[0].conflicts()), ("=C1".into(), vec![]));
        users[1].run(command).unwrap();
        synchronize(&mut users);
        assert_eq!(Vec::from_iter(users[0].lost_values()), expected);
    }
}

#[test]
fn sorting_running_balances_conflicts_only_with_concurrent_edits() {
    let sort = |down| {
        let by = json!([{"column": "A", "descending": down}]);
        json!({"do": "sort", "range": "A2:B5", "by": by, "header": false})
    };
    let insert = json!({"do": "insert", "range": "A4", "axis": "rows"});
    let enter = |at, text| json!({"do": "type", "cell": at, "text": text});
    for (commands, lost) in [
        (vec![sort(true)], None),
        (vec![insert.clone()], None),
        (vec![enter("B3", "typed")], Some("typed")),
        // The 3 returns to its slot, where Ben's sorts make the balance skip the new row.
        (vec![insert, enter("B4", "=B3+A4"), enter("B5", "=B4+A5")], Some("=B4+A5")),
    ] {
        let ana = Fixture::with_rows("\t0\n4\t=B1+A2\n1\t=B2+A3\n3\t=B3+A4\n2\t=B4+A5");
        let mut users = [ana.fork(8, "Ben"), ana];
        [true, false].into_iter().for_each(|down| _ = users[0].run(sort(down)).unwrap());
        commands.into_iter().for_each(|command| _ = users[1].run(command).unwrap());
        synchronize(&mut users);
        for _ in 0..2 {
            let conflicts = users[0].fork(9, "Eve").conflicts();
            let found = conflicts
                .iter()
                .filter(|it| it.actions.is_empty())
                .map(|it| [&it.lost.value[..], &it.lost.author, &it.current.author]);
            assert_eq!(Vec::from_iter(found), Vec::from_iter(lost.map(|value| [value, "Ana", "Ben"])));
            // Another sort must not close the conflict.
            let by = json!([{"column": "A", "descending": true}]);
            users[0].run(json!({"do": "sort", "range": "A2:B3", "by": by, "header": false})).unwrap();
        }
    }
}

#[test]
fn conflict_is_still_reported_after_both_users_overwrite_the_cell() {
    let mut users = ana_and_ben();
    for texts in [["lost", "won"], ["", ""], ["again", "again"]] {
        for (user, text) in users.iter_mut().zip(texts) {
            user.run(json!({"do": "type", "cell": "B2", "text": text})).unwrap();
        }
        synchronize(&mut users);
        assert_eq!(Vec::from_iter(users[0].lost_values()), ["lost"]);
    }
}

#[test]
fn cleared_value_is_removed_from_document() {
    let mut fixture = Fixture::with_rows("public\tsecret");
    fixture.run(json!({"do": "clear", "range": "B1"})).unwrap();
    let state = fixture.document.document().snapshot().unwrap();
    assert!(!String::from_utf8_lossy(&state).contains("secret"));
}

fn random_command(random: &mut TestRng, user: &Fixture, value: &str) -> Value {
    let cell = Position { row: random.random_range(0..ROWS), col: random.random_range(0..3) }.name();
    let keep = if random.random() { "lost" } else { "current" };
    let conflicts = Vec::from_iter(user.conflicts().pop().map(|conflict| conflict.id));
    match random.random_range(0..32) {
        0..10 => json!({"do": "type", "cell": cell, "text": value}),
        10..13 => {
            json!({"do": "paste", "range": cell, "text": format!("{value}a\t{value}b\n{value}c\t{value}d")})
        }
        13..15 => json!({"do": "clear", "range": cell}),
        15..18 => json!({"do": "delete", "range": cell, "axis": "rows"}),
        18 => json!({"do": "delete", "range": cell, "axis": "cols"}),
        19 => json!({"do": "delete_sheet"}),
        20 => json!({"do": "insert", "range": cell, "axis": "rows"}),
        21 => json!({"do": "append_rows", "values": [[value]]}),
        22..25 => {
            let by = json!([{"column": "A", "descending": random.random::<bool>()}]);
            json!({"do": "sort", "range": format!("A1:B{ROWS}"), "by": by, "header": false})
        }
        25..28 => json!({"do": "undo"}),
        28 => json!({"do": "redo"}),
        _ => json!({"do": "resolve_conflicts", "conflicts": conflicts, "keep": keep}),
    }
}

/// Every entered value is unique. A value may only be discarded when a user's own command removes it from
/// that user's replica. Every other value must end up in a cell or a conflict.
#[test]
fn values_are_never_silently_lost() {
    let mut first =
        Fixture::with_rows(&String::from_iter((0..ROWS).map(|row| format!("a{row}\tb{row}\tc{row}\n"))));
    first.run(json!({"do": "add_sheet"})).unwrap();
    let on_screen = |user: &Fixture| &user.visible_values() | &user.lost_values();
    for seed in test_seeds(150, 10_000) {
        let mut random = TestRng::from_seed(RngAlgorithm::ChaCha, &seed.to_le_bytes().repeat(4));
        let mut users =
            [(10, "Ana"), (11, "Ben"), (12, "Eve")].map(|(client, name)| first.fork(client, name));
        let (mut entered, mut discarded, mut trace) =
            (first.visible_values(), BTreeSet::new(), format!("seed {seed}"));
        let takes_turns = seed % 10 == 0;
        for step in 0..10 {
            let (user, other) = (random.random_range(0..3), random.random_range(0..3));
            if takes_turns {
                synchronize(&mut users);
                assert_eq!(users[0].conflicts(), [], "{trace}");
            } else if user != other && random.random() {
                trace += &format!("\n{user} receives from {other}");
                send(&mut users, other, user);
            }
            let command = random_command(&mut random, &users[user], &format!("v{step}"));
            trace += &format!("\n{user}: {command}");
            let before = on_screen(&users[user]);
            // Such a value stays listed while its column is deleted, but not once only its row is.
            discarded.extend(users[user].lost_values_deleted_by(&command));
            // A rejected command changes nothing.
            let _ = users[user].run(command);
            let after = on_screen(&users[user]);
            discarded.extend(&before - &after);
            entered.extend(after);
        }
        synchronize(&mut users);
        assert_eq!(users[0].conflicts(), users[0].fork(13, "Max").conflicts(), "after loading: {trace}");
        assert_eq!(&(&entered - &discarded) - &on_screen(&users[0]), BTreeSet::new(), "{trace}");
    }
}
