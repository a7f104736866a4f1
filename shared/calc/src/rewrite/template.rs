//! Formula templates with placeholders for subexpressions.

use std::collections::HashMap;

use ironcalc_base::expressions::parser::{Node, Parser, new_parser_english};
use ironcalc_base::expressions::types::CellReferenceRC;

use super::arrays::is_reference;
use super::children::for_each_child;
use super::shape::{ValueShape, is_cheap, shape};

/// Prefixes for template variables: scalar, array and unknown shape.
const ONE: &str = "_rd1_";
const MANY: &str = "_rdm_";
const UNSURE: &str = "_rdu_";
/// Prefix for template variables that hold references rather than computed values.
const CELLS: &str = "_rdr_";

/// Argument placeholders, in order.
const PLACES: [&str; 8] = ["_a", "_b", "_c", "_d", "_e", "_f", "_g", "_h"];

/// Scalar variables that a template can define.
const OWN: [&str; 5] = ["_v", "_w", "_x", "_y", "_z"];

/// Returns the shape of a template variable.
pub(super) fn template_variable_shape(name: &str) -> Option<ValueShape> {
    let shapes = [
        (ONE, ValueShape::One),
        (MANY, ValueShape::Many),
        (UNSURE, ValueShape::Unsure),
        (CELLS, ValueShape::Many),
    ];
    shapes.into_iter().find(|(start, _)| name.starts_with(start)).map(|(_, shape)| shape)
}

/// Returns true if a variable holds a reference.
pub(super) fn is_reference_variable(name: &str) -> bool {
    name.starts_with(CELLS)
}

/// Fills templates.
pub(super) struct Templates {
    parser: Parser<'static>,
    cell: CellReferenceRC,
    filled: usize,
}

impl Templates {
    pub(super) fn new() -> Templates {
        let sheet = "Template".to_owned();
        let parser = new_parser_english(vec![sheet.clone()], Vec::new(), HashMap::new());
        Templates { parser, cell: CellReferenceRC { sheet, row: 1, column: 1 }, filled: 0 }
    }

    /// Returns a fresh scalar variable.
    pub(super) fn variable(&mut self) -> Node {
        self.filled += 1;
        Node::NamedVariableKind { name: format!("{ONE}n{}", self.filled), id: None }
    }

    /// Returns a fresh variable for a node.
    pub(super) fn fresh_variable_for(&mut self, part: &Node, variables: ValueShape) -> Node {
        self.filled += 1;
        Node::NamedVariableKind { name: format!("{}n{}", prefix_for(part, variables), self.filled), id: None }
    }

    /// Fills a template. `_a`, `_b` … are replaced with `parts`, and `_v`, `_w` … are the template's own
    /// variables. A part that would be evaluated repeatedly is bound to a name.
    pub(super) fn fill(&mut self, template: &str, parts: &[Node], variables: ValueShape) -> Node {
        self.filled += 1;
        let number = self.filled;
        let mut text = template.to_owned();
        for own in OWN {
            text = text.replace(own, &format!("{ONE}{}{number}", &own[1..]));
        }
        for (place, part) in PLACES.iter().zip(parts) {
            let again = text.matches(place).count() > 1 || text.contains("LAMBDA");
            if again && !is_cheap(part) {
                let name = format!("{}p{}{number}", prefix_for(part, variables), &place[1..]);
                text = format!("LET({name},{place},{})", text.replace(place, &name));
            }
        }
        self.fill_in_place(&text, parts)
    }

    /// Fills a template that defines no variables. Each part is evaluated wherever it appears.
    pub(super) fn fill_in_place(&mut self, template: &str, parts: &[Node]) -> Node {
        let mut node = self.parser.parse(template, &self.cell);
        debug_assert!(!matches!(node, Node::ParseErrorKind { .. }), "{template}: {node:?}");
        substitute(&mut node, parts);
        node
    }
}

fn prefix_for(part: &Node, variables: ValueShape) -> &'static str {
    match shape(part, variables) {
        ValueShape::One => ONE,
        _ if is_reference(part) => CELLS,
        ValueShape::Many => MANY,
        ValueShape::Unsure => UNSURE,
    }
}

fn substitute(node: &mut Node, parts: &[Node]) {
    if let Node::NamedVariableKind { name, .. } = node {
        let place = PLACES.iter().position(|place| place == name);
        if let Some(part) = place.and_then(|place| parts.get(place)) {
            *node = part.clone();
        }
        return;
    }
    for_each_child(node, &mut |child| substitute(child, parts));
}
