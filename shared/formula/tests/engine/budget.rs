//! Ordinary large workbooks fit into the budget, and excessive formulas fail without affecting others.

use crate::sheet::{Sheet, at, with_large_stack};

/// Scanning the list for each row would exceed the budget.
#[test]
fn long_lists_fit_into_the_budget() {
    const ROWS: u32 = 30_000;
    let mut sheet = Sheet::new(&[]);
    sheet.fill('A', ROWS, |row| format!("customer {}", row % 3_000));
    sheet.fill('B', ROWS, |row| row.to_string());
    sheet.fill('C', ROWS, |row| (row % 2).to_string());
    sheet.filter_out((0..ROWS).step_by(2));
    let cases = [
        ("=VLOOKUP(B§,B:C,2,FALSE)", "0"),
        ("=COUNTIF(A$1:A§,A§)", "10"),
        ("=SUMIFS(B:B,A:A,A§,B:B,\">3000\")", "162000"),
        ("=SUMIF(C:C,C§,B:B)", "225015000"),
        ("=SUMIF(C$1:C§,C§,B$1:B§)+SUMIF(C$1:C§,\">0\")", "225030000"),
        ("=COUNTIFS(C$1:C§,\"<2\",B$1:B§,\">9\")", "29991"),
        ("=XLOOKUP(B§-0.5,B:B,B:B,,-1)", "29999"),
        ("=SUBTOTAL(3,A$1:A§)", "15000"),
        ("=MATCH(1,(C:C=1)*(A:A=\"customer 1\")*(B:B>B§-5000),0)", "27001"),
        ("=MIN(IF(A:A=A§,B:B))+LOOKUP(2,1/(A:A=A§),B:B)", "33000"),
        ("=SUMPRODUCT(--(A:A=A§),B:B)+ROWS(FILTER(B:B,A:A=A§))", "165010"),
        ("=SUM(C$1:C§)", "15000"),
        ("=RANK(B§,B:B)+COUNTIF(B:B,\"<\"&B§)", "30000"),
        ("=LET(all,B:B,B§-SUMPRODUCT(all,C:C))", "-224970000"),
        ("=SMALL(IF(C:C=1,ROW(C:C)),B§/2)", "29999"),
        ("=MATCH(A§&B§,A:A&B:B,0)", "30000"),
    ];
    for (formula, expected) in cases {
        sheet.fill('E', ROWS, |row| formula.replace('§', &row.to_string()));
        assert_eq!(sheet.shown("E30000"), expected, "{formula}");
    }
}

#[test]
fn no_function_hides_an_exceeded_limit() {
    with_large_stack(|| {
        let excessive = [
            "SEQUENCE(1E6,1E4)",
            "SEQUENCE(1E300,1E300)",
            "LET(f,LAMBDA(f,f(f)),f(f))",
            "REDUCE(\"x\",SEQUENCE(60),LAMBDA(a,b,a&a))",
            "REDUCE(0,SEQUENCE(1E6),LAMBDA(a,b,LAMBDA(a)))",
            "IF(SEQUENCE(1E5),REPT(\"x\",30000))",
            "MAP(SEQUENCE(1E5),LAMBDA(x,SUM(SEQUENCE(1E5))))",
            "COMBIN(101E6,101E6)",
            "MULTINOMIAL({6E6,6E6})",
            "MDETERM(SEQUENCE(600,600))",
        ];
        for formula in excessive {
            assert_eq!(
                Sheet::new(&[]).evaluate(&format!("IFERROR(COUNT({formula}),0)")),
                "#LIMIT!",
                "{formula}"
            );
        }
    });
}

#[test]
fn only_the_most_expensive_column_is_excluded() {
    let mut sheet = Sheet::new(&[("A1", "1"), ("D1", "=COUNTA(B:B)")]);
    sheet.fill('B', 3_000, |_| "=REPT(\"x\",A$1)".to_owned());
    sheet.fill('C', 3_000, |_| "=ROW()".to_owned());
    for (length, expected) in [("1", "3000"), ("32000", "#LIMIT!"), ("2", "3000")] {
        sheet.enter(at("A1"), length);
        assert_eq!([sheet.shown("D1"), sheet.shown("C3000")], [expected, "3000"]);
        sheet.enter(at("F1"), length);
        assert_eq!(sheet.calculate(), 0, "an unrelated edit should not try the column again");
    }
}

#[test]
fn formula_at_the_end_of_a_long_chain_is_not_restarted_for_each_cell() {
    with_large_stack(|| {
        let mut sheet = Sheet::new(&[("A1001", "=SUMIF(B:B,1,C:C)")]);
        sheet.fill('A', 1_000, |row| format!("=A{}", row + 1));
        sheet.fill('B', 30_000, |_| "1".to_owned());
        sheet.fill('C', 30_000, |_| "=2".to_owned());
        assert_eq!(sheet.shown("A1"), "60000");
    });
}

#[test]
fn excluded_column_returns_when_another_one_becomes_cheaper() {
    let mut sheet = Sheet::new(&[("A1", "20000"), ("D1", "=LEN(B1)")]);
    sheet.fill('B', 1_500, |_| "=REPT(\"x\",30000)".to_owned());
    sheet.fill('C', 1_500, |_| "=REPT(\"x\",A$1)".to_owned());
    assert_eq!(sheet.shown("D1"), "#LIMIT!");
    sheet.enter(at("A1"), "1");
    assert_eq!(sheet.shown("D1"), "30000");
}

#[test]
fn what_if_table_does_not_treat_an_uncalculated_array_as_empty() {
    let table = ("A1", "=MULTIPLE.OPERATIONS(A2,A3,A4)");
    let mut sheet = Sheet::new(&[table, ("A2", "=C2+A3"), ("A4", "5"), ("C1", "=SEQUENCE(1E9)")]);
    assert_eq!(sheet.shown("A1"), "#LIMIT!");
    sheet.enter(at("C1"), "=SEQUENCE(9)");
    assert_eq!([sheet.shown("A1"), sheet.shown("A2")], ["7", "2"]);
}
