//! Formulas in which several features meet.

use crate::sheet::Sheet;

/// Checks formulas against Adam, Émile, Fred and Zoe in A1:A4, and 1 to 4 in B1:B4.
#[track_caller]
fn check(cases: &[(&str, &str)]) {
    let mut sheet = Sheet::new(&[("C1", "=1.1+2.2"), ("C2", "a~b"), ("C3", "éclair")]);
    sheet.fill('A', 4, |row| ["Adam", "Émile", "Fred", "Zoe"][row as usize - 1].to_owned());
    sheet.fill('B', 4, |row| row.to_string());
    for (formula, expected) in cases {
        assert_eq!(sheet.evaluate(formula), *expected, "{formula}");
    }
}

#[test]
fn variables_hold_arrays_references_and_functions() {
    check(&[
        ("LET(v,B1:B4*2,SUM(MAP(B1:B2,LAMBDA(x,COUNT(v)))))", "8"),
        ("SUM(BYROW(B1:B4,SUM))", "10"),
        ("LET(r,B1:B4,SUMIF(r,\">2\")+ROW(INDEX(r,2)))", "9"),
        ("LET(x,1,f,LAMBDA(y,x+y),LET(x,10,f(x)))", "11"),
        ("LAMBDA(a,[b],IF(ISOMITTED(b),a,a*b))(3)", "3"),
        ("LAMBDA(a,LAMBDA(b,a-b))(5)(2)", "3"),
        ("LET(année,2,été,3,année*été)", "6"),
        ("MAP(B1:B2,LAMBDA(x,SEQUENCE(2)))", "#CALC!"),
        ("MAP(B1:B2,LAMBDA(x,LAMBDA(x)))", "#CALC!;#CALC!"),
    ]);
}

#[test]
fn operators_lookups_criteria_and_sorting_compare_alike() {
    check(&[
        ("VLOOKUP(\"Émile\",A1:B4,2)", "2"),
        ("COUNTIF(A1:A4,\">f\")", "2"),
        ("COUNTIF(C3,\"<m\")", "1"),
        ("SUM(--(A1:A4>\"f\"))", "2"),
        ("SORT(A1:A4,,-1)", "'Zoe;'Fred;'Émile;'Adam"),
        ("XMATCH(9,{1,2,\"a\",TRUE},1,{1,2})", "3,3"),
        ("COUNTIF(C1:C3,3.3)", "1"),
        ("MATCH(3.3,C1:C3,0)", "1"),
        ("COUNTIF(C1:C3,\"a~~b\")", "1"),
    ]);
}

#[test]
fn references_can_be_combined() {
    check(&[
        ("SUM(B1:B3 B2:B4)", "5"),
        ("B1 B2", "#NULL!"),
        ("SUM((B1,B3:B4))", "8"),
        ("LARGE((B1,B3:B4),2)", "3"),
        ("SUM(INDEX(B:B,4):B2)", "9"),
        ("SUM(INDIRECT(\"R2C2:R3C2\",FALSE))", "5"),
    ]);
}

#[test]
fn whole_columns_include_their_empty_rows() {
    check(&[
        ("SUMPRODUCT(--(A:A=\"\"))", "1048572"),
        ("COUNTIFS(A:A,\"<>Zoe\",B:B,\"<>1\")", "1048574"),
        ("MAX(IF(A:A=\"Fred\",ROW(A:A)))", "3"),
        ("MAX(IF(A:A=\"\",ROW(A:A)))", "1048576"),
        ("LOOKUP(2,1/(A:A<>\"\"),A:A)", "'Zoe"),
        ("FILTER(A:B,B:B>2)", "'Fred,3;'Zoe,4"),
        ("UNIQUE(B:B)", "1;2;3;4;0"),
        ("COUNT(B:B+{1;2})", "2"),
    ]);
}

#[test]
fn text_formats_any_number() {
    check(&[
        ("TEXT(45306,\"[$-en-US]mmmm\")", "'January"),
        ("TEXT(2.5,\"d hh:mm\")", "'2 12:00"),
        ("LEN(TEXT(RANDBETWEEN(1000000,9999999),\"000-0000\"))", "8"),
    ]);
}

#[test]
fn library_functions_get_converted_arguments() {
    check(&[
        ("ROUND(PMT(\"10%\",B2,100),2)", "-57.62"),
        ("LCM(B2,B3,B9)", "6"),
        ("NPV(0,4:4)", "4"),
        ("GEOMEAN(IF(B1:B4>3,B1:B4))", "4"),
        ("HEX2DEC(\"1E2\")", "482"),
        ("MINVERSE({2,0;0,4})", "0.5,0;0,0.25"),
    ]);
}

#[test]
fn sums_drop_noise_but_keep_the_fifteenth_digit() {
    check(&[("SUM(0.1,0.2,-0.3)", "0"), ("ROUND(SUM(1234567890123.46,-1234567890123.45),2)", "0.01")]);
}

