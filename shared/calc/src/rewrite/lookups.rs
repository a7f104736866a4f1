//! Lookups in sorted lists. The engine treats an empty cell as 0 or an empty string, and text as greater than
//! any number, so it returns values from a table's empty rows. It also stops at errors in computed arrays,
//! whereas `LOOKUP(2,1/(A1:A9<>""),A1:A9)` relies on errors being skipped.

use ironcalc_base::expressions::parser::Node;
use ironcalc_base::expressions::token::Error;

use super::arrays::is_reference;
use super::shape::untrimmed_range;
use super::{RewriteResult, Rewriter};

/// Returns a template that yields 1 for each element that has the same type as `_a` and satisfies the
/// comparison.
fn match_template(operator: &str) -> String {
    format!("IFERROR((_b{operator}_a)*IF(ISNUMBER(_a),_b<\"\",(_b>\"\")*(_b<FALSE)),0)")
}

// Templates for the first and last row or column of a table.
const OUTER_ROWS: [&str; 2] = ["INDEX(_a,1,0)", "INDEX(_a,ROWS(_a),0)"];
const OUTER_COLUMNS: [&str; 2] = ["INDEX(_a,0,1)", "INDEX(_a,0,COLUMNS(_a))"];

impl Rewriter {
    /// Translates an `INDIRECT` argument to engine syntax. The argument may be a named range or include a
    /// sheet name.
    pub(super) fn rewrite_indirect_target(&mut self, text: &Node) -> Node {
        let name = "SUBSTITUTE(LEFT(_a,FIND(\"!\",_a)-1),\"'\",\"\")";
        let sheet = format!("VLOOKUP({name},OFFSET(_b,0,0,{},2),2,FALSE)", self.about_sheets.max(1));
        let on_sheet = format!("IFERROR({sheet}&\"!\"&MID(_a,FIND(\"!\",_a)+1,255),_a)");
        let named =
            format!("VLOOKUP(SUBSTITUTE(_a,\"'\",\"\"),OFFSET(_b,0,2,{},2),2,FALSE)", self.names.len());
        let template = if self.names.is_empty() { on_sheet } else { format!("IFERROR({named},{on_sheet})") };
        self.fill(&template, &[text.clone(), self.metadata_cell(1, 2)])
    }

