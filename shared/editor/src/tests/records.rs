//! Tests records, and which list an appended row joins.

use serde_json::{Value, json};

use super::Fixture;
use crate::records::RecordList;
use crate::reference::SheetScope;

const ORDERS: &str = "item,count,double;tea,3,=B2*2;cake,1,=B3*2;Total,=SUM(B2:B3),=SUM(C2:C3)";

const SECTIONS: &str = "a,b;x,1;y,2;Home,=SUM(B2:B3);;Food;p,3;q,4;Sum,=SUM(B7:B8);;All,=B4+B9";

/// Creates a sheet from rows that are separated by semicolons.
fn sheet(cells: &str, table: Option<&str>) -> Fixture {
    let mut fixture = Fixture::with_rows(&cells.replace(',', "\t").replace(';', "\n"));
    table.map(|range| fixture.run(json!({"do": "make_table", "range": range})).unwrap());
    fixture
}

fn cells(fixture: &Fixture) -> String {
    let (sheet, (rows, cols)) = (fixture.sheet(), fixture.sheet().used_extent());
    let cell = |row, col| fixture.document.workbook().input_text(sheet, sheet.key_at(row, col).unwrap());
    let row =
        |row| Vec::from_iter((0..cols).map(|col| cell(row, col))).join(",").trim_end_matches(',').to_owned();
    Vec::from_iter((0..rows).map(row)).join(";")
}

fn write(fixture: &mut Fixture, mut command: Value) -> Result<Vec<String>, &'static str> {
    command["table"] = "A1".into();
    fixture
        .run(command)
        .map(|outcome| outcome.records.unwrap().1)
        .map_err(|rejection| rejection.code().as_str())
}

fn ids(fixture: &Fixture) -> Vec<String> {
    let list = RecordList::named(&SheetScope::new(fixture.document.workbook(), "").unwrap(), "A1").unwrap();
    list.rows().map(|row| list.id(row)).collect()
}

#[test]
fn appended_row_joins_the_list_that_a_user_would_choose() {
    for (before, after) in [
        ("a,b;x,1;y,2;Total,=SUM(B2:B3)", Ok("a,b;x,1;y,2;new,9;Total,=SUM(B2:B4)")),
        ("a,b;x,1;Total,=SUM(B2:B2)", Ok("a,b;x,1;new,9;Total,=SUM(B2:B3)")),
        ("a,b;x,1;y,2;;Total,=SUM(B2:B3)", Ok("a,b;x,1;y,2;new,9;;Total,=SUM(B2:B4)")),
        ("a,b;x,1;y,2;Total,=SUM(B2:B3);note", Ok("a,b;x,1;y,2;new,9;Total,=SUM(B2:B4);note")),
        ("a,b;x,1;;;Note:,call Ben", Ok("a,b;x,1;new,9;;;Note:,call Ben")),
        ("Title;;,a,b;,x,1;;note", Ok("Title;;,a,b;,x,1;,new,9;;note")),
        ("Title;a,b;;long;note", Ok("Title;a,b;new,9;;long;note")),
        ("a,b;;;Total,=SUM(B2:B3)", Ok("a,b;new,9;;;Total,=SUM(B2:B4)")),
        ("a,b;x,1;;y,2", Ok("a,b;x,1;;y,2;new,9")),
        ("a,b,,rate,2;x,1,,tax,3", Ok("a,b,,rate,2;x,1,,tax,3;new,9")),
        ("a,b,c;x,1,=B2*2;,,=B3*2", Ok("a,b,c;x,1,=B2*2;new,9,=B3*2;,,=B4*2")),
        ("a,b;x,1;;c,d;y,2", Err("ambiguous")),
        ("a,b;All,=SUM(B3:B4);x,1;y,2", Err("ambiguous")),
        ("a,b;;x,1;y,2;Total,=SUM(B3:B4)", Ok("a,b;;x,1;y,2;new,9;Total,=SUM(B3:B5)")),
        ("a,b,,=SUM(B2:B3);x,1;y,2", Ok("a,b,,=SUM(B2:B4);x,1;y,2;new,9")),
        ("a,b;x,1;Total,1", Ok("a,b;x,1;new,9;Total,1")),
        ("a,b;x,1;* net", Ok("a,b;x,1;new,9;* net")),
        ("a,b,c;x,,5;y,1,=C2+B3", Ok("a,b,c;x,,5;y,1,=C2+B3;new,9,=C3+B4")),
        ("a,b,c;x,1,=B2*2;y,1,=B3*2;z,1,0", Ok("a,b,c;x,1,=B2*2;y,1,=B3*2;z,1,0;new,9,=B5*2")),
        (SECTIONS, Err("ambiguous")),
        (",a;,x", Err("overflow")),
    ] {
        let mut fixture = sheet(before, None);
        let result = fixture.run(json!({"do": "append_rows", "values": [["new", 9]]}));
        assert_eq!(
            result.map(|_| cells(&fixture)).map_err(|it| it.code().as_str()),
            after.map(str::to_owned),
            "{before}"
        );
    }
}

