//! Traversal of a formula node's direct children.

use ironcalc_base::expressions::parser::Node;

/// Calls `visit` for each direct child of a node.
pub(crate) fn for_each_child(node: &mut Node, visit: &mut dyn FnMut(&mut Node)) {
    match node {
        Node::OpRangeKind { left, right }
        | Node::OpConcatenateKind { left, right }
        | Node::OpSumKind { left, right, .. }
        | Node::OpProductKind { left, right, .. }
        | Node::OpPowerKind { left, right }
        | Node::CompareKind { left, right, .. } => {
            visit(left);
            visit(right);
        }
        Node::UnaryKind { right, .. } => visit(right),
        Node::ImplicitIntersection { child, .. } | Node::SpillRangeOperator { child } => visit(child),
        Node::FunctionKind { args, .. } | Node::NamedFunctionKind { args, .. } => {
            args.iter_mut().for_each(visit)
        }
        Node::LambdaDefKind { body, .. } => visit(body),
        Node::LambdaCallKind { lambda, args } => {
            visit(lambda);
            args.iter_mut().for_each(visit);
        }
        _ => {}
    }
}
