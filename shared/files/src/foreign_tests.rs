//! Tests features of other applications' spreadsheets: regional formats, anchored shapes, dependent lists and
//! parts that the importer does not know.

use rust_xlsxwriter::{DataValidation, Formula, Workbook, XlsxError};
use rustidocs_sheet::document::genesis::FIRST_SHEET;
use rustidocs_sheet::{Axis, SheetDocument};
use serde_json::json;

use super::formatting_tests::rendered;
use super::tests::{at, document, file};
use super::workbook_tests::build_zip;
use super::xlsx::write::replace_in_parts;
use super::{Format, Losses, calculate_values};

fn ods(row: &str, after_rows: &str) -> (SheetDocument, Losses) {
    let content = format!(
        "<office:document-content><office:body><office:spreadsheet><table:table table:name='S'>\
         <table:table-row>{row}</table:table-row>{after_rows}</table:table></office:spreadsheet></office:body>\
         </office:document-content>"
    );
    let parts = [("META-INF/manifest.xml", "<manifest:manifest/>"), ("content.xml", &content)];
    document(&build_zip(parts.map(|(path, text)| (path.to_owned(), text.to_owned())).into()))
}

#[test]
fn regional_built_in_formats_are_dates_and_times() {
    for (id, shown) in [(27, "2025-12-09"), (31, "2025-12-09"), (58, "2025-12-09"), (32, "12:00:00")] {
        let mut book = Workbook::new();
        let format = rust_xlsxwriter::Format::new().set_num_format_index(14);
        book.add_worksheet().write_with_format(0, 0, 46_000.5, &format).unwrap();
        let own = format!("numFmtId=\"{id}\"");
        let xlsx = replace_in_parts(&book.save_to_buffer().unwrap(), ("xl/styles", "numFmtId=\"14\"", &own));
        assert_eq!(rendered(&document(&xlsx.unwrap()).0, "A1").text, shown, "{id}");
    }
}

#[test]
fn ods_text_box_does_not_join_the_text_of_its_cell() {
    let row = "<table:table-cell office:value-type='string'><draw:frame><draw:text-box><text:p>Ask Ana</text:p>\
               </draw:text-box></draw:frame><text:p>Paid</text:p></table:table-cell>\
               <table:table-cell office:value-type='string'><text:p>2<text:tab/>3 &amp; 4</text:p></table:table-cell>";
    let (theirs, losses) = ods(row, "");
    assert_eq!(["A1", "B1"].map(|name| rendered(&theirs, name).text), ["Paid", "2\t3 & 4"]);
    assert_eq!(json!(losses), json!({ "shapes": 1 }));
}

#[test]
fn unknown_features_of_a_spreadsheet_are_reported() {
    assert_eq!(json!(ods("<table:table-cell/>", "<table:scenario/>").1), json!({ "unrecognized": 1 }));

    let mut book = Workbook::new();
    book.add_worksheet();
    let plain = book.save_to_buffer().unwrap();
    let connection = "<Relationship Id='c' Type='x/connections' Target='c.xml'/></Relationships>";
    for (part, old, new) in [
        ("xl/worksheets/", "</worksheet>", "<scenarios><scenario/></scenarios></worksheet>"),
        ("xl/worksheets/", "</worksheet>", "<extLst><ext><x15:webExtensions/></ext></extLst></worksheet>"),
        ("xl/_rels/", "</Relationships>", connection),
    ] {
        let (_, losses) = document(&replace_in_parts(&plain, (part, old, new)).unwrap());
        assert_eq!(json!(losses), json!({ "unrecognized": 1 }), "{new}");
    }
}

/// Returns a workbook with one list for each of the columns B to E, in rows 2 and 3.
fn workbook_with_lists(formulas: [&str; 4]) -> Result<Vec<u8>, XlsxError> {
    let mut book = Workbook::new();
    let sheet = book.add_worksheet();
    sheet.write_column(1, 0, ["Fruit", "Hot drinks"])?;
    sheet.write_column(9, 7, ["apple", "pear"])?.write_column(9, 8, ["tea", "cocoa"])?;
    for (formula, col) in formulas.into_iter().zip(1..) {
        sheet.add_data_validation(
            1,
            col,
            2,
            col,
            &DataValidation::new().allow_list_formula(Formula::new(formula)),
        )?;
    }
    book.define_name("Fruit", "=Sheet1!$H$10:$H$11")?;
    book.define_name("Hot_drinks", "=Sheet1!$I$10:$I$11")?;
    book.define_name("Sheet1!Local", "=Sheet1!$I$11")?;
    book.define_name("Growing", "=OFFSET(Sheet1!$H$10,0,0,COUNTA(Sheet1!$H:$H)-1,1)")?;
    book.save_to_buffer()
}

fn items(document: &SheetDocument, name: &str) -> String {
    let list =
        calculate_values(document.workbook()).unwrap().dropdown(document.workbook(), FIRST_SHEET, at(name));
    list.into_iter().flat_map(|it| it.items).map(|it| it.shown).collect::<Vec<_>>().join(" ")
}

#[test]
fn lists_that_use_indirect_or_names_are_kept() {
    let formulas =
        ["INDIRECT(SUBSTITUTE($A2,\" \",\"_\"))", "INDIRECT(\"I10:I\"&\"10\")", "Local", "Growing"];
    let (imported, losses) = document(&workbook_with_lists(formulas).unwrap());
    assert_eq!(json!(losses), json!({}));
    let (mut again, _) = document(&file(&imported, Format::Xlsx).bytes);
    for book in [&imported, &again] {
        let lists = ["B2", "B3", "C3", "D2", "E2"].map(|name| items(book, name));
        assert_eq!(lists, ["apple pear", "tea cocoa", "tea", "cocoa", "apple"]);
    }

    again.delete_dimension(FIRST_SHEET, Axis::Row, 1, 1).unwrap();
    assert_eq!(items(&again, "B2"), "tea cocoa");
    again.enter_input(FIRST_SHEET, at("A2"), "fruit").unwrap();
    assert_eq!(items(&again, "B2"), "apple pear");
}

#[test]
fn lists_with_other_formulas_are_reported() {
    let formulas = ["INDIRECT(VLOOKUP(A2,H:I,2))", "INDIRECT(A1)", "H10:H11", "Missing"];
    assert_eq!(json!(document(&workbook_with_lists(formulas).unwrap()).1), json!({ "input_rules": 4 }));
}
