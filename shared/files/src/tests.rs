//! Export and import round-trip tests.

use rustidocs_calc::view::export::to_json;
use rustidocs_calc::{EvaluatorClient, Values};
use rustidocs_document::update::entries;
use rustidocs_runtime::testing::wait;
use rustidocs_sheet::action::DimensionRange;
use rustidocs_sheet::data::notes;
use rustidocs_sheet::document::genesis::{FIRST_SHEET, genesis};
use rustidocs_sheet::style::rules::{Rule, Test};
use rustidocs_sheet::style::{Align, Border, BorderLine, Borders, Style};
use rustidocs_sheet::{
    Axis, CellRange, ChartAction, ChartChange, ChartKind, DataLayout, InputContext, Position, Sheet,
    SheetAction, SheetDocument, Workbook,
};

use super::*;

pub(super) fn at(name: &str) -> Position {
    Position::from_a1(name).unwrap()
}

pub(super) fn file(document: &SheetDocument, format: Format) -> export::ExportedFile {
    let mut evaluator = EvaluatorClient::spawn_with(None, || {}).unwrap();
    evaluator.load(document.workbook());
    let values = evaluator.wait(wait::TIMEOUT).unwrap();
    export(document.workbook(), &values, format, None).unwrap()
}

pub(super) fn document(file: &[u8]) -> (SheetDocument, Losses) {
    let ImportedSpreadsheet { updates, losses } = import::import(file, &ImportOptions::default(), 5).unwrap();
    let mut document = SheetDocument::new(6).unwrap();
    let updates: Vec<&[u8]> = updates.iter().map(Vec::as_slice).collect();
    assert!(document.apply(&updates).1.iter().all(Result::is_ok));
    // The service joins the updates, and reads them without the merge engine.
    let state = entries::join([&genesis()[..]].into_iter().chain(updates)).unwrap();
    assert_eq!(SheetDocument::load(7, &state).unwrap().document().revision(), document.document().revision());
    let [read, merged] = [&Workbook::from_state(&state).unwrap(), document.workbook()]
        .map(|it| to_json(it, &Values::default()));
    assert_eq!(read, merged);
    (document, losses)
}

fn input_text(document: &SheetDocument, sheet: &Sheet, name: &str) -> String {
    document.workbook().input_text(sheet, sheet.key_at(at(name).row, at(name).col).unwrap())
}

