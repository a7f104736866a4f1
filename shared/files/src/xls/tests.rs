//! Tests a workbook saved as xls by LibreOffice.

use rust_xlsxwriter::{
    Chart, ChartSolidFill, ChartType, ConditionalFormatCell, ConditionalFormatCellRule,
    ConditionalFormatFormula, DataValidation, Format, FormatAlign, FormatBorder, Image, Note, Shape,
    Workbook, Worksheet, XlsxError,
};
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::{TestDir, cases, office, test_seed};
use rustidocs_sheet::exchange::imported_workbook::ImportedChart;

use crate::formatting_tests::rendered;
use crate::losses::LossKind;
use crate::tests::{document, range};
use crate::workbook_tests::input_and_value;

/// Formulas in column C, starting at row 1. The first three become a shared formula.
const FORMULAS: [&str; 11] = [
    "=A1*$A$1",
    "=A2*$A$1",
    "=A3*$A$1",
    "=SUM(Jan:Feb!A1:A2)",
    "=EOMONTH(45000,A1)",
    "=SUMPRODUCT({1,2;3,4})&\"\"\"€\"",
    "=IF(A1>=1,CHOOSE(2,0,-A2%),TRUE)",
    "=SUM(Grown)*Rate",
    "=SUM(A:A,Jan!A1:B2)",
    "=SUM(A1:INDEX(A1:A3,2))",
    "=ROUND(PMT(0.5,2,(A1+A2)^2,,1),2)",
];

/// An image that consists of a single red pixel.
const GIF: &[u8] = b"GIF89a\x01\0\x01\0\x80\0\0\xff\0\0\0\0\0,\0\0\0\0\x01\0\x01\0\0\x02\x02\x44\x01\0;";

fn xlsx() -> Result<Vec<u8>, XlsxError> {
    let mut book = Workbook::new();
    let sheet = book.add_worksheet().set_name("S")?;
    sheet.set_formula_result_default("").write_column(0, 0, [1, 2, 3])?;
    for (formula, row) in FORMULAS.into_iter().zip(0..) {
        sheet.write_formula(row, 2, formula)?;
    }
    let look = Format::new().set_bold().set_font_name("Georgia").set_font_size(14).set_font_color(0xff0000);
    let look = look.set_background_color(0x123456).set_num_format("0.0%").set_align(FormatAlign::Center);
    sheet.write_with_format(
        0,
        1,
        0.125,
        &look.set_border_bottom(FormatBorder::Double).set_border_color(0x0000ff),
    )?;
    sheet.merge_range(0, 4, 1, 5, " <a_x0041_> ", &Format::new())?;
    let across = Format::new().set_align(FormatAlign::CenterAcross);
    sheet.write_row_with_format(3, 4, ["Plan", "", "Real"], &across)?;
    sheet.insert_note(1, 1, &Note::new("Größe in €").add_author_prefix(false))?.set_column_width(1, 30)?;
    sheet.add_data_validation(2, 1, 2, 1, &DataValidation::new().allow_list_strings(&["Yes", "No"])?)?;
    add_formatting(sheet)?;
    book.add_worksheet().set_name("Jan")?.write(0, 0, 10)?;
    book.add_worksheet().set_name("Feb")?.write(0, 0, 20)?.set_hidden(true);
    book.define_name("Grown", "=OFFSET(S!$A$1,0,0,2)")?.define_name("S!Rate", "=0.5")?;
    book.save_to_buffer()
}

