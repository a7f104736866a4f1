//! Calculated fields, such as `Margin = Profit / Sales`.
//!
//! As in Excel, a column's name stands for its sum over the records of a result. A name with an operator in
//! it needs single quotes.

use shared::limits::PIVOT_FIELDS_MAX;

use crate::formula::scan::quoted_len;

/// The functions that a formula may call. `AVERAGE(Price)` would look right but return a sum, so aggregates
/// are not among them.
const FUNCTIONS: [&str; 4] = ["IF", "IFERROR", "ABS", "ROUND"];

/// The operators and punctuation, with the longer ones first.
const SYMBOLS: [&str; 15] = ["<=", ">=", "<>", "<", ">", "=", "+", "-", "*", "/", "^", "%", "(", ")", ","];

/// The parsed formula of a calculated field.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CalculatedField {
    /// The text before `=`, or else the whole formula.
    pub name: String,
    /// The headers of the columns that it uses. There is at least one.
    pub columns: Vec<String>,
    /// Its numbers and strings, as they are written.
    pub constants: Vec<String>,
    /// A `LAMBDA` formula with one parameter for the sum of each column.
    pub lambda: String,
}

#[derive(Debug, PartialEq)]
enum Token<'a> {
    Symbol(&'static str),
    /// A number or a string.
    Constant(&'a str),
    /// The name of a column or a function.
    Name(String),
}

impl Token<'_> {
    fn constant(&self) -> Option<String> {
        if let Token::Constant(text) = self { Some((*text).to_owned()) } else { None }
    }
}

impl CalculatedField {
    /// Parses a formula. Returns `None` if it is malformed, calls another function than `IF`, `IFERROR`,
    /// `ABS` or `ROUND`, or uses no column or too many.
    pub fn parse(formula: &str) -> Option<CalculatedField> {
        let formula = formula.trim().trim_start_matches('=').trim_start();
        let tokens = tokenize(formula)?;
        let (name, expression) = match &tokens[..] {
            [Token::Name(name), Token::Symbol("="), rest @ ..] => (name.as_str(), rest),
            all => (formula, all),
        };

        let mut columns = Vec::new();
        let body = translate(expression, &mut columns)?;
        let parameters = Vec::from_iter((0..columns.len()).map(parameter)).join(",");
        (1..=PIVOT_FIELDS_MAX).contains(&columns.len()).then(|| CalculatedField {
            name: name.to_owned(),
            columns,
            constants: expression.iter().filter_map(Token::constant).collect(),
            lambda: format!("=LAMBDA({parameters},{body})"),
        })
    }

    /// Returns the formula that gives an expression a name.
    pub fn with_name(name: &str, expression: &str) -> String {
        let is_plain = matches!(tokenize(name).as_deref(), Some([Token::Name(read)]) if read == name);
        let name = if is_plain { name.to_owned() } else { format!("'{}'", name.replace('\'', "''")) };
        format!("{name} = {}", expression.trim())
    }
}

fn parameter(index: usize) -> String {
    format!("column_sum_{index}")
}

fn tokenize(mut text: &str) -> Option<Vec<Token<'_>>> {
    let mut tokens = Vec::new();
    while let Some(first) = text.chars().next() {
        let symbol = SYMBOLS.into_iter().find(|symbol| text.starts_with(symbol));
        let length = match (symbol, first) {
            (Some(symbol), _) => symbol.len(),
            (None, '\'' | '"') => quoted_len(text, first).ok()?,
            (None, _) => SYMBOLS.iter().filter_map(|symbol| text.find(symbol)).min().unwrap_or(text.len()),
        };
        let (word, rest) = text.split_at(length);
        let word = word.trim_end();
        let is_number = word.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'.'));
        tokens.push(match symbol {
            Some(symbol) => Token::Symbol(symbol),
            None if first == '\'' => Token::Name(word[1..word.len() - 1].replace("''", "'")),
            None if first == '"' || is_number && word.parse::<f64>().is_ok() => Token::Constant(word),
            None => Token::Name(word.to_owned()),
        });
        text = rest.trim_start();
    }
    Some(tokens)
}

/// Returns the expression with a parameter in place of each column, and collects the columns.
fn translate(tokens: &[Token<'_>], columns: &mut Vec<String>) -> Option<String> {
    let mut body = String::new();
    let mut needs_operand = true;
    let mut depth = 0_usize;
    for (index, token) in tokens.iter().enumerate() {
        match (token, needs_operand) {
            (Token::Name(name), true) if tokens.get(index + 1) == Some(&Token::Symbol("(")) => {
                body += FUNCTIONS.into_iter().find(|function| function.eq_ignore_ascii_case(name))?;
            }
            (Token::Name(name), true) => {
                if !columns.contains(name) {
                    columns.push(name.clone());
                }
                body += &parameter(columns.iter().position(|column| column == name)?);
                needs_operand = false;
            }
            (Token::Constant(constant), true) => {
                body += constant;
                needs_operand = false;
            }
            (Token::Symbol(symbol), _) => {
                match (*symbol, needs_operand) {
                    ("(", true) => depth += 1,
                    (")", false) => depth = depth.checked_sub(1)?,
                    ("+" | "-", true) | ("%", false) => {}
                    ("(", false) | (_, true) => return None,
                    // A comparison outside of `IF` is most likely a name with an operator in it.
                    ("," | "<=" | ">=" | "<>" | "<" | ">" | "=", false) if depth == 0 => return None,
                    (_, false) => needs_operand = true,
                }
                body += symbol;
            }
            (_, false) => return None,
        }
    }
    (depth == 0 && !needs_operand).then_some(body)
}

#[cfg(test)]
mod tests {
    use super::CalculatedField;

    #[test]
    fn names_may_have_spaces_and_quotes() {
        let formula = CalculatedField::with_name("Ana's %", "(Net sales - 'A/B')/ Net sales");
        let field = CalculatedField::parse(&formula).unwrap();
        assert_eq!(field.name, "Ana's %");
        assert_eq!(field.columns, ["Net sales", "A/B"]);
    }

    #[test]
    fn malformed_formulas_and_aggregates_are_rejected() {
        for formula in
            ["", "1+2", "a+", "(a", "a)", "a,b", "a**b", "'a", "'a' 'b'", "Name =", "a % = b", "AVERAGE(a)"]
        {
            assert_eq!(CalculatedField::parse(formula), None, "{formula}");
        }
    }
}
