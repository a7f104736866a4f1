//! Whole-column references, such as `A:A`. For most functions, the engine reads every one of the column's
//! million cells, so these references are trimmed to the used rows. The same applies to other tall, mostly
//! empty ranges such as `A2:A70000`.
//!
//! An array computed from whole columns also has values below the used rows. It is trimmed only if the first
//! empty rows show that those values cannot affect the result. For example, `SUMPRODUCT(--(A:A=""))` still
//! reads every row.

use ironcalc_base::expressions::parser::Node;
use rustidocs_sheet::formula::functions::{
    FunctionTrait, ParameterKind, broadcasts_over, has_trait, parameter,
};

use super::Rewriter;
use super::children::for_each_child;
use super::criteria::size;
use super::shape::{LAST_ROW, TALL_ROWS_MIN, ValueShape, function_name, tall_range};
use crate::input::SheetInput;

/// Returns the minimum height at which trimming a sheet's ranges pays off.
pub(super) fn trim_threshold(sheet: &SheetInput) -> i32 {
    let used = sheet.cells.last_key_value().map_or(0, |((row, _), _)| *row as i32);
    (2 * used + TALL_ROWS_MIN).min(LAST_ROW)
}

/// Returns a template that tests whether each value of `_a` is significant. It yields 1 if appending many
/// copies of the value to an array would change the function's result. Returns `None` if the function is not
/// known to ignore any values.
fn significance_template(name: &str, args: &[Node]) -> Option<&'static str> {
    let is_off =
        |arg: &Node| matches!(arg, Node::NumberKind(0.0) | Node::BooleanKind(false) | Node::EmptyArgKind);
    Some(match (name, args) {
        // These functions return the first match.
        ("MATCH", [_, _, sorted]) | ("VLOOKUP", [_, _, _, sorted]) if is_off(sorted) => "0",
        ("XMATCH", [_, _]) | ("XLOOKUP", [_, _, _] | [_, _, _, _]) => "0",
        ("MATCH" | "XMATCH" | "LOOKUP" | "VLOOKUP" | "XLOOKUP", _) => "IFERROR(LEN(_a)*0+1,0)",
        ("SUM" | "SUMPRODUCT" | "MAX" | "MIN" | "FILTER" | "OR", _) => "IFERROR((_a*1<>0)*1,0)",
        ("AVERAGE" | "COUNT" | "MEDIAN" | "LARGE" | "SMALL" | "STDEV" | "STDEV.S" | "MODE", _) => NUMBERS,
        ("AGGREGATE", [Node::NumberKind(function), ..]) if *function != 3.0 => NUMBERS,
        ("COUNTA", _) => "1",
        _ if has_trait(name, FunctionTrait::Criteria) => "_a",
        ("UNIQUE", [_]) => "0",
        ("TEXTJOIN", [_, Node::BooleanKind(true) | Node::NumberKind(1.0) | Node::EmptyArgKind, ..])
        | ("CONCAT", _) => "IFERROR(LEN(_a),0)",
        _ => return None,
    })
}

/// The template for functions that count only numbers.
const NUMBERS: &str = "IFERROR((_a<\"\")*1,0)";