fn add_formatting(sheet: &mut Worksheet) -> Result<(), XlsxError> {
    sheet.set_tab_color(0xff0000).set_margins(0.25, 0.5, 1.5, 2.0, -1.0, -1.0);
    sheet.write_url(5, 1, "https://example.org/?a=1&b=2")?;
    let bold = Format::new().set_bold();
    // These strings span several records.
    for (letter, row) in ["a", "€", "b"].into_iter().zip(50..) {
        sheet.write_rich_string(row, 7, &[(&Format::new(), &letter.repeat(5_000)), (&bold, "!")])?;
    }
    let between = ConditionalFormatCell::new().set_rule(ConditionalFormatCellRule::Between(3, 4));
    sheet.add_conditional_format(0, 0, 2, 0, &between.set_format(bold.set_font_color(0x0000ff)))?;
    let second = ConditionalFormatFormula::new().set_rule("=A2=2");
    sheet.add_conditional_format(
        1,
        2,
        2,
        2,
        &second.set_format(Format::new().set_background_color(0xffff00)),
    )?;
    let mut chart = Chart::new(ChartType::BarStacked);
    chart.show_hidden_data().title().set_name("Costs & more");
    let series =
        chart.add_series().set_name("S!$E$4").set_categories("S!$A$1:$A$3").set_values("S!$C$1:$C$3");
    series.set_format(ChartSolidFill::new().set_color(0x008000));
    series.set_data_label(rust_xlsxwriter::ChartDataLabel::new().show_value());
    chart.x_axis().set_name("Euros").set_log_base(10).set_max(1000);
    chart.y_axis().set_name("Item").set_reverse();
    sheet.insert_chart_with_offset(12, 1, &chart, 9, 9)?;
    sheet.insert_image_with_offset(
        30,
        2,
        &Image::new_from_buffer(GIF)?.set_scale_to_size(40, 40, false),
        9,
        9,
    )?;
    sheet.insert_shape_with_offset(35, 3, &Shape::textbox().set_text("Two\nlines"), 9, 9).map(drop)
}

fn to_xls(xlsx: &[u8]) -> Vec<u8> {
    let folder = TestDir::new("xls");
    std::fs::write(folder.path().join("book.xlsx"), xlsx).unwrap();
    office::convert("xls", &[&folder.path().join("book.xlsx")], folder.path());
    std::fs::read(folder.path().join("book.xls")).unwrap()
}

#[test]
fn corrupted_xls_saved_in_libreoffice_never_causes_a_panic() {
    let xls = to_xls(&xlsx().unwrap());
    let stream = super::workbook_stream(&xls, xls.len()).unwrap();
    assert!(crate::read_xls_records(&stream));
    // Corrupt only the record bodies, because an invalid length would stop the parser early.
    let (mut bodies, mut start) = (Vec::new(), 0);
    while let Some([_, length]) = stream.get(start..).and_then(|rest| super::Fields(rest).words()) {
        bodies.extend((length > 0).then_some((start + 4, length)));
        start += 4 + length;
    }
    let seed = test_seed();
    println!("seed {seed}");
    let (mut rng, mut accepted) = (Rng::from_seed(seed), 0);
    for _ in 0..cases(100, 3_000) {
        let mut corrupted = stream.clone();
        for _ in 0..40 {
            let (start, length) = bodies[rng.below(bodies.len() as u64) as usize];
            let byte = [0, 0xff, rng.next_u64() as u8][rng.below(3) as usize];
            corrupted[start + rng.below(length as u64) as usize] = byte;
        }
        accepted += usize::from(crate::read_xls_records(&corrupted));
    }
    assert!(accepted >= 20, "only {accepted} inputs were read to the end");
}

