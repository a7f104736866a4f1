//! What an edit recalculates, and how arrays and cycles behave.

use crate::sheet::{Sheet, at, with_large_stack};

#[test]
fn edit_evaluates_only_the_formulas_that_read_it() {
    let mut sheet = Sheet::new(&[
        ("F1", "=OFFSET(A1,1,0)"),
        ("F2", "=INDIRECT(\"B\"&2)"),
        ("F3", "=SUBTOTAL(9,C1:C9)"),
        ("F4", "=IF(TRUE,1,E1)"),
        ("G1", "=D1:D3*2"),
    ]);
    sheet.calculate();
    for (cell, changes) in
        [("A1", 0), ("A2", 1), ("B1", 0), ("B2", 1), ("C9", 1), ("C10", 0), ("E1", 0), ("D2", 3)]
    {
        sheet.enter(at(cell), "5");
        assert_eq!(sheet.calculate(), changes, "{cell}");
    }
}

#[test]
fn large_array_spills_completely() {
    let mut sheet = Sheet::new(&[("A1", "=SEQUENCE(10001,10)")]);
    assert_eq!(sheet.shown("J10001"), "100010");
    assert_eq!(sheet.reported.len(), 100_010);
}

#[test]
fn array_spills_again_when_its_cells_are_cleared() {
    let mut sheet = Sheet::new(&[("A1", "=B3:C3"), ("B2", "=SEQUENCE(2)"), ("B3", "x")]);
    assert_eq!([sheet.shown("A1"), sheet.shown("B2")], ["'x", "#SPILL!"]);
    sheet.enter(at("B3"), "");
    assert_eq!([sheet.shown("A1"), sheet.shown("B2")], ["2", "1"]);
}

#[test]
fn no_function_hides_a_cycle() {
    let mut sheet = Sheet::new(&[("A1", "=IFERROR(A2,0)"), ("A2", "=COUNT(A1)"), ("B1", "=SEQUENCE(2)+B2")]);
    assert_eq!(["A1", "A2", "B1"].map(|cell| sheet.shown(cell)), ["#CIRC!"; 3]);
}

#[test]
fn formula_can_be_in_a_range_of_which_it_reads_other_cells() {
    for formula in ["=SUMIF(A:A,\"x\",B:B)", "=VLOOKUP(\"x\",A:B,2,0)", "=INDEX(B:B,1)", "=SUBTOTAL(9,B:B)"] {
        assert_eq!(Sheet::new(&[("A1", "x"), ("B1", "=7"), ("B2", formula)]).shown("B2"), "7", "{formula}");
    }
}

#[test]
fn chain_can_be_longer_than_the_stack_allows() {
    with_large_stack(|| {
        let mut sheet = Sheet::new(&[]);
        sheet.fill('A', 5_000, |row| format!("=MAX(A{}:A$5001)+1", row + 1));
        assert_eq!(sheet.shown("A1"), "5000");
        sheet.enter(at("A5001"), "=A4000");
        assert_eq!(sheet.shown("A1"), "#CIRC!");
        sheet.enter(at("A5001"), "1");
        assert_eq!(sheet.shown("A1"), "5001");
    });
}

#[test]
fn array_that_only_briefly_overlaps_its_input_is_not_circular() {
    let mut sheet =
        Sheet::new(&[("A1", "=SEQUENCE(B1)"), ("B1", "=IF(D2=0,9,3)+A5"), ("D1", "=SEQUENCE(2)")]);
    assert_eq!(sheet.shown("A3"), "3");
}