    /// Rewrites a lookup of a single value. Returns `None` if no rewrite is needed.
    pub(super) fn rewrite_sorted_lookup(&mut self, name: &str, args: &[Node]) -> Option<Node> {
        match (name, args) {
            ("MATCH", [what, list]) => Some(self.search_ascending(what, list)),
            ("MATCH", [what, list, order]) => match order {
                Node::NumberKind(order) if *order > 0.0 => Some(self.search_ascending(what, list)),
                Node::BooleanKind(true) => Some(self.search_ascending(what, list)),
                Node::NumberKind(_) | Node::BooleanKind(false) | Node::EmptyArgKind => None,
                Node::UnaryKind { .. } => Some(self.search_descending(what, list)),
                order => {
                    let (up, down) = (self.search_ascending(what, list), self.search_descending(what, list));
                    let parts = [order.clone(), up, down, what.clone(), list.clone()];
                    Some(self.fill("IF(_a>0,_b,IF(_a<0,_c,MATCH(_d,_e,0)))", &parts))
                }
            },
            ("LOOKUP", [what, table, results @ ..]) if is_table(table) => {
                // Search along the longer dimension. Results come from the last row or column, unless given.
                let [across, down] = [OUTER_ROWS, OUTER_COLUMNS].map(|lines| {
                    let [list, last] = lines.map(|line| self.fill(line, &args[1..2]));
                    let place = self.search_ascending(what, &list);
                    self.fill("INDEX(_a,_b)", &[results.first().cloned().unwrap_or(last), place])
                });
                Some(self.fill("IF(COLUMNS(_a)>ROWS(_a),_b,_c)", &[table.clone(), across, down]))
            }
            ("LOOKUP", [what, list, results]) => {
                let place = self.search_ascending(what, list);
                Some(self.fill("INDEX(_a,_b)", &[results.clone(), place]))
            }
            ("LOOKUP", [what, Node::ArrayKind(rows)]) if rows.len() > 1 && rows[0].len() > 1 => {
                // Search along the longer dimension. Results come from the last row or column.
                let lines = if rows[0].len() > rows.len() { OUTER_ROWS } else { OUTER_COLUMNS };
                let [list, results] = lines.map(|line| self.fill(line, &args[1..]));
                let place = self.search_ascending(what, &list);
                Some(self.fill("INDEX(_a,_b)", &[results, place]))
            }
            ("LOOKUP", [what, list]) => {
                let place = self.search_ascending(what, list);
                Some(self.fill("IF(MIN(ROWS(_a),COLUMNS(_a))=1,INDEX(_a,_b),NA())", &[list.clone(), place]))
            }
            ("VLOOKUP" | "HLOOKUP", [what, table, line, sorted @ ..]) => {
                let by_row = name == "VLOOKUP";
                let [first, _] = if by_row { OUTER_COLUMNS } else { OUTER_ROWS };
                let list = self.fill(first, std::slice::from_ref(table));
                let place = match what {
                    Node::ReferenceKind { .. } => {
                        let number = self.fill("IF(ISBLANK(_a),0,_a)", &args[..1]);
                        self.search_ascending(&number, &list)
                    }
                    _ => self.search_ascending(what, &list),
                };
                let template = if by_row { "INDEX(_a,_b,_c)" } else { "INDEX(_a,_c,_b)" };
                let near = self.fill(template, &[table.clone(), place, line.clone()]);
                // A position before the first one would mean the whole table.
                let near =
                    self.fill("IF(_a*1<1,_c,_b)", &[line.clone(), near, Node::ErrorKind(Error::VALUE)]);
                let exact = |rewriter: &mut Rewriter| {
                    let mut exact = args.to_vec();
                    exact[3] = Node::BooleanKind(false);
                    let exact = rewriter.build_call(name, &exact);
                    if matches!(what, Node::StringKind(_)) {
                        return exact;
                    }
                    // Here the engine treats an empty cell as 0, but MATCH does not.
                    let zero = rewriter.fill("MATCH(0,_a,0)", std::slice::from_ref(&list));
                    let zero = rewriter.fill(template, &[table.clone(), zero, line.clone()]);
                    rewriter.fill("IF(_a=0,_b,_c)", &[what.clone(), zero, exact])
                };
                match sorted.first() {
                    None | Some(Node::BooleanKind(true)) => Some(near),
                    Some(Node::NumberKind(sorted)) if *sorted != 0.0 => Some(near),
                    Some(Node::BooleanKind(_) | Node::NumberKind(_) | Node::EmptyArgKind) => {
                        Some(exact(self))
                    }
                    Some(sorted) => {
                        let exact = exact(self);
                        Some(self.fill("IF(_a,_b,_c)", &[sorted.clone(), near, exact]))
                    }
                }
            }
            ("XMATCH", [what, list, rest @ ..]) => self.match_position(what, list, rest),
            ("XLOOKUP", [what, list, results, rest @ ..]) => self.rewrite_xlookup(what, list, results, rest),
            _ => None,
        }
    }

    /// Rewrites `XLOOKUP`. Returns `None` if no rewrite is needed.
    fn rewrite_xlookup(&mut self, what: &Node, list: &Node, results: &Node, rest: &[Node]) -> Option<Node> {
        let (missing, how) = rest.split_first().unwrap_or((&Node::EmptyArgKind, &[]));
        let place = match self.match_position(what, list, how) {
            Some(place) => place,
            None if is_table(results) => {
                self.build_call("XMATCH", &[&[what.clone(), list.clone()], how].concat())
            }
            None => return None,
        };
        let missing = match missing {
            Node::EmptyArgKind => Node::ErrorKind(Error::NA),
            missing => missing.clone(),
        };
        let found =
            if is_table(results) { "IF(ROWS(_e)=1,INDEX(_b,0,_a),INDEX(_b,_a,0))" } else { "INDEX(_b,_a)" };
        let parts = [place, results.clone(), missing, what.clone(), list.clone()];
        Some(self.fill(&format!("IF(ISNA(_a),IF(ISERROR(_d),_d,_c),{found})"), &parts))
    }

