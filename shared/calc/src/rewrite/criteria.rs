//! `COUNTIF` and similar functions. The engine gets some criteria wrong: `<>text` misses numbers and empty
//! cells, `<=text` and `>=text` are swapped, `>10%` and `>1:45` are compared as text, text that looks like a
//! date is never found, and an array of criteria matches nothing.
//!
//! Each affected criterion is split into a main criterion and a correction, which the engine evaluates
//! correctly. This happens during evaluation, so the same [`SPLITS`] apply to literal and computed criteria.

use ironcalc_base::expressions::parser::Node;
use ironcalc_base::expressions::token::Error;

use super::shape::{StaticType, ValueShape, function_name, static_type};
use super::{RewriteResult, Rewriter, Unsupported};

/// Maximum number of corrections in one function. Each one doubles the size of the formula.
const CORRECTIONS_MAX: usize = 4;

/// Each row has a condition, the main criterion, the sign of the correction, and up to three criteria for
/// the cells to add or subtract. The first row whose condition is true applies.
///
/// `_a` is the criterion, `_b` its operator, `_c` its operand, `_d` the operand as a number if it is one, and
/// `_e` the operand with tildes escaped. `COUNT(_c&"")` is 1 for a number without any formatting.
const SPLITS: [&str; 11] = [
    // `=` alone matches empty cells, but not empty text.
    r#"_c="" | _a | -IFERROR(_b="=",0) | "*" | _b"#,
    // `"="&A1` has 15 digits, and must still match A1. Text in the range `_f` needs the next row instead.
    r#"IF(COUNT(_c&"",FIND(".",_c))=2,IF(_b="<>",COUNTIFS(_f,"*",_f,_c)=0,_b="="))
        | _a | IF(_b="=",1,-1) | ">="&_c | "<="&_c | "<>"&_c"#,
    // `<>5` must not match the text `5`.
    r#"COUNT(_c&"") | _a | -(_b="<>") | "*" | _c"#,
    // `1:45` matches both the time and the text. Wildcards force a comparison as text.
    r#"ISNUMBER(_d) | _b&_d | OR(_b="",_b="=")-(_b="<>") | _c&"*" | "<>"&_c&"?*""#,
    r#"OR(_b="",_b="=") | _a | 0"#,
    r#"OR(_c="TRUE",_c="FALSE") | _a | IF(_b="<>",0,#CALC!)"#,
    "LEN(_b)=1 | _a | 0",
    r#"COUNT(FIND("*",_c),FIND("?",_c)) | _a | IF(_b="<>",0,#CALC!)"#,
    r#"COUNT(FIND(" "&_c&" "," #N/A #REF! #VALUE! #DIV/0! #NUM! #SPILL! #CALC! ")) | _a | 0"#,
    // `<>x` matches cells that do not start with x, and cells that have more text after x.
    r#"_b="<>" | _b&_e&"*" | 1 | "="&_e&"?*""#,
    r#"TRUE | LEFT(_b)&_c | 1 | "="&_c"#,
];

/// Moves the bound of `<`, `<=`, `>` or `>=` by half a unit in the 15th digit, as Excel ignores later digits.
const WITH_TOLERANCE: &str = r#"IF(COUNT(FIND(LEFT(_a),"<>")),IFERROR(LET(_v,LEFT(_a,1+(MID(_a,2,1)="=")),
    _w,MID(_a,LEN(_v)+1,255),_v&(_w+SWITCH(_v,"<=",5,">",5,-5)*10^(INT(LOG10(ABS(_w)))-15))),_a),_a)"#;

/// A quick test for criteria that may need splitting: comparisons other than those like `>=5`, and text that
/// starts like a number or a date.
const MAY_NEED_SPLIT: &str = r#"IF(ISTEXT(_a),IF(ISNUMBER(FIND(LEFT(_a),"<>=0123456789$€+-.( ")),
    IF(ISNUMBER(FIND(LEFT(_a),"<>")),COUNT(MID(_a,2+(MID(_a,2,1)="="),255)&""),COUNT(_a&""))=0,
    ISNUMBER(RIGHT(_a)*FIND(UPPER(LEFT(_a,3)),"JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC"))),FALSE)"#;

/// The operation applied to cells that match all criteria.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Aggregation {
    Count,
    Sum,
    Average,
    Max,
    Min,
}

