//! Rewrites comparisons to work around two engine bugs. The engine treats numbers less than 2.2E-16 apart as
//! equal, so `1E-19>0` is FALSE. It also orders strings by character code, so `Ä` comes after `Z`.

use ironcalc_base::expressions::parser::Node;
use ironcalc_base::expressions::token::OpCompare;

use super::Rewriter;
use super::shape::{StaticType, ValueShape, static_type};

/// Characters whose alphabetical order differs from their code point order, each paired with the letters that
/// replace it for sorting.
const PLACES: &str = "ÀA ÁA ÂA ÃA ÄA ÅA ĄA ĂA ÆAE ÇC ĆC ČC ĎD ĐD ÈE ÉE ÊE ËE ĘE ĚE ĞG ÌI ÍI ÎI ÏI İI ŁL ĽL ÑN ŃN ŇN ÒO ÓO ÔO ÕO ÖO \
    ØO ŐO ŒOE ŘR ŚS ŠS ŞS ȘS ŤT ŢT ȚT ÙU ÚU ÛU ÜU ŮU ŰU ÝY ŸY ŹZ ŻZ ŽZ :! ;! <! =! >! ?! @! [! \\! ]! ^! _! `! {! |! }! ~!";

impl Rewriter {
    /// Rewrites a comparison between two nodes to match the behavior of other spreadsheet applications.
    pub(super) fn rewrite_comparison(&mut self, operator: &OpCompare, parts: &[Node; 2]) -> Node {
        let plain = format!("_a{operator}_b");
        let (is_order, or_equal) = match operator {
            OpCompare::Equal => (false, "TRUE"),
            OpCompare::NonEqual => (false, "FALSE"),
            OpCompare::LessThan | OpCompare::GreaterThan => (true, "FALSE"),
            OpCompare::LessOrEqualThan | OpCompare::GreaterOrEqualThan => (true, "TRUE"),
        };
        let is_far = |part: &Node| match part {
            Node::NumberKind(number) => number.abs() >= 0.1,
            Node::StringKind(_) => !is_order,
            part => matches!(part, Node::BooleanKind(_)),
        };
        if parts.iter().any(is_far) {
            return self.fill(&plain, parts);
        }
        let may_be_text =
            |part: &Node| !matches!(part, Node::NumberKind(_)) && static_type(part) != StaticType::Number;
        let texts = |left: &str, right: &str| {
            let by_place = format!("{}{operator}{}", collation_key(left), collation_key(right));
            format!("IF({},{by_place},{left}{operator}{right})", needs_collation(&format!("{left}&{right}")))
        };
        let one = [0, 1].map(|part| self.shape(&parts[part]) == ValueShape::One);
        let other = match one {
            _ if !is_order || !parts.iter().all(may_be_text) => plain,
            [true, true] => format!("IF(ISTEXT(_a),IF(ISTEXT(_b),{},{plain}),{plain})", texts("_a", "_b")),
            [false, true] => {
                let each = format!("IF(ISTEXT(_z),{},_z{operator}_b)", texts("_z", "_b"));
                format!("IF(ISTEXT(_b),MAP(_a,LAMBDA(_z,{each})),{plain})")
            }
            [true, false] => {
                let each = format!("IF(ISTEXT(_z),{},_a{operator}_z)", texts("_a", "_z"));
                format!("IF(ISTEXT(_a),MAP(_b,LAMBDA(_z,{each})),{plain})")
            }
            [false, false] => plain,
        };
        // Numbers the engine considers equal are scaled up and compared again.
        let equal = format!("IFERROR(IF(ABS(_a)<1,_a*1E290{operator}_b*1E290,{or_equal}),{or_equal})");
        self.fill(&format!("IF(_a=_b,{equal},{other})"), parts)
    }

    /// Rewrites `SORT` and `SORTBY` with a single key column. Returns `None` otherwise.
    pub(super) fn rewrite_sort(&mut self, name: &str, args: &[Node]) -> Option<Node> {
        let first = Node::NumberKind(1.0);
        let (list, by, order, plain) = match (name, args) {
            ("SORT", [list]) => (list, &first, &first, "SORT(_a)"),
            ("SORT", [list, column]) => (list, column, &first, "SORT(_a,_b)"),
            ("SORT", [list, column, order]) => (list, column, order, "SORT(_a,_b,_c)"),
            ("SORTBY", [list, by]) => (list, by, &first, "SORTBY(_a,_b)"),
            ("SORTBY", [list, by, order]) => (list, by, order, "SORTBY(_a,_b,_c)"),
            _ => return None,
        };
        let by_what = if name == "SORT" { "INDEX(_a,0,_b)" } else { "_b" };
        let odd = format!("SUM(MAP({by_what},LAMBDA(_z,IF(ISTEXT(_z),{}*1,0))))>0", needs_collation("_z"));
        let places = format!("MAP({by_what},LAMBDA(_z,IF(ISTEXT(_z),{},_z)))", collation_key("_z"));
        let parts = [list.clone(), by.clone(), order.clone()];
        Some(self.fill(&format!("IF({odd},SORTBY(_a,{places},_c),{plain})"), &parts))
    }
}

/// Builds a test for whether the text contains characters from [`PLACES`].
fn needs_collation(text: &str) -> String {
    format!("REGEXTEST({text},\"[^ -9A-Za-z]\")")
}

/// Builds a sort key that makes the engine order strings alphabetically.
fn collation_key(text: &str) -> String {
    let pairs: Vec<String> = PLACES.split_whitespace().map(|pair| format!("\"{pair}\"")).collect();
    let pairs = pairs.join(",");
    format!(
        "REDUCE(UPPER({text}),{{{pairs}}},LAMBDA(_v,_w,SUBSTITUTE(_v,LEFT(_w),MID(_w,2,2))))&CHAR(1)&{text}"
    )
}
