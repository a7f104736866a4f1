//! Numbers that become texts: joined with `&`, passed to text functions, or formatted by `TEXT`.
//!
//! The engine writes all 17 digits of a number (`0.30000000000000004`), but people expect 15. `ROUND(x,999)`
//! gives exactly this number: the engine reduces its argument to 15 digits, and there is nothing to round at
//! the 999th decimal.

use ironcalc_base::expressions::parser::Node;
use ironcalc_base::expressions::token::Error;
use ironcalc_base::number_format::to_excel_precision;

use super::functions::Kind;
use super::number_format::{Denominator, NumberFormat, Piece, Section};
use super::shape::{Shape, kind, name_of};
use super::{Refused, Rewriter, Rewritten};

/// Formats that a formula may compute or read from a cell. Others are refused.
const USUAL_FORMATS: [&str; 44] = [
    "General",
    "@",
    "0",
    "0.0",
    "0.00",
    "0.000",
    "0.0000",
    "00",
    "000",
    "0000",
    "00000",
    "#",
    "#,##0",
    "#,##0.0",
    "#,##0.00",
    "0%",
    "0.0%",
    "0.00%",
    "0.00E+00",
    "# ?/?",
    "$#,##0",
    "$#,##0.00",
    "#,##0.00 €",
    "yyyy",
    "yy",
    "mm",
    "mmm",
    "mmmm",
    "mmm yyyy",
    "mmmm yyyy",
    "d",
    "dd",
    "ddd",
    "dddd",
    "yyyy-mm-dd",
    "yyyy-mm",
    "dd/mm/yyyy",
    "mm/dd/yyyy",
    "m/d/yyyy",
    "dd.mm.yyyy",
    "d mmm yyyy",
    "hh:mm",
    "h:mm",
    "hh:mm:ss",
];

impl Rewriter {
    /// Rewrites a part that is joined to a text, or that must be a text.
    pub(super) fn as_text(&mut self, node: Node) -> Node {
        if let Node::NumberKind(number) = node {
            return Node::NumberKind(to_excel_precision(number, 15));
        }
        let kind = kind(&node);
        if kind == Kind::Short {
            return node;
        }
        let shape = self.shape(&node);
        let node = self.exact(node);
        let template = match (kind, shape) {
            // Adding 0 turns -0 into 0.
            (Kind::Number, Shape::One) => "ROUND(_a,999)+0",
            (_, Shape::One) => "IF(ISNUMBER(_a),ROUND(_a,999)+0,_a)",
            _ => "IF(IFERROR(_a<\"\",FALSE),MAP(_a,LAMBDA(_v,ROUND(_v,999)+0)),_a)",
        };
        self.fill(template, &[node])
    }

    /// Rewrites `TEXT`. The engine rounds halves to even, and loses the sign of small numbers and the minutes
    /// before seconds, among others.
    pub(super) fn formatted(&mut self, value: Node, format: &Node) -> Rewritten {
        let Node::StringKind(format) = format else { return self.formatted_as_computed(value, format) };
        let format = NumberFormat::read(&format.replace("\"\"", "\"")).ok_or(Refused)?;
        let is_number = matches!(value, Node::NumberKind(_)) || kind(&value) == Kind::Number;
        let number = self.templates.variable();
        let of_number = self.sections(&number, &format)?;
        let body = if is_number {
            of_number
        } else {
            let text = match &format.text {
                Some((before, after)) => {
                    let around = [string(before), number.clone(), string(after)];
                    self.fill("_a&_b&_c", &around)
                }
                None => self.fill("_a&\"\"", std::slice::from_ref(&number)),
            };
            self.fill("IF(ISNUMBER(_a),_b,_c)", &[number.clone(), of_number, text])
        };
        let value = if is_number {
            value
        } else {
            self.fill("IFERROR(VALUE(_a),IFERROR(TIMEVALUE(_a),_a))", &[value])
        };
        Ok(self.same_function("LET", &[number, value, body]))
    }