#[test]
fn regular_expressions_take_all_of_their_arguments() {
    check(&[
        (r#"REGEXTEST(A1,"^adam",{0,1})"#, "FALSE,TRUE"),
        (r#"REGEXEXTRACT("a12","a(\d+)")"#, "'a12"),
        (r#"REGEXEXTRACT("a12","(a)(\d+)",2)"#, "'a,'12"),
        (r#"REGEXREPLACE("aB","([a-z])([A-Z])","$1_${2}$$")"#, "'a_B$"),
        (r#"REGEXREPLACE("1 2 3","\d","x",{0,2,-1,-4})"#, "'x x x,'1 x 3,'1 2 x,'1 2 3"),
    ]);
}

#[test]
fn rate_inverts_the_payment() {
    check(&[
        ("ROUND(RATE({12,520,1560},PMT(0.001,{12,520,1560},200000),200000),9)", "0.001,0.001,0.001"),
        ("ROUND(RATE(360,PMT(0.005,360,1000,-50,1),1000,-50,1,0.01),9)", "0.005"),
        ("RATE(12,100,1000)", "#NUM!"),
    ]);
}

#[test]
fn number_value_accepts_other_separators() {
    check(&[(r#"NUMBERVALUE({"1,5","1 000","","1.000,5%","1,0.5"},",")"#, "1.5,1000,0,10.005,#VALUE!")]);
}

#[test]
fn idioms_from_google_sheets_work() {
    check(&[
        ("SUM(B2:B)", "9"),
        ("SUMIF(C1:C,\"\",B:B)", "4"),
        ("SUM(OFFSET(C2:C,0,-1))", "9"),
        ("{\"Name\",0;A3:A,B3:B*2}", "'Name,0;'Fred,6;'Zoe,8"),
        ("LET(b,B2:B,SUM(b))", "9"),
        ("ISBLANK(INDEX(B2:B,7))", "TRUE"),
        ("ARRAYFORMULA(IF(A3:A=\"\",,B3:B*2))", "6;8"),
        ("SUMIFS(B2:B,C2:C,\"\")", "4"),
        ("SUMIF(C2:C,\"\",B2)", "4"),
        ("MAP(B1:B3,LAMBDA(b,SUM(B1:b)))", "1;3;6"),
        ("SPLIT(\"a, 7,b c\",\", \")", "'a,7,'b,'c"),
        ("SPLIT(\"a, , b,c\",\", \",FALSE,FALSE)", "'a,','b,c"),
        ("SPLIT(A3:A,\"e\")", "'Fr,'d;'Zo,'"),
        ("JOIN(\"-\",B3:B5,1)", "'3-4--1"),
        ("COUNTUNIQUE(A:B,1,\"1\",\"zoe\",\"Zoe\",\"\")", "10"),
        ("FILTER(B1:B,REGEXMATCH(A1:A,\"e$\"))", "2;4"),
        ("SORT(A3:B,2,FALSE)", "'Zoe,4;'Fred,3"),
        ("SORT(B1:B4,MOD(B1:B4,2),TRUE,1,FALSE)", "4;2;3;1"),
        ("IFERROR(1/{0,1})", "',1"),
        ("LET(split,LAMBDA(x,x/2),split(8))", "4"),
    ]);
}

#[test]
fn missing_numbers_are_not_taken_for_zero() {
    check(&[
        ("SUMXMY2(A1:A4,B1:B4)", "#DIV/0!"),
        ("SUMX2PY2(B1:B4,D1:D4)", "#DIV/0!"),
        ("MDETERM(B3:C4)", "#VALUE!"),
        ("MINVERSE(D1:E2)", "#VALUE!"),
        ("MDETERM(WRAPROWS(B1:B4,2))", "-2"),
    ]);
}

#[test]
fn a_distribution_is_accurate_or_an_error() {
    check(&[
        ("ROUND(BETA.DIST(0.5,1E5,1E5,TRUE),5)", "0.5"),
        ("BETA.DIST(0.5,1E6,1E6,TRUE)", "#N/IMPL!"),
        ("BINOM.DIST(5E6,1E7,0.5,TRUE)", "#N/IMPL!"),
        ("ROUND(BINOM.DIST(5E6,1E7,0.5,FALSE),6)", "0.000252"),
        ("ROUND(BINOM.DIST(0,1E7,1E-7,TRUE),4)", "0.3679"),
        ("BINOM.INV(1E8,0.5,0.3)", "#N/IMPL!"),
        ("F.DIST(1,1E7,1E7,TRUE)", "#N/IMPL!"),
        ("POISSON.DIST(1E12,1E12,TRUE)", "#N/IMPL!"),
    ]);
}

#[test]
fn days_without_a_month_follow_excel() {
    check(&[(r#"TEXT({2.5,31,32,45,60,61},"d hh")"#, "'2 12,'31 00,'1 00,'14 00,'29 00,'1 00")]);
}
