//! Tests formula conversion and a workbook saved as ods by LibreOffice.

use rust_xlsxwriter::{Format, Workbook, XlsxError};
use rustidocs_runtime::testing::{TestDir, office};

use super::convert_formula;
use crate::formatting_tests::rendered;
use crate::losses::LossKind;
use crate::tests::{document, range};

const CODES: [&str; 14] = [
    "#,##0,\"k\"",
    "0.0,,",
    "0.0##",
    "# ??/??",
    "# ?/8",
    "?/?",
    "000\\-0000",
    "##0.0E+0",
    "0.00E+00",
    "[<0]\"low\";0",
    "[=0]\"none\";0.0",
    "0;(0);\"-\"",
    "[Blue]0;[Red]-0",
    "#,##0_);(#,##0);\"-\"_);@",
];

fn xlsx() -> Result<Vec<u8>, XlsxError> {
    let mut book = Workbook::new();
    let sheet = book.add_worksheet().set_name("My Data")?.set_formula_result_default("");
    for (code, row) in CODES.into_iter().zip(0..) {
        sheet.write_row_with_format(
            row,
            0,
            [12_345_678.375, -2.5, 0.0],
            &Format::new().set_num_format(code),
        )?;
    }
    sheet.write_formula(0, 3, "=Vat*Rate")?.set_print_area(0, 0, 9, 2)?.set_header("Costs");
    sheet
        .set_landscape()
        .set_paper_size(8)
        .set_margins(0.25, 0.5, 1.0, 2.0, 1.0, -1.0)
        .set_print_fit_to_pages(1, 0);
    sheet.write_column(0, 4, [1, 2, 3])?.write_formula(1, 3, "=E1:E3*10")?;
    book.define_name("Vat", "=0.19")?.define_name("Rate", "=1")?.define_name("'My Data'!Rate", "=100")?;
    book.save_to_buffer()
}

#[test]
fn ods_saved_in_libreoffice_matches_xlsx_import() {
    let (folder, xlsx) = (TestDir::new("ods"), xlsx().unwrap());
    std::fs::write(folder.path().join("book.xlsx"), &xlsx).unwrap();
    office::convert("ods", &[&folder.path().join("book.xlsx")], folder.path());
    let ods = std::fs::read(folder.path().join("book.ods")).unwrap();
    let [(original, _), (ours, losses)] = [&xlsx, &ods].map(|file| document(file));
    let differences = range("A1", &format!("C{}", CODES.len())).positions().filter_map(|at| {
        let [one, other] =
            [&ours, &original].map(|it| rendered(it, &at.name())).map(|it| (it.text, it.color));
        (one != other).then_some((CODES[at.row], one, other))
    });
    assert_eq!(differences.collect::<Vec<_>>(), []);
    assert_eq!(["D1", "D2"].map(|name| rendered(&ours, name).text), ["19", "20"]);
    assert_eq!(
        [LossKind::Formulas, LossKind::Names, LossKind::Headers].map(|what| losses.count(what)),
        [0, 0, 1]
    );
    let [sheet, original] = [&ours, &original].map(|it| &it.workbook().sheets()[0]);
    assert_eq!(sheet.properties().page, original.properties().page);
    assert_eq!(ours.workbook().range_by_name_prefix(sheet, "Print_Area"), Some(range("A1", "C10")));
}

#[test]
fn ods_formulas_are_converted_to_native_syntax() {
    for (theirs, ours) in [
        ("of:=SUM([.A1:.B2];1)", Some("=SUM(A1:B2,1)")),
        ("of:=[$'It''s: 1.5'.$A$1]&\";[.A1]\"", Some("='It''s: 1.5'!$A$1&\";[.A1]\"")),
        ("of:=SUM({1;2|3;4})", Some("=SUM({1,2;3,4})")),
        ("of:=COM.MICROSOFT.CONCAT([$Jan.A1:$Jan.A2])", Some("=CONCAT('Jan'!A1:A2)")),
        ("of:=SUM([$Jan.A1:$Mar.A1])", Some("=SUM('Jan:Mar'!A1:A1)")),
        ("of:=['file:///a.ods'#$Sheet1.A1]", None),
    ] {
        assert_eq!(convert_formula(theirs).as_deref(), ours);
    }
}