#[test]
fn document_round_trips_through_xlsx() {
    let mut ours = SheetDocument::new(7).unwrap();
    let long_name = "A name that is longer than 31 letters";
    let (other, _) = ours.add_sheet(Some(long_name)).unwrap();
    ours.enter_input(&other, at("B2"), "'007").unwrap();
    // File formats count each of these characters as two code units.
    ours.enter_input(&other, at("B3"), &"😀".repeat(20_000)).unwrap();
    let cells = [
        ("A1", "1.5"),
        ("A2", "=A1*2"),
        ("A3", "=TEXT(A1,\"0\")"),
        ("A4", &format!("='{long_name}'!B2&\"!\"")),
        ("B1", "2026-02-14"),
        ("B2", "TRUE"),
        ("C1", "=A1:A2*2"),
        ("D1", "=SUM(A1:A2*2)"),
    ];
    ours.enter_inputs(FIRST_SHEET, &cells.map(|(name, text)| (at(name), text))).unwrap();
    let line = Border { line: BorderLine::Double, color: Some("#ff0000".into()) };
    let style = Style {
        bold: true,
        fill: Some("#ffee00".into()),
        align: Some(Align::Center),
        wrap: true,
        borders: Borders { bottom: Some(line), ..Borders::default() },
        ..Style::default()
    };
    ours.restyle(FIRST_SHEET, CellRange::cell(at("A1")), |old| *old = style.clone()).unwrap();
    ours.merge(FIRST_SHEET, CellRange::between(at("E1"), at("F2"))).unwrap();
    ours.resize_dimension(FIRST_SHEET, Axis::Col, 1, 1, Some(170.0)).unwrap();
    ours.hide_dimension(FIRST_SHEET, Axis::Row, 6, 2, true).unwrap();
    let lines = |axis, at, count| DimensionRange { axis, at, count };
    for grouped in [lines(Axis::Row, 9, 5), lines(Axis::Row, 11, 2), lines(Axis::Col, 7, 2)] {
        ours.group_dimension(FIRST_SHEET, grouped, true).unwrap();
    }
    ours.collapse_dimension(FIRST_SHEET, lines(Axis::Row, 11, 1), true).unwrap();
    ours.define_name(FIRST_SHEET, "price", "=Sheet1!A1").unwrap();
    ours.freeze_dimension(FIRST_SHEET, Axis::Row, 1).unwrap();
    ours.write_note(FIRST_SHEET, at("A1"), "Ana", "Is this < 2?\nYes").unwrap();

    let exported = file(&ours, Format::Xlsx);
    let lost = ["1 long sheet name (shortened)", "1 long text value (truncated)"];
    assert_eq!(exported.losses.descriptions(), lost);
    let (back, losses) = document(&exported.bytes);
    assert!(losses.is_empty(), "{losses:?}");
    let [sheet, second] = back.workbook().sheets() else { panic!("expected two sheets") };
    assert_eq!((sheet.name(), second.name()), ("Sheet1", &long_name[..31]));
    for (name, text) in cells.iter().filter(|(name, _)| *name != "A4") {
        assert_eq!(input_text(&back, sheet, name), *text, "{name}");
    }
    assert_eq!(input_text(&back, sheet, "A4"), format!("='{}'!B2&\"!\"", &long_name[..31]));
    assert_eq!(
        (input_text(&back, sheet, "C2"), input_text(&back, second, "B2")),
        (String::new(), "007".to_owned())
    );
    assert_eq!(sheet.style(sheet.key_at(0, 0).unwrap()), Some(&style));
    assert_eq!(sheet.merges().collect::<Vec<_>>(), [CellRange::between(at("E1"), at("F2"))]);
    assert_eq!((sheet.rows().frozen_count(), sheet.cols().frozen_count()), (1, 0));
    let note = sheet.note(sheet.key_at(0, 0).unwrap()).map(notes::format_note);
    assert_eq!(note.as_deref(), Some("Ana: Is this < 2?\nYes"));
    assert_eq!(sheet.cols().sizes().collect::<Vec<_>>(), [(1, 170.0)]);
    let hidden: Vec<usize> = sheet.rows().sizes().map(|(row, _)| row).collect();
    assert_eq!(hidden, [6, 7, 11, 12], "rows in a collapsed group should also be hidden");
    for axis in [Axis::Row, Axis::Col] {
        let groups = ours.workbook().sheets()[0].dimension(axis).groups();
        assert!(!groups.is_empty());
        assert_eq!(sheet.dimension(axis).groups(), groups);
    }
    assert_eq!(back.workbook().names().collect::<Vec<_>>(), [("price", "=Sheet1!$A$1".to_owned())]);
}

pub(super) fn range(from: &str, to: &str) -> CellRange {
    CellRange::between(at(from), at(to))
}

/// Exports a document as xlsx and imports it again, asserting that nothing is lost.
pub(super) fn xlsx_round_trip(ours: &SheetDocument) -> SheetDocument {
    let exported = file(ours, Format::Xlsx);
    assert!(exported.losses.is_empty(), "{:?}", exported.losses);
    document(&exported.bytes).0
}

