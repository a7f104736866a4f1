//! Parameters and results of functions. Each function that differs from the default has one row.
//!
//! Each argument has one letter, and the last letter counts for all following arguments: `r` accepts a range
//! or an array as a whole, `t` one text, and `s` one value of any other kind. Functions that are not listed
//! accept single values. If a function gets an array for a single value, it returns an array of results.

/// Kind of an argument.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Parameter {
    /// A range or an array as a whole.
    Range,
    /// One text. A number is converted to a text.
    Text,
    /// One value.
    Value,
}

const PARAMETERS: &[(&str, &str)] = &[
    // logic and information
    ("AND OR XOR ISREF ISFORMULA FORMULATEXT SHEET SHEETS TYPE ISOMITTED AREAS ROW ROWS COLUMN COLUMNS", "r"),
    ("CELL SUBTOTAL", "sr"),
    ("AGGREGATE", "ssr"),
    // sums and statistics
    ("SUM MAX MIN PRODUCT SUMSQ GCD LCM MULTINOMIAL SUMPRODUCT SUMX2MY2 SUMX2PY2 SUMXMY2 PERCENTOF", "r"),
    ("AVERAGE AVERAGEA COUNT COUNTA COUNTBLANK GEOMEAN HARMEAN AVEDEV DEVSQ KURT SKEW SKEW.P MAXA MINA", "r"),
    ("MEDIAN MODE MODE.SNGL MODE.MULT STDEV STDEV.S STDEV.P STDEVP STDEVA STDEVPA", "r"),
    ("VAR VAR.S VAR.P VARP VARA VARPA CORREL COVAR COVARIANCE.P COVARIANCE.S PEARSON RSQ SLOPE", "r"),
    ("INTERCEPT STEYX FREQUENCY F.TEST FTEST CHISQ.TEST CHITEST", "r"),
    ("LARGE SMALL PERCENTILE PERCENTILE.INC PERCENTILE.EXC QUARTILE QUARTILE.INC QUARTILE.EXC", "rs"),
    ("PERCENTRANK PERCENTRANK.INC PERCENTRANK.EXC TRIMMEAN Z.TEST ZTEST", "rs"),
    ("RANK RANK.EQ RANK.AVG", "srs"),
    ("FORECAST FORECAST.LINEAR", "srr"),
    ("FORECAST.ETS FORECAST.ETS.CONFINT FORECAST.ETS.STAT", "srrs"),
    ("FORECAST.ETS.SEASONALITY PROB T.TEST TTEST LINEST LOGEST", "rrs"),
    ("GROWTH TREND", "rrrs"),
    // conditions: `criteria` handles the criteria themselves
    ("COUNTIF COUNTIFS SUMIF SUMIFS AVERAGEIF AVERAGEIFS MAXIFS MINIFS", "r"),
    ("DAVERAGE DCOUNT DCOUNTA DGET DMAX DMIN DPRODUCT DSTDEV DSTDEVP DSUM DVAR DVARP", "rsr"),
    // money and dates
    ("NPV FVSCHEDULE", "sr"),
    ("IRR MIRR", "rs"),
    ("XIRR", "rrs"),
    ("XNPV", "srr"),
    ("NETWORKDAYS WORKDAY", "ssr"),
    ("NETWORKDAYS.INTL WORKDAY.INTL", "sssr"),
    // lookups
    ("VLOOKUP HLOOKUP", "srs"),
    ("LOOKUP", "sr"),
    ("MATCH XMATCH", "srs"),
    ("XLOOKUP", "srrrs"),
    ("INDEX", "rs"),
    // functions that make arrays or references
    ("OFFSET INDIRECT SEQUENCE RANDARRAY MUNIT MAKEARRAY SORTBY FILTER TRANSPOSE VSTACK HSTACK", "r"),
    ("CHOOSECOLS CHOOSEROWS SORT UNIQUE TAKE DROP TOCOL TOROW WRAPCOLS WRAPROWS EXPAND TRIMRANGE", "r"),
    ("MDETERM MINVERSE MMULT IMSUM IMPRODUCT ARRAYTOTEXT HYPERLINK", "r"),
    ("SERIESSUM", "sssr"),
    // functions that call others
    ("LET LAMBDA MAP REDUCE SCAN BYROW BYCOL", "r"),
    // texts
    ("CONCAT", "r"),
    ("TEXTJOIN", "tsr"),
    (
        "EXACT LEN LOWER UPPER PROPER TRIM CLEAN CONCATENATE CODE UNICODE VALUETOTEXT NUMBERVALUE ENCODEURL ASC LENB",
        "t",
    ),
    ("LEFT RIGHT REPT LEFTB RIGHTB MID MIDB", "ts"),
    ("FIND SEARCH FINDB SEARCHB TEXTBEFORE TEXTAFTER REGEXTEST REGEXEXTRACT", "tts"),
    ("SUBSTITUTE REGEXREPLACE", "ttts"),
    ("REPLACE REPLACEB", "tsst"),
    ("TEXTSPLIT", "trrs"),
];

/// Functions that the engine computes for each element of an array, for each of their arguments.
const ELEMENTWISE: &str = " ABS ACOS ACOSH ACOT ACOTH ASIN ASINH ATAN ATANH COS COSH COT COTH CSC CSCH DATE DAY EVEN EXACT EXP FACT \
    FACTDOUBLE FIND IF IFERROR IFNA ISOWEEKNUM LEFT LEN LN LOG10 LOWER MID MONTH ODD POWER PROPER RADIANS DEGREES REPLACE REPT \
    RIGHT SEARCH SEC SECH SIGN SIN SINH SQRT SQRTPI SUBSTITUTE TAN TANH TRIM UPPER YEAR CHOOSE ";

