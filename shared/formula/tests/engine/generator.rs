//! Random Excel 365 data, formulas and edits for law-based tests.
//!
//! Formulas grow from tables of templates, separated by `|` or by line breaks. In a template, `[kind]`
//! is a slot for an expression of that kind. `[kind+]` lies in the scope of a new numeric variable `x`,
//! and nothing inside `[kind!]` may move to a cell, because a reference could behave differently there.

use std::ops::Range;

use rustidocs_runtime::rng::Rng;

/// The height of the data, which lives in A1:F150.
pub(crate) const ROWS: u32 = 150;
/// The width of the data.
pub(crate) const COLUMNS: u32 = 6;
/// The zero-based first column of the work area, H1:M10.
const WORK_LEFT: u32 = 7;
/// How many rows at the top of the data steer the work area and receive most data edits.
const HOT_ROWS: u32 = 4;

const INTEGERS: &str = "0 | 1 | 1 | 2 | 2 | 3 | 3 | 4 | 5 | 7 | -1";
const DECIMALS: &str = "12.5 | 0.3 | =0.1+0.2 | 0.1 | -2.5 | 2.675 | 1 | 3 | 99.99 | 0.001 | 1000.25";
const NAMES: &str = "'ann | 'Ann | 'ANN | 'Anna | 'Bob | 'bob | 'René | 'RENÉ | 'Rene | 'a* | 'a?n | 'a~n
    'Ann¶Lee | 'Ann Lee | ' Bob | 'Ann-Lee | 'Straße";
const DATES: &str = "45291 | 45292 | 45322 | 45351 | 45351.75 | 45352 | 45473 | 45657 | 36526";
const NUMERALS: &str = "'1 | '2 | '3 | '03 | '3.0 | '12.5 | '1e2 | '-1 | '50% | ' 2 | 3 | 100";
const ODDITIES: &str = r#"TRUE | FALSE | ="" | 'TRUE | '#N/A | '>2 | '="#;

const SIMPLE_NUMBER: &str = "0 | 1 | 2 | 10 | -1 | 0.3 | 12.5 | N([a]) | ([b]*1) | SUM([A])";
const SIMPLE_TEXT: &str = r#""ann" | "Bob" | "rené" | "3" | "" | "Ann Lee" | ([c]&"") | ([e]&"")"#;
const RANGE: &str = "[numeric] | [C] | [E] | [F] | OFFSET([B],0,[small])";

/// Single numbers. Sums keep their parentheses, since Excel snaps a bare final difference to zero.
const NUMBER: &str = r#"([num]+[num]) | ([num]-[num]) | ([num]*[num]+[num]) | ([num]/[small]) | (-[num]^2)
    ([num]%) | (--[bool]) | ABS([num]) | INT([num]) | SIGN([num]) | SQRT(ABS([num])) | LN(1+ABS([num]))
    [round]([num],[small]-2) | MOD([num],[small]) | CEILING.MATH([num],[small]) | FLOOR.MATH([num],0.5)
    [total]([numeric]) | [total]([nums],[num]) | [total]([list]) | [total]([grid]) | SUM([block],[bool!])
    COUNT([any!],[range]) | COUNTA([range]) | COUNTBLANK([range]) | SUMPRODUCT([nums],--[mask]) | N([any])
    COUNTIF([range],[criterion]) | SUMIF([range],[criterion],[numeric]) | COUNTIFS([filter],[filter])
    SUMIFS([numeric],[filter]) | MAXIFS([numeric],[filter]) | IFERROR(AVERAGEIFS([numeric],[filter]),[num])
    IFNA(MATCH([search],0),[num]) | IFNA(XMATCH([search],[mode],[order]),0) | INDEX([nums],[small])
    XLOOKUP([search],[nums],[num]) | IFNA(MATCH([num],SORT([nums])),0) | IFNA(LOOKUP(2,1/[mask],[nums]),0)
    LEN([text]) | IFERROR(SEARCH([text],[text]),0) | IFERROR(FIND("n",[text]),0) | IFERROR(VALUE([text]),0)
    YEAR([date]) | MONTH([date]) | WEEKDAY([date],2) | DAYS([date],[date]) | YEARFRAC([date],[date],[small])
    NETWORKDAYS([date],[date]) | IF([bool],[num],[num]) | IFS([bool],[num],TRUE,[num]) | ROWS([list!])
    CHOOSE([small],[num],2,[num]) | SWITCH([small],1,[num],2,0,[num]) | IFERROR([num]/[num],[num])
    LET(x,[num],x*[num+]) | LET(x,[num],LET(x,x+[num+],x*[num+])*x) | LAMBDA(x,x*[num+])([num])
    LET(x,[num],fn,LAMBDA(y,x*y),LET(x,[num+],fn(x))) | REDUCE([num],{1,2,3},LAMBDA(acc,x,(acc+x*[num+])))
    REDUCE(0,[nums],LAMBDA(acc,v,MAX(acc,v))) | LET(area,[numeric],SUM(area)*COUNTIF(area,[criterion]))
    SUBTOTAL([code],[numeric]) | AGGREGATE(9,6,[range]) | AGGREGATE(14,6,[nums],[small]) | VAR.P([nums])
    LARGE([nums],[small]) | PERCENTILE.INC([nums],0.25) | STDEV.S([nums]) | IFNA(RANK([num],[numeric]),0)
    PMT([small]/100,12,[num]) | FV(0.05,[small],[num]) | NPV(0.1,[nums]) | IFERROR(SLOPE([nums],[nums]),0)"#;

