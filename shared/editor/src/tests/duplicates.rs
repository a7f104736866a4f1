//! Removing duplicate rows.

use super::*;

fn remove(by: &[&str]) -> Value {
    json!({"do": "remove_duplicates", "range": "A1", "columns": by})
}

#[test]
fn first_of_equal_rows_is_kept_and_one_undo_restores_the_others() {
    let rows = "a\t1\nA\t1\na\t2\nTotal\t=SUM(B2:B4)";
    for (rows, by, removed, range, left) in [
        (rows, &[][..], 1, "A2:B4", "a|1|a|2|Total|=SUM(B2:B3)"),
        (rows, &["A"], 2, "A2:B3", "a|1|Total|=SUM(B2:B2)"),
        ("\t1\n\t2\n1\t3\n'1\t4", &["A"], 0, "B2:B5", "1|2|3|4"),
        ("a\t1\na\t1\t\tbeside\nb\t2", &[], 1, "A3:D4", "b|2||beside||||"),
        ("a\t1\t=B2\na\t1\t=C2+B3\nb\t2\t=C3+B4", &["A"], 1, "A3:C4", "b|2|=C2+B3|||"),
        ("a\t1\t=B2/$B$4\na\t1\t\t\tx\nb\t2\t=B4/$B$4", &["A"], 1, "C2:C3", "=B2/$B$3|=B3/$B$3"),
        ("a\t1\t\t=B4\na\t1\t\t=B3\nb\t2\t\t=$B$3", &[], 1, "D2:D4", "=B3|=#REF!|=#REF!"),
        ("a\t1\t\t=B2\na\t1\t\t=B3\nb\t2\t\t=B4", &[], 1, "D2:D4", "=B2|=B3|=B4"),
    ] {
        let mut fixture = Fixture::with_rows(&format!("What\tPrice\n{rows}"));
        let before = fixture.inputs("A1:D6");
        assert_eq!(fixture.run(remove(by)).unwrap().notices, [CommandNotice::Removed(removed)]);
        assert_eq!(fixture.inputs(range), left);
        fixture.run_all((removed > 0).then(|| json!({"do": "undo"})));
        assert_eq!(fixture.inputs("A1:D6"), before);
    }
}

#[test]
fn filtered_rows_and_columns_outside_the_list_are_rejected() {
    let mut fixture = Fixture::with_rows("n\n1\n1\n2");
    assert_eq!(fixture.run(remove(&["C"])).unwrap_err().code(), shared::error_code::ErrorCode::NoColumn);
    fixture.run_all([
        json!({"do": "toggle_filter", "range": "A1"}),
        json!({"do": "filter_column", "col": 0, "condition": {"greater": "1"}}),
    ]);
    assert_eq!(fixture.run(remove(&[])), Err(EditError::Filtered.into()));
}

#[test]
fn two_users_can_remove_the_same_duplicates_concurrently() {
    for beside in ["", "\t\tbeside"] {
        let mut ana = Fixture::with_rows(&format!("n\n1\n1{beside}\n2\n2\n3"));
        let mut ben = ana.replica();
        let edits = [json!({"do": "type", "cell": "A6", "text": "4"}), remove(&[])].map(|it| ben.run(it));
        ana.run(remove(&[])).unwrap();
        edits
            .into_iter()
            .flat_map(|it| it.unwrap().edit.updates)
            .for_each(|it| _ = ana.document.apply(&[&it]));
        assert_eq!(ana.inputs("A1:A6"), "n|1|2|4||");
    }
}

#[test]
fn reference_keeps_its_record_when_an_offline_user_edits_the_list() {
    let typed = |at, text| json!({"do": "type", "cell": at, "text": text});
    for (offline, range, merged) in [
        (remove(&[]), "A3:D4", "b|2||=$B$3|c|3||"),
        (typed("B4", "7"), "A3:D4", "b|7||=$B$3|c|3||"),
        (typed("D3", "=1+1"), "A3:D4", "b|2||=1+1|c|3||"),
        (json!({"do": "insert", "axis": "rows", "range": "A1"}), "A4:D5", "b|2||=$B$4|c|3||"),
        (typed("D4", "=$B$4"), "A3:D4", "b|2||=$B$3|c|3||=$B$3"),
        (typed("F9", "=B4+$B$4"), "F9", "=B3+$B$3"),
        (typed("B3", "9"), "A3:B5", "b|2|c|3||9"),
    ] {
        let mut ana = Fixture::with_rows("What\tPrice\na\t1\na\t1\t\t=$B$4\nb\t2\nc\t3");
        let mut ben = ana.replica();
        let edits = [ben.run(offline.clone()), ana.run(remove(&[]))];
        for (user, edit) in [&mut ana, &mut ben].into_iter().zip(edits) {
            edit.unwrap().edit.updates.iter().for_each(|it| _ = user.document.apply(&[it]));
            assert_eq!(user.inputs(range), merged, "{offline}");
        }
    }
}

#[test]
fn rows_grouped_by_merged_cells_are_rejected() {
    let mut fixture = Fixture::with_rows("Region\tItem\nNorth\tCake\n\tTea\nSouth\tCake\n\tTea");
    fixture.run_all(["A2:A3", "A4:A5"].map(|range| json!({"do": "merge", "range": range})));
    assert_eq!(fixture.run(remove(&[])), Err(EditError::Merged.into()));
}