/// Functions that always return an array.
const ARRAYS: &str = " SEQUENCE RANDARRAY MUNIT MAKEARRAY SORTBY FILTER TRANSPOSE VSTACK HSTACK CHOOSECOLS CHOOSEROWS SORT UNIQUE TAKE \
    DROP TOCOL TOROW WRAPCOLS WRAPROWS EXPAND TRIMRANGE MINVERSE MMULT LINEST LOGEST GROWTH TREND FREQUENCY MODE.MULT TEXTSPLIT MAP \
    SCAN BYROW BYCOL ";

/// Functions that return one value or many, which is known only after the calculation.
const UNSURE: &str = " OFFSET INDIRECT INDEX CHOOSE XLOOKUP LET LAMBDA REDUCE IFS SWITCH REGEXEXTRACT ";

/// Functions that return a text or a logical value.
const TEXTS: &str = " TEXT LEFT RIGHT MID LOWER UPPER PROPER TRIM CLEAN SUBSTITUTE REPLACE REPT CHAR UNICHAR CONCAT CONCATENATE \
    TEXTJOIN FIXED DOLLAR T ROMAN BASE DEC2BIN DEC2HEX DEC2OCT ADDRESS TEXTBEFORE TEXTAFTER VALUETOTEXT ENCODEURL COMPLEX AND OR XOR \
    NOT ISNUMBER ISTEXT ISBLANK ISERROR EXACT TRUE FALSE ";

/// Functions that return whole numbers, or numbers with a requested number of digits. These have no more than
/// 15 digits.
const SHORT_NUMBERS: &str = " ROUND ROUNDUP ROUNDDOWN INT ROW ROWS COLUMN COLUMNS LEN COUNT COUNTA COUNTIF COUNTIFS COUNTBLANK DATE YEAR \
    MONTH DAY WEEKDAY WEEKNUM ISOWEEKNUM HOUR MINUTE SECOND MATCH FIND SEARCH TODAY EOMONTH EDATE DAYS DATEDIF NETWORKDAYS WORKDAY \
    RANDBETWEEN RANK CODE UNICODE QUOTIENT ";

/// Functions that return numbers with any number of digits.
const NUMBERS: &str = " SUM PRODUCT AVERAGE MOD ABS SQRT POWER EXP LN LOG LOG10 PI SIN COS TAN SUMIF SUMIFS SUMPRODUCT AVERAGEIF \
    AVERAGEIFS STDEV VAR MEDIAN PMT PV FV NPV IRR RATE SUBTOTAL MAX MIN LARGE SMALL TIME VALUE TRUNC RAND NOW IMABS IMREAL IMAGINARY \
    IMARGUMENT ";

/// Returns true if a list of names has this name.
fn lists(names: &str, name: &str) -> bool {
    names
        .match_indices(name)
        .any(|(at, _)| names[..at].ends_with(' ') && names[at + name.len()..].starts_with(' '))
}

/// Returns the kind of an argument. Positions count from 0.
pub(super) fn parameter(function: &str, place: usize) -> Parameter {
    let row = PARAMETERS.iter().find(|(names, _)| names.split(' ').any(|name| name == function));
    let letters = row.map_or("s", |(_, letters)| letters).as_bytes();
    match letters[place.min(letters.len() - 1)] {
        b'r' => Parameter::Range,
        b't' => Parameter::Text,
        _ => Parameter::Value,
    }
}

/// Returns true if a function gives one result for each cell of a range in this argument.
pub fn repeats_for_each(function: &str, place: usize) -> bool {
    match function {
        "ROW" | "COLUMN" | "TRANSPOSE" => true,
        // These arguments are conditions.
        "COUNTIF" | "COUNTIFS" | "SUMIF" | "AVERAGEIF" => place % 2 == 1,
        "SUMIFS" | "AVERAGEIFS" | "MAXIFS" | "MINIFS" => place > 0 && place.is_multiple_of(2),
        _ => parameter(function, place) != Parameter::Range,
    }
}

/// Returns true if a function computes this argument as an array, also in a plain formula of a file.
pub fn takes_array(function: &str, place: usize) -> bool {
    const OLD: &str = " SUMPRODUCT LOOKUP INDEX SUMX2MY2 SUMX2PY2 SUMXMY2 CORREL PEARSON RSQ SLOPE INTERCEPT STEYX \
        FORECAST COVAR MODE MDETERM IRR XIRR XNPV ";
    const NEW: &str = " XLOOKUP XMATCH LET LAMBDA REDUCE ";
    let is_listed = lists(OLD, function) || lists(NEW, function) || gives_array(function);
    function == "AGGREGATE" && place == 2 || is_listed && parameter(function, place) == Parameter::Range
}

/// Returns true if the engine itself returns an array for an array.
pub(super) fn is_elementwise(function: &str) -> bool {
    lists(ELEMENTWISE, function)
}

/// Returns true if a function always returns an array.
pub(super) fn gives_array(function: &str) -> bool {
    lists(ARRAYS, function)
}

/// Returns true if the shape of the result is known only after the calculation.
pub(super) fn is_unsure(function: &str) -> bool {
    lists(UNSURE, function)
}

/// Kind of a function's result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A text, a logical value, or a number with at most 15 digits. It can be joined to a text without
    /// rounding.
    Short,
    /// A number that may have more digits than people see.
    Number,
    /// Any value.
    Any,
}

/// Returns the kind of a function's result.
pub(super) fn kind(function: &str) -> Kind {
    if lists(TEXTS, function) || lists(SHORT_NUMBERS, function) {
        Kind::Short
    } else if lists(NUMBERS, function) {
        Kind::Number
    } else {
        Kind::Any
    }
}