const TEXT: &str = r#"([text]&[any]) | ([num]&"") | UPPER([text]) | LOWER([text]) | PROPER([text])
    TRIM([text]) | CLEAN([text]) | LEFT([text],[small]) | RIGHT([text],[small]) | MID([text],[small],2)
    SUBSTITUTE([text],"n",LEFT([text])) | REPLACE([text],[small],1,[text]) | REPT([text],[small])
    TEXT([num],"0.00") | TEXT([date],"yyyy-mm-dd") | CONCAT([text],[num],[bool]) | T([any])
    LEFT(TEXTJOIN(",",[bool],[texts]),60) | TEXTBEFORE([text]&" "," ") | TEXTAFTER([text],"n",1,1,0,"none")
    IF([bool],[text],[text]) | INDEX([texts],[small]) | XLOOKUP([search],[texts],[text])
    IFERROR([any]&"",[text]) | LET(x,[num],[text+]&x)"#;

const BOOLEAN: &str = "([num][compare][num]) | ([text][compare][text]) | ([any][compare][any]) | NOT([bool])
    AND([bool!],[bool!]) | OR([mask]) | XOR([bool!],[bool!]) | EXACT([text],[text]) | ISNUMBER([any])
    ISTEXT([any]) | ISBLANK([any]) | ISERROR(1/[num]) | ISNA(MATCH([search],0)) | ISEVEN([num])";

const DATE: &str = "DATE(2024,[small],[small]*11) | EDATE([date],[small]) | EOMONTH([date],-[small])
    WORKDAY([date],[small]) | ([date]+[small])";

/// Single values of any type, which may be blank or be references.
const ANY: &str = "[num] | [text] | [bool] | INDEX([range],[small]) | IF([bool],[cell],[any])
    IFNA(VLOOKUP([small],[block],[small],FALSE),[any]) | IFNA(HLOOKUP([any],[block],[small],FALSE),[any])
    XLOOKUP([search],[range],[any],[mode],[order]) | OFFSET([block],[small]-1,[small],1,1)
    INDEX([block],[small],[small]) | IFERROR([any],[text])";

/// References to numeric columns. Like the next three tables, these always have the current height.
const NUMERIC: &str = r#"[A] | [B] | [D] | INDEX([block],0,2) | OFFSET([A],0,MOD([small],2))
    OFFSET($A$1,0,1,[height],1) | INDIRECT("A1:A"&[height]) | IF([bool],[A],[B]) | CHOOSE([small],[A],[B],[D])
    $B$1:INDEX($B$1:$B$150,[height])"#;