    /// Rewrites `TEXT` with a computed format.
    fn formatted_as_computed(&mut self, value: Node, format: &Node) -> Rewritten {
        if let Node::FunctionKind { args, .. } = format
            && let ("IF", [condition, then, other]) = (&*name_of(format), &args[..])
        {
            let parts =
                [condition.clone(), self.formatted(value.clone(), then)?, self.formatted(value, other)?];
            return Ok(self.fill("IF(_a,_b,_c)", &parts));
        }
        let switch = self.with_names(&[value, format.clone()], |rewriter, parts| {
            let [value, format] = parts else { return Err(Refused) };
            let mut args = vec![format.clone()];
            for usual in USUAL_FORMATS.map(string) {
                let text = rewriter.formatted(value.clone(), &usual)?;
                args.extend([usual, text]);
            }
            args.push(Node::ErrorKind(Error::NIMPL));
            Ok(Some(rewriter.same_function("SWITCH", &args)))
        });
        switch?.ok_or(Refused)
    }

    /// Formats a number with the section for its sign.
    fn sections(&mut self, number: &Node, format: &NumberFormat) -> Rewritten {
        let positive = self.fill("ABS(_a)", std::slice::from_ref(number));
        match &format.sections[..] {
            [one] => self.signed(number, one),
            [one, negative] => {
                let parts =
                    [number.clone(), self.section(&positive, one)?, self.section(&positive, negative)?];
                Ok(self.fill("IF(_a>=0,_b,_c)", &parts))
            }
            [one, negative, zero] => {
                let parts = [
                    number.clone(),
                    self.section(&positive, one)?,
                    self.section(&positive, negative)?,
                    self.section(&Node::NumberKind(0.0), zero)?,
                ];
                Ok(self.fill("IF(_a>0,_b,IF(_a<0,_c,_d))", &parts))
            }
            _ => Err(Refused),
        }
    }

    /// Formats a number of any sign with the only section.
    fn signed(&mut self, number: &Node, section: &Section) -> Rewritten {
        let decimals = match section {
            Section::Date { .. } | Section::General | Section::Literal(_) => {
                return self.section(number, section);
            }
            Section::Number { decimals, .. } => *decimals,
            Section::Scientific { .. } | Section::Fraction { .. } => 999,
        };
        let rounded = self.fill("ROUND(_a,_b)", &[number.clone(), Node::NumberKind(decimals.into())]);
        let positive = self.fill("ABS(_a)", std::slice::from_ref(number));
        let text = self.section(&positive, section)?;
        Ok(self.fill("IF(_a<0,\"-\",\"\")&_b", &[rounded, text]))
    }

