//! Checks the shortcuts for entering data.

use super::*;

#[test]
fn auto_sum_chooses_the_cells_as_excel_does() {
    for (rows, selection, cells, expected) in [
        ("price\n1\n2", "A4", "A4", "=SUM(A2:A3)"),
        ("price\n1\n2", "A6", "A6", "=SUM(A2:A5)"),
        ("tea\t1\t2", "D1", "D1", "=SUM(B1:C1)"),
        ("1\n2\n=SUM(A1:A2)\n3\n4", "A6", "A6", "=SUM(A4:A5)"),
        ("1\n2\n=SUM(A1:A2)\n3\n4\n=SUM(A4:A5)", "A7", "A7", "=SUM(A3,A6)"),
        ("a\t1\t2\nb\t3\t4", "A3:C3", "A3:C3", "|=SUM(B1:B2)|=SUM(C1:C2)"),
        ("a\t1\t2\nb\t3\t4", "A1:C2", "A3:C3", "|=SUM(B1:B2)|=SUM(C1:C2)"),
        ("1\t2", "A1:B1", "C1", "=SUM(A1:B1)"),
        ("1\t2\n3\t4", "A1:C3", "A3:C3", "=SUM(A1:A2)|=SUM(B1:B2)|=SUM(C1:C2)"),
        ("1\t2\n3\t4", "A1:C3", "C1:C2", "=SUM(A1:B1)|=SUM(A2:B2)"),
        ("1\t2\n3\t4\nkept", "A1:B2", "A3:B3", "kept|=SUM(B1:B2)"),
        ("1\n2\n=SUM(A1:A2)\n3\n4", "A1:A5", "A6", "=SUM(A3,A4:A5)"),
        ("1\t2\t=SUM(A1:B1)\n3\t4", "C2", "C2", "=SUM(A2:B2)"),
        ("1\t2\t=SUM(A1:B1)", "D1", "D1", "=SUM(C1)"),
        ("2026-01-05\t1\t2", "D1", "D1", "=SUM(B1:C1)"),
        ("1\n2", "A:A", "A3", "=SUM(A1:A2)"),
    ] {
        let mut fixture = Fixture::with_rows(rows);
        fixture.run(json!({"do": "auto_sum", "range": selection})).unwrap();
        assert_eq!(fixture.inputs(cells), expected, "{rows:?} with {selection}");
    }
    let mut fixture = Fixture::with_rows("words");
    assert_eq!(fixture.run(json!({"do": "auto_sum", "range": "A2"})), Err(CommandRejection::NoTable));
}

#[test]
fn input_fills_the_selection_in_one_undo_step() {
    let mut fixture = Fixture::with_rows("n\n1\n2\n3");
    fixture.run(json!({"do": "type_into", "range": ["B3", "C2"], "text": "=$A3*2"})).unwrap();
    assert_eq!(fixture.inputs("B2:C3"), "=$A2*2|=$A2*2|=$A3*2|=$A3*2");
    fixture.run(json!({"do": "undo"})).unwrap();
    assert_eq!(fixture.inputs("B2:C3"), "|||");

    let hide_two =
        json!({"do": "set_filter", "range": "A1", "by": [{"column": "A", "condition": {"greater": "2"}}]});
    fixture.run_all([hide_two, json!({"do": "type_into", "range": "C1:C4", "text": "x"})]);
    assert_eq!(fixture.inputs("C1:C4"), "x|||x");
    let everything = json!({"do": "type_into", "range": "A:Z", "text": "x"});
    assert_eq!(fixture.run(everything), Err(EditError::TooLarge.into()));
}

#[test]
fn typed_formula_can_start_with_a_sign() {
    let mut fixture = Fixture::with_rows("+B2+C2");
    assert_eq!(fixture.input_text("A1"), "+B2+C2", "pasted text must not become a formula");
    fixture.run(json!({"do": "define_name", "name": "tax_rate", "formula": "0.2"})).unwrap();
    for (typed, expected) in [
        ("+B2+C2", "=+B2+C2"),
        ("+tax_rate*B2", "=+tax_rate*B2"),
        ("+tip*B2", "+tip*B2"),
        ("-sum(B2:B4) / 2", "=-sum(B2:B4) / 2"),
        ("+49 30 1234-56", "+49 30 1234-56"),
        ("- see B2", "- see B2"),
        ("-A4 paper", "-A4 paper"),
        ("- A4", "- A4"),
    ] {
        fixture.enter("A2", typed);
        assert_eq!(fixture.input_text("A2").to_lowercase(), expected.to_lowercase());
    }
}
