//! `COUNTIF` and similar functions. The engine gets some criteria wrong: `<>text` misses numbers and empty
//! cells, `<=text` and `>=text` are swapped, `>10%` is parsed as text, and an array of criteria matches
//! nothing.
//!
//! Each affected criterion is split into two mutually exclusive criteria that the engine evaluates correctly.
//! `<>x` becomes `<>x*` and `x?*`, which match cells that do not start with x and cells that have more text
//! after x. `<=x` becomes `<x` and `=x`. For `<>5`, the engine also matches the text `5`, so those matches
//! are subtracted.

use ironcalc_base::expressions::parser::Node;
use ironcalc_base::expressions::token::Error;
use rustidocs_sheet::{CellInput, InputContext};

use super::shape::{ValueShape, function_name};
use super::{RewriteResult, Rewriter, Unsupported};

/// Maximum number of split criteria in one function.
const SPLIT_MAX: usize = 4;

/// The operation applied to cells that match all criteria.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Aggregation {
    Count,
    Sum,
    Average,
    Max,
    Min,
}

/// A criterion in a form that the engine evaluates correctly.
enum Criterion {
    One(Node),
    Two(Node, Node),
    /// Selects the first criterion if a test is true, otherwise the second.
    Either {
        test: Node,
        then: Box<Criterion>,
        other: Box<Criterion>,
    },
    /// The `<>` and `=` criteria for the same number. The engine incorrectly includes strings that match the
    /// `=` criterion.
    NoNumber {
        whole: Node,
        equal: Node,
    },
}

impl Rewriter {
    pub(super) fn rewrite_criteria_function(&mut self, name: &str, args: &[Node]) -> RewriteResult {
        let goal = match name {
            "COUNTIF" | "COUNTIFS" => Aggregation::Count,
            "SUMIF" | "SUMIFS" => Aggregation::Sum,
            "AVERAGEIF" | "AVERAGEIFS" => Aggregation::Average,
            "MAXIFS" => Aggregation::Max,
            _ => Aggregation::Min,
        };
        let are_pairs = |args: &[Node]| !args.is_empty() && args.len().is_multiple_of(2);
        let (values, pairs) = match (name, args) {
            ("COUNTIF", [_, _]) => (None, args),
            ("SUMIF" | "AVERAGEIF", [range, _]) => (Some(range.clone()), args),
            ("SUMIF" | "AVERAGEIF", [range, _, values])
                if matches!(&*function_name(values), "OFFSET" | "INDIRECT") && size(range).is_some()
                    || matches!(values, Node::ReferenceKind { .. }) && size(&as_range(range)).is_none() =>
            {
                let resized = "OFFSET(_a,0,0,ROWS(_b),COLUMNS(_b))";
                (Some(self.templates.fill_in_place(resized, &[values.clone(), range.clone()])), &args[..2])
            }
            ("SUMIF" | "AVERAGEIF", [range, _, values]) => {
                (Some(resize_to_match(&as_range(values), &as_range(range))), &args[..2])
            }
            ("COUNTIFS", pairs) if are_pairs(pairs) => (None, pairs),
            ("SUMIFS" | "AVERAGEIFS" | "MAXIFS" | "MINIFS", [values, pairs @ ..]) if are_pairs(pairs) => {
                (Some(values.clone()), pairs)
            }
            _ => return Ok(Node::ErrorKind(Error::VALUE)),
        };
        let values = values.as_ref().map(as_range);
        let pairs: Vec<_> = pairs.chunks_exact(2).map(|pair| (as_range(&pair[0]), pair[1].clone())).collect();
        let sizes: Vec<_> =
            values.iter().chain(pairs.iter().map(|(range, _)| range)).filter_map(size).collect();
        if sizes.windows(2).any(|two| two[0] != two[1]) {
            return Ok(Node::ErrorKind(Error::VALUE));
        }
        self.for_each_criterion(goal, values.as_ref(), pairs)
    }

