//! Pivot tables in xlsx files.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

use std::io::{Cursor, Read, Write};

use rust_xlsxwriter::{PivotTable, PivotTableLayout, PivotTableValueField};
use rustidocs_calc::CalcValue;
use rustidocs_editor::{Command, EditorUser, apply};
use rustidocs_files::import::import;
use rustidocs_files::losses::LossKind;
use rustidocs_files::{Format, ImportOptions, Losses, calculate_values, export};
use rustidocs_runtime::testing::{TestDir, office};
use rustidocs_sheet::{CellRange, Position, SheetDocument};
use serde_json::{Value, json};

const SALES: [(&str, &str, f64); 4] =
    [("Oslo", "tea", 1.0), ("Bern", "tea", 2.0), ("Oslo", "jam", 4.0), ("Rome", "R&D", 13.0)];

fn run(document: &mut SheetDocument, command: Value) {
    let command = Command::from_app(&command).unwrap().resolve_names(document.workbook()).unwrap();
    let values = calculate_values(document.workbook()).unwrap();
    apply(document, &values, &mut EditorUser::writer("Ana"), command).unwrap();
}

/// Creates a list of sales, and a pivot table in `Sheet2!A1`.
fn with_pivot_table(mut settings: Value) -> SheetDocument {
    let mut document = SheetDocument::new(7).unwrap();
    run(&mut document, json!({"do": "set_values", "range": "A1", "values": [["Shop", "Item", "Sold"]]}));
    run(&mut document, json!({"do": "set_values", "range": "A2", "values": SALES}));
    settings["do"] = "insert_pivot_table".into();
    settings["range"] = "A1".into();
    run(&mut document, settings);
    document
}

fn to_xlsx(document: &SheetDocument) -> (Vec<u8>, Losses) {
    let values = calculate_values(document.workbook()).unwrap();
    let file = export(document.workbook(), &values, Format::Xlsx, None).unwrap();
    (file.bytes, file.losses)
}

fn open(file: &[u8]) -> (SheetDocument, Losses) {
    let imported = import(file, &ImportOptions::default(), 5).unwrap();
    let mut document = SheetDocument::new(6).unwrap();
    document.apply(&Vec::from_iter(imported.updates.iter().map(Vec::as_slice)));
    (document, imported.losses)
}

/// Returns the displayed text of the second sheet, with `|` between the cells of a row.
fn shown(document: &SheetDocument) -> Vec<String> {
    let values = calculate_values(document.workbook()).unwrap();
    let sheet = &document.workbook().sheets()[1];
    let Position { row: rows, col: cols } = values.used_extent(sheet);
    let text = |row, col| values.display_text(sheet, sheet.key_at(row, col).unwrap());
    (0..rows).map(|row| Vec::from_iter((0..cols).map(|col| text(row, col))).join("|")).collect()
}

fn read_part(file: &[u8], name: &str) -> String {
    let mut archive = zip::ZipArchive::new(Cursor::new(file)).unwrap();
    std::io::read_to_string(archive.by_name(name).unwrap()).unwrap()
}

fn is_live(document: &SheetDocument) -> bool {
    !document.workbook().sheets()[1].pivot_cells().is_empty()
}

fn exportable_settings() -> [Value; 6] {
    let sum = json!({"column": "Sold", "number_format": "0.000"});
    let share = json!({"column": "Sold", "show_as": "percent_of_total"});
    let with_grand_totals = |row: bool, column: bool| {
        json!({
            "rows": [{"column": "Shop"}],
            "columns": [{"column": "Item"}],
            "values": [sum],
            "totals": {"subtotals": true, "row": row, "column": column},
        })
    };
    [
        json!({"rows": [{"column": "Shop", "sort_by_value": 0, "descending": true}], "values": [sum, share]}),
        json!({"rows": [{"column": "Shop"}, {"column": "Item", "descending": true}], "values": [sum]}),
        json!({
            "rows": [{"column": "Shop", "order": ["Rome", "Bern"]}],
            "columns": [{"column": "Item"}],
            "values": [{"column": "Sold", "function": "max"}],
            "filters": [{"column": "Item", "items": ["jam"], "exclude": true}],
        }),
        json!({
            "rows": [{"column": "Shop"}, {"column": "Item"}],
            "values": [sum],
            "totals": {"subtotals": false, "row": false, "column": false},
        }),
        with_grand_totals(true, false),
        with_grand_totals(false, true),
    ]
}