const NUMBERS: &str = "([nums]+[nums]) | ([nums]*[num]) | ([A]*[mask]) | ABS([nums]) | LEN([texts])
    [round]([nums],[small]-1) | MOD([nums],[small]) | IF([mask],[nums],[num]) | IFERROR([nums]/[A],[num])
    IFERROR(--[E],0) | MONTH([D]) | COUNTIF([A],[nums]) | SUMIF([C],[texts],[B]) | SORT([nums],1,[order])
    IFNA(MATCH([texts],[C],0),0) | MAP([nums],LAMBDA(x,x*[atom+])) | MAP([nums],[B],LAMBDA(u,v,MAX(u,v)))
    SCAN(0,[nums],LAMBDA(acc,x,(acc+x*[atom+]))) | BYROW(HSTACK([nums],[nums]),LAMBDA(v,[total](v)))
    BYROW([block],LAMBDA(v,COUNT(v))) | LET(x,[num],[nums+]*x)";

const TEXTS: &str = r#"UPPER([texts]) | LEFT([texts],[small]) | ([texts]&[text]) | TEXT([nums],"0.0")
    IF([mask],[texts],[text]) | SUBSTITUTE([texts],"n","") | TRIM([C]) | SORT([texts])
    MAP([texts],LAMBDA(v,v&LEN(v)))"#;

const MASK: &str = "([nums][compare][num]) | ([texts][compare][text]) | ([nums][compare][nums]) | NOT([mask])
    ISNUMBER(SEARCH([text],[texts])) | EXACT([texts],[text]) | ([mask]+[mask]>0) | ISBLANK([F])";

/// Columns of numbers whose length varies.
const LIST: &str = "FILTER([nums],[mask],0) | UNIQUE([nums]) | SORT([list],1,[order]) | DROP([nums],1)
    TAKE([list],[small]) | SORTBY([nums],[texts],[order]) | SEQUENCE([small]+1,1,[num]) | ([list]*[num])
    VSTACK(TAKE([list],-3),[num]) | TOCOL(TAKE([grid],3)) | CHOOSECOLS([grid],-1) | FREQUENCY([nums!],{1;3})";

/// Arrays of numbers, at most five columns wide.
const GRID: &str = "HSTACK([nums],[nums]) | ([nums]*{1,2,3}) | TRANSPOSE(TAKE([grid],5)) | ([grid]+[num])
    WRAPROWS([nums],[small]+1,0) | SORT([grid]) | UNIQUE([grid]) | CHOOSEROWS([grid],-1,1)
    MAKEARRAY([small],2,LAMBDA(x,y,y*[num+])) | BYCOL([grid],LAMBDA(v,SUM(v))) | MMULT([nums],{1,2})
    EXPAND(TAKE([grid],2,2),3,4,0)";

/// Whole formulas. Each template has a slot that can be cut out.
const ROOT: &str = r#"[num]*[num] | [text]&[any] | IF([bool],[any],[any]) | FILTER([block],[mask],"none")
    SORTBY([block],[nums]) | UNIQUE([range]) | HSTACK([range],[texts],[mask]) | IF([mask],[range],[any])
    TAKE(TEXTSPLIT([text]&" end"," "),1,10) | XLOOKUP([search],[block],"none")"#;

const CRITERION: &str = r#"[key] | [key] | ("[compare]"&[key]) | ("[compare]"&[small]) | [pattern] | "" | "="
    "<>" | ("<>"&[pattern]) | ">=45351" | "<b" | "0.3" | "=#N/A" | "true" | ">2024-01-31""#;
const PATTERN: &str = r#""a*" | "*n*" | "???" | "a~*" | "a~?n" | "a~~n" | "*" | "?*" | "ren?" | "ann?lee""#;

/// A range followed by a criterion that is likely to match some of it.
const FILTER: &str = r#"[range],[criterion] | [F],[criterion] | [A],[small] | [A],"[compare]"&[small]
    [B],"[compare]"&[b] | [C],[pattern] | [C],[c] | [C],"[compare]"&[text] | [D],"[compare]"&[date]
    [E],[e] | [E],"[compare]3" | [F],[f]"#;

/// A key followed by a range that is likely to hold it.
const SEARCH: &str = "[small],[A] | [a],[A] | [b],[B] | 0.3,[B] | [text],[C] | [c],[C] | [pattern],[C]
    [date],[D] | [e],[E] | [f],[F] | [key],[range]";

