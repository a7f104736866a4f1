//! Laws that hold for all formulas, checked on generated ones.

use std::collections::BTreeMap;
use std::ops::Range;

use rustidocs_formula::Address;
use rustidocs_runtime::testing::test_seeds;

use crate::generator::{COLUMNS, Generator, ROWS, Split};
use crate::sheet::{Sheet, at, with_large_stack};

type Cells = BTreeMap<Address, String>;

/// The number of formulas or edits for each set of data.
const CASES_PER_SHEET: usize = 100;

/// Returns a generator for each sheet to test, and the sheet's data.
fn random_sheets(seeds: Range<u64>) -> impl Iterator<Item = (Generator, Cells)> {
    seeds.map(|seed| {
        println!("seed {seed}");
        let mut generator = Generator::new(seed);
        let addresses = (0..ROWS).flat_map(|row| (0..COLUMNS).map(move |col| Address { sheet: 0, row, col }));
        let cells = addresses.map(|at| (at, generator.cell(at.col))).collect();
        (generator, cells)
    })
}

fn load(cells: &Cells) -> Sheet {
    let mut sheet = Sheet::new(&[]);
    for (at, typed) in cells {
        sheet.enter(*at, typed);
    }
    sheet
}

fn edit_data(generator: &mut Generator, cells: &mut Cells, sheet: &mut Sheet) {
    let at = Address { sheet: 0, row: generator.below(ROWS), col: generator.below(COLUMNS) };
    cells.insert(at, generator.cell(at.col));
    sheet.enter(at, &cells[&at]);
}

#[test]
fn naming_or_moving_a_part_does_not_change_the_result() {
    let mut differences = Vec::new();
    let mut errors = 0;
    let seeds = test_seeds(10, 1_000);
    for (mut generator, cells) in random_sheets(seeds.clone()) {
        let mut sheet = load(&cells);
        for _ in 0..CASES_PER_SHEET {
            let Split { outer, part, can_move_to_cell } = generator.formula();
            let named = outer.replace('§', "part_");
            let mut variants =
                vec![format!("LET(part_,{part},{named})"), format!("LAMBDA(part_,{named})({part})")];
            if can_move_to_cell {
                sheet.enter(at("AA1"), &format!("={part}"));
                variants.push(outer.replace('§', "AA1#"));
            }

            let expected = sheet.evaluate(&outer.replace('§', &format!("({part})")));
            assert_ne!(expected, "#ERROR!", "{outer} with {part}");
            errors += usize::from(expected.starts_with('#'));
            for variant in variants {
                let actual = sheet.evaluate(&variant);
                if actual != expected {
                    differences.push(format!("{variant} with {part}: {actual:.80}, expected {expected:.80}"));
                }
            }
        }
    }
    assert!(differences.is_empty(), "{} differences:\n{}", differences.len(), differences.join("\n"));
    assert!(errors * 2 < seeds.count() * CASES_PER_SHEET, "{errors} formulas returned errors");
}

#[test]
fn indexes_and_totals_follow_edits() {
    for (mut generator, mut cells) in random_sheets(test_seeds(3, 100)) {
        for row in 0..CASES_PER_SHEET as u32 {
            cells.insert(Address { row, ..at("P1") }, format!("={}", generator.indexable()));
        }
        let mut sheet = load(&cells);
        for _ in 0..CASES_PER_SHEET {
            sheet.calculate();
            edit_data(&mut generator, &mut cells, &mut sheet);
        }
        assert_matches_fresh_calculation(&mut sheet, &cells);
    }
}

