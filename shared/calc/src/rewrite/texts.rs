//! Rewrites the number-to-text conversions performed by `&`, by `TEXT`, and by functions that take text
//! arguments.
//!
//! The engine prints all 17 digits of a number (`0.30000000000000004`), but users expect 15. `ROUND(x,999)`
//! fixes this, because the engine first reduces the argument to 15 digits, and rounding to 999 decimal places
//! has no further effect.

use ironcalc_base::expressions::parser::Node;
use ironcalc_base::number_format::to_excel_precision;

use super::Rewriter;
use super::shape::{StaticType, ValueShape, function_name, static_type};
use crate::formatter::{ANSWER, BETWEEN, END, FAILED, QUESTION};
use crate::input::ANSWERS;

impl Rewriter {
    /// Rewrites a node that is concatenated or must be text.
    pub(super) fn as_text(&mut self, node: Node) -> Node {
        if let Node::NumberKind(number) = node {
            return Node::NumberKind(to_excel_precision(number, 15));
        }
        let kind = static_type(&node);
        if kind == StaticType::Short && !may_be_negative_zero(&node) {
            return node;
        }
        let shape = self.shape(&node);
        let node = self.snap_operand(node);
        let template = match (kind, shape) {
            // Adding 0 turns -0 into 0.
            (StaticType::Number, ValueShape::One) => "ROUND(_a,999)+0",
            (_, ValueShape::One) => "IF(ISNUMBER(_a),ROUND(_a,999)+0,_a)",
            _ => "IF(IFERROR(_a<\"\",FALSE),MAP(_a,LAMBDA(_v,ROUND(_v,999)+0)),_a)",
        };
        self.fill(template, &[node])
    }

    /// Rewrites `TEXT` to look up the response from [`crate::formatter`], or request one if there is none
    /// yet.
    pub(super) fn rewrite_text_call(&mut self, value: &Node, format: &Node) -> Node {
        let answers = Node::ReferenceKind {
            sheet_name: Some(ANSWERS.to_owned()),
            sheet_index: self.answers,
            absolute_row: false,
            absolute_column: false,
            row: 0,
            column: 0,
        };
        let is_plain = matches!(format, Node::StringKind(code) if is_simple_format(code));
        let guess = if is_plain { "TEXT(_a,_b)" } else { "NA()" };
        // An empty cell and -0 become 0, but the strings that look like them do not.
        let pair = format!("IF((_a&\"\"=\"\")+(_a&\"\"=\"-0\"),IF(_a=0,0,_a),_a)&\"{BETWEEN}\"&_b");
        let found = format!("TEXTBEFORE(TEXTAFTER(_c,_v&\"{ANSWER}\"),\"{QUESTION}\")");
        let parts = [value.clone(), format.clone(), answers];
        if self.shape(value) == ValueShape::One && self.shape(format) == ValueShape::One {
            let template = format!(
                "LET(_v,\"{QUESTION}1{END}\"&{pair},_w,IFERROR({found},IF(HYPERLINK(_v,TRUE),{guess})),\
                 IF(_w=\"{FAILED}\",#VALUE!,_w&\"\"))"
            );
            return self.fill(&template, &parts);
        }
        // An array is formatted in a single request. Its error values are restored afterward.
        let template = format!(
            "LET(_x,MAP(IFERROR({pair},\"{BETWEEN}\"),LAMBDA(_z,\"{END}\"&_z)),\
             _v,\"{QUESTION}\"&COLUMNS(_x)&\", \"&ARRAYTOTEXT(_x),_w,IFERROR({found},HYPERLINK(_v,FALSE)),\
             _y,IF(ISTEXT(_w),TEXTSPLIT(_w,\"{BETWEEN}\",\"{END}\"),{guess}),\
             MAP(_y&LEFT(_a&_b,0),LAMBDA(_z,IF(_z=\"{FAILED}\",#VALUE!,_z))))"
        );
        self.fill(&template, &parts)
    }
}

/// Returns true if a [`StaticType::Short`] node may yield -0, which the engine prints with its sign.
fn may_be_negative_zero(node: &Node) -> bool {
    match node {
        Node::UnaryKind { right, .. } => **right == Node::NumberKind(0.0),
        Node::FunctionKind { args, .. } => match &*function_name(node) {
            "INT" | "QUOTIENT" | "RANDBETWEEN" | "ROUND" | "ROUNDDOWN" | "ROUNDUP" => true,
            "IF" | "IFERROR" | "IFNA" | "LET" => args.iter().any(may_be_negative_zero),
            _ => false,
        },
        _ => false,
    }
}

/// Returns true if the engine's built-in `TEXT` is likely to handle a format correctly, which is the case for
/// plain digits and dates.
fn is_simple_format(code: &str) -> bool {
    let digits = code.strip_prefix("#,##").unwrap_or(code).trim_end_matches('%').replacen("0.0", "00", 1);
    !digits.is_empty() && digits.chars().all(|c| c == '0')
        || code.starts_with(char::is_alphabetic) && code.chars().all(|c| "ymdhsYMDHS /:-".contains(c))
}
