//! Rewrites scalar functions that are applied to arrays, as well as array functions that the engine evaluates
//! incorrectly.

use ironcalc_base::expressions::parser::Node;
use ironcalc_base::expressions::token::Error;
use rustidocs_sheet::formula::functions::{FunctionTrait, ParameterKind, has_trait, parameter};

use super::shape::{StaticType, ValueShape, function_name, parameter_name, static_type};
use super::template::is_reference_variable;
use super::{RewriteResult, Rewriter, Unsupported, criteria};

impl Rewriter {
    /// Rewrites a function before its arguments are rewritten.
    pub(super) fn rewrite_before_args(
        &mut self,
        name: &str,
        args: &[Node],
    ) -> Result<Option<Node>, Unsupported> {
        Ok(match (name, args) {
            ("IFS", [condition, value]) => {
                Some(self.fill("IF(_a,_b,NA())", &[condition.clone(), value.clone()]))
            }
            ("IFS", [condition, value, rest @ ..]) if rest.len() % 2 == 0 => {
                let rest = self.build_call("IFS", rest);
                Some(self.fill("IF(_a,_b,_c)", &[condition.clone(), value.clone(), rest]))
            }
            // A common idiom for placing columns side by side. The engine's `CHOOSE` only takes scalars.
            ("CHOOSE", [places @ Node::ArrayKind(_), choices @ ..]) => {
                Some(choices.iter().enumerate().rfold(Node::ErrorKind(Error::VALUE), |rest, (at, choice)| {
                    self.fill(&format!("IF(_a={},_b,_c)", at + 1), &[places.clone(), choice.clone(), rest])
                }))
            }
            ("OFFSET", [given @ .., Node::EmptyArgKind]) if given.len() >= 3 => {
                Some(self.build_call(name, given))
            }
            // The height defaults to the height of the reference.
            ("OFFSET", [from, rows, cols, Node::EmptyArgKind, width]) => {
                let height = self.build_call("ROWS", std::slice::from_ref(from));
                Some(
                    self.build_call(name, &[from.clone(), rows.clone(), cols.clone(), height, width.clone()]),
                )
            }
            // A negative size extends up or left.
            ("OFFSET", [_, _, _, sizes @ ..]) if sizes.len() <= 2 => {
                sizes.iter().position(|size| matches!(size, Node::UnaryKind { .. })).map(|axis| {
                    let (mut args, parts) = (args.to_vec(), [args[axis + 1].clone(), sizes[axis].clone()]);
                    args[axis + 1] = self.fill("_a+MIN(_b+1,0)", &parts);
                    args[axis + 3] = self.fill("ABS(_b)", &parts);
                    self.build_call(name, &args)
                })
            }
            // The engine short-circuits, missing errors in later conditions.
            ("AND" | "OR", [first, rest @ ..])
                if !rest.is_empty() && args.iter().all(|arg| self.is_condition(arg)) =>
            {
                let all = rest.iter().fold(first.clone(), |all, next| {
                    self.fill(if name == "AND" { "_a*_b" } else { "_a+_b" }, &[all, next.clone()])
                });
                Some(self.fill("IF(_a,TRUE,FALSE)", &[all]))
            }
            _ if matches!(name, "SUBTOTAL" | "N" | "T") || has_trait(name, FunctionTrait::Criteria) => {
                self.for_each_range(name, args)?
            }
            _ => None,
        })
    }

    /// Returns true if a node yields a single boolean.
    fn is_condition(&self, node: &Node) -> bool {
        let is_logical = match node {
            Node::CompareKind { .. } | Node::BooleanKind(_) => true,
            node => has_trait(&function_name(node), FunctionTrait::Logical),
        };
        is_logical && self.shape(node) == ValueShape::One
    }

    /// Builds a call to the named function.
    pub(super) fn build_call(&mut self, name: &str, args: &[Node]) -> Node {
        let mut call = self.fill(&format!("{name}(0)"), &[]);
        if let Node::FunctionKind { args: of_call, .. } | Node::NamedFunctionKind { args: of_call, .. } =
            &mut call
        {
            *of_call = args.to_vec();
        }
        call
    }