    /// Produces one result per element of a criteria array.
    fn for_each_criterion(
        &mut self,
        goal: Aggregation,
        values: Option<&Node>,
        mut pairs: Vec<(Node, Node)>,
    ) -> RewriteResult {
        let many: Vec<usize> =
            (0..pairs.len()).filter(|at| self.shape(&pairs[*at].1) != ValueShape::One).collect();
        if many.is_empty() {
            // The compared value may be needed several times.
            let criteria: Vec<Node> =
                pairs.iter_mut().map(|(_, criterion)| operand_mut(criterion).clone()).collect();
            let matching = self.with_bindings(&criteria, |rewriter, criteria| {
                for ((_, criterion), cheap) in pairs.iter_mut().zip(criteria) {
                    *operand_mut(criterion) = cheap.clone();
                }
                rewriter.split_criteria(goal, values, &pairs).ok()
            });
            return matching.ok_or(Unsupported);
        }
        let arrays: Vec<Node> = many.iter().map(|at| pairs[*at].1.clone()).collect();
        let (mut map, elements) = self.build_map_call(&arrays)?;
        many.iter().zip(elements).for_each(|(at, element)| pairs[*at].1 = element);
        let each = self.for_each_criterion(goal, values, pairs)?;
        super::arrays::set_body(&mut map, each)?;
        Ok(map)
    }

    /// Builds the call for scalar criteria, splitting each as needed.
    fn split_criteria(
        &mut self,
        goal: Aggregation,
        values: Option<&Node>,
        pairs: &[(Node, Node)],
    ) -> RewriteResult {
        let criteria = pairs.iter().map(|(range, criterion)| Ok((range.clone(), self.criterion(criterion)?)));
        let mut criteria = criteria.collect::<Result<Vec<_>, Unsupported>>()?;
        let is_split = |(_, criterion): &&(Node, Criterion)| !matches!(criterion, Criterion::One(_));
        if criteria.iter().filter(is_split).count() <= SPLIT_MAX {
            return Ok(self.build_match(goal, values, &mut Vec::new(), &criteria));
        }
        // Each split doubles the size of the formula, so splitting is disabled when there are many criteria.
        let mut tests = Vec::new();
        for (range, criterion) in &mut criteria {
            while let Criterion::Either { test, other, .. } = criterion {
                tests.push(test.clone());
                *criterion = std::mem::replace(&mut **other, Criterion::One(Node::EmptyArgKind));
            }
            if let Criterion::NoNumber { whole, equal } = criterion {
                tests.push(self.fill("COUNTIFS(_a,\"*\",_a,_b)>0", &[range.clone(), equal.clone()]));
                *criterion = Criterion::One(whole.clone());
            }
        }
        if criteria.iter().filter(is_split).count() > SPLIT_MAX {
            return Err(Unsupported);
        }
        let matching = self.build_match(goal, values, &mut Vec::new(), &criteria);
        let parts = [self.build_call("OR", &tests), matching, Node::ErrorKind(Error::NIMPL)];
        Ok(self.fill("IF(_a,_c,_b)", &parts))
    }

    /// Builds the call for cells that match the criteria in `done` and `rest`.
    fn build_match(
        &mut self,
        goal: Aggregation,
        values: Option<&Node>,
        done: &mut Vec<Node>,
        rest: &[(Node, Criterion)],
    ) -> Node {
        let [(range, criterion), rest @ ..] = rest else { return self.call(goal, values, done) };
        self.build_match_with(goal, values, done, (range, criterion), rest)
    }