#[test]
fn ids_survive_sorts_inserts_and_filters() {
    for table in [None, Some("A1:C4")] {
        let mut fixture = sheet(ORDERS, table);
        let records =
            json!([{"fields": {"item": "tea", "Count": 5}}, {"fields": {"item": "jam", "count": 2}}]);
        let ids = write(&mut fixture, json!({"do": "upsert_records", "key": ["item"], "records": records}))
            .unwrap();
        assert_eq!(
            cells(&fixture),
            "item,count,double;tea,5,=B2*2;cake,1,=B3*2;jam,2,=B4*2;Total,=SUM(B2:B4),=SUM(C2:C4)"
        );
        for command in [
            json!({"do": "sort", "range": "A2:C4", "by": [{"column": "A"}], "header": false}),
            json!({"do": "insert", "range": "A3", "axis": "rows"}),
            json!({"do": "set_values", "range": "A3", "values": [["fig", 8, "=B3*2"]]}),
            json!({"do": "toggle_filter", "range": "A1"}),
            json!({"do": "filter_column", "col": "B", "condition": "empty", "everybody": true}),
        ] {
            fixture.run(command).unwrap();
        }
        write(
            &mut fixture,
            json!({"do": "update_records", "records": [{"id": ids[0], "fields": {"count": 7}}]}),
        )
        .unwrap();
        let delete = json!({"do": "delete_records", "ids": [ids[1]]});
        write(&mut fixture, delete.clone()).unwrap();
        assert_eq!(
            cells(&fixture),
            "item,count,double;cake,1,=B2*2;fig,8,=B3*2;tea,7,=B4*2;Total,=SUM(B2:B4),=SUM(C2:C4)"
        );
        assert_eq!(write(&mut fixture, delete), Err("no_record"));
    }
}

#[test]
fn neighboring_list_is_independent() {
    let mut fixture = sheet("a,b,,c,d;x,1,,q,3;y,2,,p,4", None);
    let before = ids(&fixture);
    fixture
        .run(json!({"do": "sort", "range": "D2:E3", "by": [{"column": {"index": "D"}}], "header": false}))
        .unwrap();
    assert_eq!(ids(&fixture), before);
    write(&mut fixture, json!({"do": "delete_records", "ids": [before[0]]})).unwrap();
    assert_eq!((&*cells(&fixture), &ids(&fixture)[..]), ("a,b,,c,d;,,,p,4;y,2,,q,3", &before[1..]));
}

#[test]
fn emptied_list_keeps_its_formulas_and_totals() {
    for table in [None, Some("A1:C4")] {
        let mut fixture = sheet(ORDERS, table);
        let all = ids(&fixture);
        write(&mut fixture, json!({"do": "delete_records", "ids": all})).unwrap();
        assert!(ids(&fixture).is_empty(), "{}", cells(&fixture));
        write(
            &mut fixture,
            json!({"do": "add_records", "records": [{"fields": {"item": "jam", "count": 2}}]}),
        )
        .unwrap();
        assert_eq!(cells(&fixture), "item,count,double;jam,2,=B2*2;,,=B3*2;Total,=SUM(B2:B3),=SUM(C2:C3)");
    }
}

#[test]
fn doubtful_records_are_rejected() {
    let mut fixture = sheet(&ORDERS.replace("cake", "tea"), None);
    let before = cells(&fixture);
    for (fields, code) in [
        (json!({"item": "tea"}), "ambiguous"),
        (json!({"item": "jam"}), "key"),
        (json!({"count": 1}), "key"),
        (json!({"item": "fig", "cuont": 1}), "no_column"),
        (json!({"item": "fig", "double": 1}), "formula_column"),
    ] {
        let records = json!([{"fields": {"item": "jam"}}, {"fields": fields}]);
        assert_eq!(
            write(&mut fixture, json!({"do": "upsert_records", "key": ["item"], "records": records})),
            Err(code)
        );
    }
    assert_eq!(cells(&fixture), before);
}