#[test]
fn all_chart_types_round_trip_through_xlsx() {
    for (kind, series_in_rows) in ChartKind::ALL.into_iter().flat_map(|kind| [(kind, false), (kind, true)]) {
        let mut ours = SheetDocument::new(7).unwrap();
        ours.rename_sheet(FIRST_SHEET, "Ana's & Ben's").unwrap();
        ours.paste_text(FIRST_SHEET, range("B2", "B2"), "\t2025\t2026\n1\t5\t6\n2\t7\t=C4*2").unwrap();
        let last = match (kind, series_in_rows) {
            (ChartKind::Pie, false) => "C4",
            (ChartKind::Pie, true) => "D3",
            _ => "D4",
        };
        ours.apply_action(FIRST_SHEET, &SheetAction::Chart(ChartAction::Insert(range("B2", last)))).unwrap();
        let change = ChartChange {
            kind: Some(kind),
            title: Some("Sold!Q1".into()),
            layout: Some(DataLayout { header_row: true, header_col: true, series_in_rows }),
            at: Some(at("C6")),
            ..ChartChange::default()
        };
        let id = ours.workbook().sheets()[0].charts().next().unwrap().0.to_owned();
        ours.apply_action(FIRST_SHEET, &SheetAction::Chart(ChartAction::Change(id, Box::new(change))))
            .unwrap();
        let charts =
            |of: &SheetDocument| Vec::from_iter(of.workbook().sheets()[0].charts().map(|it| it.1.clone()));
        assert_eq!(charts(&xlsx_round_trip(&ours)), charts(&ours));
    }
}

#[test]
fn conditional_formats_and_lists_round_trip_through_xlsx() {
    let mut ours = SheetDocument::new(7).unwrap();
    let style =
        Style { bold: true, color: Some("#9c0006".into()), fill: Some("#ffc7ce".into()), ..Style::default() };
    for test in Test::ALL {
        for (cells, value) in [(range("B2", "C9"), "-1.5"), (range("A1", "A1048576"), "5\" & <more>")] {
            let value = if test == Test::Formula { "=$A2>LEN(\"5 & <more>\")" } else { value };
            if let Some(rule) = Rule::from_input(test, &[value, "7"], style.clone(), &InputContext::default())
            {
                ours.add_rule(FIRST_SHEET, cells, &rule).unwrap();
            }
        }
    }
    ours.add_sheet(Some("Word list")).unwrap();
    ours.set_validation(FIRST_SHEET, range("A1", "E5"), "yes, 5\" & no", true).unwrap();
    ours.set_validation(FIRST_SHEET, range("B2", "C3"), "", true).unwrap();
    ours.set_validation(FIRST_SHEET, range("E5", "F6"), "='Word list'!$A$1:$A$9", false).unwrap();
    let seen = |document: &SheetDocument| {
        let workbook = document.workbook();
        let rules = workbook.sheets()[0].rules().iter().map(|stored| (stored.range, stored.rule.clone()));
        let lists = range("A1", "G7").positions().map(|at| {
            workbook
                .validation_at(FIRST_SHEET, at)
                .map(|list| (workbook.validation_input(FIRST_SHEET, list), list.strict))
        });
        (rules.collect::<Vec<_>>(), lists.collect::<Vec<_>>())
    };
    assert_eq!(seen(&xlsx_round_trip(&ours)), seen(&ours));
}

/// Builds an xlsx file whose first sheet contains the given XML.
fn with_sheet(xml: &str) -> Vec<u8> {
    use std::io::{Cursor, Write};
    let mut ours = SheetDocument::new(7).unwrap();
    ours.add_sheet(Some("Q1")).unwrap();
    let mut from = zip::ZipArchive::new(Cursor::new(file(&ours, Format::Xlsx).bytes)).unwrap();
    let (mut to, name) = (zip::ZipWriter::new(Cursor::new(Vec::new())), "xl/worksheets/sheet1.xml");
    let sheet = from.index_for_name(name);
    for at in (0..from.len()).filter(|at| Some(*at) != sheet) {
        to.raw_copy_file(from.by_index(at).unwrap()).unwrap();
    }
    to.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
    write!(to, "<worksheet>{xml}</worksheet>").unwrap();
    to.finish().unwrap().into_inner()
}