const INDEXABLE: &str = r#"COUNTIF([filter]) | COUNTIF([range],[criterion]) | COUNTIFS([filter],[filter])
    SUMIF([filter]) | SUMIF([filter],[range]) | SUMIFS([numeric],[filter],[filter]) | AVERAGEIF([filter],[B])
    AVERAGEIFS([numeric],[filter]) | MAXIFS([range],[filter]) | MINIFS([numeric],[filter],[filter])
    MATCH([search],0) | MATCH([search],[order]) | INDEX([range],MATCH([search],0)) | LOOKUP([search],[range])
    XMATCH([search],[mode],[order]) | XMATCH([search],[small]-2,2*[order]) | XLOOKUP([search],[range])
    XLOOKUP([search],[range],"none",[mode],[order]) | VLOOKUP([a],[block],[small],[bool])
    VLOOKUP([text],[named],[small],FALSE) | VLOOKUP([pattern],[named],[small],FALSE) | [total]([range])
    [total]([block]) | COUNT([range]) | COUNTA([range]) | COUNTBLANK([range]) | COUNTIF([block],[criterion])
    RANK([a],[A]) | RANK.EQ([b],[B],[bool]) | RANK.AVG([small],[range],[bool]) | LARGE([numeric],[small]^3)
    SMALL([range],[small]) | QUARTILE.INC([numeric],[small]) | SUBTOTAL([code],[range])
    AGGREGATE(9,6,[range])"#;

/// Work area formulas that spill over at most five rows and three columns.
const SPILL: &str = r#"SEQUENCE([size]) | SEQUENCE([size]+2,1,[hot]) | SEQUENCE(1,[size]) | {1,2;3,4}
    SEQUENCE([size],[size]) | FILTER(B1:B5,A1:A5>[hot],0) | UNIQUE(A1:A5) | SORT(A1:B3) | [spill] | [area]
    IFERROR([spill]*2,0) | TRANSPOSE(TAKE([spill],3)) | OFFSET(A1,[size],0,[size],[size])
    IF([hot]>2,[area],[peer]) | INDIRECT("B1:B"&[size]) | SCAN(0,[area],LAMBDA(acc,v,acc+N(v)))"#;

/// Work area formulas with a single result.
const READER: &str = r#"[peer] | [peer]+[hot] | [peer]&[peer] | SUM([area]) | COUNTA([area]) | SUM([spill])
    IFERROR(ROWS([spill]),-1) | INDEX([spill],[size],1) | IFERROR([peer],[peer]) | ISBLANK([peer])
    ISFORMULA([peer]) | ISFORMULA([hot]) | SUM(OFFSET([peer],[size]-1,0,[size])) | INDIRECT("[peer]")
    SUM(INDIRECT(IF([hot]>2,"[area]","[spill]"))) | SUBTOTAL([code],[area]) | SUBTOTAL(9,[area])
    AGGREGATE(9,2,[area]) | SUMIF([area],">1") | SUMIF(A1:A5,">1",[peer]) | SUMIF(A:A,[peer],B:B)
    COUNTIF(A1:A150,[peer]) | IF([hot]>2,[peer],[peer]) | XLOOKUP([peer],A1:A150,C1:C150,"none")
    LET(v,[area],COUNT(v)+MAX(v)) | SUM([peer]:[peer])"#;

/// Work area formulas that may depend on themselves.
const CYCLE: &str = r#"IF([hot]>2,[self]+1,0) | IF([hot]>2,SUM(H1:M10),[peer]) | IFERROR([later]+1,0)
    [later]+[later] | IF([hot]>1,INDIRECT("[self]"),1) | SEQUENCE(1+MOD(COUNT(H1:M10),3))"#;