#[test]
fn pivot_tables_and_their_charts_stay_live_through_xlsx() {
    for settings in exportable_settings() {
        let mut ours = with_pivot_table(settings.clone());
        run(&mut ours, json!({"do": "insert_chart", "range": "Sheet2!A1"}));
        let (file, export_losses) = to_xlsx(&ours);
        let (mut again, import_losses) = open(&file);
        assert!(export_losses.is_empty() && import_losses.count(LossKind::PivotTables) == 0, "{settings}");

        for document in [&mut ours, &mut again] {
            run(document, json!({"do": "type", "cell": "A2", "text": "Wien"}));
        }
        assert_eq!(shown(&again), shown(&ours), "{settings}");
        let [before, after] = [&ours, &again].map(|document| {
            let workbook = document.workbook();
            let sheet = &workbook.sheets()[1];
            let chart = sheet.charts().next().unwrap().1;
            calculate_values(workbook).unwrap().plot(workbook, sheet, chart).unwrap().points
        });
        assert_eq!(after, before, "{settings}");
    }
}

#[test]
fn pivot_table_gains_new_rows_after_a_round_trip_through_xlsx() {
    for below in [json!([null, null, null]), json!(["Total", null, "=SUM(C2:C5)"])] {
        let mut ours =
            with_pivot_table(json!({"rows": [{"column": "Shop"}], "values": [{"column": "Sold"}]}));
        run(&mut ours, json!({"do": "set_values", "range": "A6", "values": [below]}));
        let (file, losses) = to_xlsx(&ours);
        assert!(losses.is_empty(), "{below}");
        // Excel would count the total as a record.
        assert!(read_part(&file, "xl/pivotCache/pivotCacheDefinition1.xml").contains(r#"ref="A1:C5""#));

        let (mut again, _) = open(&file);
        run(&mut again, json!({"do": "set_values", "range": "A6", "values": [["Wien", "tea", 100]]}));
        assert_eq!(shown(&again).last().unwrap(), "Grand Total|120", "{below}");
    }
}

#[test]
fn imported_source_does_not_gain_the_rows_that_it_left_out() {
    let mut ours = with_pivot_table(json!({"rows": [{"column": "Shop"}], "values": [{"column": "Sold"}]}));
    run(&mut ours, json!({"do": "change_pivot_table", "cell": "Sheet2!A1", "source": "A1:C4"}));
    let (again, _) = open(&to_xlsx(&ours).0);
    assert!(is_live(&again));
    assert_eq!(shown(&again).last().unwrap(), "Grand Total|7");
}

#[test]
fn pivot_table_of_a_list_with_subtotals_is_exported_as_values_and_reported() {
    let mut ours = with_pivot_table(json!({"rows": [{"column": "Shop"}], "values": [{"column": "Sold"}]}));
    let rows = json!([["Subtotal", null, "=SUM(C2:C5)"], ["Wien", "tea", 100]]);
    run(&mut ours, json!({"do": "set_values", "range": "A6", "values": rows}));
    let (file, losses) = to_xlsx(&ours);
    assert_eq!(losses.count(LossKind::PivotTables), 1);
    assert_eq!(shown(&open(&file).0).last().unwrap(), "Grand Total|120");
}

#[test]
fn filter_treats_new_items_the_same_after_a_round_trip_through_xlsx() {
    for (items, exclude) in [
        (json!(["Bern", "Rome"]), true),
        (json!(["Bern", "Rome"]), false),
        (json!(["Bern", "Oslo", "Rome"]), false),
    ] {
        let filter = json!({"column": "Shop", "items": items, "exclude": exclude});
        let mut ours = with_pivot_table(
            json!({"rows": [{"column": "Shop"}], "values": [{"column": "Sold"}], "filters": [filter]}),
        );
        let (mut again, _) = open(&to_xlsx(&ours).0);
        for document in [&mut ours, &mut again] {
            run(document, json!({"do": "type", "cell": "A2", "text": "Wien"}));
        }
        assert_eq!(shown(&again), shown(&ours), "{filter}");
    }
}

#[test]
fn exported_pivot_tables_are_refreshed_to_the_same_results_in_libreoffice() {
    let directory = TestDir::new("pivot-tables");
    let documents = exportable_settings().map(with_pivot_table);
    let paths =
        Vec::from_iter((0..documents.len()).map(|index| directory.path().join(format!("{index}.xlsx"))));
    for (path, document) in paths.iter().zip(&documents) {
        std::fs::write(path, to_xlsx(document).0).unwrap();
    }
    office::convert("ods", &Vec::from_iter(paths.iter().map(|path| path.as_path())), directory.path());

    let numbers = |document: &SheetDocument| {
        let values = calculate_values(document.workbook()).unwrap();
        let sheet = &document.workbook().sheets()[1];
        let cells = CellRange::between(Position::default(), values.used_extent(sheet)).positions();
        Vec::from_iter(cells.filter_map(|at| match values.cell_value(sheet, sheet.key_at(at.row, at.col)?) {
            CalcValue::Number(number) => Some(number),
            _ => None,
        }))
    };
    let theirs =
        Vec::from_iter(paths.iter().map(|path| open(&std::fs::read(path.with_extension("ods")).unwrap()).0));
    assert!(
        shown(&theirs[0]).concat().contains("Total Result"),
        "LibreOffice should have written its own labels"
    );
    for (theirs, ours) in theirs.iter().zip(&documents) {
        assert_eq!(numbers(theirs), numbers(ours), "{:?}", shown(theirs));
    }
}

#[test]
fn pivot_table_that_excel_lacks_is_exported_as_values_and_reported() {
    let values = json!([{"column": "Sold", "function": "median"}]);
    let mut ours = with_pivot_table(json!({"rows": [{"column": "Shop"}], "values": values}));
    run(&mut ours, json!({"do": "type", "cell": "Sheet2!D1", "text": r#"=GETPIVOTDATA("Sold",A1)"#}));
    let (file, losses) = to_xlsx(&ours);
    assert_eq!([LossKind::PivotTables, LossKind::Formulas].map(|kind| losses.count(kind)), [1, 1]);

    let (again, losses) = open(&file);
    assert!(!is_live(&again) && losses.is_empty());
    assert_eq!(shown(&again), shown(&ours));
}

/// Writes a file with a pivot table of the sales by shop, and these cells on its sheet.
fn foreign_file(cells: &[(u32, u16, &str)]) -> Vec<u8> {
    let mut file = rust_xlsxwriter::Workbook::new();
    let data = file.add_worksheet();
    data.write_row(0, 0, ["Shop", "Item", "Sold"]).unwrap();
    for ((shop, item, sold), row) in SALES.into_iter().zip(1..) {
        data.write_row(row, 0, [shop, item]).unwrap().write(row, 2, sold).unwrap();
    }
    let table = PivotTable::new()
        .set_data_source(("Sheet1", 0, 0, 4, 2))
        .set_layout(PivotTableLayout::Compact)
        .add_row_field("Shop")
        .add_value_field(&PivotTableValueField::new("Sold"));
    let sheet = file.add_worksheet().add_pivot_table(0, 0, &table).unwrap();
    for (row, col, text) in cells {
        sheet.write(*row, *col, *text).unwrap();
    }
    file.save_to_buffer().unwrap()
}

#[test]
fn imported_pivot_table_without_cells_is_calculated_if_it_has_room() {
    let (document, losses) = open(&foreign_file(&[]));
    assert_eq!(shown(&document), ["Shop|Sum of Sold", "Bern|2", "Oslo|5", "Rome|13", "Grand Total|20"]);
    assert!(losses.is_empty());

    let (document, losses) = open(&foreign_file(&[(3, 1, "mine")]));
    assert!(!is_live(&document));
    assert_eq!(losses.count(LossKind::PivotTables), 1);
}

/// Copies a file, and passes the path and the XML of each part through `edit`. Adds the parts in `added`.
fn rewrite(file: &[u8], added: &[(&str, &str)], edit: impl Fn(&str, String) -> String) -> Vec<u8> {
    let mut original = zip::ZipArchive::new(Cursor::new(file)).unwrap();
    let mut copy = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let mut write = |name: &str, xml: &str| {
        copy.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
        copy.write_all(xml.as_bytes()).unwrap();
    };
    for index in 0..original.len() {
        let mut part = original.by_index(index).unwrap();
        let name = part.name().unwrap().into_owned();
        let mut xml = String::new();
        part.read_to_string(&mut xml).unwrap();
        if added.iter().all(|(path, _)| *path != name) {
            write(&name, &edit(&name, xml));
        }
    }
    for (name, xml) in added {
        write(name, xml);
    }
    copy.finish().unwrap().into_inner()
}

/// Imports the sales by shop, after the last amount has changed from 13 to 14 without a refresh. `cached` are
/// the amounts in the pivot cache.
fn open_after_edit(cached: &[u32]) -> (SheetDocument, Losses) {
    let ours = with_pivot_table(json!({"rows": [{"column": "Shop"}], "values": [{"column": "Sold"}]}));
    let records = String::from_iter(cached.iter().map(|sold| format!(r#"<r><m/><m/><n v="{sold}"/></r>"#)));
    let records = format!("<pivotCacheRecords>{records}</pivotCacheRecords>");
    let relationships = r#"<Relationships><Relationship Id="rId1" Target="pivotCacheRecords1.xml"
        Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/pivotCacheRecords"/>
        </Relationships>"#;
    let added = [
        ("xl/pivotCache/pivotCacheRecords1.xml", &*records),
        ("xl/pivotCache/_rels/pivotCacheDefinition1.xml.rels", relationships),
    ];
    open(&rewrite(&to_xlsx(&ours).0, &added, |name, xml| {
        if name.ends_with("/sheet1.xml") { xml.replace("<v>13</v>", "<v>14</v>") } else { xml }
    }))
}

#[test]
fn outdated_pivot_table_is_refreshed_and_reported() {
    let (document, losses) = open_after_edit(&[1, 2, 4, 13]);
    assert!(is_live(&document));
    assert_eq!(shown(&document).last().unwrap(), "Grand Total|21");
    assert_eq!(losses.descriptions(), ["out-of-date results of 1 pivot table (recalculated)"]);
}

#[test]
fn imported_pivot_table_keeps_its_values_if_ours_would_differ_for_another_reason() {
    // The cache is empty, or is up to date, or has a record that was deleted from the sheet.
    for cached in [&[][..], &[1, 2, 4, 14], &[1, 2, 4, 6, 7]] {
        let (document, losses) = open_after_edit(cached);
        assert!(!is_live(&document), "{cached:?}");
        assert_eq!(losses.count(LossKind::PivotTables), 1);
        assert_eq!(shown(&document).last().unwrap(), "Grand Total|20");
    }
}

#[test]
fn imported_calculated_field_stays_live() {
    let field = r#"<cacheField name="Tax" formula="Sold *25%" databaseField="0"/></cacheFields>"#;
    let file = rewrite(&foreign_file(&[]), &[], |_, xml| {
        xml.replace("</cacheFields>", field)
            .replace("</pivotFields>", r#"<pivotField dataField="1"/></pivotFields>"#)
            .replace(r#"name="Sum of Sold" fld="2""#, r#"name="Sum of Tax" fld="3""#)
    });
    let (document, losses) = open(&file);
    assert!(is_live(&document) && losses.is_empty());
    assert_eq!(
        shown(&document),
        ["Shop|Sum of Tax", "Bern|0.50", "Oslo|1.25", "Rome|3.25", "Grand Total|5.00"]
    );

    let (file, losses) = to_xlsx(&document);
    assert_eq!(losses.count(LossKind::PivotTables), 1);
    assert_eq!(shown(&open(&file).0), shown(&document));
}

#[test]
fn pivot_table_stays_live_if_its_chart_has_an_item_for_empty_rows() {
    let mut ours = with_pivot_table(json!({"rows": [{"column": "Shop"}], "values": [{"column": "Sold"}]}));
    run(&mut ours, json!({"do": "type", "cell": "C6", "text": "0"}));
    run(&mut ours, json!({"do": "insert_chart", "range": "Sheet2!A1"}));
    assert_eq!(shown(&ours)[4], "(blank)|0");

    let file = rewrite(&to_xlsx(&ours).0, &[], |_, xml| xml.replace(r#"<c r="C6"><v>0</v></c>"#, ""));
    let (document, _) = open(&file);
    assert!(is_live(&document));
    assert_eq!(shown(&document)[4], "Grand Total|20");
}

/// Writes a file with a pivot table of the sales by shop, in which the unused field `Item` hides tea.
fn with_hidden_item(added: &[(&str, &str)]) -> Vec<u8> {
    let field = r#"<pivotField><items><item h="1" x="0"/><item x="1"/><item x="2"/></items></pivotField>"#;
    let items = r#"<cacheField name="Item"><sharedItems><s v="tea"/><s v="jam"/><s v="R&amp;D"/>
        </sharedItems></cacheField>"#;
    rewrite(&foreign_file(&[]), added, |_, xml| {
        replace_element(&replace_element(&xml, "pivotField", 1, field), "cacheField", 1, items)
    })
}

/// Replaces the element with this name and zero-based position, if there is one.
fn replace_element(xml: &str, name: &str, position: usize, replacement: &str) -> String {
    let start_tag = format!("<{name} ");
    let starts = Vec::from_iter(xml.match_indices(&start_tag).map(|(start, _)| start));
    let Some(&start) = starts.get(position) else { return xml.to_owned() };
    let end = starts.get(position + 1).copied().or_else(|| xml.find(&format!("</{name}s>"))).unwrap();
    [&xml[..start], replacement, &xml[end..]].concat()
}

#[test]
fn hidden_items_of_an_unused_field_only_count_if_a_slicer_hides_them() {
    let total_with_slicer = |table: &str, is_tea_selected: u8| {
        let slicer = format!(
            r#"<slicerCacheDefinition sourceName="Item"><pivotTables><pivotTable name="{table}"/></pivotTables>
            <data><tabular><items><i x="0" s="{is_tea_selected}"/><i x="1" s="1"/><i x="2" s="1"/></items>
            </tabular></data></slicerCacheDefinition>"#
        );
        let (document, _) = open(&with_hidden_item(&[("xl/slicerCaches/slicerCache1.xml", &slicer)]));
        shown(&document).pop().unwrap()
    };
    assert_eq!(total_with_slicer("PivotTable1", 0), "Grand Total|17");
    assert_eq!(total_with_slicer("PivotTable1", 1), "Grand Total|20");
    assert_eq!(total_with_slicer("Another table", 0), "Grand Total|20");
    assert_eq!(shown(&open(&with_hidden_item(&[])).0).last().unwrap(), "Grand Total|20");
}

/// Writes a file with a pivot table of the sales by date, and passes its parts through `edit`. The dates are
/// 2024-12-31, 2025-01-01, 2025-02-28 at noon, and 2025-03-01.
fn with_dates(edit: impl Fn(String) -> String) -> Vec<u8> {
    let mut file = rust_xlsxwriter::Workbook::new();
    let data = file.add_worksheet();
    data.write_row(0, 0, ["Date", "Sold"]).unwrap();
    data.write_column(1, 0, [45_657.0, 45_658.0, 45_716.5, 45_717.0]).unwrap();
    data.write_column(1, 1, [1, 2, 4, 8]).unwrap();
    let table = PivotTable::new()
        .set_data_source(("Sheet1", 0, 0, 4, 1))
        .add_row_field("Date")
        .add_value_field(&PivotTableValueField::new("Sold"));
    file.add_worksheet().add_pivot_table(0, 0, &table).unwrap();
    rewrite(&file.save_to_buffer().unwrap(), &[], |_, xml| edit(xml))
}

#[test]
fn timeline_that_selects_whole_months_or_years_becomes_a_filter() {
    let open_between = |first: u32, last: u32, has_whole_days: bool| {
        let filters = format!(
            r#"<filters><filter fld="0" type="dateBetween"><autoFilter><filterColumn><customFilters and="1">
            <customFilter operator="greaterThanOrEqual" val="{first}"/>
            <customFilter operator="lessThanOrEqual" val="{last}"/></customFilters></filterColumn></autoFilter>
            <extLst><ext><pivotFilter useWholeDay="{has_whole_days}"/></ext></extLst></filter></filters>
            </pivotTableDefinition>"#
        );
        open(&with_dates(|xml| xml.replace("</pivotTableDefinition>", &filters)))
    };
    // January and February 2025, and then all of 2025.
    for (last, total) in [(45_716, "Grand Total|6"), (46_022, "Grand Total|14")] {
        assert_eq!(shown(&open_between(45_658, last, true).0).last().unwrap(), total);
    }

    // Each range lacks a part of January or February.
    let partial = [(45_659, 45_716, true), (45_658, 45_715, true), (45_658, 45_716, false)];
    for (first, last, has_whole_days) in partial {
        let (document, losses) = open_between(first, last, has_whole_days);
        assert!(!is_live(&document), "{first} to {last}");
        assert_eq!(losses.count(LossKind::PivotTables), 1);
    }
}

#[test]
fn manual_order_of_years_and_numbers_is_kept() {
    let labels = |cached: &str, positions: &[u8]| {
        let items = String::from_iter(positions.iter().map(|position| format!(r#"<item x="{position}"/>"#)));
        let field = format!(r#"<pivotField axis="axisRow"><items>{items}</items></pivotField>"#);
        let cached = format!(r#"<cacheField name="Date">{cached}</cacheField>"#);
        let file = with_dates(|xml| {
            replace_element(&replace_element(&xml, "pivotField", 0, &field), "cacheField", 0, &cached)
        });
        shown(&open(&file).0)[1..3].to_vec()
    };
    let years = r#"<fieldGroup base="0"><rangePr groupBy="years"/><groupItems><s v="before"/><s v="2024"/>
        <s v="2025"/><s v="after"/></groupItems></fieldGroup>"#;
    assert_eq!(labels(years, &[0, 2, 1, 3]), ["2025|14", "2024|1"]);
    assert_eq!(labels(years, &[1, 2, 0, 3]), ["2024|1", "2025|14"]);

    let numbers = r#"<sharedItems><n v="45657"/><n v="45658"/></sharedItems>"#;
    assert_eq!(labels(numbers, &[1, 0]), ["45658|2", "45657|1"]);
}