    /// Rewrites a function whose arguments are already rewritten.
    pub(super) fn rewrite_call(&mut self, name: &str, mut node: Node) -> RewriteResult {
        if let Node::FunctionKind { args, .. } = &mut node {
            for (place, arg) in args.iter_mut().enumerate() {
                if parameter(name, place) == ParameterKind::Text
                    || name == "CONCAT" && self.shape(arg) == ValueShape::One
                {
                    let taken = std::mem::replace(arg, Node::EmptyArgKind);
                    *arg = self.as_text(taken);
                }
                // An omitted argument means 0 or the first option. The engine ignores or rejects it.
                match (name, place, &arg) {
                    ("NETWORKDAYS" | "WORKDAY", 2, _) | ("NETWORKDAYS.INTL" | "WORKDAY.INTL", 3, _) => {
                        // A single empty cell in the holidays argument must not be treated as a date.
                        *arg = criteria::as_range(arg);
                    }
                    ("COUNT" | "COUNTA" | "AVERAGE" | "MEDIAN", _, Node::EmptyArgKind) => {
                        *arg = Node::NumberKind(0.0)
                    }
                    // The engine does not coerce text to a number here.
                    ("LEFT" | "RIGHT" | "MID", 1.., Node::StringKind(_) | Node::ReferenceKind { .. }) => {
                        *arg = self.fill("_a*1", std::slice::from_ref(arg));
                    }
                    // The engine rejects an omitted argument, which means an empty string.
                    ("SUBSTITUTE", 2, Node::EmptyArgKind) => *arg = Node::StringKind(String::new()),
                    // Text in a cell selected by `IF` is skipped, as in any other cell.
                    ("SUM", _, Node::FunctionKind { args, .. })
                        if function_name(arg) == "IF" && self.shape(arg) == ValueShape::One =>
                    {
                        let sum = |(place, branch): (usize, &Node)| match branch {
                            Node::ReferenceKind { .. } if place > 0 => {
                                self.build_call("SUM", std::slice::from_ref(branch))
                            }
                            _ => branch.clone(),
                        };
                        let args: Vec<Node> = args.iter().enumerate().map(sum).collect();
                        *arg = self.build_call("IF", &args);
                    }
                    ("MATCH", 1, _) | ("INDEX", 0, _) => *arg = criteria::as_range(arg),
                    ("TEXTJOIN", 1, Node::EmptyArgKind) => *arg = Node::BooleanKind(true),
                    ("SORT", 1 | 2, Node::EmptyArgKind) => *arg = Node::NumberKind(1.0),
                    _ => {}
                }
            }
        }
        let (Node::FunctionKind { args, .. } | Node::NamedFunctionKind { args, .. }) = &node else {
            return Ok(node);
        };
        match (name, &args[..]) {
            ("TEXTJOIN", [delimiter, ignore, values @ ..]) if !values.is_empty() => {
                return Ok(self.rewrite_textjoin(delimiter, ignore, values));
            }
            // The engine short-circuits, missing errors in later values.
            ("AND" | "OR", [_, ..]) => {
                let args = args.clone();
                let checked = self.with_bindings(&args, |rewriter, args| {
                    let may_fail = |arg: &&Node| !matches!(arg, Node::StringKind(_) | Node::BooleanKind(_));
                    let mut errors: Vec<Node> = args.iter().filter(may_fail).cloned().collect();
                    errors.push(Node::NumberKind(0.0));
                    let parts = [rewriter.build_call("SUM", &errors), rewriter.build_call(name, args)];
                    Some(rewriter.fill("IF(ISERROR(_a),_a,_b)", &parts))
                });
                return checked.ok_or(Unsupported);
            }
            ("INDIRECT", [text, rest @ ..]) => {
                let mut args = vec![self.rewrite_indirect_target(text)];
                args.extend_from_slice(rest);
                return Ok(self.build_call("INDIRECT", &args));
            }
            ("CELL", [Node::StringKind(what), cell @ ..]) if what.eq_ignore_ascii_case("filename") => {
                // Commonly used to extract the sheet name. Documents have no file name.
                let sheet = match cell {
                    [Node::ReferenceKind { sheet_index, .. }] => Node::NumberKind(f64::from(sheet_index + 1)),
                    _ => self.build_call("SHEET", cell),
                };
                let parts = [self.metadata_cell(1, 2), sheet];
                return Ok(self.fill("\"[workbook]\"&OFFSET(_a,_b-1,0)", &parts));
            }
            ("TEXT", [value, format]) => return Ok(self.rewrite_text_call(value, format)),
            ("SUBTOTAL", [Node::NumberKind(function), range]) if function_name(range) == "OFFSET" => {
                if let Some(args) = self.without_hidden_rows(*function, range) {
                    return Ok(self.build_call(name, &args));
                }
            }
            ("AGGREGATE", [function, options, rest @ ..]) if !rest.is_empty() => {
                return self.rewrite_aggregate(function, options, rest);
            }
            _ => {}
        }
        if has_trait(name, FunctionTrait::Criteria) {
            return self.rewrite_criteria_function(name, args);
        }
        let args = args.clone();
        if let Some(whole) = self.rewrite_array_function(name, &args)? {
            return Ok(whole);
        }
        if has_trait(name, FunctionTrait::Elementwise) || matches!(node, Node::NamedFunctionKind { .. }) {
            return self.apply_rule(name, node);
        }
        self.for_each_element(name, node, &args)
    }

