//! Rewrites nodes that must evaluate to references: range endpoints and the cell arguments of `OFFSET`, `ROW`
//! and `COLUMN`. In these positions, the engine's `INDEX` and `XLOOKUP` return values, whereas its `OFFSET`
//! returns a reference.

use ironcalc_base::expressions::parser::Node;

use super::arrays::is_reference;
use super::shape::{ValueShape, function_name};
use super::{RewriteResult, Rewriter, Unsupported};

impl Rewriter {
    /// Rewrites any child nodes that must evaluate to references.
    pub(super) fn rewrite_reference_children(
        &mut self,
        name: &str,
        node: &mut Node,
    ) -> Result<(), Unsupported> {
        match (name, node) {
            (_, Node::OpRangeKind { left, right }) => {
                for end in [left, right] {
                    **end = self.as_reference(end)?;
                }
            }
            ("OFFSET" | "ROW" | "COLUMN", Node::FunctionKind { args, .. }) => {
                if let Some(Ok(cells)) = args.first().map(|cells| self.as_reference(cells)) {
                    args[0] = cells;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Rewrites the range between two references. The engine needs the top-left cell first and the
    /// bottom-right second, or it silently treats the range as empty.
    pub(super) fn range_between(&mut self, ends: &[Node; 2]) -> Node {
        let template = "LET(_v,ROW(OFFSET(_b,0,0,1,1))-ROW(OFFSET(_a,0,0,1,1)),\
            _w,COLUMN(OFFSET(_b,0,0,1,1))-COLUMN(OFFSET(_a,0,0,1,1)),OFFSET(_a,MIN(_v,0),MIN(_w,0),1,1):\
            OFFSET(_b,MAX(ROWS(_b),ROWS(_a)-_v)-1,MAX(COLUMNS(_b),COLUMNS(_a)-_w)-1,1,1))";
        self.fill_reference_template(template, ends)
    }

    /// Rewrites `@`. If a range on another sheet includes the formula's row, the engine ignores its column.
    pub(super) fn rewrite_implicit_intersection(&mut self, node: Node) -> Node {
        let Node::ImplicitIntersection { child, .. } = &node else { return node };
        match **child {
            Node::RangeKind { sheet_name: Some(_), column1, column2, .. } if column1 != column2 => {
                let in_column = "LET(_v,IF(COLUMNS(_a)=1,0,COLUMN()-COLUMN(OFFSET(_a,0,0,1,1))),\
                    IF((_v<0)+(_v>=COLUMNS(_a)),#VALUE!,@OFFSET(_a,0,_v,ROWS(_a),1)))";
                self.fill(in_column, std::slice::from_ref(child))
            }
            _ => node,
        }
    }

    fn as_reference(&mut self, node: &Node) -> RewriteResult {
        if is_reference(node) {
            return Ok(node.clone());
        }
        let Node::FunctionKind { args, .. } = node else { return Err(Unsupported) };
        let places = match (&*function_name(node), &args[..]) {
            (name @ ("CHOOSE" | "IF"), [which, choices @ ..]) if self.shape(which) != ValueShape::Many => {
                let mut args =
                    vec![if name == "IF" { self.fill("IF(_a,1,2)", &args[..1]) } else { which.clone() }];
                for choice in choices {
                    args.push(self.as_reference(choice)?);
                }
                let chosen = self.build_call("CHOOSE", &args);
                // `LET` keeps this rule from matching its own result.
                return Ok(self.fill_reference_template("LET(_v,0,_a)", &[chosen]));
            }
            ("XLOOKUP", [_, _, _]) => {
                let index = "INDEX(_c,IF(ROWS(_b)=1,0,XMATCH(_a,_b)),IF(ROWS(_b)=1,XMATCH(_a,_b),0))";
                let index = self.templates.fill_in_place(index, args);
                return self.as_reference(&index);
            }
            ("INDEX", [_, places @ ..]) if places.iter().any(|it| self.shape(it) == ValueShape::Many) => {
                return Err(Unsupported);
            }
            ("INDEX", [_, _]) => "_x,@_b+0,_v,IF(ROWS(_a)=1,1,_x),_w,IF(ROWS(_a)=1,_x,1)",
            ("INDEX", [_, _, _]) => "_v,@_b+0,_w,@_c+0",
            _ => return Err(Unsupported),
        };
        // Index 0 means all rows or all columns.
        let cells = "OFFSET(_a,IF(_v-ROWS(_a)>=1,#REF!,MAX(_v-1,0)),IF(_w-COLUMNS(_a)>=1,#REF!,MAX(_w-1,0)),\
            IF(_v<1,ROWS(_a),1),IF(_w<1,COLUMNS(_a),1))";
        Ok(self.fill_reference_template(&format!("LET({places},{cells})"), args))
    }

    /// Fills a template that yields a reference. The result is wrapped in `OFFSET` so that other rules
    /// recognize it as a reference.
    fn fill_reference_template(&mut self, template: &str, parts: &[Node]) -> Node {
        let cells = self.fill(template, parts);
        self.fill("OFFSET(_a,0,0)", &[cells])
    }
}
