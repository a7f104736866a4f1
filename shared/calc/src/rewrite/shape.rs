//! Static properties of formula nodes: scalar or array, number or text.

use ironcalc_base::expressions::parser::Node;
use ironcalc_base::language::get_default_language;
use rustidocs_sheet::formula::functions::{FunctionTrait, ParameterKind, has_trait, parameter};

use super::template::template_variable_shape;

/// Last row in the engine.
pub(super) const LAST_ROW: i32 = 1_048_576;

/// Minimum height for a range to be trimmed to the used rows.
pub(super) const TALL_ROWS_MIN: i32 = 2_000;

/// Returns a function's uppercase name, or an empty string for other nodes.
pub(crate) fn function_name(node: &Node) -> String {
    match node {
        Node::FunctionKind { kind, .. } => kind.to_localized_name(get_default_language()),
        Node::NamedFunctionKind { name, .. } => name.to_uppercase(),
        _ => String::new(),
    }
}

/// Returns the name of a `LAMBDA` parameter, which the engine exposes only through `Debug`.
pub(super) fn parameter_name(parameter: &impl std::fmt::Debug) -> Option<String> {
    format!("{parameter:?}").split('"').nth(1).map(str::to_owned)
}

/// How many values a node yields.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ValueShape {
    /// One value.
    One,
    /// An array, or a range of several cells.
    Many,
    /// The shape is not known until the node is evaluated.
    Unsure,
}

impl ValueShape {
    fn and(self, other: ValueShape) -> ValueShape {
        match (self, other) {
            (ValueShape::Many, _) | (_, ValueShape::Many) => ValueShape::Many,
            (ValueShape::One, ValueShape::One) => ValueShape::One,
            _ => ValueShape::Unsure,
        }
    }

    /// Returns the shape of an expression that may evaluate to either of two nodes.
    fn or(self, other: ValueShape) -> ValueShape {
        if self == other { self } else { ValueShape::Unsure }
    }
}

/// Returns a node's shape. `variables` is the shape of the formula's own variables.
pub(super) fn shape(node: &Node, variables: ValueShape) -> ValueShape {
    let of = |node: &Node| shape(node, variables);
    match node {
        Node::RangeKind { row1, row2, column1, column2, absolute_row1, absolute_row2, .. } => {
            // If only one end of a range is relative, its size depends on the cell's position.
            let one = row1 == row2 && column1 == column2 && absolute_row1 == absolute_row2;
            if one { ValueShape::One } else { ValueShape::Many }
        }
        Node::ArrayKind(_) => ValueShape::Many,
        Node::OpRangeKind { .. }
        | Node::DefinedNameKind(_)
        | Node::TableNameKind(_)
        | Node::SpillRangeOperator { .. }
        | Node::NamedFunctionKind { .. }
        | Node::LambdaCallKind { .. }
        | Node::LambdaDefKind { .. } => ValueShape::Unsure,
        Node::NamedVariableKind { name, .. } => template_variable_shape(name).unwrap_or(variables),
        Node::OpConcatenateKind { left, right }
        | Node::OpSumKind { left, right, .. }
        | Node::OpProductKind { left, right, .. }
        | Node::OpPowerKind { left, right }
        | Node::CompareKind { left, right, .. } => of(left).and(of(right)),
        Node::UnaryKind { right, .. } => of(right),
        Node::FunctionKind { .. } if untrimmed_range(node).is_some() => ValueShape::Many,
        Node::FunctionKind { args, .. } => function_shape(&function_name(node), args, &of),
        _ => ValueShape::One,
    }
}

/// Returns true unless a formula is known to return a single value.
pub(crate) fn may_return_array(formula: &Node) -> bool {
    shape(formula, ValueShape::Unsure) != ValueShape::One
}

fn function_shape(name: &str, args: &[Node], of: &dyn Fn(&Node) -> ValueShape) -> ValueShape {
    match (name, args) {
        ("IF", [condition, then, rest @ ..]) => match of(condition) {
            ValueShape::One => of(then).or(rest.first().map_or(ValueShape::One, of)),
            shape => shape,
        },
        ("IFERROR" | "IFNA", [value, other]) => match of(value) {
            ValueShape::One => of(other).or(ValueShape::One),
            shape => shape,
        },
        ("LET", [Node::NamedVariableKind { name, .. }, .., body])
            if template_variable_shape(name).is_some() =>
        {
            of(body)
        }
        // Reductions in templates always produce a single value.
        ("REDUCE", [.., Node::LambdaDefKind { parameters, .. }])
            if parameters.first().and_then(|it| template_variable_shape(&parameter_name(it)?)).is_some() =>
        {
            ValueShape::One
        }
        ("ROW" | "COLUMN", [of_what]) => of(of_what),
        ("INDEX", [from, places @ ..]) => {
            let whole = |place: &Node| matches!(place, Node::NumberKind(0.0) | Node::EmptyArgKind);
            let line = match from {
                Node::RangeKind { row1, row2, column1, column2, .. } => row1 == row2 || column1 == column2,
                _ => false,
            };
            let one = !places.iter().any(whole) && (places.len() > 1 || line);
            let places = places.iter().map(of).fold(ValueShape::One, ValueShape::and);
            if one { places } else { ValueShape::Unsure.and(places) }
        }
        ("OFFSET", [Node::ReferenceKind { .. }, _, _]) => ValueShape::One,
        ("CHOOSE", [place, values @ ..]) if of(place) == ValueShape::One => {
            values.iter().map(of).reduce(ValueShape::or).unwrap_or(ValueShape::One)
        }
        ("XLOOKUP", [what, _, Node::RangeKind { row1, row2, column1, column2, .. }, rest @ ..])
            if row1 == row2 || column1 == column2 =>
        {
            of(what).and(rest.first().map_or(ValueShape::One, of))
        }
        _ if has_trait(name, FunctionTrait::Array) => ValueShape::Many,
        _ if has_trait(name, FunctionTrait::Unsure) => ValueShape::Unsure,
        _ => {
            let single = |(place, _): &(usize, &Node)| parameter(name, *place) != ParameterKind::Range;
            args.iter()
                .enumerate()
                .filter(single)
                .map(|(_, arg)| of(arg))
                .fold(ValueShape::One, ValueShape::and)
        }
    }
}