    /// Applies a function elementwise over its array arguments. `args` are the arguments of `node`.
    fn for_each_element(&mut self, name: &str, mut node: Node, args: &[Node]) -> RewriteResult {
        let is_array = |place: &usize| {
            parameter(name, *place) != ParameterKind::Range && self.shape(&args[*place]) != ValueShape::One
        };
        let many: Vec<usize> = (0..args.len()).filter(is_array).collect();
        if many.is_empty() {
            return self.apply_rule(name, node);
        }
        let Node::FunctionKind { args, .. } = &mut node else { return Ok(node) };
        let arrays: Vec<Node> = many.iter().map(|place| args[*place].clone()).collect();
        let (mut map, elements) = self.build_map_call(&arrays)?;
        many.iter().zip(elements).for_each(|(place, element)| args[*place] = element);
        set_body(&mut map, self.apply_rule(name, node)?)?;
        Ok(map)
    }

    /// Applies a function to each range that `OFFSET` or `INDIRECT` produces from an array, since the engine
    /// has no arrays of ranges. Returns `None` if there is no such argument.
    fn for_each_range(&mut self, name: &str, args: &[Node]) -> Result<Option<Node>, Unsupported> {
        let mut args = args.to_vec();
        let mut arrays: Vec<&mut Node> = Vec::new();
        for arg in &mut args {
            let first = match &*function_name(arg) {
                "OFFSET" => 1,
                "INDIRECT" => 0,
                _ => continue,
            };
            if let Node::FunctionKind { args, .. } = arg {
                arrays.extend(args.iter_mut().skip(first).filter(|arg| self.shape(arg) == ValueShape::Many));
            }
        }
        if arrays.is_empty() {
            return Ok(None);
        }
        let (mut map, elements) =
            self.build_map_call(&arrays.iter().map(|it| (**it).clone()).collect::<Vec<_>>())?;
        arrays.into_iter().zip(elements).for_each(|(array, element)| *array = element);
        set_body(&mut map, self.build_call(name, &args))?;
        Ok(Some(map))
    }

    /// Returns `SUBTOTAL` arguments that make the engine skip hidden rows in a computed range. `None` for any
    /// other range; see [`crate::subtotals`].
    fn without_hidden_rows(&mut self, function: f64, range: &Node) -> Option<[Node; 2]> {
        let Node::FunctionKind { args, .. } = range else { return None };
        let (Node::ReferenceKind { sheet_index, .. } | Node::RangeKind { sheet_index, .. }) = args.first()?
        else {
            return None;
        };
        self.reads_hidden_rows = true;
        let more = if function < 100.0 && self.filtered.contains(sheet_index) { 100.0 } else { 0.0 };
        Some([Node::NumberKind(function + more), range.clone()])
    }

