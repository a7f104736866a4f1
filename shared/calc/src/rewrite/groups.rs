//! Preserves parentheses that the engine would drop. The engine deduplicates formulas using a string form in
//! which `(A1&B1)+1` and `A1&B1+1` are identical, so whichever formula comes second in a sheet would get the
//! value of the first. To prevent this, such groups are rewritten as `IF(TRUE,…)`.

use ironcalc_base::expressions::parser::Node;
use ironcalc_base::expressions::parser::stringify::to_english_string;
use ironcalc_base::expressions::token::OpUnary;
use ironcalc_base::expressions::types::CellReferenceRC;

use super::Rewriter;
use super::children::for_each_child;

/// Returns true if a formula has parentheses that the engine may drop.
pub(crate) fn has_droppable_parentheses(formula: &str) -> bool {
    // For each open parenthesis: whether it is a group, and whether it contains an operator of lower
    // precedence than those around it.
    let mut open: Vec<(bool, bool)> = Vec::new();
    let (mut quote, mut before, mut closed) = (None, ' ', false);
    for c in formula.chars() {
        if let Some(end) = quote {
            quote = (c != end).then_some(end);
            continue;
        }
        match c {
            ' ' => continue,
            '"' | '\'' => quote = Some(c),
            '(' => open.push((!(before.is_alphanumeric() || matches!(before, '_' | '.' | ')')), false)),
            ')' => {
                let (group, loose) = open.pop().unwrap_or_default();
                if group && loose {
                    return true;
                }
                closed = group;
            }
            '%' if closed && before == ')' => return true,
            '&' | '=' | '<' | '>' => open.last_mut().into_iter().for_each(|(_, loose)| *loose = true),
            _ => {}
        }
        before = c;
    }
    false
}

impl Rewriter {
    /// Rewrites the formula so that no parentheses can be dropped.
    pub(crate) fn preserve_grouping(&mut self, formula: &str, cell: &CellReferenceRC) -> Option<String> {
        let mut node = self.parser.parse(&format!("({formula})"), cell);
        if matches!(node, Node::ParseErrorKind { .. }) {
            return None;
        }
        self.preserve_parentheses(&mut node);
        Some(to_english_string(&node, cell))
    }

    pub(super) fn preserve_parentheses(&mut self, node: &mut Node) {
        for_each_child(node, &mut |child| self.preserve_parentheses(child));
        let joined = |node: &Node| matches!(node, Node::OpConcatenateKind { .. });
        let compared = |node: &Node| matches!(node, Node::CompareKind { .. });
        match node {
            Node::OpSumKind { left, right, .. } | Node::OpProductKind { left, right, .. } => {
                self.preserve_parentheses_if(left, joined);
                self.preserve_parentheses_if(right, joined);
            }
            Node::OpConcatenateKind { left, right } => {
                self.preserve_parentheses_if(left, compared);
                self.preserve_parentheses_if(right, compared);
            }
            Node::CompareKind { right, .. } => self.preserve_parentheses_if(right, compared),
            Node::UnaryKind { kind: OpUnary::Percentage, right } => {
                self.preserve_parentheses_if(right, |node| {
                    matches!(
                        node,
                        Node::OpSumKind { .. }
                            | Node::OpProductKind { .. }
                            | Node::OpPowerKind { .. }
                            | Node::OpConcatenateKind { .. }
                            | Node::CompareKind { .. }
                    )
                })
            }
            _ => {}
        }
    }

    fn preserve_parentheses_if(&mut self, node: &mut Node, is_lost: impl Fn(&Node) -> bool) {
        if is_lost(node) {
            let group = std::mem::replace(node, Node::EmptyArgKind);
            *node = self.fill("IF(TRUE,_a)", &[group]);
        }
    }
}
