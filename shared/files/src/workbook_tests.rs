//! Tests that Excel workbooks open with the same values as in Excel.

use rustidocs_calc::{CalcValue, EvaluatorClient, Program};
use rustidocs_runtime::testing::wait;
use rustidocs_sheet::document::genesis::FIRST_SHEET;
use rustidocs_sheet::style::rules::{Rule, Test};
use rustidocs_sheet::{CellRange, Position, SheetDocument, Style};

use super::formatting_tests::rendered;
use super::losses::LossKind;
use super::tests::{at, document, file, range, xlsx_round_trip};
use super::{Format, Losses};

const MAIN: &str = "xmlns='http://schemas.openxmlformats.org/spreadsheetml/2006/main'";
const RELATIONS: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";

/// Input cells shared by most test cases.
const TENS: &str = "A1 10 | A2 20 | A3 30 | A4 40";

/// Builds an xlsx file. Each sheet is given as a name and a list of cells, such as `A1 10 | B1 tea | B2 =A1*2
/// → 20 | C1:C2 {=A1:A2} → 10`. The first sheet has a table named Costs in K1:L4. `names` contains the
/// defined names as XML.
fn xlsx(sheets: &[(&str, &str)], names: &str) -> Vec<u8> {
    let relation = |id: usize, kind: &str, target: &str| {
        format!("<Relationship Id='r{id}' Type='{RELATIONS}/{kind}' Target='{target}'/>")
    };
    let (mut parts, mut listed, mut related) = (Vec::new(), String::new(), String::new());
    for (id, (name, cells)) in sheets.iter().enumerate() {
        listed += &format!("<sheet name='{name}' sheetId='{}' r:id='r{id}'/>", id + 1);
        related += &relation(id, "worksheet", &format!("worksheets/{id}.xml"));
        let mut cells: Vec<(Position, String)> = cells.split(" | ").map(cell).collect();
        cells.sort();
        let row = |cells: &[(Position, String)]| {
            format!(
                "<row r='{}'>{}</row>",
                cells[0].0.row + 1,
                cells.iter().map(|it| &it.1[..]).collect::<String>()
            )
        };
        let rows: String = cells.chunk_by(|one, other| one.0.row == other.0.row).map(row).collect();
        parts.push((
            format!("xl/worksheets/{id}.xml"),
            format!("<worksheet {MAIN}><sheetData>{rows}</sheetData></worksheet>"),
        ));
    }
    let all = |relations: &str| format!("<Relationships>{relations}</Relationships>");
    let columns = "<tableColumns><tableColumn name='Item'/><tableColumn name='Price [#]'/></tableColumns>";
    let book = format!(
        "<sheets>{listed}</sheets><externalReference r:id='r99'/><definedNames>{names}</definedNames>"
    );
    related += &relation(99, "externalLink", "link.xml");
    let link = "<externalBook><sheetName val='Other'/><sheetName val='Prices'/>\
                <definedName name='Tea' refersTo='=Prices!$B$2'/><sheetData sheetId='1'>\
                <cell r='A2' t='str'><v>Tea</v></cell><cell r='B2'><v>3</v></cell></sheetData></externalBook>";
    parts.extend([
        ("xl/link.xml".to_owned(), link.to_owned()),
        ("_rels/.rels".to_owned(), all(&relation(0, "officeDocument", "xl/workbook.xml"))),
        ("xl/workbook.xml".to_owned(), format!("<workbook {MAIN} xmlns:r='{RELATIONS}'>{book}</workbook>")),
        ("xl/_rels/workbook.xml.rels".to_owned(), all(&related)),
        ("xl/worksheets/_rels/0.xml.rels".to_owned(), all(&relation(0, "table", "../table.xml"))),
        ("xl/table.xml".to_owned(), format!("<table displayName='Costs' ref='K1:L4'>{columns}</table>")),
    ]);
    build_zip(parts)
}

pub(super) fn build_zip(parts: Vec<(String, String)>) -> Vec<u8> {
    super::xls::parts::build_zip(parts).unwrap()
}