    /// Rewrites array functions that the engine rejects or gets wrong.
    fn rewrite_array_function(&mut self, name: &str, args: &[Node]) -> Result<Option<Node>, Unsupported> {
        if has_trait(name, FunctionTrait::OnlyNumbers) {
            let args: Vec<Node> = args.iter().map(|arg| self.numbers_only(arg)).collect();
            let node = self.build_call(name, &args);
            return self.apply_rule(name, node).map(Some);
        }
        if has_trait(name, FunctionTrait::Spread) {
            return Ok(self.rewrite_dispersion(name, args));
        }
        // `CONCAT` must convert the numbers in a range too.
        let computed =
            |node: &Node| self.shape(node) != ValueShape::One && (name == "CONCAT" || !is_reference(node));
        if !args.iter().any(computed) {
            return Ok(None);
        }
        let computed: Vec<bool> = args.iter().map(computed).collect();
        Ok(match (name, args) {
            ("COUNT", _) => {
                let each = args.iter().zip(&computed).map(|(arg, computed)| match computed {
                    true => self.fill("SUM(IFERROR((_a<\"\")*1,0))", std::slice::from_ref(arg)),
                    false => self.build_call("COUNT", std::slice::from_ref(arg)),
                });
                let each: Vec<Node> = each.collect();
                Some(self.build_call("SUM", &each))
            }
            ("PRODUCT", _) => {
                let product = "REDUCE(1,_a,LAMBDA(_v,_w,IF(ISNUMBER(_w),_v*_w,IF(ISERROR(_w),_w,_v))))";
                let each = self.apply_template_to_marked(&computed, product, args);
                Some(self.build_call("PRODUCT", &each))
            }
            ("CONCAT", _) => {
                let each = args.iter().zip(&computed).map(|(arg, computed)| match computed {
                    true => {
                        let arg = self.as_text(arg.clone());
                        self.fill("REDUCE(\"\",_a,LAMBDA(_v,_w,_v&_w))", &[arg])
                    }
                    false => arg.clone(),
                });
                let each: Vec<Node> = each.collect();
                Some(self.build_call("CONCAT", &each))
            }
            ("NPV", [rate, values @ ..]) => {
                let columns: Vec<Node> =
                    values.iter().map(|arg| self.fill("TOCOL(_a)", std::slice::from_ref(arg))).collect();
                let column =
                    if columns.len() == 1 { columns[0].clone() } else { self.build_call("VSTACK", &columns) };
                let numbers = self.fill("FILTER(_a,IFERROR(_a<\"\",TRUE))", &[column]);
                Some(self.fill("SUM(_b/(1+_a)^SEQUENCE(ROWS(_b)))", &[rate.clone(), numbers]))
            }
            // Only a range can have empty cells.
            ("COUNTBLANK", _) => Some(Node::ErrorKind(Error::VALUE)),
            ("AVERAGEA" | "MAXA" | "MINA", _) => {
                let numbers = "MAP(_a,LAMBDA(_v,IF(ISLOGICAL(_v),_v*1,IF(ISTEXT(_v),0,_v))))";
                let each = self.apply_template_to_marked(&computed, numbers, args);
                // All values are numbers now. The engine's `AVERAGEA` does not accept arrays.
                Some(self.build_call(if name == "AVERAGEA" { "AVERAGE" } else { name }, &each))
            }
            _ if has_trait(name, FunctionTrait::SkipsTexts) => {
                let mut args = args.to_vec();
                for (place, arg) in args.iter_mut().enumerate() {
                    let whole = parameter(name, place) == ParameterKind::Range;
                    if whole
                        && self.shape(arg) == ValueShape::Many
                        && !is_reference(arg)
                        && may_be_logical(arg)
                    {
                        *arg = self.fill("IF(IFERROR(_a<\"\",TRUE),_a,\"\")", std::slice::from_ref(arg));
                    }
                }
                let node = self.build_call(name, &args);
                Some(self.for_each_element(name, node, &args)?)
            }
            _ => None,
        })
    }

    /// Applies a template to each marked argument, leaving the others unchanged.
    fn apply_template_to_marked(&mut self, marked: &[bool], template: &str, args: &[Node]) -> Vec<Node> {
        let each = args.iter().zip(marked).map(|(arg, marked)| match marked {
            true => self.fill(template, std::slice::from_ref(arg)),
            false => arg.clone(),
        });
        each.collect()
    }

