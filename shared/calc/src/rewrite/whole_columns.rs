//! Whole columns, such as `A:A`. For most functions the engine reads all their million cells. So they are cut
//! below the used rows.
//!
//! An array that is computed from whole columns has values below these rows too. Such an array is cut only if
//! those values do not count, which the first empty rows tell: `SUMPRODUCT(--(A:A=""))` reads all.

use ironcalc_base::expressions::parser::Node;
use rustidocs_sheet::formula::functions::{Parameter, parameter};

use super::Rewriter;
use super::children::each_child;
use super::shape::{LAST_ROW, name_of, sheet_of_whole};

/// Returns a template that is 1 for each value of `_a` that counts for a function, if it is repeated many
/// times at the end of an array. `None` if the function is not known to ignore any.
fn counting(name: &str, args: &[Node]) -> Option<&'static str> {
    let is_off =
        |arg: &Node| matches!(arg, Node::NumberKind(0.0) | Node::BooleanKind(false) | Node::EmptyArgKind);
    Some(match (name, args) {
        // These find the first match.
        ("MATCH", [_, _, sorted]) | ("VLOOKUP", [_, _, _, sorted]) if is_off(sorted) => "0",
        ("XMATCH", [_, _]) | ("XLOOKUP", [_, _, _] | [_, _, _, _]) => "0",
        ("MATCH" | "XMATCH" | "LOOKUP" | "VLOOKUP" | "XLOOKUP", _) => "IFERROR(LEN(_a)*0+1,0)",
        ("SUM" | "SUMPRODUCT" | "MAX" | "MIN" | "FILTER" | "OR", _) => "IFERROR((_a*1<>0)*1,0)",
        ("AVERAGE" | "COUNT" | "MEDIAN" | "LARGE" | "SMALL" | "STDEV" | "STDEV.S" | "MODE", _) => NUMBERS,
        ("AGGREGATE", [Node::NumberKind(function), ..]) if *function != 3.0 => NUMBERS,
        ("COUNTA", _) => "1",
        ("UNIQUE", [_]) => "0",
        ("TEXTJOIN", [_, Node::BooleanKind(true) | Node::NumberKind(1.0) | Node::EmptyArgKind, ..])
        | ("CONCAT", _) => "IFERROR(LEN(_a),0)",
        _ => return None,
    })
}

/// The template for functions that count only numbers.
const NUMBERS: &str = "IFERROR((_a<\"\")*1,0)";

impl Rewriter {
    /// Cuts the whole columns in the arguments of a function. Returns `None` if there is nothing to cut.
    pub(super) fn within_used_rows(&mut self, name: &str, args: &[Node]) -> Option<Node> {
        let counts = counting(name, args)?;
        let is_array = |place: &usize| parameter(name, *place) == Parameter::Range;
        let places: Vec<usize> = (0..args.len()).filter(is_array).collect();
        let (mut args, mut sheets, mut computed) = (args.to_vec(), Vec::new(), Vec::new());
        for place in &places {
            let before = sheets.len();
            each_whole(&mut args[*place], &mut |_, sheet| sheets.push(sheet));
            if sheets.len() > before && sheet_of_whole(&args[*place]).is_none() {
                computed.push(args[*place].clone());
            }
        }
        // The engine's own SUM skips empty cells.
        let is_fast = name == "SUM" && computed.is_empty();
        if sheets.is_empty() || is_fast || computed.iter_mut().any(|array| tests_rows(array, false)) {
            return None;
        }
        sheets.sort_unstable();
        sheets.dedup();
        self.reads_used_rows = true;
        let used: Vec<Node> = sheets.iter().map(|sheet| self.about(*sheet as i32 + 1, 1)).collect();
        let used = self.same_function("MAX", &used);
        // Two empty rows stay. They stand for all others.
        let mut rows = self.fill(&format!("MIN(_a+2,{LAST_ROW})"), std::slice::from_ref(&used));
        for mut tail in computed {
            each_whole(&mut tail, &mut |whole, _| {
                *whole = self.fill("OFFSET(OFFSET(_a,0,0,2),_b,0)", &[whole.clone(), used.clone()]);
            });
            rows = self.fill(&format!("IF(SUM({counts})=0,_b,{LAST_ROW})"), &[tail, rows]);
        }
        let height = self.templates.variable();
        for place in places {
            each_whole(&mut args[place], &mut |whole, _| {
                *whole = self.fill("OFFSET(_a,0,0,_b)", &[whole.clone(), height.clone()]);
            });
        }
        let call = self.same_function(name, &args);
        Some(self.same_function("LET", &[height, rows, call]))
    }
}

/// Calls `visit` for the whole columns from which an array is computed row by row, with their sheets.
fn each_whole(node: &mut Node, visit: &mut dyn FnMut(&mut Node, u32)) {
    if let Some(sheet) = sheet_of_whole(node) {
        return visit(node, sheet);
    }
    let name = name_of(node);
    match node {
        Node::FunctionKind { args, .. } => {
            let passes_all = name == "ROW"
                || name == "INDEX" && matches!(args[..], [_, Node::NumberKind(0.0) | Node::EmptyArgKind, ..]);
            for (place, arg) in args.iter_mut().enumerate() {
                if passes_all || parameter(&name, place) != Parameter::Range {
                    each_whole(arg, visit);
                }
            }
        }
        Node::NamedFunctionKind { .. }
        | Node::LambdaCallKind { .. }
        | Node::ImplicitIntersection { .. }
        | Node::OpRangeKind { .. } => {}
        _ => each_child(node, &mut |child| each_whole(child, visit)),
    }
}

/// Returns true if an array tests the numbers of all rows. Then two empty rows do not stand for the others.
fn tests_rows(node: &mut Node, is_tested: bool) -> bool {
    let name = name_of(node);
    if let ("ROW", Node::FunctionKind { args, .. }) = (name.as_str(), &*node) {
        return is_tested && args.iter().any(|arg| sheet_of_whole(arg).is_some());
    }
    let is_tested =
        is_tested || matches!(node, Node::CompareKind { .. }) || !matches!(&*name, "" | "IF" | "IFERROR");
    let mut tests = false;
    each_child(node, &mut |child| tests |= tests_rows(child, is_tested));
    tests
}