#[test]
fn timestamps_become_dates_in_utc() {
    let mut fixture = sheet("at,count", None);
    for at in ["2026-02-14T23:30:00Z", "2026-02-15T05:00:00.000123+05:30", "2026-02-14T18:30-05"] {
        let records = json!([{"fields": {"at": at, "count": 1}}]);
        write(&mut fixture, json!({"do": "upsert_records", "key": ["at"], "records": records})).unwrap();
    }
    let Some(rustidocs_sheet::Cell::Number(serial)) = fixture.sheet().cell_at(1, 0) else {
        panic!("not a date")
    };
    assert_eq!((((serial - 46_067.0) * 1_440.0).round(), ids(&fixture).len()), (1_410.0, 1));
}

#[test]
fn revision_after_local_edits_equals_that_of_a_fresh_copy() {
    let mut fixture = sheet(ORDERS, None);
    for command in [
        json!({"do": "type", "cell": "B2", "text": "4"}),
        json!({"do": "clear", "range": "A2:C3"}),
        json!({"do": "undo"}),
    ] {
        let before = fixture.document.document().revision();
        fixture.run(command).unwrap();
        let document = fixture.document.document();
        let copy = rustidocs_sheet::SheetDocument::load(8, &document.snapshot().unwrap()).unwrap();
        assert!(document.revision() == copy.document().revision() && document.revision() != before);
    }
}

#[test]
fn titles_and_subtotals_are_not_records() {
    for (layout, expected) in [
        (SECTIONS, &[1, 2, 5, 6, 7][..]),
        ("Budget;a,2025,2026;x,1,2", &[2]),
        ("Budget,2026;a,b,c;x,1,2", &[2]),
        ("a,b,c;x,1,=B2;y,2,=C2+B3;Closing,,=C3", &[1, 2]),
        ("a,b;All,=SUM(B3:B4);x,1;y,2", &[2, 3]),
        ("a,b;North,=SUM(B3:B4);x,1;y,2;South,=SUM(B6:B7);p,3;q,4", &[2, 3, 5, 6]),
        ("a,b;All,=B3+B6;North,=SUM(B4:B5);x,1;y,2;South,=SUM(B7:B8);p,3;q,4", &[3, 4, 6, 7]),
        ("a,b;All,=SUM(B4:B5);;x,1;y,2", &[3, 4]),
        ("a,b;North,=SUM(B3:B4);x,1;y,2;;South,=SUM(B7:B8);p,3;q,4", &[2, 3, 6, 7]),
        ("a,b;All,=B4+B8;;North,=SUM(B5:B6);x,1;y,2;;South,=SUM(B9:B10);p,3;q,4", &[4, 5, 8, 9]),
        ("a,b;x,1;y,2;;Subtotal,=SUM(B2:B3);p,3;q,4;;Subtotal,=SUM(B6:B7)", &[1, 2, 5, 6]),
        ("a,b;;Total,=SUM(B4:B5);x,1;y,2", &[3, 4]),
        ("a,b;North,=SUM(B4:B5);;x,1;y,2;;South,=SUM(B9:B10);;p,3;q,4", &[3, 4, 8, 9]),
        ("a,b;North;;x,1;y,2;Sum,=SUM(B4:B5);South;;p,3;q,4;Sum,=SUM(B9:B10)", &[1, 3, 4, 6, 8, 9]),
        ("a,b;x,1;y,2;;Subtotal,=SUM(B2:B3);Shipping,5;Total,=SUM(B5:B6)", &[1, 2]),
        ("a,b;;North;;x,1;y,2;Sum,=SUM(B5:B6);;South;;p,3;q,4;Sum,=SUM(B11:B12)", &[2, 4, 5, 8, 10, 11]),
        ("a,b;Count,=COUNT(B3:B4);x,1;y,2", &[2, 3]),
        // A balance that runs upward, as in a bank statement, reads the rows below without being a total.
        ("a,b,c;x,1,=C3+B2;y,2,=C4+B3;z,3,=B4", &[1, 2, 3]),
    ] {
        let fixture = sheet(layout, None);
        let list =
            RecordList::named(&SheetScope::new(fixture.document.workbook(), "").unwrap(), "Sheet1").unwrap();
        assert_eq!(Vec::from_iter(list.rows()), expected, "{layout}");
    }
}

#[test]
fn running_balance_survives_a_deletion() {
    for (note, rest) in [("", "z,3,=C2+B3"), (",,note", ",,=C2+B3,,note;z,3,=C3+B4")] {
        let mut fixture = sheet(&format!("a,b,c;x,1,=B2;y,2,=C2+B3{note};z,3,=C3+B4"), None);
        let second = ids(&fixture).remove(1);
        write(&mut fixture, json!({"do": "delete_records", "ids": [second]})).unwrap();
        assert_eq!((cells(&fixture), ids(&fixture).len()), (format!("a,b,c;x,1,=B2;{rest}"), 2));
    }
}