impl Rewriter {
    /// Trims whole columns in a function's arguments. Returns `None` if there is nothing to trim.
    pub(super) fn trim_to_used_rows(&mut self, name: &str, args: &[Node]) -> Option<Node> {
        let counts = significance_template(name, args)?;
        let places: Vec<usize> = (0..args.len()).filter(|place| !broadcasts_over(name, *place)).collect();
        let (mut args, mut ranges, mut computed, mut has_others) =
            (args.to_vec(), Vec::new(), Vec::new(), false);
        for place in &places {
            let (before, mut rest) = (ranges.len(), args[*place].clone());
            for_each_tall_range(&mut rest, &mut |range| {
                ranges.extend(tall_range(&std::mem::replace(range, Node::NumberKind(0.0))))
            });
            has_others |= self.shape(&rest) != ValueShape::One || may_be_tall(&mut rest);
            if ranges.len() > before && tall_range(&args[*place]).is_none() {
                computed.push(args[*place].clone());
            }
        }
        let (_, all) = *ranges.first()?;
        let fits = |(sheet, rows): &(u32, i32)| {
            *rows == all && self.tall.get(*sheet as usize).is_some_and(|from| rows >= from)
        };
        let has_criteria = has_trait(name, FunctionTrait::Criteria);
        let stays = if all == LAST_ROW {
            // For these functions, the engine already skips empty cells in whole columns.
            has_criteria || name == "SUM" && computed.is_empty()
        } else {
            // Other arrays may be as tall as the ranges, and cannot be trimmed.
            has_others || has_criteria && places.iter().any(|place| size(&args[*place]) != size(&args[0]))
        };
        if stays
            || !ranges.iter().all(fits)
            || computed.iter_mut().any(|array| tests_row_numbers(array, counts == "0"))
        {
            return None;
        }
        let mut sheets: Vec<u32> = ranges.iter().map(|(sheet, _)| *sheet).collect();
        sheets.sort_unstable();
        sheets.dedup();
        self.reads_used_rows = true;
        let used: Vec<Node> = sheets.iter().map(|sheet| self.metadata_cell(*sheet as i32 + 1, 1)).collect();
        let used = self.build_call("MAX", &used);
        // Keep two empty rows to represent the rest.
        let mut rows = self.fill(&format!("MIN(_a+2,{all})"), std::slice::from_ref(&used));
        let mut to_tail = |array: &mut Node| {
            let tail = format!("OFFSET(OFFSET(_a,0,0,2),MIN(_b,{all}-2),0)");
            for_each_tall_range(array, &mut |whole| {
                *whole = self.fill(&tail, &[whole.clone(), used.clone()])
            });
        };
        computed.iter_mut().for_each(&mut to_tail);
        // A criterion may match empty cells.
        if name.starts_with("COUNTIF") {
            let mut args = args.clone();
            places.iter().for_each(|place| to_tail(&mut args[*place]));
            computed.push(self.build_call(name, &args));
        }
        for tail in computed {
            rows = self.fill(&format!("IF(SUM({counts})=0,_b,{all})"), &[tail, rows]);
        }
        let height = self.templates.variable();
        for place in places {
            for_each_tall_range(&mut args[place], &mut |whole| {
                *whole = self.fill("OFFSET(_a,0,0,_b)", &[whole.clone(), height.clone()]);
            });
        }
        let call = self.build_call(name, &args);
        Some(self.build_call("LET", &[height, rows, call]))
    }
}

/// Calls `visit` for each tall range that an array expression reads row by row.
fn for_each_tall_range(node: &mut Node, visit: &mut dyn FnMut(&mut Node)) {
    if tall_range(node).is_some() {
        return visit(node);
    }
    let name = function_name(node);
    match node {
        Node::FunctionKind { args, .. } => {
            let passes_all = name == "ROW"
                || name == "INDEX" && matches!(args[..], [_, Node::NumberKind(0.0) | Node::EmptyArgKind, ..]);
            for (place, arg) in args.iter_mut().enumerate() {
                if passes_all || parameter(&name, place) != ParameterKind::Range {
                    for_each_tall_range(arg, visit);
                }
            }
        }
        Node::NamedFunctionKind { .. }
        | Node::LambdaCallKind { .. }
        | Node::ImplicitIntersection { .. }
        | Node::OpRangeKind { .. } => {}
        _ => for_each_child(node, &mut |child| for_each_tall_range(child, visit)),
    }
}

/// Returns true if a node contains a tall or computed range, which `COUNTIF` may turn into an array.
fn may_be_tall(node: &mut Node) -> bool {
    let mut found =
        tall_range(node).is_some() || matches!(&*function_name(node), "OFFSET" | "INDIRECT" | "SEQUENCE");
    for_each_child(node, &mut |child| found |= may_be_tall(child));
    found
}

/// Returns true if an array expression tests the row number, in which case two empty rows are not
/// representative of the remaining rows.
fn tests_row_numbers(node: &mut Node, is_tested: bool) -> bool {
    let name = function_name(node);
    if let ("ROW", Node::FunctionKind { args, .. }) = (name.as_str(), &*node) {
        return is_tested && args.iter().any(|arg| tall_range(arg).is_some());
    }
    let is_tested =
        is_tested || matches!(node, Node::CompareKind { .. }) || !matches!(&*name, "" | "IF" | "IFERROR");
    let mut tests = false;
    for_each_child(node, &mut |child| tests |= tests_row_numbers(child, is_tested));
    tests
}