    /// Rewrites the search in `XMATCH` and `XLOOKUP`, where the engine incorrectly matches empty cells.
    /// Returns `None` if no rewrite is needed.
    fn match_position(&mut self, what: &Node, list: &Node, how: &[Node]) -> Option<Node> {
        let may_be_zero = match what {
            Node::NumberKind(number) => *number == 0.0,
            Node::StringKind(_) | Node::BooleanKind(_) | Node::OpConcatenateKind { .. } => false,
            _ => true,
        };
        let order = match how.get(1) {
            None | Some(Node::EmptyArgKind) => Node::NumberKind(1.0),
            Some(order) => self.fill("IF(_a<0,-1,1)", std::slice::from_ref(order)),
        };
        let engines = self.build_call("XMATCH", &[&[what.clone(), list.clone()], how].concat());
        let parts = [what.clone(), list.clone(), order, engines.clone()];
        let of_kind = "IFERROR(IF(ISNUMBER(_a),_b<\"\",(_b>\"\")*(_b<FALSE)),FALSE)";
        let smaller = format!("IF(ISLOGICAL(_a),NA(),XMATCH(_a,IF({of_kind},_b,TRUE),-1,_c))");
        let larger = format!("XMATCH(_a,IF({of_kind},_b,-1E308),1,_c)");
        let exact = "IF(IF(ISNUMBER(_a),_a=0,FALSE),XMATCH(0,IF(IFERROR(_b<\"\",FALSE),_b,\"\"),0,_c),_d)";
        match how.first() {
            Some(Node::UnaryKind { .. }) => Some(self.fill(&smaller, &parts)),
            Some(Node::NumberKind(1.0)) => Some(self.fill(&larger, &parts)),
            None | Some(Node::NumberKind(_) | Node::EmptyArgKind) if may_be_zero => {
                Some(self.fill(exact, &parts))
            }
            None | Some(Node::NumberKind(_) | Node::EmptyArgKind) => (!is_reference(list)).then_some(engines),
            Some(mode) => {
                let parts = [what.clone(), list.clone(), parts[2].clone(), engines, mode.clone()];
                Some(self.fill(&format!("IF(_e=1,{larger},IF(_e=-1,{smaller},{exact}))"), &parts))
            }
        }
    }

    /// Returns the position of the last element that is not greater than a value, in an ascending list.
    fn search_ascending(&mut self, what: &Node, list: &Node) -> Node {
        let parts = [what.clone(), list.clone()];
        let all = self.fill(&format!("XMATCH(1,{},0,-1)", match_template("<=")), &parts);
        let computed = !is_reference(list) && super::shape::function_name(list) != "INDEX";
        if computed {
            return all;
        }
        // The engine's search is fast but unreliable with mixed types. A match is correct if both the matched
        // element and the one below it have the same type as the lookup value. A "not found" result is
        // correct if the first element has that type.
        let found = self.fill("MATCH(_a,_b,1)", &parts);
        let parts = [what.clone(), list.clone(), found, all];
        let fits =
            |at: &str| format!("IFERROR(TYPE(INDEX(_b,{at}))=TYPE(_a),FALSE)*NOT(ISBLANK(INDEX(_b,{at})))");
        let (first, own, next) = (fits("1"), fits("_c"), fits("MIN(_c+1,ROWS(_b)*COLUMNS(_b))"));
        self.fill(&format!("IF(IF(ISERROR(_c),{first}+ISERROR(_a),{own}*{next}),_c,_d)"), &parts)
    }

    /// Searches a descending list for the last element that is greater than or equal to a value, and returns
    /// its position. This is the position just before the first smaller element.
    fn search_descending(&mut self, what: &Node, list: &Node) -> Node {
        let parts = [what.clone(), list.clone()];
        let less = self.fill(&format!("XMATCH(1,{},0,1)-1", match_template("<")), &parts);
        let last = self.fill(&format!("XMATCH(1,{},0,-1)", match_template(">=")), &parts);
        let before = self.fill("IF(IFERROR(_a,1)=0,NA(),IFERROR(_a,_b))", &[less, last]);
        let equal = self.fill("XMATCH(_a,_b,0,-1)", &parts);
        self.fill("IF(IFERROR(_a<=_b,FALSE),_a,_b)", &[equal, before])
    }