/// A value's static type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum StaticType {
    /// A string, a boolean, or a number with at most 15 digits. It can be concatenated without rounding.
    Short,
    /// A number that may have more digits than are displayed.
    Number,
    /// Any value.
    Any,
}

/// Returns a node's static type.
pub(super) fn static_type(node: &Node) -> StaticType {
    match node {
        Node::StringKind(_)
        | Node::BooleanKind(_)
        | Node::NumberKind(_)
        | Node::OpConcatenateKind { .. }
        | Node::CompareKind { .. }
        | Node::EmptyArgKind
        | Node::ErrorKind(_) => StaticType::Short,
        Node::OpSumKind { .. } | Node::OpProductKind { .. } | Node::OpPowerKind { .. } => StaticType::Number,
        Node::UnaryKind { right, .. } => match **right {
            Node::NumberKind(_) => StaticType::Short,
            _ => StaticType::Number,
        },
        Node::FunctionKind { args, .. } => match (&*function_name(node), &args[..]) {
            // Without a third argument, the other value is FALSE.
            ("IF", [_, then]) if static_type(then) != StaticType::Short => StaticType::Any,
            ("LET", [.., body]) => static_type(body),
            ("IF", [_, then, other]) | ("IFERROR" | "IFNA", [then, other]) => {
                let (then, other) = (static_type(then), static_type(other));
                if then == other { then } else { StaticType::Any }
            }
            (name, _) if has_trait(name, FunctionTrait::Short) => StaticType::Short,
            (name, _) if has_trait(name, FunctionTrait::Number) => StaticType::Number,
            _ => StaticType::Any,
        },
        _ => StaticType::Any,
    }
}

/// Returns true if evaluating a node twice costs about the same as storing its value.
pub(super) fn is_cheap(node: &Node) -> bool {
    cost(node) <= 4
}

/// Returns the number of values and cells that are read to evaluate a node. A function call is assigned a
/// high cost.
fn cost(node: &Node) -> usize {
    match node {
        Node::StringKind(_)
        | Node::BooleanKind(_)
        | Node::NumberKind(_)
        | Node::ReferenceKind { .. }
        | Node::RangeKind { .. }
        | Node::NamedVariableKind { .. }
        | Node::DefinedNameKind(_)
        | Node::ArrayKind(_)
        | Node::EmptyArgKind
        | Node::ErrorKind(_) => 1,
        Node::OpSumKind { left, right, .. } | Node::OpProductKind { left, right, .. }
            if is_single(left) && is_single(right) =>
        {
            cost(left) + cost(right)
        }
        Node::UnaryKind { right, .. } if is_single(right) => cost(right),
        _ => 100,
    }
}

fn is_single(node: &Node) -> bool {
    !matches!(node, Node::RangeKind { .. } | Node::ArrayKind(_) | Node::DefinedNameKind(_))
}

/// Returns the sheet and height of a very tall range, such as whole columns.
pub(super) fn tall_range(node: &Node) -> Option<(u32, i32)> {
    let Node::RangeKind { sheet_index, row1, row2, absolute_row1, absolute_row2, .. } = node else {
        return None;
    };
    let rows = row2 - row1 + 1;
    (absolute_row1 == absolute_row2 && rows >= TALL_ROWS_MIN).then_some((*sheet_index, rows))
}

/// Returns the original range of a node that was trimmed to the used rows.
pub(super) fn untrimmed_range(node: &Node) -> Option<&Node> {
    let Node::FunctionKind { args, .. } = node else { return None };
    match &args[..] {
        [whole, Node::NumberKind(0.0), Node::NumberKind(0.0), _] if function_name(node) == "OFFSET" => {
            tall_range(whole).map(|_| whole).or_else(|| untrimmed_range(whole))
        }
        [first, _, Node::NumberKind(0.0)] if function_name(node) == "OFFSET" => untrimmed_range(first),
        _ => None,
    }
}