/// The simple and the nested templates for a kind of expression.
fn expression_tables(kind: &str) -> Option<(&'static str, &'static str)> {
    Some(match kind {
        "num" | "atom" => (SIMPLE_NUMBER, NUMBER),
        "small" => ("1 | 2 | 3", "1 | 2 | 3 | (1+MOD([a],3)) | IF([bool],1,3)"),
        "text" => (SIMPLE_TEXT, TEXT),
        "bool" => ("TRUE | FALSE | ([a]>2) | ISTEXT([f])", BOOLEAN),
        "date" => ("45292 | 45351 | MAX([d],36526)", DATE),
        "any" => ("[cell]", ANY),
        "numeric" => ("[A] | [B] | [D]", NUMERIC),
        "range" => ("[A] | [B] | [C] | [D] | [E] | [F]", RANGE),
        "nums" => ("([A]+0) | ([B]*1) | LEN([C]) | SEQUENCE([height])", NUMBERS),
        "texts" => (r#"([C]&"") | LOWER([C]) | ([E]&"")"#, TEXTS),
        "mask" => (r#"([A][compare]2) | ([C]="ann") | ISNUMBER([F])"#, MASK),
        "list" => ("{3;1;2} | UNIQUE([A]+0)", LIST),
        "grid" => ("{1,2;3,4} | ([A]*{1,-1})", GRID),
        "criterion" => (CRITERION, CRITERION),
        "pattern" => (PATTERN, PATTERN),
        _ => return None,
    })
}

/// The templates for a piece of syntax that is never cut out as a whole.
fn fragment_table(kind: &str) -> Option<&'static str> {
    Some(match kind {
        "compare" => "= | <> | < | <= | > | >=",
        "total" => "SUM | SUM | MIN | MAX | AVERAGE | MEDIAN | SUMSQ",
        "round" => "ROUND | ROUNDUP | ROUNDDOWN | TRUNC",
        "code" => "1 | 2 | 3 | 4 | 5 | 9 | 103 | 109",
        "mode" => "0 | 0 | -1 | 1 | 2",
        "order" => "1 | -1",
        "cell" => "[a] | [b] | [c] | [d] | [e] | [f]",
        "key" => "[small] | [num] | [text] | [bool] | [cell]",
        "size" => "(1+MOD([hot],3)) | (1+MOD([hot],2)) | (1+MOD(COUNT([area]),3)) | IF([peer]>1,3,1)",
        "filter" => FILTER,
        "search" => SEARCH,
        _ => return None,
    })
}

fn letter(col: u32) -> char {
    ('A'..='Z').nth(col as usize).unwrap_or('Z')
}

fn address(row: u32, col: u32) -> String {
    format!("{}{}", letter(col), row + 1)
}

/// A formula with one subexpression cut out.
#[derive(Clone, Debug)]
pub(crate) struct Split {
    /// The formula, without a leading `=` and with exactly one `§` where the part goes.
    pub(crate) outer: String,
    /// The subexpression, which uses no variable bound in `outer`.
    pub(crate) part: String,
    /// Whether a reference to a cell or spill range holding the part gives the same result.
    pub(crate) can_move_to_cell: bool,
}

/// A formula being written.
#[derive(Default)]
struct Draft {
    text: String,
    /// Where the self-contained subexpressions are, and whether each may move to a cell.
    parts: Vec<(Range<usize>, bool)>,
}

/// What a slot inherits from the formula around it.
#[derive(Clone, Copy, Default)]
struct Context {
    /// How many more levels of nesting are allowed.
    depth: u32,
    /// The height shared by all data ranges, or `None` for whole columns.
    height: Option<u32>,
    /// The row and column of a work area formula.
    home: (u32, u32),
    /// Whether the variable `x` is in scope.
    has_x: bool,
    /// Whether moving to a cell is ruled out.
    pinned: bool,
}

/// A reproducible source of data, formulas and edits.
pub(crate) struct Generator {
    rng: Rng,
    /// The work area cells that have content.
    occupied: Vec<(u32, u32)>,
    /// The occupied cells whose formulas may spill.
    anchors: Vec<(u32, u32)>,
    /// The one cell that may close a cycle, which is overwritten before long.
    cyclic: Option<(u32, u32)>,
}

impl Generator {
    /// Creates a generator whose output depends only on `seed`.
    pub(crate) fn new(seed: u64) -> Self {
        Self { rng: Rng::from_seed(seed), occupied: Vec::new(), anchors: Vec::new(), cyclic: None }
    }

    /// A number below `n`, or zero if `n` is zero.
    pub(crate) fn below(&mut self, n: u32) -> u32 {
        self.rng.below(u64::from(n.max(1))) as u32
    }

    /// Content for a data cell in the zero-based column `col`, as a user would type it.
    pub(crate) fn cell(&mut self, col: u32) -> String {
        let tables = [INTEGERS, DECIMALS, NAMES, DATES, NUMERALS];
        let table = match tables.get(col as usize) {
            _ if self.one_in(14) => "",
            Some(table) => table,
            None if self.one_in(100) => "=NA() | =1/0",
            None if self.one_in(4) => ODDITIES,
            None => self.pick(&tables).unwrap_or_default(),
        };
        self.choose(table).replace('¶', "\n")
    }

    /// A nested formula over the data, split at a random subexpression.
    pub(crate) fn formula(&mut self) -> Split {
        let tables = [NUMBER, NUMBER, NUMBER, TEXT, BOOLEAN, ANY, NUMBERS, TEXTS, MASK, LIST, GRID, ROOT];
        let table = self.pick(&tables).unwrap_or(ROOT);
        let height = self.pick(&[3, 4, 5, 8, 12, 30, 80, ROWS]);
        let context = Context { depth: 1 + self.below(3), height, ..Context::default() };
        let Draft { text: mut outer, parts } = self.draft(table, context);
        // Taking the longer of two candidates keeps bare literals from dominating.
        let candidates = [self.pick(&parts), self.pick(&parts)];
        let longer = candidates.into_iter().flatten().max_by_key(|(span, _)| span.len());
        let (span, can_move_to_cell) = longer.unwrap_or((0..outer.len(), false));
        let part = outer[span.clone()].to_owned();
        outer.replace_range(span, "§");
        Split { outer, part, can_move_to_cell }
    }

    /// A formula, without a leading `=`, that searches or summarizes long ranges and has a single result.
    pub(crate) fn indexable(&mut self) -> String {
        let height = self.pick(&[Some(70), Some(100), Some(149), Some(ROWS), Some(ROWS), None]).flatten();
        self.draft(INDEXABLE, Context { height, ..Context::default() }).text
    }

    /// The zero-based row, column and typed content of the next edit to the data or the work area.
    ///
    /// Formulas read only the columns to their left, except for an occasional short-lived cycle.
    pub(crate) fn edit(&mut self) -> (u32, u32, String) {
        if self.one_in(3) {
            let (rows, columns) = if self.one_in(4) { (ROWS, COLUMNS) } else { (HOT_ROWS, 1) };
            let (row, col) = (self.below(rows), self.below(columns));
            return (row, col, self.cell(col));
        }
        let home = self.edit_target();
        let (row, col) = home;
        let was_occupied = self.occupied.contains(&home);
        self.occupied.retain(|&cell| cell != home);
        self.anchors.retain(|&cell| cell != home);
        self.cyclic = self.cyclic.filter(|&cell| cell != home);
        if was_occupied && !self.one_in(3) {
            return (row, col, String::new());
        }
        self.occupied.push(home);
        let has_room = row < 6 && col < WORK_LEFT + 4;
        let table = match self.below(20) {
            0..3 => return (row, col, self.choose(r#"1 | 2 | 5 | 'block | TRUE | ="""#).to_owned()),
            3 if has_room && self.cyclic.is_none() => {
                self.cyclic = Some(home);
                CYCLE
            }
            4..14 if has_room => {
                self.anchors.push(home);
                SPILL
            }
            _ => READER,
        };
        let context = Context { home, ..Context::default() };
        (row, col, format!("={}", self.draft(table, context).text))
    }

    /// A work area cell. The fuller the area is, the likelier the cell is an occupied one.
    fn edit_target(&mut self) -> (u32, u32) {
        if let Some(cell) = self.cyclic.filter(|_| self.one_in(4)) {
            return cell;
        }
        let index = self.below(36) as usize;
        match self.occupied.get(index).copied() {
            Some(cell) => cell,
            None if self.one_in(3) => (self.below(10), WORK_LEFT + self.below(6)),
            None => (self.below(6), WORK_LEFT + self.below(4)),
        }
    }

    fn one_in(&mut self, n: u32) -> bool {
        self.below(n) == 0
    }

    fn pick<T: Clone>(&mut self, items: &[T]) -> Option<T> {
        items.get(self.below(items.len() as u32) as usize).cloned()
    }

    fn choose(&mut self, table: &'static str) -> &'static str {
        let entries: Vec<_> = table.split(['|', '\n']).collect();
        self.pick(&entries).unwrap_or_default().trim()
    }

    fn draft(&mut self, table: &'static str, context: Context) -> Draft {
        let mut draft = Draft::default();
        self.expand(table, context, &mut draft);
        draft
    }

    /// Writes one of a table's templates, and tells whether it uses an `x` bound outside it.
    fn expand(&mut self, table: &'static str, context: Context, draft: &mut Draft) -> bool {
        let mut uses_x = false;
        for piece in self.choose(table).split(']') {
            let (literal, slot) = piece.split_once('[').unwrap_or((piece, ""));
            draft.text.push_str(literal);
            if !slot.is_empty() {
                let binds_x = slot.ends_with('+');
                let mut inner = context;
                inner.has_x |= binds_x;
                inner.pinned |= slot.ends_with('!');
                uses_x |= self.fill(slot.trim_end_matches(['+', '!']), inner, draft) && !binds_x;
            }
        }
        uses_x
    }

    /// Fills one slot, and tells whether it uses an `x` bound outside it.
    fn fill(&mut self, kind: &str, mut context: Context, draft: &mut Draft) -> bool {
        if let Some(table) = fragment_table(kind) {
            return self.expand(table, context, draft);
        }
        if matches!(kind, "num" | "atom") && context.has_x && self.one_in(3) {
            draft.text.push('x');
            return true;
        }
        let start = draft.text.len();
        let mut movable = false;
        if let Some((simple, nested)) = expression_tables(kind) {
            // An atom is a number that stays simple because it is evaluated once for every row.
            let nests = context.depth > 0 && kind != "atom" && !self.one_in(4);
            context.depth = context.depth.saturating_sub(1);
            if self.expand(if nests { nested } else { simple }, context, draft) {
                return true;
            }
            movable = !context.pinned && !matches!(kind, "any" | "numeric" | "range" | "criterion");
        } else {
            draft.text.push_str(&self.terminal(kind, context));
        }
        draft.parts.push((start..draft.text.len(), movable));
        false
    }

    /// Fills a slot that has no templates. `A` to `F` are data ranges, and `a` to `f` are data cells.
    fn terminal(&mut self, kind: &str, context: Context) -> String {
        match kind {
            "A" | "B" | "C" | "D" | "E" | "F" => self.data_range(kind, kind, context.height),
            "a" | "b" | "c" | "d" | "e" | "f" => {
                let (col_sign, row_sign) = (self.choose("|$"), self.choose("|$"));
                format!("{col_sign}{}{row_sign}{}", kind.to_uppercase(), 1 + self.below(ROWS))
            }
            "block" => self.data_range("A", "F", context.height),
            "named" => self.data_range("C", "F", context.height),
            "height" => context.height.unwrap_or(ROWS).to_string(),
            "hot" => address(self.below(HOT_ROWS), 0),
            _ => self.work_reference(kind, context.home),
        }
    }

    fn data_range(&mut self, left: &str, right: &str, height: Option<u32>) -> String {
        let (col_sign, row_sign) = (self.choose("|$"), self.choose("|$"));
        let Some(height) = height else {
            return format!("{col_sign}{left}:{col_sign}{right}");
        };
        let skipped = if self.one_in(3) { self.below(ROWS - height + 1) } else { 0 };
        let (top, bottom) = (skipped + 1, skipped + height);
        format!("{col_sign}{left}{row_sign}{top}:{col_sign}{right}{row_sign}{bottom}")
    }

    /// A reference for a work area formula. Only `self` and `later` can lead back to the formula.
    fn work_reference(&mut self, kind: &str, (home_row, home_col): (u32, u32)) -> String {
        let row = self.below(6);
        let col = if home_col > WORK_LEFT { WORK_LEFT + self.below(home_col - WORK_LEFT) } else { 0 };
        let area = format!("{}:{}", address(row, col), address(row + 1 + self.below(4), col));
        let cells = if kind == "spill" { &self.anchors } else { &self.occupied };
        let (earlier, later): (Vec<_>, Vec<_>) = cells.iter().copied().partition(|cell| cell.1 < home_col);
        let (row, col) = match kind {
            "area" => return area,
            "spill" => return self.pick(&earlier).map_or(area, |(row, col)| address(row, col) + "#"),
            "self" => (home_row, home_col),
            "later" => self.pick(&later).unwrap_or((home_row, home_col)),
            // A peer is often an occupied cell, or the one below it, where a spill would land.
            _ => match self.pick(&earlier) {
                Some((row, col)) if !self.one_in(3) => (row + self.below(2), col),
                _ => (row, col),
            },
        };
        address(row, col)
    }
}
