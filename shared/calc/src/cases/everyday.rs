//! Generates random formulas typical of household and small business spreadsheets, referencing the test data
//! cells.

use rustidocs_runtime::rng::Rng;

/// A formula generator.
pub(super) struct FormulaGenerator {
    pub(super) rng: Rng,
}

const NUMBERS: [&str; 16] =
    ["A1", "A2", "A3", "A4", "A5", "F1", "F2", "F3", "H1", "H2", "N3", "N5", "Q2", "Q4", "S1", "S3"];
const NUMBER_RANGES: [&str; 8] = ["A1:A5", "F1:F3", "H1:H3", "N1:N6", "Q1:Q6", "S1:S4", "A1:A3", "Q2:Q5"];
const TEXTS: [&str; 8] = ["B1", "B2", "B3", "P1", "P2", "P3", "P4", "P6"];
const DATES: [&str; 6] = ["C1", "C2", "C3", "R1", "R4", "R6"];
const WORDS: [&str; 8] = ["apple", "pear", "berry", "Total", "paid", "x", "due ", "a-b-c"];
const CRITERIA: [&str; 16] = [
    "\"apple\"",
    "\"<>apple\"",
    "\"a*\"",
    "\"<>a*\"",
    "\"?pple\"",
    "\"*rr*\"",
    "\"\"",
    "\"<>\"",
    "\">b\"",
    "\"<=banana\"",
    "\">=berry\"",
    "\"kiwi\"",
    "\"<>kiwi\"",
    "P1",
    "\"<>\"&P3",
    "\"=\"&B3",
];
const AMOUNTS: [&str; 10] = [
    "\">20\"",
    "\">=30\"",
    "\"<40\"",
    "\"<=20\"",
    "\"<>20\"",
    "30",
    "\"=30\"",
    "\">\"&A1",
    "\"<>\"&A2",
    "Q3",
];
const NUMBER_FORMATS: [&str; 12] = [
    "0",
    "0.0",
    "0.00",
    "#,##0",
    "#,##0.00",
    "0%",
    "0.0%",
    "000",
    "$#,##0.00",
    "0.00;-0.00",
    "#,##0.00 €",
    "0 \"\"kg\"\"",
];
const DATE_FORMATS: [&str; 10] = [
    "yyyy-mm-dd",
    "dd/mm/yyyy",
    "d.m.yy",
    "mmm yyyy",
    "mmmm d, yyyy",
    "dddd",
    "ddd d mmm",
    "dd.mm.yyyy",
    "m/d/yyyy",
    "yyyy",
];
const TIME_FORMATS: [&str; 6] = ["hh:mm", "h:mm AM/PM", "hh:mm:ss", "[h]:mm", "h:mm", "mm:ss"];

impl FormulaGenerator {
    /// Generates a formula, including the leading `=`.
    pub(super) fn formula(&mut self) -> String {
        let formula = match self.rng.below(10) {
            0..5 => self.number(3),
            5..8 => self.text(3),
            8 => self.date(2),
            _ => self.condition(2),
        };
        format!("={formula}")
    }

