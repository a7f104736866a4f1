//! Tests commands whose results depend on the cells around their target.

use rustidocs_sheet::CellRange;
use serde_json::{Value, json};

use super::{Fixture, at};
use crate::{Command, apply};

#[test]
fn inserted_rows_and_columns_inherit_the_format_of_the_data() {
    for formatted in ["B2:C3", "2:3", "B:C"] {
        // Beside the headers, and within the data.
        for (axis, cell) in [("rows", "B2"), ("rows", "B3"), ("cols", "B2"), ("cols", "C2")] {
            let mut fixture = Fixture::with_rows("Item\tTax\tFee\nTea\t0.1\t0.2\nMilk\t0.3\t0.4");
            fixture.run_all([
                json!({"do": "format", "range": formatted, "style": {"number_format": "0%"}}),
                json!({"do": "insert", "range": cell, "axis": axis}),
                json!({"do": "type", "cell": cell, "text": "7"}),
            ]);
            assert_eq!(fixture.input_text(cell), "7%", "{axis} at {cell}, with {formatted} formatted");

            fixture.run_all([json!({"do": "undo"}), json!({"do": "undo"})]);
            assert_eq!(fixture.inputs("B2:C3"), "10%|20%|30%|40%");
        }
    }
}

/// Creates a list whose four rows come from one formula.
fn spilled_list() -> Fixture {
    let mut fixture = Fixture::with_rows("Region\tSales");
    let formula = r#"={"North",5;"East",3;"South",9;"West",2}"#;
    fixture.run_all([json!({"do": "type", "cell": "A2", "text": formula})]);
    fixture
}

fn run_with_values(fixture: &mut Fixture, command: &Value) {
    let values = fixture.calculate();
    apply(&mut fixture.document, &values, &mut fixture.user, Command::from_app(command).unwrap()).unwrap();
}

#[test]
fn new_chart_includes_spilled_cells() {
    for selected in ["A1", "B5", "A1:B5", "A:B"] {
        let mut fixture = spilled_list();
        run_with_values(&mut fixture, &json!({"do": "insert_chart", "range": selected}));
        let (_, chart) = fixture.sheet().charts().next().unwrap();
        assert_eq!(chart.range(fixture.sheet()), Some(CellRange::between(at("A1"), at("B5"))), "{selected}");
        assert!(chart.layout.header_row && chart.layout.header_col, "{selected}");
    }
}

#[test]
fn fill_handle_follows_a_spilled_column() {
    let mut fixture = spilled_list();
    fixture.run_all([json!({"do": "type", "cell": "C2", "text": "=B2*2"})]);
    run_with_values(&mut fixture, &json!({"do": "autofill_down", "from": "C2"}));
    assert_eq!(fixture.inputs("C5:C6"), "=B5*2|");
}