    /// Builds the function call for cells that match the given criterion as well as the criteria in `done`
    /// and `rest`.
    fn build_match_with(
        &mut self,
        goal: Aggregation,
        values: Option<&Node>,
        done: &mut Vec<Node>,
        (range, criterion): (&Node, &Criterion),
        rest: &[(Node, Criterion)],
    ) -> Node {
        let mut with = |rewriter: &mut Rewriter, goal: Aggregation, criteria: &[&Node]| {
            done.extend(criteria.iter().flat_map(|criterion| [range.clone(), (*criterion).clone()]));
            let matching = rewriter.build_match(goal, values, done, rest);
            done.truncate(done.len() - 2 * criteria.len());
            matching
        };
        let text = Node::StringKind("*".to_owned());
        // The result is the sum or the difference of two matches.
        let (first, sign, second) = match criterion {
            Criterion::One(criterion) => return with(self, goal, &[criterion]),
            Criterion::Either { test, then, other } => {
                let then = self.build_match_with(goal, values, done, (range, then), rest);
                let other = self.build_match_with(goal, values, done, (range, other), rest);
                return self.fill("IF(_a,_b,_c)", &[test.clone(), then, other]);
            }
            Criterion::NoNumber { whole, equal } if matches!(goal, Aggregation::Max | Aggregation::Min) => {
                let texts = with(self, Aggregation::Count, &[&text, equal]);
                let parts = [texts, with(self, goal, &[whole]), Node::ErrorKind(Error::NIMPL)];
                return self.fill("IF(_a=0,_b,_c)", &parts);
            }
            Criterion::NoNumber { whole, equal } => (whole, '-', vec![&text, equal]),
            Criterion::Two(first, second) => (first, '+', vec![second]),
        };
        let template = match goal {
            Aggregation::Count | Aggregation::Sum => &format!("_a{sign}_b"),
            Aggregation::Average => &format!("(_a{sign}_b)/(_c{sign}_d)"),
            Aggregation::Max => "IF(_c=0,_b,IF(_d=0,_a,MAX(_a,_b)))",
            Aggregation::Min => "IF(_c=0,_b,IF(_d=0,_a,MIN(_a,_b)))",
        };
        let mut both = |goal| [with(self, goal, &[first]), with(self, goal, &second)];
        let mut parts = Vec::from(both(if goal == Aggregation::Average { Aggregation::Sum } else { goal }));
        if !matches!(goal, Aggregation::Count | Aggregation::Sum) {
            parts.extend(both(Aggregation::Count));
        }
        self.fill(template, &parts)
    }

    fn call(&mut self, goal: Aggregation, values: Option<&Node>, pairs: &[Node]) -> Node {
        let name = match goal {
            Aggregation::Count => "COUNTIFS",
            Aggregation::Sum => "SUMIFS",
            Aggregation::Average => "AVERAGEIFS",
            Aggregation::Max => "MAXIFS",
            Aggregation::Min => "MINIFS",
        };
        let mut args: Vec<Node> = values.into_iter().cloned().collect();
        if goal == Aggregation::Count && !args.is_empty() {
            // Only numeric values count.
            args.push(Node::StringKind("<1E308".to_owned()));
        }
        args.extend_from_slice(pairs);
        self.build_call(name, &args)
    }

    fn criterion(&mut self, criterion: &Node) -> Result<Criterion, Unsupported> {
        match criterion {
            Node::StringKind(text) => self.literal_criterion(text),
            Node::OpConcatenateKind { left, right } => match &**left {
                Node::StringKind(operator) if matches!(&**operator, "<>" | "<=" | ">=") => {
                    if super::shape::static_type(right) == super::shape::StaticType::Number {
                        let whole = criterion.clone();
                        return Ok(match &**operator {
                            "<>" => {
                                let equal = self.fill("\"=\"&_a", std::slice::from_ref(&**right));
                                Criterion::NoNumber { whole, equal }
                            }
                            _ => Criterion::One(whole),
                        });
                    }
                    Ok(self.operator_criterion(operator, right, criterion))
                }
                Node::StringKind(start)
                    if !start.is_empty()
                        && !["<>", "<=", ">="].iter().any(|double| start.starts_with(double)) =>
                {
                    Ok(Criterion::One(criterion.clone()))
                }
                _ => Ok(self.dynamic_criterion(criterion)),
            },
            Node::ReferenceKind { .. } | Node::NamedVariableKind { .. } | Node::FunctionKind { .. } => {
                Ok(self.dynamic_criterion(criterion))
            }
            _ => Ok(Criterion::One(criterion.clone())),
        }
    }