    fn one_of<'a>(&mut self, list: &[&'a str]) -> &'a str {
        list[self.rng.below(list.len() as u64) as usize]
    }

    fn literal(&mut self) -> String {
        let whole = self.rng.below(200);
        match self.rng.below(4) {
            0 | 1 => whole.to_string(),
            2 => format!("{whole}.{}", 1 + self.rng.below(9)),
            _ => format!("{whole}.{}{}", self.rng.below(10), 1 + self.rng.below(9)),
        }
    }

    fn number(&mut self, depth: usize) -> String {
        if depth == 0 {
            return if self.rng.below(3) == 0 { self.literal() } else { self.one_of(&NUMBERS).to_owned() };
        }
        let range = self.one_of(&NUMBER_RANGES);
        match self.rng.below(28) {
            0..5 => {
                let operator = self.one_of(&["+", "-", "*", "/", "+", "-"]);
                format!("{}{operator}{}", self.number(depth - 1), self.number(0))
            }
            5 => format!("({}-{})*{}", self.number(depth - 1), self.number(0), self.number(0)),
            6 | 7 => format!(
                "{}({range})",
                self.one_of(&["SUM", "AVERAGE", "MIN", "MAX", "COUNT", "MEDIAN", "COUNTA"])
            ),
            8 => format!("SUM({range},{})", self.number(depth - 1)),
            // With fewer digits, sums of tenths hit rounding ties: for 0.1+0.2+0.3-0.1, LibreOffice gets just
            // under 0.5 and rounds down.
            9 => format!("ROUND({},{})", self.number(depth - 1), 2 + self.rng.below(3)),
            10 => {
                let round = self.one_of(&["ROUNDUP", "ROUNDDOWN"]);
                format!("{round}({}*{},{})", self.number(0), self.literal(), self.rng.below(3))
            }
            11 => format!("{}({})", self.one_of(&["INT", "ABS", "SIGN", "TRUNC"]), self.number(depth - 1)),
            12 => format!("MOD({},{})", self.rng.below(500), 2 + self.rng.below(9)),
            13 => format!("IF({},{},{})", self.condition(depth - 1), self.number(depth - 1), self.number(0)),
            14 => format!("COUNTIF(P1:P6,{})", self.one_of(&CRITERIA)),
            15 => format!("SUMIF(P1:P6,{},Q1:Q6)", self.one_of(&CRITERIA)),
            16 => format!(
                "{}(Q1:Q6,{})",
                self.one_of(&["SUMIF", "COUNTIF", "AVERAGEIF"]),
                self.one_of(&AMOUNTS)
            ),
            17 => {
                let sum = self.one_of(&["SUMIFS", "AVERAGEIFS", "MAXIFS", "MINIFS"]);
                format!("{sum}(N1:N6,P1:P6,{},Q1:Q6,{})", self.one_of(&CRITERIA), self.one_of(&AMOUNTS))
            }
            18 => format!("COUNTIFS(P1:P6,{},Q1:Q6,{})", self.one_of(&CRITERIA), self.one_of(&AMOUNTS)),
            19 => format!("IFERROR(VLOOKUP({},P1:R6,{},FALSE),0)", self.text(0), 2 + self.rng.below(2)),
            20 => format!("VLOOKUP({},Q1:R6,2)", 10 + self.rng.below(60)),
            21 => format!("INDEX(Q1:Q6,MATCH({},P1:P6,0))", self.one_of(&TEXTS)),
            22 => {
                let operator = self.one_of(&[">", "<", ">=", "<>", "="]);
                format!("SUMPRODUCT((Q1:Q6{operator}{})*N1:N6)", self.rng.below(7) * 10)
            }
            23 => format!("LEN({})", self.text(depth - 1)),
            24 => format!("{}({})", self.one_of(&["YEAR", "MONTH", "DAY", "WEEKDAY"]), self.date(depth - 1)),
            25 => format!("{}(Q1:Q6,{})", self.one_of(&["LARGE", "SMALL"]), 1 + self.rng.below(6)),
            26 => format!("{}({})", self.one_of(&["HOUR", "MINUTE"]), self.time()),
            _ => format!("SUM(IF(Q1:Q6>{},N1:N6,0))", self.rng.below(7) * 10),
        }
    }

    fn text(&mut self, depth: usize) -> String {
        if depth == 0 {
            return if self.rng.below(2) == 0 {
                format!("\"{}\"", self.one_of(&WORDS))
            } else {
                self.one_of(&TEXTS).to_owned()
            };
        }
        match self.rng.below(15) {
            0..3 => format!("{}&{}", self.text(depth - 1), self.text(0)),
            3..6 => format!("{}&({})", self.text(0), self.number(depth - 1)),
            6 => {
                format!("{}({},{})", self.one_of(&["LEFT", "RIGHT"]), self.text(depth - 1), self.rng.below(5))
            }
            7 => format!("MID({},{},{})", self.text(depth - 1), 1 + self.rng.below(4), self.rng.below(5)),
            8 => format!("{}({})", self.one_of(&["UPPER", "LOWER", "PROPER", "TRIM"]), self.text(depth - 1)),
            9 => format!("SUBSTITUTE({},\"a\",\"o\")", self.text(depth - 1)),
            // Rounded, because the engine and LibreOffice break ties after the 15th digit differently.
            10 | 11 => {
                let number = self.number(depth - 1);
                format!("TEXT(ROUND({number},4),\"{}\")", self.one_of(&NUMBER_FORMATS))
            }
            12 => format!("TEXT({},\"{}\")", self.date(depth - 1), self.one_of(&DATE_FORMATS)),
            13 if self.rng.below(3) == 0 => {
                format!("TEXT({}+{},\"dd/mm/yy hh:mm\")", self.one_of(&DATES), self.time())
            }
            13 => format!("TEXT({},\"{}\")", self.time(), self.one_of(&TIME_FORMATS)),
            _ => format!("IF({},{},{})", self.condition(depth - 1), self.text(depth - 1), self.text(0)),
        }
    }

    fn date(&mut self, depth: usize) -> String {
        if depth == 0 {
            return self.one_of(&DATES).to_owned();
        }
        match self.rng.below(5) {
            0 => format!("DATE(2024,{},{})", 1 + self.rng.below(14), 1 + self.rng.below(31)),
            1 => format!("EDATE({},{})", self.date(depth - 1), self.rng.below(14)),
            2 => format!("EOMONTH({},{})", self.date(depth - 1), self.rng.below(3)),
            3 => format!("{}+{}", self.date(depth - 1), self.rng.below(60)),
            _ => self.one_of(&DATES).to_owned(),
        }
    }

    /// Generates an expression for hours worked (end time minus start time).
    fn time(&mut self) -> String {
        let (end, start) = (12 + self.rng.below(12), self.rng.below(12));
        format!("TIME({end},{},0)-TIME({start},{},0)", self.rng.below(60), self.rng.below(60))
    }

    fn condition(&mut self, depth: usize) -> String {
        let operator = self.one_of(&[">", "<", ">=", "<=", "=", "<>"]);
        match if depth == 0 { 0 } else { self.rng.below(7) } {
            0..3 => format!("{}{operator}{}", self.number(depth), self.number(0)),
            3 => format!("{}={}", self.text(0), self.text(0)),
            4 => format!(
                "{}({},{})",
                self.one_of(&["AND", "OR"]),
                self.condition(depth - 1),
                self.condition(0)
            ),
            5 => format!("NOT({})", self.condition(depth - 1)),
            _ => format!(
                "{}({})",
                self.one_of(&["ISNUMBER", "ISTEXT", "ISBLANK"]),
                self.one_of(&["A1", "A4", "A6", "B1"])
            ),
        }
    }
}