    /// Formats a number with one section. Except for dates, the number is not negative.
    fn section(&mut self, number: &Node, section: &Section) -> Rewritten {
        match section {
            Section::Literal(text) => Ok(string(text)),
            Section::General => {
                let number = self.as_text(number.clone());
                Ok(self.fill("_a&\"\"", &[number]))
            }
            Section::Number { format, decimals } => {
                let parts = [number.clone(), Node::NumberKind((*decimals).into()), string(format)];
                Ok(self.fill("TEXT(ROUND(_a,_b),_c)", &parts))
            }
            Section::Scientific { mantissa, decimals, plus, exponent, after } => {
                let power = self.fill("IF(_a=0,0,INT(LOG10(ROUND(_a,999))))", std::slice::from_ref(number));
                let digits = Node::NumberKind((*decimals).into());
                // 9.99 may be rounded up to 10, which has a higher exponent.
                let power =
                    self.fill("_b+(ROUND(_a/10^_b,_c)>=10)", &[number.clone(), power, digits.clone()]);
                let plus = string(if *plus { "+" } else { "" });
                let parts =
                    [number.clone(), power, digits, string(mantissa), plus, string(exponent), string(after)];
                Ok(self
                    .fill("TEXT(ROUND(_a/10^_b,_c),_d)&\"E\"&IF(_b<0,\"-\",_e)&TEXT(ABS(_b),_f)&_g", &parts))
            }
            Section::Fraction { whole, top, bottom, denominator } => {
                let whole_number = if whole.is_some() { "INT(_a)" } else { "0" };
                let denominator = match denominator {
                    Denominator::Just(number) => number.to_string(),
                    Denominator::UpTo(most) => {
                        let missed = "ROUND(ABS(ROUND(_v*_z,0)/_z-_v),12)";
                        let missed = format!("MAP(SEQUENCE({most}),LAMBDA(_z,{missed}))");
                        format!("LET(_x,{missed},XMATCH(MIN(_x),_x))")
                    }
                };
                let above = format!("RIGHT(REPT(\" \",{top})&_z,MAX({top},LEN(_z)))");
                let below = format!("LEFT(_y&REPT(\" \",{bottom}),MAX({bottom},LEN(_y)))");
                let fraction = format!("{above}&\"/\"&{below}");
                let text = match whole {
                    None => fraction,
                    Some(sign) => {
                        let spaces = if top + bottom == 0 { 0 } else { top + bottom + 2 };
                        let before = if *sign == '0' { "_w" } else { "IF(_w=0,\"\",_w)" };
                        format!("IF(MOD(_z,_y)=0,_w+_z/_y&REPT(\" \",{spaces}),{before}&\" \"&{fraction})")
                    }
                };
                let text =
                    format!("LET(_w,{whole_number},_v,_a-_w,_y,{denominator},_z,ROUND(_v*_y,0),{text})");
                Ok(self.fill(&text, std::slice::from_ref(number)))
            }
            Section::Date { pieces, has_time } => {
                let fraction = pieces.iter().find_map(|piece| match piece {
                    Piece::Seconds { decimals, .. } => Some(*decimals),
                    _ => None,
                });
                // Moves the time slightly after the start of a second. Otherwise a rounding error of added
                // times could cost a whole minute.
                let date_time = match (has_time, fraction) {
                    (false, _) => "_a+1E-9".to_owned(),
                    (true, None) => "INT(_a*86400+1E-5)/86400+1E-9".to_owned(),
                    (true, Some(decimals)) => format!("ROUND(_a*86400,{decimals})/86400+1E-9"),
                };
                let date_time = self.fill(&date_time, std::slice::from_ref(number));
                let mut text: Option<Node> = None;
                for piece in pieces {
                    let piece = self.piece(&date_time, piece);
                    text = Some(match text {
                        Some(text) => self.fill("_a&_b", &[text, piece]),
                        None => piece,
                    });
                }
                let text = text.ok_or(Refused)?;
                // Only elapsed time can be negative.
                let any_sign =
                    pieces.iter().any(|piece| matches!(piece, Piece::Plain(format) if format.contains('[')));
                let parts = [number.clone(), Node::ErrorKind(Error::VALUE), text];
                Ok(if any_sign { parts[2].clone() } else { self.fill("IF(_a<0,_b,_c)", &parts) })
            }
        }
    }

    fn piece(&mut self, date_time: &Node, piece: &Piece) -> Node {
        let date_time = date_time.clone();
        match piece {
            Piece::Plain(format) => self.fill("TEXT(_a,_b)", &[date_time, string(format)]),
            Piece::Literal(text) => string(text),
            Piece::Minutes(format) => self.fill("TEXT(MINUTE(_a),_b)", &[date_time, string(format)]),
            Piece::Seconds { format, decimals } => {
                let parts = [date_time, string(format), Node::NumberKind((*decimals).into())];
                self.fill("TEXT(MOD(ROUND((_a-1E-9)*86400,_c),60),_b)", &parts)
            }
            Piece::AllSeconds(format) => self.fill("TEXT(INT(_a*86400),_b)", &[date_time, string(format)]),
        }
    }
}

/// Makes a text in the form of the engine's parser, with doubled quotes.
fn string(text: &str) -> Node {
    Node::StringKind(text.replace('"', "\"\""))
}