    /// Rewrites a dispersion function to operate on differences from the minimum.
    fn rewrite_dispersion(&mut self, name: &str, args: &[Node]) -> Option<Node> {
        // Functions ending in A also count text and booleans.
        let (name, all_count) = name.strip_suffix('A').map_or((name, false), |name| (name, true));
        let as_numbers = "MAP(_a,LAMBDA(_v,IF(ISBLANK(_v),\"\",IF(ISLOGICAL(_v),_v*1,IF(ISTEXT(_v),0,_v)))))";
        let is_literal =
            |arg: &Node| matches!(arg, Node::NumberKind(_) | Node::StringKind(_) | Node::BooleanKind(_));
        let as_range = |arg: &Node| match criteria::as_range(arg) {
            range if all_count && !is_literal(&range) => self.fill(as_numbers, &[range]),
            range => range,
        };
        let args: Vec<Node> = args.iter().map(as_range).collect();
        self.with_bindings(&args, |rewriter, args| {
            let least = rewriter.build_call("MIN", args);
            rewriter.with_bindings(&[least], |rewriter, least| {
                let more =
                    |arg| if is_literal(arg) { "_a-_b" } else { "IF(IFERROR(_a<\"\",TRUE),_a-_b,\"\")" };
                let args: Vec<Node> = args
                    .iter()
                    .map(|arg| rewriter.fill(more(arg), &[arg.clone(), least[0].clone()]))
                    .collect();
                Some(rewriter.build_call(name, &args))
            })
        })
    }

    /// Builds an array in which every non-numeric value is replaced with an error.
    fn numbers_only(&mut self, arg: &Node) -> Node {
        if self.shape(arg) == ValueShape::One || !is_reference(arg) && !may_be_logical(arg) {
            return arg.clone();
        }
        self.fill("IF(IFERROR(_a<\"\",TRUE),_a,1/0)", std::slice::from_ref(arg))
    }

    /// Rewrites `TEXTJOIN`. The engine rejects computed arrays, and keeps empty strings that should be
    /// skipped.
    fn rewrite_textjoin(&mut self, delimiter: &Node, ignore: &Node, values: &[Node]) -> Node {
        // Prefix each value with the delimiter, then strip the first one.
        let mut all: Option<Node> = None;
        for value in values {
            let value = self.as_text(value.clone());
            let parts = [delimiter.clone(), ignore.clone(), value.clone()];
            let part = if self.shape(&value) == ValueShape::One {
                self.fill("IF(IF(_b,_c=\"\",FALSE),\"\",_a&_c)", &parts)
            } else {
                self.fill("REDUCE(\"\",_c,LAMBDA(_v,_w,IF(IF(_b,_w=\"\",FALSE),_v,_v&_a&_w)))", &parts)
            };
            all = Some(match all {
                Some(all) => self.fill("_a&_b", &[all, part]),
                None => part,
            });
        }
        let all = all.unwrap_or(Node::EmptyArgKind);
        self.fill("MID(_b,LEN(_a)+1,32767)", &[delimiter.clone(), all])
    }

    /// Rewrites `AGGREGATE`, which the engine does not implement. `AGGREGATE` applies a function while
    /// ignoring errors in its arguments.
    fn rewrite_aggregate(&mut self, function: &Node, options: &Node, rest: &[Node]) -> RewriteResult {
        const FUNCTIONS: [&str; 19] = [
            "AVERAGE",
            "COUNT",
            "COUNTA",
            "MAX",
            "MIN",
            "PRODUCT",
            "STDEV.S",
            "STDEV.P",
            "SUM",
            "VAR.S",
            "VAR.P",
            "MEDIAN",
            "MODE.SNGL",
            "LARGE",
            "SMALL",
            "PERCENTILE.INC",
            "QUARTILE.INC",
            "PERCENTILE.EXC",
            "QUARTILE.EXC",
        ];
        let (Node::NumberKind(function), Node::NumberKind(options)) = (function, options) else {
            return Err(Unsupported);
        };
        let name = FUNCTIONS.get((*function as usize).wrapping_sub(1)).ok_or(Unsupported)?;
        // The engine does not track hidden rows. Only SUBTOTAL can skip other subtotals.
        let mut args = rest.to_vec();
        // A computed array has no subtotals.
        let options = if is_reference(&rest[0]) { *options as u8 } else { *options as u8 | 4 };
        match options {
            0..=3 if *function <= 11.0 => {
                args.insert(0, Node::NumberKind(*function));
                return Ok(self.build_call("SUBTOTAL", &args));
            }
            4 | 5 => {}
            6 | 7 => {
                let ranges = if *function >= 14.0 { 1 } else { args.len() };
                for arg in &mut args[..ranges] {
                    // Text is ignored only inside an array.
                    let is_cell = matches!(arg, Node::ReferenceKind { .. });
                    let template =
                        if is_cell { "IF({1,0}*ISNUMBER(_a),_a,\"\")" } else { "IFERROR(_a,\"\")" };
                    *arg = self.fill(template, std::slice::from_ref(arg));
                }
            }
            _ => return Err(Unsupported),
        }
        let node = self.build_call(name, &args);
        self.rewrite_call(name, node)
    }

