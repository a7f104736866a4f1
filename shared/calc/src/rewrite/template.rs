//! Formulas with placeholders for parts of other formulas.

use std::collections::HashMap;

use ironcalc_base::expressions::parser::{Node, Parser, new_parser_english};
use ironcalc_base::expressions::types::CellReferenceRC;

use super::arrays::is_reference;
use super::children::each_child;
use super::shape::{Shape, is_cheap, shape};

/// Prefixes of names that templates define: for one value, for many, and for an unknown number.
const ONE: &str = "_rd1_";
const MANY: &str = "_rdm_";
const UNSURE: &str = "_rdu_";
/// Prefix of names that templates define for cells, not for computed values.
const CELLS: &str = "_rdr_";

/// Placeholders for parts, in order.
const PLACES: [&str; 8] = ["_a", "_b", "_c", "_d", "_e", "_f", "_g", "_h"];

/// Names that a template may define for one value.
const OWN: [&str; 5] = ["_v", "_w", "_x", "_y", "_z"];

/// Returns the shape of a name that a template has defined.
pub(super) fn own_variable(name: &str) -> Option<Shape> {
    let shapes = [(ONE, Shape::One), (MANY, Shape::Many), (UNSURE, Shape::Unsure), (CELLS, Shape::Many)];
    shapes.into_iter().find(|(start, _)| name.starts_with(start)).map(|(_, shape)| shape)
}

/// Returns true if a name stands for cells.
pub(super) fn stands_for_cells(name: &str) -> bool {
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

    /// Returns a new name for one value.
    pub(super) fn variable(&mut self) -> Node {
        self.filled += 1;
        Node::NamedVariableKind { name: format!("{ONE}n{}", self.filled), id: None }
    }

    /// Returns a new name for a part.
    pub(super) fn name_for(&mut self, part: &Node, variables: Shape) -> Node {
        self.filled += 1;
        Node::NamedVariableKind { name: format!("{}n{}", start_of(part, variables), self.filled), id: None }
    }

    /// Fills a template. `_a`, `_b` … are replaced by the parts, and `_v`, `_w` … are names that the template
    /// defines itself. A part that would be computed several times gets a name.
    pub(super) fn fill(&mut self, template: &str, parts: &[Node], variables: Shape) -> Node {
        self.filled += 1;
        let number = self.filled;
        let mut text = template.to_owned();
        for own in OWN {
            text = text.replace(own, &format!("{ONE}{}{number}", &own[1..]));
        }
        for (place, part) in PLACES.iter().zip(parts) {
            let again = text.matches(place).count() > 1 || text.contains("LAMBDA");
            if again && !is_cheap(part) {
                let name = format!("{}p{}{number}", start_of(part, variables), &place[1..]);
                text = format!("LET({name},{place},{})", text.replace(place, &name));
            }
        }
        self.fill_in_place(&text, parts)
    }

    /// Fills a template that defines no names. Each part is computed wherever it stands.
    pub(super) fn fill_in_place(&mut self, template: &str, parts: &[Node]) -> Node {
        let mut node = self.parser.parse(template, &self.cell);
        debug_assert!(!matches!(node, Node::ParseErrorKind { .. }), "{template}: {node:?}");
        put_in(&mut node, parts);
        node
    }
}

fn start_of(part: &Node, variables: Shape) -> &'static str {
    match shape(part, variables) {
        Shape::One => ONE,
        _ if is_reference(part) => CELLS,
        Shape::Many => MANY,
        Shape::Unsure => UNSURE,
    }
}

fn put_in(node: &mut Node, parts: &[Node]) {
    if let Node::NamedVariableKind { name, .. } = node {
        let place = PLACES.iter().position(|place| place == name);
        if let Some(part) = place.and_then(|place| parts.get(place)) {
            *node = part.clone();
        }
        return;
    }
    each_child(node, &mut |child| put_in(child, parts));
}