    /// Converts a literal criterion.
    fn literal_criterion(&mut self, text: &str) -> Result<Criterion, Unsupported> {
        let operators = ["<>", "<=", ">=", "<", ">", "="];
        let operator = operators.into_iter().find(|operator| text.starts_with(operator)).unwrap_or_default();
        let value = &text[operator.len()..];
        let whole = Node::StringKind(text.to_owned());
        // The engine compares a time such as `1:45` as text.
        if value.contains(':')
            && let CellInput::Number(time, _) = CellInput::parse(value, &InputContext::default())
        {
            let numeric = Node::StringKind(format!("{operator}{time}"));
            return Ok(match operator {
                "" | "=" => Criterion::Two(numeric, whole),
                "<>" => Criterion::NoNumber { whole: numeric, equal: Node::StringKind(value.to_owned()) },
                _ => Criterion::One(numeric),
            });
        }
        let number = value.parse::<f64>().is_ok_and(f64::is_finite);
        let engines = value.is_empty() || number || value.starts_with('#');
        let like_number = value.contains(|c: char| c.is_ascii_digit())
            && !value.contains(|c: char| c.is_alphabetic() || matches!(c, '*' | '?' | '~' | '"'));
        if number && operator == "<>" {
            return Ok(Criterion::NoNumber { whole, equal: Node::StringKind(format!("={value}")) });
        }
        if engines {
            return Ok(Criterion::One(whole));
        }
        if ["true", "false"].contains(&&*value.to_lowercase()) {
            return if matches!(operator, "" | "=" | "<>") {
                Ok(Criterion::One(whole))
            } else {
                Err(Unsupported)
            };
        }
        let value = Node::StringKind(value.to_owned());
        if !matches!(operator, "<>" | "<=" | ">=") {
            if !like_number {
                return Ok(Criterion::One(whole));
            }
            let parts = [Node::StringKind(operator.to_owned()), value, whole];
            return Ok(Criterion::One(self.fill("IFERROR(_a&VALUE(_b),_c)", &parts)));
        }
        if like_number {
            return Ok(self.operator_criterion(operator, &value, &whole));
        }
        if let Node::StringKind(value) = &value
            && value.contains(['*', '?'])
        {
            return if operator == "<>" { Ok(Criterion::One(whole)) } else { Err(Unsupported) };
        }
        Ok(self.split_text_criterion(operator, &value))
    }

    /// Converts `<>`, `<=` or `>=` followed by a value that may be a number or text.
    fn operator_criterion(&mut self, operator: &str, value: &Node, whole: &Node) -> Criterion {
        let test = self.fill(
            "IF(ISTEXT(_a),AND(_a<>\"\",ISERROR(VALUE(_a)),ISERROR(FIND(\"*\",_a)),ISERROR(FIND(\"?\",_a))),FALSE)",
            std::slice::from_ref(value),
        );
        let then = Box::new(self.split_text_criterion(operator, value));
        let parts = [Node::StringKind(operator.to_owned()), value.clone(), whole.clone()];
        let whole = self.fill("IF(ISTEXT(_b),IFERROR(_a&VALUE(_b),_c),_c)", &parts);
        let other = match operator {
            "<>" => {
                let equal =
                    "IF(ISNUMBER(_a),\"=\"&_a,IF(ISTEXT(_a),IF(_a=\"\",_b,IFERROR(\"=\"&VALUE(_a),_b)),_b))";
                // A text value never equals an error value.
                let equal = self.fill(equal, &[value.clone(), Node::StringKind("=#N/A".to_owned())]);
                Criterion::NoNumber { whole, equal }
            }
            _ => Criterion::One(whole),
        };
        Criterion::Either { test, then, other: Box::new(other) }
    }