    /// Builds a MAP call over arrays, with a LAMBDA that has no body yet. Also returns the element variables.
    pub(super) fn build_map_call(&mut self, arrays: &[Node]) -> Result<(Node, Vec<Node>), Unsupported> {
        let names = ["_v", "_w", "_x", "_y"].get(..arrays.len()).ok_or(Unsupported)?;
        let places = &["_a", "_b", "_c", "_d"][..arrays.len()];
        // Arrays of different shapes are broadcast to a common shape.
        let spread = match arrays {
            [_] => places.join(","),
            _ => {
                let ones: Vec<String> =
                    places.iter().map(|place| format!("MAP({place},LAMBDA(_z,1))")).collect();
                let all = ones.join("*");
                places.iter().map(|place| format!("IF({all},{place},{place})")).collect::<Vec<_>>().join(",")
            }
        };
        let mut map = self.fill(&format!("MAP({spread},LAMBDA({},0))", names.join(",")), arrays);
        let Some(Node::LambdaDefKind { parameters, .. }) = trailing_lambda(&mut map) else {
            return Err(Unsupported);
        };
        let variable = |name| Node::NamedVariableKind { name, id: None };
        let elements = parameters.iter().map(|parameter| parameter_name(parameter).map(variable));
        let elements = elements.collect::<Option<_>>().ok_or(Unsupported)?;
        Ok((map, elements))
    }
}

/// Returns true if a node is a cell reference rather than a computed value.
pub(super) fn is_reference(node: &Node) -> bool {
    match node {
        Node::ReferenceKind { .. }
        | Node::RangeKind { .. }
        | Node::OpRangeKind { .. }
        | Node::DefinedNameKind(_) => true,
        Node::NamedVariableKind { name, .. } => is_reference_variable(name),
        node => matches!(&*function_name(node), "OFFSET" | "INDIRECT"),
    }
}

/// Returns true if a node is a string literal or is built from strings.
pub(super) fn is_text(node: &Node) -> bool {
    matches!(node, Node::StringKind(_) | Node::OpConcatenateKind { .. })
        || has_trait(&function_name(node), FunctionTrait::CutsText)
}

/// Returns true if an array may contain booleans as well as numbers.
fn may_be_logical(node: &Node) -> bool {
    let counted = matches!(
        node,
        Node::OpSumKind { .. }
            | Node::OpProductKind { .. }
            | Node::OpPowerKind { .. }
            | Node::UnaryKind { .. }
    );
    !(counted || matches!(node, Node::FunctionKind { .. }) && static_type(node) == StaticType::Number)
}

/// Sets the LAMBDA body in a MAP call.
pub(super) fn set_body(map: &mut Node, each: Node) -> Result<(), Unsupported> {
    let Some(Node::LambdaDefKind { body, .. }) = trailing_lambda(map) else { return Err(Unsupported) };
    **body = each;
    Ok(())
}

/// Returns the LAMBDA at the end of a call, which may be inside a LET.
fn trailing_lambda(node: &mut Node) -> Option<&mut Node> {
    match node {
        Node::LambdaDefKind { .. } => Some(node),
        Node::FunctionKind { args, .. } => trailing_lambda(args.last_mut()?),
        _ => None,
    }
}