#[test]
fn xls_saved_in_libreoffice_matches_xlsx_formulas_and_formatting() {
    let xlsx = xlsx().unwrap();
    let xls = to_xls(&xlsx);
    let [(new, _), (old, losses)] = [&xlsx, &xls].map(|file| document(file));
    assert_eq!(
        [LossKind::Formulas, LossKind::Values, LossKind::Names].map(|what| losses.count(what)),
        [0; 3]
    );
    for name in (1..=FORMULAS.len()).map(|row| format!("C{row}")).chain(["E1".to_owned()]) {
        assert_eq!(input_and_value(&old, &name), input_and_value(&new, &name), "{name}");
    }
    assert_eq!(rendered(&old, "B1"), rendered(&new, "B1"));
    let looks = ["A2", "A3", "C2", "C3"].map(|name| rendered(&old, name));
    assert_eq!(
        looks.each_ref().map(|it| it.bold && it.color.as_deref() == Some("#0000ff")),
        [false, true, false, false]
    );
    assert_eq!(looks.map(|it| it.fill.unwrap_or_default()), ["", "", "#ffff00", ""]);
    assert_eq!(rendered(&old, "B6").link.as_deref(), Some("https://example.org/?a=1&b=2"));
    assert_eq!(losses.count(LossKind::RichTexts), 3);
    let original = &crate::xlsx::read(&xlsx, &Default::default()).unwrap().0.sheets[0];
    assert_eq!(original.merges[1], range("E4", "F4"));
    let (book, _) = super::read(&xls, &Default::default()).unwrap();
    let sheet = &book.sheets[0];
    let drawn = |all: &[ImportedChart]| {
        let one = |it: &ImportedChart| {
            (
                it.at.row,
                (it.at.col, it.kind, it.title.clone(), it.stacking, it.series.clone(), it.options.clone()),
            )
        };
        all.iter().map(one).collect::<std::collections::BTreeMap<_, _>>()
    };
    assert_eq!((sheet.charts.len(), drawn(&sheet.charts)), (3, drawn(&original.charts)));
    assert_eq!(sheet.properties.tab_color.as_deref(), Some("#ff0000"));
    assert_eq!(sheet.properties.page.margins, Some([0.25, 0.5, 1.5, 2.0]));
    assert_eq!(sheet.merges, [range("E1", "F2"), range("E4", "F4")]);
    assert_eq!((&*sheet.notes[0].text, book.sheets[2].properties.hidden), ("Größe in €", true));
    assert_eq!(format!("{:?}", sheet.lists[0].source), r#"Items(["Yes", "No"])"#);
    assert!(sheet.lines.iter().any(|lines| lines.range.at == 1 && lines.size > Some(250.0)));
}

#[test]
fn defined_name_is_prefixed_if_it_looks_like_a_cell_address() {
    let (mut globals, record) = (super::Globals::default(), [&[0, 0, 0, 4][..], &[0; 11], b"Tax1"].concat());
    globals.read_record(super::records::LBL, super::Fields(&record)).unwrap();
    assert_eq!(super::formula::decode(&[0x43, 1, 0, 0, 0], 5, super::FormulaOwner::Cell, &globals), "_Tax1");
}

#[test]
fn continuation_records_are_grouped_correctly() {
    use super::records::{CONTINUE, OBJ, TXO, records};
    let record = |kind: usize| [&[kind as u8, (kind >> 8) as u8, 18, 0][..], &[1; 18]].concat();
    let stream = [OBJ, CONTINUE, TXO, CONTINUE, CONTINUE, CONTINUE].map(record).concat();
    let lengths: Vec<_> = records(&stream).map(|(kind, bytes)| (kind, bytes.len())).collect();
    assert_eq!(lengths, [(OBJ, 18), (CONTINUE, 18), (TXO, 54), (CONTINUE, 18)]);
}

#[test]
fn invalid_hidden_flag_is_ignored() {
    let is_hidden = |flags: u32| {
        let (mut drawings, mut parts) =
            (super::drawings::Drawings::default(), super::PackageBuilder::default());
        let properties = [&[0x13, 0, 0x0b, 0xf0, 6, 0, 0, 0, 0xbf, 3][..], &flags.to_le_bytes()].concat();
        let picture = [0x15, 0, 18, 0, 8, 0, 1, 0];
        for (kind, bytes) in [(super::records::MSO_DRAWING, &properties[..]), (super::records::OBJ, &picture)]
        {
            drawings.read_record(kind, super::Fields(bytes), &Default::default()).unwrap();
        }
        drawings.write(1, |_, _| 15.0, &mut parts, &mut Default::default());
        String::from_utf8_lossy(&parts.into_file().unwrap()).contains("hidden='true'")
    };
    assert_eq!([0x2_0002, 0x2_0000, 0x2].map(is_hidden), [true, false, false]);
}