#[test]
fn shared_formula_is_adjusted_relative_to_its_defining_cell() {
    let text =
        |cells: &str, index: u8, text: &str| format!("<f t='shared' ref='{cells}' si='{index}'>{text}</f>");
    let same = |index: u8| format!("<f t='shared' si='{index}'/>");
    let cells = [
        ("B1", "<v>1</v>".to_owned(), "1"),
        ("C1", text("C1:D2", 1, "'Q1'!A1+LOG10($A1)&amp;\"A1\""), "='Q1'!A1+LOG10($A1)&\"A1\""),
        ("D1", same(1), "='Q1'!B1+LOG10($A1)&\"A1\""),
        // The shared formula is defined in a later cell.
        ("E1", same(2), "=SUM(A:A,$A$1:A1)"),
        ("B2", text("B1:B4", 0, "A2*2"), "=A2*2"),
        ("C2", same(1), "='Q1'!A2+LOG10($A2)&\"A1\""),
        ("F2", text("E1:F2", 2, "SUM(B:B,$A$1:B2)"), "=SUM(B:B,$A$1:B2)"),
        ("B3", same(0), "=A3*2"),
        ("B4", same(0), "=A4*2"),
        // The shared formula is never defined.
        ("C4", same(9) + "<v>5</v>", "5"),
    ];
    let xml =
        cells.iter().map(|(name, xml, _)| format!("<row r='{}'><c r='{name}'>{xml}</c></row>", &name[1..]));
    let (ours, losses) =
        document(&with_sheet(&format!("<sheetData>{}</sheetData>", xml.collect::<String>())));
    for (name, _, formula) in cells {
        assert_eq!(input_text(&ours, &ours.workbook().sheets()[0], name), formula, "{name}");
    }
    assert_eq!(losses.count(losses::LossKind::Formulas), 1);
}

#[test]
fn text_that_looks_like_a_formula_stays_text_in_libreoffice() {
    use rustidocs_calc::view::export::workbook_to_csv;
    use rustidocs_runtime::fs;
    use rustidocs_runtime::testing::{TestDir, office};
    use rustidocs_sheet::Cell;
    let texts = [
        "=1+1",
        "+1+1",
        "-1+1",
        "@SUM(1)",
        " =1+1",
        "\t=1+1",
        "'=1+1",
        "''=1+1",
        "'quoted'",
        "-",
        "-5",
        "a;=1+1",
        "a\t=1+1",
        "=\"a\"\n&1",
    ];
    let mut ours = SheetDocument::new(7).unwrap();
    for (row, text) in texts.iter().enumerate() {
        ours.enter_input(FIRST_SHEET, Position { row, col: 0 }, &format!("'{text}")).unwrap();
        ours.enter_input(FIRST_SHEET, Position { row, col: 1 }, "-2").unwrap();
    }
    ours.enter_input(FIRST_SHEET, at("C1"), "=\"=2\"&\"+2\"").unwrap();
    let (csv, tsv) = (file(&ours, Format::Csv).bytes, file(&ours, Format::Tsv).bytes);
    assert!(csv.starts_with(b"'=1+1,-2,'=2+2\n"));
    for bytes in [&csv, &tsv] {
        let (back, _) = document(bytes);
        let sheet = &back.workbook().sheets()[0];
        for (row, text) in texts.into_iter().enumerate() {
            assert_eq!(sheet.cell_at(row, 0), Some(&Cell::Text(text.into())));
            assert_eq!(sheet.cell_at(row, 1), Some(&Cell::Number(-2.0)));
        }
    }

    ours.add_sheet(Some("a,=1+1")).unwrap();
    let snapshot = workbook_to_csv(ours.workbook(), &Default::default()).into_bytes();
    let folder = TestDir::new("csv");
    let files = [("a.csv", csv), ("b.tsv", tsv), ("c.csv", snapshot), ("plain.csv", b"=1+1\n".to_vec())];
    let paths = files.map(|(name, bytes)| {
        fs::write(folder.path().join(name), bytes).unwrap();
        folder.path().join(name)
    });
    office::convert("fods", &paths.each_ref().map(|path| path.as_path()), folder.path());
    let computes =
        paths.map(|path| fs::read_to_string(path.with_extension("fods")).unwrap().contains("table:formula="));
    assert_eq!(computes, [false, false, false, true]);
}