fn cell(written: &str) -> (Position, String) {
    let (range, content) = written.split_once(' ').unwrap();
    let (name, content) = (range.split(':').next().unwrap(), quick_xml::escape::escape(content));
    let (formula, value) = content.split_once(" → ").unwrap_or(("", &content));
    let formula = match (formula.strip_prefix("{="), formula.strip_prefix('=')) {
        (Some(array), _) => format!("<f t='array' ref='{range}'>{}</f>", array.strip_suffix('}').unwrap()),
        (_, Some(plain)) => format!("<f>{plain}</f>"),
        _ if formula.starts_with("what-if") => {
            format!("<f t='dataTable' ref='{range}'{}/>", formula[7..].replace("&apos;", "'"))
        }
        _ => String::new(),
    };
    let kind = if value.parse::<f64>().is_ok() { "n" } else { "str" };
    (Position::from_a1(name).unwrap(), format!("<c r='{name}' t='{kind}'>{formula}<v>{value}</v></c>"))
}

/// Opens a file and checks that every formula is preserved and matches its cached value.
#[track_caller]
fn open_and_verify(sheets: &[(&str, &str)], names: &str) -> SheetDocument {
    let (document, losses) = document(&xlsx(sheets, names));
    assert_eq!(formula_losses(&losses), [0; 4], "{sheets:?}: {}", notes(&document));
    document
}

/// Returns the notes of the first sheet.
fn notes(document: &SheetDocument) -> String {
    let range = CellRange::between(Position::default(), Position { row: 9, col: 9 });
    format!("{:?}", document.workbook().sheets()[0].notes_in(range))
}

fn formula_losses(losses: &Losses) -> [usize; 4] {
    [LossKind::Formulas, LossKind::Values, LossKind::UncomparedValues, LossKind::Names]
        .map(|what| losses.count(what))
}

/// Returns the input text and value of a cell on the first sheet.
pub(super) fn input_and_value(document: &SheetDocument, name: &str) -> (String, CalcValue) {
    let (workbook, at) = (document.workbook(), Position::from_a1(name).unwrap());
    let (sheet, values) = (&workbook.sheets()[0], super::calculate_values(workbook).unwrap());
    let key = sheet.key_at(at.row, at.col).unwrap();
    (workbook.input_text(sheet, key), values.cell_value(sheet, key))
}