    /// Rewrites `DATEVALUE`. The engine parses 13/1/2024 as a day in January, and does not support month
    /// names.
    pub(super) fn rewrite_datevalue(&mut self, text: &Node) -> Node {
        let parts = [text.clone(), self.date_with_month_name(text)];
        let no_month = "IFERROR(AND(FIND(\"/\",_a)<4,VALUE(LEFT(_a,FIND(\"/\",_a)-1))>12),FALSE)";
        self.fill(&format!("IF({no_month},VALUE(\"-\"),IFERROR(DATEVALUE(_a),_b))"), &parts)
    }

    /// Rewrites a scalar that must evaluate to a number. The input may be a date with a month name, a date
    /// and time, or a duration such as `37:30`.
    pub(super) fn rewrite_number_or_date(&mut self, text: &Node) -> RewriteResult {
        let number = self.with_bindings(std::slice::from_ref(text), |rewriter, text| {
            // The date ends at the last space or `T` before the first colon.
            let date =
                r#"IFERROR(LEFT(_a,LEN(TEXTBEFORE(TEXTBEFORE(SUBSTITUTE(_a,"T"," "),":")," ",-1))),_a)"#;
            let time = "IF(LEN(_b)<LEN(_a),MID(_a,LEN(_b)+2,99)*1,0)";
            let numeric =
                r#"IF(COUNT(FIND(".",_b)),NA(),IFERROR(DATEVALUE(_b)*0+_b,VALUE(_b&"/"&YEAR(TODAY()))))"#;
            let name = rewriter.templates.variable();
            let parts = [text[0].clone(), name.clone(), rewriter.date_with_month_name(&name)];
            let sum = rewriter.fill(&format!("LET(_b,{date},IFERROR(_c,{numeric})+{time})"), &parts);
            let parts = [text[0].clone(), sum];
            let hours = "LEFT(_a)*0+TEXTBEFORE(_a,\":\")/24+(\"0:\"&TEXTAFTER(_a,\":\"))";
            let other = format!("IFERROR(_b,IFERROR(IF(EXACT(UPPER(_a),LOWER(_a)),{hours},_a),_a))");
            Some(rewriter.fill(&format!("IF(ISERROR(_a*1),{other},_a)"), &parts))
        });
        number.ok_or(super::Unsupported)
    }

    /// Parses a date with a month name: `May 3, 2022`, `3-May-22`, `May 2022`, or `July1` (current year).
    fn date_with_month_name(&mut self, text: &Node) -> Node {
        const MONTHS: &str =
            "January February March April May June July August September October November December";
        const FORM: &str = "^ *(D[ -]?M([ ,-]*Y)?|M[ -]?(D([ ,-]+Y)?|[0-9]{4})) *$";
        let form =
            FORM.replace('D', "[0-9]{1,2}").replace('Y', "([0-9]{2}|[0-9]{4})").replace('M', "[A-Za-z]{3,9}");
        let months = format!("{{\"{}\"}}", MONTHS.replace(' ', "\",\""));
        let month = format!("MATCH(REGEXEXTRACT(_a,\"[A-Za-z]+\")&\"*\",{months},0)");
        let first = "VALUE(REGEXEXTRACT(_a,\"[0-9]+\"))";
        let last = "VALUE(REGEXEXTRACT(TRIM(_a),\"[0-9]+$\"))";
        let year = format!("IF(REGEXTEST(_a,\"[0-9][^0-9]+[0-9]\"),{last},YEAR(TODAY()))");
        let day = "LET(_y,DATE(IF(_x<30,_x+2000,_x),_v,_w),IF(DAY(_y)=_w,_y,NA()))";
        let date = format!("LET(_v,{month},_w,{first},_x,{year},IF(_w>=1900,DATE(_w,_v,1),{day}))");
        // Regular expressions are slow, so they come last.
        let template = format!(
            "IFERROR(IF(EXACT(UPPER(_a),LOWER(_a)),NA(),IFERROR(DATEVALUE(SUBSTITUTE(_a,\" \",\"-\")),\
             IF(REGEXTEST(_a,\"{form}\"),{date},NA()))),VALUE(\"-\"))"
        );
        self.fill(&template, std::slice::from_ref(text))
    }
}

/// Returns true if a range has several rows and several columns.
fn is_table(node: &Node) -> bool {
    match untrimmed_range(node).unwrap_or(node) {
        Node::RangeKind { row1, row2, column1, column2, .. } => row1 != row2 && column1 != column2,
        _ => false,
    }
}