#[test]
fn rejects_files_with_too_many_merged_cells_or_deeply_nested_xml() {
    use shared::limits::{FILE_MERGES_MAX, FILE_NESTING_MAX};
    let refusal = |xml: String| {
        let file = with_sheet(&format!("<sheetData/>{xml}"));
        import::import(&file, &ImportOptions::default(), 5).unwrap_err().to_string()
    };
    let merges = (1..=FILE_MERGES_MAX + 1).map(|row| format!("<mergeCell ref='A{row}:B{row}'/>"));
    assert_eq!(refusal(merges.collect()), "the file is too large: it has too many merged cells");
    let deep = "<a>".repeat(FILE_NESTING_MAX) + &"</a>".repeat(FILE_NESTING_MAX);
    assert_eq!(
        refusal(format!("<dataValidation>{deep}</dataValidation>")),
        "the file is damaged: its XML is nested too deeply"
    );
}

#[test]
fn corrupt_and_huge_files_are_rejected_with_a_message() {
    let refused = |file: &[u8]| import::import(file, &ImportOptions::default(), 5).unwrap_err();
    assert_eq!(refused(&[0; 100]), FileError::Unknown);
    let stream = "EncryptedPackage".encode_utf16().flat_map(u16::to_le_bytes);
    assert_eq!(
        refused(&import::COMPOUND.iter().copied().chain(stream).collect::<Vec<_>>()),
        FileError::Locked
    );
    assert!(matches!(refused(import::COMPOUND), FileError::Damaged(_)));
    assert!(matches!(refused(b"PK\x03\x04 cut off"), FileError::Damaged(_)));
    // All zeros, but larger than the size limit.
    let empty = || zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    let mut part = empty();
    part.start_file("0", zip::write::SimpleFileOptions::default()).unwrap();
    let zeros = vec![0; shared::limits::FILE_UNPACKED_BYTES_MAX as usize / 16];
    std::io::Write::write_all(&mut part, &zeros).unwrap();
    let (mut part, mut file) = (part.finish_into_readable().unwrap(), empty());
    for number in 0..=16 {
        file.raw_copy_file_rename(part.by_index(0).unwrap(), format!("xl/{number}")).unwrap();
    }
    let file = file.finish().unwrap().into_inner();
    assert!(matches!(refused(&file), FileError::TooLarge(_)));
}

#[test]
fn mismatches_with_cached_values_are_reported() {
    let mut book = rust_xlsxwriter::Workbook::new();
    let sheet = book.add_worksheet();
    sheet.write_column(0, 0, [10, 20, 30]).unwrap();
    let formulas = [
        ("=A1/3", "3.33333333333333"),
        ("=TODAY()", "45000"),
        ("=B2+1", "45001"),
        ("=1/0", "#NUM!"),
        ("=A1>1", "1"),
        // The cached value was written by an application with a different language setting.
        ("=TEXT(A1,\"mmmm\")", "enero"),
    ];
    for (row, (formula, value)) in (0..).zip(formulas) {
        sheet.write_formula(row, 1, rust_xlsxwriter::Formula::new(formula).set_result(value)).unwrap();
    }
    let spilling = rust_xlsxwriter::Formula::new("=A1:A3*2").set_result("20");
    sheet.write_dynamic_formula(6, 1, spilling).unwrap();
    let (ours, losses) = document(&book.save_to_buffer().unwrap());
    assert_eq!(losses.descriptions(), ["2 formula results (differ after recalculation; see the cell notes)"]);
    let noted = ours.workbook().sheets()[0].notes_in(range("A1", "C9"));
    let noted: Vec<String> =
        noted.iter().map(|(at, note)| format!("{} {}", at.name(), notes::format_note(note))).collect();
    let (value, size) = ("had the value “enero”", "filled 1 cell");
    assert_eq!(
        noted,
        [
            format!("B6 Import: In the file, this formula {value}."),
            format!("B7 Import: In the file, this formula {size}.")
        ]
    );
}