#[test]
fn formulas_match_excel_cached_values() {
    for cells in [
        // Times as criteria
        "B1 0.25 | B2 0.5 | B3 0.75 | D1 =COUNTIF(B1:B3,\"<=12:00\") → 2 | D2 =SUMIF(B1:B3,\">1:00 PM\",A1:A3) → 30",
        "B1 0.25 | B2 0.5 | B3 6:00 | D1 =COUNTIF(B1:B3,\"6:00\") → 2 | D2 =COUNTIF(B1:B2,\"<>6:00\") → 1",
        // Whole columns
        "B1 a | B2 b | B3 a | D1 {=MAX(IF(B:B=\"a\",A:A))} → 30 | D2 =MAX(A:A) → 40 | D3 =COUNTA(A:B) → 7",
        "D1 =SUMPRODUCT((A:A>15)*A:A) → 90 | D2 {=SMALL(IF(A:A>15,ROW(A:A)),2)} → 3 | D3 {=MATCH(1,(A:A=30)*1,0)} → 3",
        "D1 =SUMPRODUCT(--(A:A=\"\")) → 1048572 | D2 =SUMPRODUCT(--(ROW(A:A)=500)) → 1",
        // Other ranges that are mostly empty
        "D1 =COUNTIF(A2:A1000000,\">15\") → 3 | D2 =COUNTIF(A1:A3000,\"\") → 2996 | D3 =SUMIF(A1:A3000,\">15\",A2) → 70",
        "D1 =SUMPRODUCT(A1:A900000*A2:A900001) → 2000 | D2 =SUMPRODUCT(A1:A3000*ROW(INDIRECT(\"1:3000\"))) → 300",
        "D1 =MATCH(2500,INDEX(ROW(A1:A3000),0),0) → 2500 | D2 =SUMPRODUCT(COUNTIF(A1:A2,A1:A3000)*A1:A3000) → 30",
        // Tables
        "K1 Item | K2 a | K3 b | D1 =COUNTA(INDIRECT(\"Costs[\"&K1&\"]\")) → 2",
        "K2 a | K3 b | L2 1 | L3 2 | L4 4 | D1 =SUM(Costs[Price '['#']]) → 7 | D2 =VLOOKUP(\"b\",Costs,2,0) → 2",
        "K1 Item | K3 b | D3 =Costs[[#This Row],[Item]] → b | D4 =ROWS(Costs[#All])&Costs[[#Headers],[Item]] → 4Item",
        "D1 =SUM(Costs[Price '['#']]) → 0 | D2 =COUNT(Costs) → 0",
        // A range used as a single value
        "B2 =A1:A4*2 → 40 | F1 =MAX(IF(A1:A4>15,A1:A4)) → 0 | F2 =SUM(IF(A1,A1:A4)) → 100 | F3 =SUM(A1:A4*2) → 60",
        "F1 =SUMPRODUCT(LEN(A1:A4)) → 8 | F2 =LOOKUP(2,1/(A1:A4<35),A1:A4) → 30",
        // References
        "C1:C3 {=_xlfn.SEQUENCE(3)} → 1 | D1 =SUM(_xlfn.ANCHORARRAY(C1)) → 6 | D2 {=_xlfn.SINGLE(A1:A4)} → 20",
        "D1 =SUM(S!$A$1:INDEX(S!$A:$A,3)) → 60 | D2 =SUM((A1,A3)) → 40 | B1 1 | C1 2 | D3 =SUM(A1:INDEX(A1:C1,2)) → 11",
        "E1:E2 {=A1:A4*2} → 20 | E2 40 | E3 text | F1 {=A1:A4*3} → 30 | G1 =COUNTBLANK(OFFSET(A4,0,0,,3)) → 2",
        "D1 =SUM(A1,(A2,(A3,A4))) → 100 | D3 =SUM(OFFSET(A4,0,0,-2,1)) → 70",
        "D1 =SUM(A1:_xlfn.XLOOKUP(30,A1:A4,A1:A4)) → 60 | D2 =ROW(INDEX(A1:A4,3)) → 3 | D3 =INDEX(A1,1,1) → 10",
        "D1 =OFFSET(INDEX(A1:A4,2),1,0) → 30 | D2 =SUM(A1:INDEX(A1:A2,3)) → #REF! | D3 =SUM(OFFSET(INDEX(A1:B4,,1),1,0)) → 90",
        "D1 =INDIRECT(ADDRESS(ROW(A2:A4)+1,1)) → 30",
        "D1 =SUM(A4:OFFSET(A4,-2,0)) → 90 | D2 =COLUMNS(B1:INDEX(A:A,3)) → 2 | D3 =SUM(A2:INDEX(A1:B4,,1)) → 100",
        "B1 a | B2 b | D1 =VLOOKUP(\"b\",CHOOSE({1,2},B1:B4,A1:A4),2,FALSE()) → 20",
        "C1:C3 {=_xlfn.SEQUENCE(3)} → 1 | D1 =SUMIF(_xlfn.ANCHORARRAY(C1),\">1\",A1) → 50",
        // Dates
        "D1 =VALUE(\"37:30\") → 1.5625 | D2 =(\"24:00\"-\"6:00\")*24 → 18 | D3 =VALUE(\"-37:30\") → #VALUE!",
        "B1 March 5, 2021 | D1 =YEAR(B1) → 2021 | D2 =VALUE(B1) → 44260 | D3 =--MID(\"on 5 March 2021\",4,20) → 44260",
        "D1 =DAY(B1) → 0 | D2 =WEEKDAY(B1,2) → 6 | D3 =YEAR(0.5) → 1900 | D4 =DATEDIF(B1,45000,\"y\") → 123",
        "D1 =NETWORKDAYS(B1,B2) → 0 | D2 =DATEDIF(B1,B2,\"m\") → 0 | D3 =WEEKDAY(B1) → 7",
        // Functions
        "D1 =SUM(A1:CHOOSE(2,A2,A3,A4)) → 60 | D2 =SUM(IF(A1>10,A1,A3):A4) → 70 | D3 =VALUE(\"(5)\") → -5",
        "D1 =TEXT(\"0042\",\"\\x@\") → x0042 | D2 =IFERROR(VALUE(\"(-5)\"),1) → 1 | D3 =VALUE(\"($1,200)\") → -1200",
        "D1 =TEXT(\"0042\",\"@\")&\"!\" → 0042! | B1 =NA() → #N/A | D2 =_xlfn.AGGREGATE(4,6,B1)+_xlfn.AGGREGATE(9,6,A1) → 10",
        "D9 =IFERROR(Costs[[#This Row],[Item]],7) → 7",
        "B1 1 | B2 2 | D1 {=SUM(_xlfn.XLOOKUP(20,TRANSPOSE(A1:A2),A1:B4))} → 3 | E1 0 | D2 =VLOOKUP(F1,E1:E2,1) → 0",
        "D1 =TEXT(3.25,\"[<3]0;0.0\")&\"!\" → 3.3! | D2 =TEXT(0.5,\".00\")&\"!\" → .50!",
        "B1 =#NUM! → #NUM! | B2 =IFERROR(S!#REF!,1)+ISERROR(#DIV/0!) → 2",
        "B1 a | B2 b | B3 c | B4 d | D1 =LOOKUP(\"b\",B1:C4,A1:A4) → 20 | D2 =LOOKUP(25,A1:B4) → b",
        "E1 1 | E2 x | E3 x | E4 x | E5 7 | D1 =MATCH(99,E1:E5,1) → 5 | D2 =VLOOKUP(99,E1:E5,1) → 7",
        "B1 July | D1 =EOMONTH(\"May 2022\",0) → 44712 | D2 =MONTH(B1&1) → 7 | D3 =DATEVALUE(1&B1&21) → 44378",
        "F1 45000 | F2 45100 | D1 =SUMPRODUCT((MONTH(F1:F3)=3)*A1:A3) → 10 | D2 =RIGHT(\"report.csv\",\"4\") → .csv",
        "D1 =_xlfn.AGGREGATE(9,3,A1:A4) → 100 | D2 =_xlfn.TEXTJOIN(\"-\",,A3:A6) → 30-40 | D3 =MATCH(10,A1,0) → 1",
    ] {
        open_and_verify(&[("S", &format!("{TENS} | {cells}"))], "");
    }
    let name = "D1 =MID(CELL(\"filename\",A1),FIND(\"]\",CELL(\"filename\",A1))+1,31) → S";
    assert_eq!(input_and_value(&open_and_verify(&[("S", name)], ""), "D1").1, CalcValue::Text("S".into()));
}

