//! Single-template rules for scalar functions.

use ironcalc_base::expressions::parser::Node;
use rustidocs_sheet::formula::functions::{FunctionTrait, has_trait};

use super::shape::{StaticType, static_type};
use super::{RewriteResult, Rewriter, Unsupported};

/// A workaround for functions that the engine evaluates incorrectly for some inputs.
struct Rule {
    /// Space-separated function names.
    functions: &'static str,
    arguments: usize,
    /// The equivalent formula; see [`super::template`]. `NAME` is the function. `SAME` and `FREE` are defined
    /// below.
    equal: &'static str,
    /// A description of the engine bug that this rule works around.
    #[expect(dead_code, reason = "documents the upstream bug, so it can be rechecked")]
    fault: &'static str,
}

const fn rule(functions: &'static str, arguments: usize, equal: &'static str, fault: &'static str) -> Rule {
    Rule { functions, arguments, equal, fault }
}

// Faults that several rules work around.
const YEARS_FAIL: &str = "fails when the x values are years";
const REVERSED_DATES: &str = "the result is too small when the dates are reversed";

const RULES: &[Rule] = &[
    rule("HOUR", 1, "IF(ISTEXT(_a),HOUR(_a),HOUR(_a+1E-10))", "7/24 is treated as earlier than 7:00"),
    rule("MINUTE", 1, "IF(ISTEXT(_a),MINUTE(_a),MINUTE(_a+1E-10))", "sums of times are one minute too low"),
    rule(
        "SECOND",
        1,
        "IF(IF(ISTEXT(_a),TRUE,_a<0),SECOND(_a),MOD(ROUND(_a*86400,0),60))",
        "fractional seconds are truncated",
    ),
    rule(
        "MOD",
        2,
        "IF(_b=0,MOD(_a,_b),IF(AND(ABS(_a/_b)<1E14,ROUND(_a/_b,999)=INT(ROUND(_a/_b,999))),0,MOD(_a,_b)))",
        "0.3 modulo 0.1 returns almost 0.1",
    ),
    rule(
        "QUOTIENT",
        2,
        "IF(_b=0,QUOTIENT(_a,_b),TRUNC(ROUND(_a/_b,999)))",
        "0.3 divided by 0.1 is truncated to 2",
    ),
    rule(
        "INT",
        1,
        "INT(ROUND(_a,999))",
        "4.35*100 is 434.99999999999994 in floating point, but users expect 435",
    ),
    rule("ROUND ROUNDUP ROUNDDOWN", 1, "NAME(_a,0)", "refused"),
    rule("ISODD ISEVEN ROMAN", 1, "NAME(ROUND(_a,999))", "0.57*100 is truncated to 56"),
    rule("TIME", 3, "TIME(ROUND(_a,999),ROUND(_b,999),ROUND(_c,999))", "0.57*100 is truncated to 56"),
    rule(
        "VALUE",
        1,
        "IF(LEN(_a)-LEN(SUBSTITUTE(_a,\".\",\"\"))>1,VALUE(\"-\"),\
         IFERROR(VALUE(_a),IFERROR(TIMEVALUE(_a)+IFERROR(DATEVALUE(_a),0),\
         IF(LEFT(_a)&RIGHT(_a)=\"()\",VALUE(\"-\"&MID(_a,2,LEN(_a)-2)),VALUE(_a)))))",
        "times and (5) are rejected, and 05.06.2024 is parsed as a date in May",
    ),
    rule("NUMBERVALUE", 3, "IF(ISNUMBER(_a),_a,NUMBERVALUE(_a,_b,_c))", "numbers are treated as text"),
    rule("FIXED DOLLAR", 1, "IF(ABS(_a)<1E19,NAME(_a),1/0)", "large numbers become 18446744073709551615"),
    rule("FIXED DOLLAR", 2, "IF(ABS(_a)<1E19,NAME(_a,_b),1/0)", "large numbers become 18446744073709551615"),
    rule("FIXED", 3, "IF(ABS(_a)<1E19,FIXED(_a,_b,_c),1/0)", "large numbers become 18446744073709551615"),
    rule("MODE MODE.SNGL", 1, "IF(ISERROR(SUM(_a)),SUM(_a),NAME(_a))", "errors are ignored"),
    rule("CORREL PEARSON RSQ", 2, "ROUND(NAME(_a,_b),14)", "collinear points return 0.999999999999999"),
    rule(
        "T.DIST.2T",
        2,
        "IF(_a<0,1/0,BETA.DIST(INT(_b)/(INT(_b)+_a^2),INT(_b)/2,0.5,TRUE))",
        "results are inaccurate for small values",
    ),
    rule(
        "F.DIST.RT FDIST",
        3,
        "IF(_a<0,1/0,BETA.DIST(INT(_c)/(INT(_c)+INT(_b)*_a),INT(_c)/2,INT(_b)/2,TRUE))",
        "results are inaccurate for small values",
    ),
    rule(
        "LINEST",
        2,
        "IF(SAME,HSTACK(SLOPE(_a,_b),AVERAGE(_a)-SLOPE(_a,_b)*AVERAGE(_b)),LINEST(_a,_b))",
        YEARS_FAIL,
    ),
    rule("TREND", 2, "IF(SAME,AVERAGE(_a)+SLOPE(_a,_b)*(_b-AVERAGE(_b)),TREND(_a,_b))", YEARS_FAIL),
    rule("TREND", 3, "IF(SAME,AVERAGE(_a)+SLOPE(_a,_b)*(_c-AVERAGE(_b)),TREND(_a,_b,_c))", YEARS_FAIL),
    rule(
        "GROWTH",
        3,
        "IF(SAME,EXP(AVERAGE(LN(_a))+SLOPE(LN(_a),_b)*(_c-AVERAGE(_b))),GROWTH(_a,_b,_c))",
        YEARS_FAIL,
    ),
    rule(PERCENTRANKS, 2, "TRUNC(ROUND(NAME(_a,_b,12),10),3)", "0.46 is truncated to 0.459"),
    rule(PERCENTRANKS, 3, "TRUNC(ROUND(NAME(_a,_b,12),10),_c)", "0.46 is truncated to 0.459"),
    rule("YEARFRAC", 2, "IF(_a-_b>0,YEARFRAC(_b,_a),YEARFRAC(_a,_b))", REVERSED_DATES),
    rule("YEARFRAC", 3, "IF(_a-_b>0,YEARFRAC(_b,_a,_c),YEARFRAC(_a,_b,_c))", REVERSED_DATES),
    rule("WORKDAY", 2, "WORKDAY(_a,TRUNC(_b))", "-0.5 days is rounded to -1"),
    rule("WORKDAY", 3, "WORKDAY(_a,TRUNC(_b),_c)", "-0.5 days is rounded to -1"),
    rule(
        "CHISQ.TEST CHITEST",
        2,
        "IF(SAME,CHISQ.DIST.RT(SUM((_a-_b)^2/_b),FREE),NA())",
        "small values become 0",
    ),
    rule("SUMX2MY2", 2, "IF(SAME,SUM(IF((_a<\"\")*(_b<\"\"),_a^2-_b^2,0)),NA())", "text is treated as 0"),
    rule("SUMX2PY2", 2, "IF(SAME,SUM(IF((_a<\"\")*(_b<\"\"),_a^2+_b^2,0)),NA())", "text is treated as 0"),
    rule("SUMXMY2", 2, "IF(SAME,SUM(IF((_a<\"\")*(_b<\"\"),(_a-_b)^2,0)),NA())", "text is treated as 0"),
    rule(
        "COVAR COVARIANCE.P COVARIANCE.S",
        2,
        "IF(SAME,NAME(FILTER(TOCOL(_a),TOCOL((_a<\"\")*(_b<\"\"))),FILTER(TOCOL(_b),TOCOL((_a<\"\")*(_b<\"\")))),NA())",
        "text is treated as 0",
    ),
    rule("XNPV", 2, "XNPV()", "panics if the dates argument is missing"),
    rule("HYPERLINK", 1, "_a&\"\"", "engine links are reserved for `formatter` queries"),
    rule("HYPERLINK", 2, "_b", "engine links are reserved for `formatter` queries"),
    rule("DAY WEEKNUM", 1, "IFERROR(NAME(_a),IF(INT(_a)=0,0,NAME(_a)))", "empty cells are rejected"),
    rule("MONTH YEAR", 1, "IFERROR(NAME(_a),NAME(IF(INT(_a)=0,2,_a)))", "empty cells are rejected"),
    rule("WEEKDAY", 1, "WEEKDAY(IF(_a=0,7,_a))", "empty cells are rejected"),
    rule("WEEKDAY", 2, "WEEKDAY(IF(_a=0,7,_a),_b)", "empty cells are rejected"),
    rule("NETWORKDAYS", 2, "IF((_a=0)+(_b=0),NAME(_a+7,_b+7),NAME(_a,_b))", "empty cells are rejected"),
    rule(
        "DATEDIF",
        3,
        "IF((_a=0)*((_b=0)+(_c=\"d\")),NAME(7,_b+7,_c),NAME(IF((_a=0)*(_c=\"y\"),2,_a),_b,_c))",
        "empty cells are rejected",
    ),
    rule("EOMONTH", 2, "IF(_a=0,EOMONTH(2,_b)-(_b=0),EOMONTH(_a,_b))", "empty cells are rejected"),
];