/// The cells that a main criterion misses or wrongly includes.
struct Correction {
    /// The index of the range and criterion in the function's arguments.
    at: usize,
    /// Evaluates to 1 if the cells are added, -1 if they are subtracted, and 0 if there are none.
    sign: Node,
    /// The ranges and criteria that select the cells.
    pairs: [(Node, Node); 3],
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
            let mut suspect = Vec::from_iter((0..pairs.len()).filter(|at| !is_always_correct(&pairs[*at].1)));
            // Criteria with a visible operator are the most likely to need one of the corrections.
            suspect.sort_by_key(|at| static_type(&pairs[*at].1) != StaticType::Short);
            let criteria = Vec::from_iter(suspect.iter().map(|at| pairs[*at].1.clone()));
            let matching = self.with_bindings(&criteria, |rewriter, criteria| {
                suspect.iter().zip(criteria).for_each(|(at, cheap)| pairs[*at].1 = cheap.clone());
                let plain =
                    Vec::from_iter(pairs.iter().map(|it| (it.0.clone(), rewriter.with_tolerance(&it.1))));
                if suspect.is_empty() {
                    return Some(rewriter.call(goal, values, &plain));
                }
                let tests = Vec::from_iter(criteria.chunks(1).map(|it| rewriter.fill(MAY_NEED_SPLIT, it)));
                let (test, plain) = (rewriter.build_call("OR", &tests), rewriter.call(goal, values, &plain));
                let split = rewriter.split_criteria(goal, values, pairs, &suspect).ok()?;
                Some(rewriter.build_call("IF", &[test, split, plain]))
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

    /// Builds the call for scalar criteria, splitting those with the `suspect` indexes.
    fn split_criteria(
        &mut self,
        goal: Aggregation,
        values: Option<&Node>,
        mut pairs: Vec<(Node, Node)>,
        suspect: &[usize],
    ) -> RewriteResult {
        let (mut bindings, mut corrections) = (Vec::new(), Vec::new());
        for &at in suspect {
            let [main, sign, criteria @ ..] = self.split(&pairs[at], &mut bindings)?;
            pairs[at].1 = main;
            corrections.push(Correction { at, sign, pairs: criteria.map(|it| (pairs[at].0.clone(), it)) });
        }
        for (_, criterion) in pairs.iter_mut().chain(corrections.iter_mut().flat_map(|it| &mut it.pairs[..2]))
        {
            let (name, value) = (self.templates.variable(), self.with_tolerance(criterion));
            bindings.extend([name.clone(), value]);
            *criterion = name;
        }
        let (applied, omitted) = corrections.split_at(corrections.len().min(CORRECTIONS_MAX));
        let (template, goals) = match goal {
            Aggregation::Count | Aggregation::Sum => ("_a", vec![goal]),
            Aggregation::Average => ("_a/_b", vec![Aggregation::Sum, Aggregation::Count]),
            Aggregation::Max | Aggregation::Min => (r#"IF(_a="",0,_a)"#, vec![goal]),
        };
        let parts =
            Vec::from_iter(goals.into_iter().map(|it| self.corrected_call(it, values, &pairs, applied)));
        let mut result = self.fill(template, &parts);
        // The result is only right if the other corrections select no cells.
        for Correction { sign, pairs, .. } in omitted {
            let parts = [sign.clone(), self.call(Aggregation::Count, None, pairs), result];
            result = self.fill("IF(IF(_a,_b),#CALC!,_c)", &parts);
        }
        bindings.push(result);
        Ok(self.build_call("LET", &bindings))
    }

    /// Adds `LET` bindings that apply [`SPLITS`], and returns the variables for the results.
    fn split(&mut self, pair: &(Node, Node), bindings: &mut Vec<Node>) -> Result<[Node; 5], Unsupported> {
        let mut bind = |rewriter: &mut Rewriter, template: &str, parts: &[Node]| {
            let name = rewriter.templates.variable();
            bindings.extend([name.clone(), rewriter.templates.fill_in_place(template, parts)]);
            name
        };
        let mut parts = vec![pair.1.clone()];
        let operator =
            r#"LEFT(_a,SWITCH(LEFT(_a,2),"<>",2,"<=",2,">=",2,SWITCH(LEFT(_a),"<",1,">",1,"=",1,0)))"#;
        parts.push(bind(self, operator, &parts));
        parts.push(bind(self, r#"IF(ISTEXT(_a),MID(_a,LEN(_b)+1,LEN(_a)),"")"#, &parts));
        // The full conversion is slow, so it is only tried on text that could be a date, time or fraction.
        let number = r#"IFERROR(_a*1,IF(LEFT(_a)&RIGHT(_a)="()",-MID(_a,2,LEN(_a)-2),
            IF(COUNT(RIGHT(_a)*1,FIND(":",_a)),IFERROR(_b*1,TEXTBEFORE(_a," ")
            +IF(LEFT(_a)="-",-1,1)*TEXTBEFORE(TEXTAFTER(_a," "),"/")/TEXTAFTER(_a,"/")))))"#;
        let conversion = [parts[2].clone(), self.rewrite_number_or_date(&parts[2])?];
        parts.push(bind(self, number, &conversion));
        parts.push(bind(self, r#"SUBSTITUTE(_c,"~","~~")"#, &parts));
        parts.push(pair.0.clone());
        let column = |at: usize| SPLITS.map(|row| row.split(" | ").nth(at).unwrap_or(r#""<>""#));
        let rows = Vec::from_iter(column(0).iter().zip(1..).map(|(test, row)| format!("{test},{row}")));
        parts.push(bind(self, &format!("IFS({})", rows.join(",")), &parts));
        Ok([1, 2, 3, 4, 5].map(|at| bind(self, &format!("CHOOSE(_g,{})", column(at).join(",")), &parts)))
    }

    fn with_tolerance(&mut self, criterion: &Node) -> Node {
        match criterion {
            Node::StringKind(text) if !text.starts_with(['<', '>']) => criterion.clone(),
            _ => self.fill(WITH_TOLERANCE, std::slice::from_ref(criterion)),
        }
    }

    /// Builds a count, sum, maximum or minimum with corrections. The maximum or minimum of no cells is `""`.
    fn corrected_call(
        &mut self,
        goal: Aggregation,
        values: Option<&Node>,
        pairs: &[(Node, Node)],
        corrections: &[Correction],
    ) -> Node {
        let is_additive = matches!(goal, Aggregation::Count | Aggregation::Sum);
        let [correction, rest @ ..] = corrections else {
            let parts = [goal, Aggregation::Count].map(|goal| self.call(goal, values, pairs));
            return self.fill(if is_additive { "_a" } else { r#"IF(_b=0,"",_a)"# }, &parts);
        };
        let mut corrected = [pairs, &correction.pairs].concat();
        corrected.swap_remove(correction.at);
        let [main, extra] = [pairs, &corrected].map(|pairs| self.corrected_call(goal, values, pairs, rest));
        let extreme = if goal == Aggregation::Max { "MAX" } else { "MIN" };
        // If a subtracted cell holds the extreme value, the next best one is unknown.
        let combined = format!(
            r#"LET(_v,_a,_w,IF(_c,_b,""),IF(_w="",_v,IF(_c<0,IF(_v=_w,#CALC!,_v),IF(_v="",_w,{extreme}(_v,_w)))))"#
        );
        self.fill(
            if is_additive { "_a+IF(_c,_c*_b,0)" } else { &combined },
            &[main, extra, correction.sign.clone()],
        )
    }

    fn call(&mut self, goal: Aggregation, values: Option<&Node>, pairs: &[(Node, Node)]) -> Node {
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
        args.extend(pairs.iter().cloned().flat_map(<[Node; 2]>::from));
        self.build_call(name, &args)
    }
}

/// Returns true if a criterion is known to need no splitting, which keeps common formulas small.
fn is_always_correct(criterion: &Node) -> bool {
    let is_comparison = |text: &str| matches!(text, "<" | ">" | "<=" | ">=");
    match criterion {
        Node::StringKind(text) => {
            let (operator, operand) =
                text.split_at(text.find(|it| !"<>=".contains(it)).unwrap_or(text.len()));
            text == "<>"
                || is_comparison(operator) && operand.parse().is_ok_and(f64::is_finite)
                || matches!(operator, "" | "=")
                    && text != "="
                    && !operand.contains(|it: char| it.is_ascii_digit())
        }
        Node::OpConcatenateKind { left, right } => {
            matches!(&**left, Node::StringKind(it) if is_comparison(it))
                && static_type(right) == StaticType::Number
        }
        Node::NumberKind(_) | Node::BooleanKind(_) | Node::EmptyArgKind => true,
        _ => static_type(criterion) == StaticType::Number,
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