#[test]
fn resolves_unusual_sheet_names_and_multi_sheet_references() {
    let first = "B1 =' Cash'!A1 → 5 | B2 =SUM(Jan:Mar!A1) → 7 | B3 =SUM(' Cash:Jan'!A1) → 6 | C1 Feb!A1 | B4 =INDIRECT(C1) → 2";
    open_and_verify(&[("S", "B1 =T!A1:C1 → 2 | C2 =T!A1:C3*2 → 6"), ("T", "B1 2 | C2 3")], "");
    open_and_verify(
        &[("S", first), (" Cash", "A1 5"), ("Jan", "A1 1"), ("Feb", "A1 2"), ("Mar", "A1 4")],
        "",
    );
}

#[test]
fn range_of_sheets_is_reported_because_new_sheets_do_not_join_it() {
    for (formula, count) in [("A1 =SUM(Jan:Feb!A1) → 5", 1), ("A1 =SUM(Jan!A1,Feb!A1) → 5", 0)] {
        let (_, losses) = document(&xlsx(&[("S", formula), ("Jan", "A1 2"), ("Feb", "A1 3")], ""));
        assert_eq!(losses.count(LossKind::SheetRanges), count);
    }
}

#[test]
fn sheet_scoped_names_are_exported_for_indirect() {
    let names = "<definedName name='Total' localSheetId='1'>Jan!$A$1</definedName>\
                 <definedName name='Total' localSheetId='2'>Feb!$A$1</definedName>";
    let sheets = [("S", "A1 Jan | B1 =INDIRECT(A1&\"!Total\") → 2"), ("Jan", "A1 2"), ("Feb", "A1 3")];
    let document = open_and_verify(&sheets, names);
    let mut exported =
        zip::ZipArchive::new(std::io::Cursor::new(file(&document, Format::Xlsx).bytes)).unwrap();
    let xml = std::io::read_to_string(exported.by_name("xl/workbook.xml").unwrap()).unwrap();
    assert!(xml.contains(r#"name="Total" localSheetId="2">'Feb'!$A$1"#), "{xml}");
    assert_follows(xlsx_round_trip(&document), "B1", &[["A1", "Feb", "3"]]);
}

#[test]
fn defined_names_support_constants_formulas_and_sheet_scope() {
    let names = [
        "name='Vat'>0.19",
        "name='Grown'>OFFSET(S!$A$1,0,0,COUNT(S!$A$1:$A$99),1)",
        "name='Large'>SUMIF(Grown,&quot;&gt;25&quot;)",
        "name='Rate' localSheetId='0'>S!$A$1",
        "name='Rate' localSheetId='1'>T!$A$1",
        "name='Block'>S!$A$1:$A$2",
    ];
    let names = names.map(|name| format!("<definedName {name}</definedName>")).concat();
    let first = "C1 =Vat*100 → 19 | C2 =SUM(Grown) → 100 | C3 =Rate*10 → 100 | C4 =T!Rate+Large → 73 \
                 | E1 T | C7 =INDIRECT(\"'\"&E1&\"'!Rate\") → 3 \
                 | C5 =SUM(INDIRECT(\"Block\")) → 30 | H2 =Block+1 → 21 | C6 =_xlfn.LET(_xlpm.vat,2,_xlpm.vat) → 2";
    let mut document =
        open_and_verify(&[("S", &format!("{TENS} | {first}")), ("T", "A1 3 | B1 =Rate*10 → 30")], &names);
    document.define_name(FIRST_SHEET, "Vat", "=0.25").unwrap();
    assert_eq!(input_and_value(&document, "C1").1, CalcValue::Number(25.0));
    document.define_name(FIRST_SHEET, "Vat", "=Vat+Vat").unwrap();
    assert!(matches!(input_and_value(&document, "C1").1, CalcValue::Error(_)));
}

#[test]
fn unsupported_formula_keeps_its_value_and_is_reported() {
    let cells = "A1 5 | B1 =_xll.FETCHPRICE(\"X\") → 12.5 | B2 =B1*A1 → 62.5 | B3:B4 what-if → 1 | B4 2";
    let (document, losses) = document(&xlsx(&[("S", cells)], ""));
    assert_eq!(formula_losses(&losses), [3, 0, 0, 0]);
    assert_eq!(input_and_value(&document, "B2"), ("=B1*A1".to_owned(), CalcValue::Number(62.5)));
    assert!(notes(&document).contains("FETCHPRICE"));
    assert_eq!(notes(&document).matches("what-if data table").count(), 2);
}

/// Checks a cell's text after each edit, with an evaluator that recalculates incrementally.
#[track_caller]
fn assert_follows(mut document: SheetDocument, cell: &str, steps: &[[&str; 3]]) {
    let mut evaluator = EvaluatorClient::spawn(|| {}).unwrap();
    evaluator.load(document.workbook());
    for [edited, input, expected] in steps {
        let edit = document.enter_input(FIRST_SHEET, at(edited), input).unwrap();
        evaluator.apply_changes(document.workbook(), &edit.changes);
        let (values, sheet) = (evaluator.wait(wait::TIMEOUT).unwrap(), &document.workbook().sheets()[0]);
        assert_eq!(values.display_text(sheet, sheet.key_at(at(cell).row, at(cell).col).unwrap()), *expected);
    }
}

#[test]
fn formula_that_reads_another_file_uses_its_cached_values() {
    let cells = "A1 10 | B1 =[1]Prices!B2*A1 → 30 | B2 =VLOOKUP(\"Tea\",'[1]Prices'!A:B,2,0) → 3 | B3 =[1]Prices!B9 → 8";
    let (document, losses) = document(&xlsx(&[("S", cells)], ""));
    assert_eq!((formula_losses(&losses), losses.count(LossKind::ExternalLinks)), ([1, 0, 0, 0], 1));
    assert_eq!(input_and_value(&document, "B3").0, "8", "a cell that is not cached must not read as 0");
    assert_follows(xlsx_round_trip(&document), "B1", &[["A1", "5", "15"]]);
    let (named, losses) =
        self::document(&xlsx(&[("S", "A1 10 | B1 =[1]!tea*A1 → 30 | B2 =[1]!Gone → 4")], ""));
    assert_eq!(formula_losses(&losses), [1, 0, 0, 0]);
    assert_follows(named, "B1", &[["A1", "5", "15"]]);
    assert_eq!(open_and_verify(&[("S", TENS)], "").workbook().sheets().len(), 1);
}

#[test]
fn what_if_tables_follow_their_inputs() {
    let cells = "A1 10 | B1 2 | B2 =A1*B1 → 20 | A3 30 | A4 40 | B3:B4 what-if r1='A1' → 60 | B4 80 \
                 | D2 =B2+A1 → 30 | E2 5 | D3 7 | E3 what-if dt2D='1' r1='A1' r2='B1' → 40 \
                 | H2 4 | G3 =B2 → 20 | H3 what-if dtr='1' r1='B1' → 40 | J1 =B4+B2 → 100";
    let document = open_and_verify(&[("S", cells)], "");
    assert_eq!(file(&document, Format::Xlsx).losses.count(LossKind::Formulas), 4);
    assert_follows(
        document,
        "J1",
        &[["B1", "3", "150"], ["B2", "=A1+B1", "56"], ["A1", "=1+1", "48"], ["B4", "1", "6"]],
    );
}

#[test]
fn formula_text_follows_the_formula() {
    let document = open_and_verify(
        &[("S", "A1 1 | B1 =A1*2 → 2 | C1 =_xlfn.FORMULATEXT(B1) → =A1*2"), ("T", "A1 1")],
        "",
    );
    assert_follows(
        document,
        "C1",
        &[["A1", "2", "=A1*2"], ["B1", "=T!A1&\"x\"", "=T!A1&\"x\""], ["B1", "1", "#N/A"]],
    );
}

#[test]
fn python_results_keep_their_values() {
    for first in ["", "#VALUE!", "5"] {
        let cells = format!("A1:A2 {{=_xlfn._xlws.PY(4,0)}} → {first} | A2 6 | B1 =A2*2 → 12");
        let (document, losses) = document(&xlsx(&[("S", &cells)], ""));
        assert_eq!((formula_losses(&losses), &*input_and_value(&document, "A2").0), ([1, 0, 0, 0], "6"));
    }
}

#[test]
fn unsupported_array_formula_keeps_all_values() {
    let cells = "A1:A2 {=_xlfn.STOCKHISTORY(\"X\",1)} → 5 | A2 6 | B1 =1/A2*12 → 2";
    let (document, losses) = document(&xlsx(&[("S", cells)], ""));
    assert_eq!(formula_losses(&losses), [1, 0, 0, 0]);
    assert_eq!(input_and_value(&document, "B1"), ("=1/A2*12".to_owned(), CalcValue::Number(2.0)));
}

#[test]
fn array_results_are_checked_against_cached_values_unless_volatile() {
    let (document, losses) =
        document(&xlsx(&[("S", &format!("{TENS} | B1:B2 {{=A1:A2}} → 10 | B2 21"))], ""));
    assert_eq!(formula_losses(&losses), [0, 1, 0, 0]);
    assert!(notes(&document).contains("had the value 21 in B2"));
    let names = "<definedName name='Age'>Now-1</definedName><definedName name='Now'>TODAY()</definedName>";
    open_and_verify(
        &[(
            "S",
            "A1:A2 {=_xlfn.RANDARRAY(2)-1} → -0.5 | A2 -0.25 | B1 =SUM(_xlfn.ANCHORARRAY(A1)) → -0.75 | C1 =Age → 45000",
        )],
        names,
    );
}

#[test]
fn relative_reference_in_a_defined_name_is_resolved_per_formula() {
    let names = ["name='More'>Above+1", "name='Above'>S!$A1048576", "name='Endless'>Endless+S!A1"];
    let names = names.map(|name| format!("<definedName {name}</definedName>")).concat();
    let cells = format!("{TENS} | B2 =Above → 10 | C4 =More*2 → 62 | D1 =Endless → 1");
    let (document, losses) = document(&xlsx(&[("S", &cells)], &names));
    assert_eq!(formula_losses(&losses), [1, 0, 0, 3]);
    assert_eq!(input_and_value(&document, "C4"), ("=($A3+1)*2".to_owned(), CalcValue::Number(62.0)));
}

#[test]
fn circular_reference_with_iferror_evaluates_correctly() {
    open_and_verify(&[("S", "A1 =IF(A2>=0,100+A3/2,0) → 200 | A2 =A1 → 200 | A3 =IFERROR(A2,0) → 200")], "");
}

#[test]
fn intersections_and_spill_ranges_round_trip() {
    let cells = "B2 =A1:A4*2 → 40 | C1:C3 {=_xlfn.SEQUENCE(3)} → 1 | D1 =SUM(_xlfn.ANCHORARRAY(C1)) → 6";
    let exported = file(&open_and_verify(&[("S", &format!("{TENS} | {cells}"))], ""), Format::Xlsx);
    let (document, losses) = document(&exported.bytes);
    assert_eq!([formula_losses(&exported.losses), formula_losses(&losses)], [[0; 4]; 2]);
    assert_eq!(["B2", "D1"].map(|name| input_and_value(&document, name).0), ["=@A1:A4*2", "=SUM(C1#)"]);
}

#[test]
fn circular_formulas_converge_to_the_values_in_the_source_file() {
    let cells = "A1 1000 | A2 =0.1*(A1+A3)/2 → 105.263157894737 | A3 =A1+A2 → 1105.26315789474 | B1 =ROUND(A2,0) → 105";
    let mut document = xlsx_round_trip(&open_and_verify(&[("S", cells)], ""));
    let sheet = document.workbook().sheets()[0].id().clone();
    document.enter_input(&sheet, at("A1"), "1900").unwrap();
    assert_eq!(input_and_value(&document, "B1").1, CalcValue::Number(200.0));
    document.enter_input(&sheet, at("A2"), "=A3+1").unwrap();
    assert!(
        matches!(input_and_value(&document, "B1").1, CalcValue::Error(_)),
        "this circular reference should not converge"
    );
}

#[test]
fn table_grows_with_new_rows_and_round_trips() {
    let mut document = SheetDocument::new(7).unwrap();
    document.paste_text(FIRST_SHEET, range("A1", "A1"), "Item\tPrice\tDouble\na\t1\nb\t2").unwrap();
    document.create_table(FIRST_SHEET, range("A1", "C3")).unwrap();
    document.enter_input(FIRST_SHEET, at("C2"), "=[@Price]*2").unwrap();
    document.enter_input(FIRST_SHEET, at("E1"), "=SUM(Table1[Double])").unwrap();
    let mut document = xlsx_round_trip(&document);
    assert_eq!(input_and_value(&document, "E1"), ("=SUM(Table1[Double])".to_owned(), CalcValue::Number(6.0)));
    let sheet = document.workbook().sheets()[0].id().clone();
    document.enter_input(&sheet, at("B4"), "4").unwrap();
    assert_eq!(
        input_and_value(&document, "E1").1,
        CalcValue::Number(14.0),
        "the new row should inherit the column's formula"
    );
    document.enter_input(&sheet, at("C5"), "=SUM(C2:C4)").unwrap();
    assert_eq!(
        input_and_value(&document, "E1").1,
        CalcValue::Number(14.0),
        "the total row should not count as table data"
    );
    document.enter_input(&sheet, at("C1"), "Twice").unwrap();
    assert_eq!(input_and_value(&document, "E1"), ("=SUM(Table1[Twice])".to_owned(), CalcValue::Number(14.0)));
    document.insert_dimension(&sheet, rustidocs_sheet::Axis::Row, 2, 1).unwrap();
    document.enter_input(&sheet, at("B3"), "10").unwrap();
    assert_eq!(
        input_and_value(&document, "E1").1,
        CalcValue::Number(34.0),
        "an inserted row should also inherit the formula"
    );
}

#[test]
fn failing_formula_falls_back_to_cached_value() {
    let cells = "A1 31/12/2020 15:00 | B1 =INT(A1) → 44196 | C1 =B1+1 → 44197 | D1 =[1]Other!A1 → #REF! | E1 =MAX(D1) → #REF!";
    let (document, losses) = document(&xlsx(&[("S", cells)], ""));
    assert_eq!(formula_losses(&losses), [2, 0, 0, 0]);
    assert_eq!(input_and_value(&document, "C1"), ("=B1+1".to_owned(), CalcValue::Number(44197.0)));
    assert!(notes(&document).contains("=INT(A1)") && notes(&document).contains("=[1]Other!A1"));
}

/// Returns a cell's text from an evaluator that cannot start an engine.
fn text_without_engine(document: &SheetDocument, cell: &str) -> String {
    let mut evaluator =
        EvaluatorClient::spawn_with(Some(Program::new("/nonexistent".into())), || {}).unwrap();
    evaluator.load(document.workbook());
    let sheet = &document.workbook().sheets()[0];
    evaluator
        .wait(wait::TIMEOUT)
        .unwrap()
        .display_text(sheet, sheet.key_at(at(cell).row, at(cell).col).unwrap())
}

#[test]
fn loan_template_shows_the_imported_values_and_its_formats() {
    for rules in [1, 5] {
        let mut loan = SheetDocument::new(7).unwrap();
        let rows: String = (1..=720).rev().map(|number| format!("{number}\t").repeat(10) + "\n").collect();
        loan.paste_text(FIRST_SHEET, range("A1", "A1"), &rows).unwrap();
        loan.enter_inputs(FIRST_SHEET, &[(at("L1"), "=1+2"), (at("A720"), "0")]).unwrap();
        loan.define_name(FIRST_SHEET, "Last", "=MATCH(0.5,A1:A720,-1)").unwrap();
        for number in 0..rules {
            let (formula, bold) = (format!("=ROW()>Last+{number}"), Style { bold: true, ..Style::default() });
            let rule = Rule::from_input(Test::Formula, &[&formula], bold, &Default::default()).unwrap();
            loan.add_rule(FIRST_SHEET, range("A1", "J720"), &rule).unwrap();
        }
        let (imported, _) = document(&file(&loan, Format::Xlsx).bytes);
        assert_eq!(text_without_engine(&imported, "L1"), "3");
        assert_eq!(["J719", "J720"].map(|cell| rendered(&imported, cell).bold), [false, true]);
    }
}

#[test]
fn imported_values_are_reused_only_if_they_are_current() {
    for (formula, expected) in
        [("=A1*2", ["8", "8"]), ("=SIGN(TODAY())", ["#LIMIT!", "1"]), ("=RAND()", ["#LIMIT!"; 2])]
    {
        let (mut imported, _) = document(&xlsx(&[("S", &format!("A1 4 | A2 {formula} → 7"))], ""));
        let first = text_without_engine(&imported, "A2");
        super::calculate_values(imported.workbook()).unwrap();
        assert_eq!([first, text_without_engine(&imported, "A2")], expected, "{formula}");
        imported.enter_input(FIRST_SHEET, at("A1"), "5").unwrap();
        assert_eq!(text_without_engine(&imported, "A2"), "#LIMIT!");
    }
}