const PERCENTRANKS: &str = "PERCENTRANK PERCENTRANK.INC PERCENTRANK.EXC";

/// Condition for `SAME` in a rule: two arguments have the same number of rows and columns.
const OF_ONE_SIZE: &str = "AND(ROWS(_a)=ROWS(_b),COLUMNS(_a)=COLUMNS(_b))";

/// Formula for `FREE` in a rule: the degrees of freedom of a table.
const FREEDOM: &str = "IF(MIN(ROWS(_a),COLUMNS(_a))=1,ROWS(_a)*COLUMNS(_a)-1,(ROWS(_a)-1)*(COLUMNS(_a)-1))";

impl Rewriter {
    /// Rewrites a function whose arguments already have the right type.
    pub(super) fn apply_rule(&mut self, name: &str, node: Node) -> RewriteResult {
        let Node::FunctionKind { args, .. } = &node else { return Ok(node) };
        if has_trait(name, FunctionTrait::Lookup)
            && let Some(found) =
                self.with_bindings(args, |rewriter, args| rewriter.rewrite_sorted_lookup(name, args))
        {
            return Ok(found);
        }
        match (name, &args[..]) {
            ("DATEVALUE", _) => {
                let date = self.with_bindings(args, |rewriter, args| match args {
                    [text] => Some(rewriter.rewrite_datevalue(text)),
                    _ => None,
                });
                Ok(date.unwrap_or(node))
            }
            // The engine formats non-finite complex numbers as strings like "infNaNi".
            (_, [_, ..]) if name.starts_with("IM") && !has_trait(name, FunctionTrait::Number) => {
                Ok(self.fill("IF(ISNUMBER(SEARCH(\"n\",_a)),1/0,_a)", &[node]))
            }
            // The engine would return the rewritten formula. `crate::formula_text` handles plain references.
            ("FORMULATEXT", _) => Err(Unsupported),
            ("CHAR" | "UNICHAR" | "CODE" | "UNICODE" | "ENCODEURL", _) => {
                self.call_with_line_feeds(name, args)
            }
            _ if name.starts_with("REGEX") => self.call_with_line_feeds(name, args),
            ("INT", [number]) if static_type(number) == StaticType::Short => Ok(node),
            ("SORT" | "SORTBY", _) => Ok(self.rewrite_sort(name, args).unwrap_or(node)),
            // The engine has extra internal sheets.
            ("SHEETS", []) => Ok(Node::NumberKind(self.sheets as f64)),
            ("CONVERT", [number, from, to]) => Ok(self.rewrite_convert(number, from, to).unwrap_or(node)),
            _ => {
                let applies = |rule: &&Rule| {
                    rule.arguments == args.len() && rule.functions.split(' ').any(|function| function == name)
                };
                let Some(rule) = RULES.iter().find(applies) else { return Ok(node) };
                let equal =
                    rule.equal.replace("NAME", name).replace("SAME", OF_ONE_SIZE).replace("FREE", FREEDOM);
                Ok(self.fill(&equal, args))
            }
        }
    }