    /// Converts a criterion that comes from a cell or function, whose value is not known in advance.
    fn dynamic_criterion(&mut self, criterion: &Node) -> Criterion {
        let one = std::slice::from_ref(criterion);
        let test = self.fill(
            "IF(ISTEXT(_a),IF(OR(LEFT(_a,2)=\"<>\",LEFT(_a,2)=\"<=\",LEFT(_a,2)=\">=\"),AND(LEN(_a)>2,\
             ISERROR(VALUE(MID(_a,3,255))),ISERROR(FIND(\"*\",_a)),ISERROR(FIND(\"?\",_a))),FALSE),FALSE)",
            one,
        );
        let first = self.fill("IF(LEFT(_a,2)=\"<>\",_a&\"*\",LEFT(_a,1)&MID(_a,3,255))", one);
        let second = self.fill("IF(LEFT(_a,2)=\"<>\",MID(_a,3,255)&\"?*\",\"=\"&MID(_a,3,255))", one);
        let is_no_number = "IF(ISTEXT(_a),IF(LEFT(_a,2)=\"<>\",ISNUMBER(VALUE(MID(_a,3,255))),FALSE),FALSE)";
        let no_number =
            Criterion::NoNumber { whole: criterion.clone(), equal: self.fill("\"=\"&MID(_a,3,255)", one) };
        let other = Criterion::Either {
            test: self.fill(is_no_number, one),
            then: Box::new(no_number),
            other: Box::new(Criterion::One(criterion.clone())),
        };
        Criterion::Either { test, then: Box::new(Criterion::Two(first, second)), other: Box::new(other) }
    }

    /// Returns two disjoint text criteria that together match the same cells as the original.
    fn split_text_criterion(&mut self, operator: &str, value: &Node) -> Criterion {
        let [first, second] = match operator {
            "<>" => ["\"<>\"&_a&\"*\"", "_a&\"?*\""],
            "<=" => ["\"<\"&_a", "\"=\"&_a"],
            _ => ["\">\"&_a", "\"=\"&_a"],
        };
        let value = std::slice::from_ref(value);
        Criterion::Two(self.fill(first, value), self.fill(second, value))
    }
}

/// Returns true if a criterion is a literal operator followed by a computed value.
fn has_operator(criterion: &Node) -> bool {
    matches!(criterion, Node::OpConcatenateKind { left, .. } if matches!(**left, Node::StringKind(_)))
}

/// Returns a criterion's operand.
fn operand_mut(criterion: &mut Node) -> &mut Node {
    if !has_operator(criterion) {
        return criterion;
    }
    match criterion {
        Node::OpConcatenateKind { right, .. } => right,
        criterion => criterion,
    }
}

/// Converts a single cell to a range, because these functions accept only ranges.
pub(super) fn as_range(node: &Node) -> Node {
    match node {
        Node::ReferenceKind { sheet_name, sheet_index, absolute_row, absolute_column, row, column } => {
            Node::RangeKind {
                sheet_name: sheet_name.clone(),
                sheet_index: *sheet_index,
                absolute_row1: *absolute_row,
                absolute_column1: *absolute_column,
                row1: *row,
                column1: *column,
                absolute_row2: *absolute_row,
                absolute_column2: *absolute_column,
                row2: *row,
                column2: *column,
            }
        }
        node => node.clone(),
    }
}

/// Returns a range's height and width, each minus one, provided that its endpoints are both relative or both
/// absolute.
pub(super) fn size(node: &Node) -> Option<(i32, i32)> {
    match node {
        Node::RangeKind {
            row1,
            row2,
            column1,
            column2,
            absolute_row1,
            absolute_row2,
            absolute_column1,
            absolute_column2,
            ..
        } if absolute_row1 == absolute_row2 && absolute_column1 == absolute_column2 => {
            Some((row2 - row1, column2 - column1))
        }
        _ => None,
    }
}

/// Returns the `SUMIF` value range, anchored at its first cell and resized to match the criteria range.
fn resize_to_match(values: &Node, matched: &Node) -> Node {
    let (Some(size), Some(_)) = (size(matched), size(values)) else { return values.clone() };
    let mut values = values.clone();
    if let Node::RangeKind { row1, row2, column1, column2, .. } = &mut values {
        (*row2, *column2) = (*row1 + size.0, *column1 + size.1);
    }
    values
}