/// Only columns have indexes and partial totals, so the same data in rows is scanned.
#[test]
fn indexed_results_equal_scanned_ones() {
    let formulas = [
        "MATCH(wanted,keys,0)",
        "XMATCH(wanted,keys,0,-1)",
        "XLOOKUP(wanted,keys,amounts,,-1)",
        "XMATCH(wanted,keys,1,-1)",
        "MATCH(wanted,keys&\"\",0)",
        "COUNTIF(keys,wanted)",
        "COUNTIF(keys,\">\"&wanted)",
        "COUNTIF(keys,\"<=\"&wanted)",
        "COUNTIFS(keys,wanted,amounts,INDEX(amounts,1))",
        "SUMIF(keys,wanted,amounts)",
        "MAXIFS(amounts,amounts,\"<>2\",keys,\"=\"&wanted)",
        "HSTACK(SUM(keys),COUNT(keys),COUNTA(keys),MIN(keys),MAX(keys))",
    ];
    // Only the results of comparing a column with a single value are compact.
    let array_formulas = [
        "MATCH(1,(k=x)*(a<>x),0)",
        "XMATCH(1,(x>=a)*(k=x),0,-1)",
        "MATCH(FALSE,k=x,0)&MATCH(TRUE,x<k,0)",
        "LOOKUP(2,1/(k=x),a)",
        "SUM((k=x)*a)",
        "SUM(2-(k<>x))",
        "SUMPRODUCT(--(k=x),amounts)",
        "MEDIAN(IF(keys=x,amounts))",
        "TEXTJOIN(0,TRUE,IF(k=x,a,\"\"),IF(k=x,1,a))",
        "CONCAT(FILTER(a,k=x),FILTER(a,k<>x))",
    ]
    .map(|formula| format!("LET(k,IFERROR(keys,1),a,IFERROR(amounts,1),MAP(wanted,LAMBDA(x,{formula})))"));

    for (mut generator, cells) in random_sheets(test_seeds(10, 500)) {
        let mut sheet = load(&cells);
        for (at, typed) in &cells {
            sheet.enter(Address { sheet: 0, row: 200 + at.col, col: at.row }, typed);
        }
        for formula in formulas.into_iter().chain(array_formulas.iter().map(String::as_str)) {
            let first = generator.below(40);
            let length = ROWS - first - generator.below(40);
            let [keys, amounts] = [(); 2].map(|()| generator.below(COLUMNS));
            let column = |col| format!("OFFSET(A1,{first},{col},{length},1)");
            let row = |col| format!("OFFSET(A201,{col},{first},1,{length})");
            let with = |keys, amounts| format!("LET(wanted,A1:F20,keys,{keys},amounts,{amounts},{formula})");

            let indexed = with(column(keys), column(amounts));
            assert_eq!(sheet.evaluate(&indexed), sheet.evaluate(&with(row(keys), row(amounts))), "{indexed}");
        }
    }
}

/// Each copy of the first formula continues the total of an earlier one. The second is calculated alone.
#[test]
fn running_totals_equal_separate_ones() {
    let pairs = [
        ["SUMIF(keys,wanted,amounts)", "SUMIF(keys,wanted,amounts)"],
        ["COUNTIFS(keys,wanted,amounts,\"<>2\")", "COUNTIFS(keys,wanted,amounts,\"<>2\")"],
        ["MAXIFS(amounts,amounts,\"<5\")", "MAXIFS(amounts,amounts,\"<5\")"],
        ["SUBTOTAL(3,amounts)", "SUBTOTAL(3,amounts,Z1)"],
        ["AGGREGATE(9,7,amounts)", "AGGREGATE(9,7,amounts,Z1)"],
    ];
    for (mut generator, mut cells) in random_sheets(test_seeds(3, 100)) {
        let mut sheet = load(&cells);
        sheet.filter_out((0..ROWS).filter(|_| generator.below(3) == 0));
        sheet.fill('J', ROWS, |row| u8::from(row % 9 == 0).to_string());
        for [running, separate] in pairs {
            let column = char::from(b'A' + generator.below(COLUMNS) as u8);
            let with = |formula: &str, row: u32| {
                format!("LET(wanted,J{row},keys,J$1:J{row},amounts,{column}$1:{column}{row},{formula})")
            };
            sheet.fill('P', ROWS, |row| format!("={}", with(running, row)));
            for row in (1..=ROWS).rev() {
                edit_data(&mut generator, &mut cells, &mut sheet);
                let actual = sheet.shown(&format!("P{row}"));
                assert_eq!(actual, sheet.evaluate(&with(separate, row)), "{}", with(running, row));
            }
        }
    }
}

#[test]
fn incremental_results_equal_fresh_ones() {
    with_large_stack(|| {
        for (mut generator, mut cells) in random_sheets(test_seeds(5, 1_000)) {
            let mut sheet = load(&cells);
            for _ in 0..CASES_PER_SHEET {
                let (row, col, typed) = generator.edit();
                let at = Address { sheet: 0, row, col };
                sheet.enter(at, &typed);
                cells.insert(at, typed);
                // Replicas receive edits in different batches, and cancel different calculations.
                if generator.below(3) == 0 {
                    sheet.cancel_after(generator.below(12).pow(3));
                }
                if generator.below(3) > 0 {
                    assert_matches_fresh_calculation(&mut sheet, &cells);
                }
            }
        }
    });
}

fn assert_matches_fresh_calculation(sheet: &mut Sheet, cells: &Cells) {
    let mut fresh = load(cells);
    fresh.calculate();
    sheet.calculate();
    if sheet.reported == fresh.reported {
        return;
    }
    for (at, typed) in cells.iter().filter(|(at, typed)| at.col >= COLUMNS && !typed.is_empty()) {
        let name = rustidocs_sheet::grid::address::cell_name(at.row as usize, at.col as usize);
        println!("{name} {typed}: {:?}, fresh {:?}", sheet.reported.get(at), fresh.reported.get(at));
    }
    panic!("the values depend on the order of the edits");
}