    /// Rewrites temperature conversions, for which the engine uses wrong constants. Returns `None` for other
    /// units.
    fn rewrite_convert(&mut self, number: &Node, from: &Node, to: &Node) -> Option<Node> {
        let celsius = |unit: &str| match unit {
            "C" | "cel" => Some(("_a", "_b")),
            "F" | "fah" => Some(("(_a-32)*5/9", "_b*9/5+32")),
            "K" | "kel" => Some(("_a-273.15", "_b+273.15")),
            "Rank" => Some(("(_a-491.67)*5/9", "(_b+273.15)*9/5")),
            "Reau" => Some(("_a*5/4", "_b*4/5")),
            _ => None,
        };
        let (Node::StringKind(from), Node::StringKind(to)) = (from, to) else {
            // The units are only known at evaluation time.
            let units = "{\"C\",\"cel\",\"F\",\"fah\",\"K\",\"kel\",\"Rank\",\"Reau\"}";
            let other = format!("IF(OR(EXACT(_b,{units})),NA(),CONVERT(_a,_b,_c))");
            return Some(self.fill(&other, &[number.clone(), from.clone(), to.clone()]));
        };
        let ((to_celsius, _), (_, from_celsius)) = (celsius(from)?, celsius(to)?);
        let degrees = self.fill(to_celsius, std::slice::from_ref(number));
        Some(self.fill(&format!("ROUND({from_celsius},12)"), &[Node::EmptyArgKind, degrees]))
    }
}

#[cfg(test)]
mod tests {
    use super::RULES;

    #[test]
    fn every_rule_has_a_test_formula() {
        let tables = [include_str!("../cases/formulas.tsv"), include_str!("../cases/found.tsv")].concat();
        for function in RULES.iter().flat_map(|rule| rule.functions.split(' ')) {
            assert!(tables.contains(&format!("{function}(")), "no formula uses {function}");
        }
    }
}
