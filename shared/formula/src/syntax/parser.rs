//! Builds a syntax tree from tokens (ECMA-376, part 1, 18.17.2). Methods return `None` for a syntax error.

use std::sync::Arc;

use ironcalc_base::expressions::token::{OpCompare, OpProduct, OpSum, TokenType};

use super::expr::Extent;
use super::tokens::Token;
use super::{Compiler, Expr, Lambda, Operator, RelativeArea};
use crate::ironcalc::from_library_error;
use crate::value::{Array, Cause, Comparison, Error, Shape, Value, fold_case};

/// The prefixes that files add to newer functions and to variables, in the order in which they appear.
const FILE_PREFIXES: [&str; 3] = ["_xlfn.", "_xlws.", "_xlpm."];

struct Variable {
    name: String,
    /// The variable's value, if it is a reference. Substituting it lets copies of the formula share results.
    alias_of: Option<RelativeArea>,
}

struct Parser<'c> {
    /// The remaining tokens, with the next one last.
    tokens: Vec<Token>,
    /// The variables in scope, in order of declaration.
    variables: Vec<Variable>,
    compiler: &'c Compiler,
    /// The error that the formula shows if parsing fails.
    failure: Error,
}

/// Parses a whole formula, with or without the leading `=`.
pub(super) fn parse(mut tokens: Vec<Token>, compiler: &Compiler) -> Result<Expr, Error> {
    tokens.reverse();
    let mut parser = Parser { tokens, variables: Vec::new(), compiler, failure: Error::SYNTAX };
    parser.formula().ok_or(parser.failure)
}

impl Parser<'_> {
    fn formula(&mut self) -> Option<Expr> {
        self.accept(TokenType::Compare(OpCompare::Equal));
        let mut expr = self.expression()?;
        // A defined name lists its ranges without parentheses.
        while matches!(expr, Expr::Reference(_) | Expr::Union(_)) && self.accept(TokenType::Comma) {
            expr = Expr::Union(vec![expr, self.expression()?]);
        }
        self.tokens.is_empty().then_some(expr)
    }

    /// Rejects the whole formula, so that `IFERROR` cannot hide the reason.
    fn reject(&mut self, error: Error) -> Option<Expr> {
        self.failure = error;
        None
    }

    fn expression(&mut self) -> Option<Expr> {
        self.operators_above(0)
    }

    fn operators_above(&mut self, lowest: u8) -> Option<Expr> {
        let mut left = self.signed()?;
        while let Some((operator, precedence)) = self.peek(0).and_then(binary_operator)
            && precedence > lowest
        {
            self.tokens.pop();
            left = Expr::Binary(operator, Box::new([left, self.operators_above(precedence)?]));
        }
        Some(left)
    }

    /// Parses signs and percent signs. They bind more tightly than `^`, so `-2^2` is 4.
    fn signed(&mut self) -> Option<Expr> {
        let scaled = |expr, operator, factor: f64| {
            Expr::Binary(operator, Box::new([expr, Expr::Constant(factor.into())]))
        };
        if self.accept(TokenType::Addition(OpSum::Add)) {
            return self.signed();
        }
        if self.accept(TokenType::Addition(OpSum::Minus)) {
            return Some(match self.signed()? {
                Expr::Constant(Value::Number(number)) => Expr::Constant((-number).into()),
                operand => scaled(operand, Operator::Multiply, -1.0),
            });
        }
        let mut expr = if self.accept(TokenType::At) {
            Expr::ImplicitIntersection(Box::new(self.intersection()?))
        } else {
            self.intersection()?
        };
        while self.accept(TokenType::Percent) {
            expr = scaled(expr, Operator::Divide, 100.0);
        }
        Some(expr)
    }

    /// Parses references that follow each other without an operator.
    fn intersection(&mut self) -> Option<Expr> {
        let mut left = self.span()?;
        while let Some(Token::Reference(_) | Token::Other(TokenType::Ident(_) | TokenType::LeftParenthesis)) =
            self.tokens.last()
        {
            if matches!(left, Expr::Constant(_) | Expr::Binary(..)) {
                return None;
            }
            left = Expr::Intersection(Box::new([left, self.span()?]));
        }
        Some(left)
    }

    fn span(&mut self) -> Option<Expr> {
        let mut left = self.postfix()?;
        while self.accept(TokenType::Colon) {
            left = Expr::Span(Box::new([left, self.postfix()?]));
        }
        Some(left)
    }

    fn postfix(&mut self) -> Option<Expr> {
        let mut expr = self.primary()?;
        while !matches!(expr, Expr::Reference(_) | Expr::Constant(_) | Expr::Binary(..))
            && self.accept(TokenType::LeftParenthesis)
        {
            expr = self.application(expr)?;
        }
        Some(if self.accept(TokenType::Spill) { Expr::SpillRange(Box::new(expr)) } else { expr })
    }

    fn primary(&mut self) -> Option<Expr> {
        let token = match self.tokens.pop()? {
            Token::Reference(area) => return Some(Expr::Reference(area)),
            Token::Other(token) => token,
        };
        match token {
            TokenType::Number(number) => Some(Expr::Constant(number.into())),
            TokenType::String(text) => Some(Expr::Constant(text.replace("\"\"", "\"").into())),
            TokenType::Error(error) => {
                let error = from_library_error(&error);
                // Nobody types `#REF!`. It takes the place of a deleted reference.
                let cause = if error == Error::REFERENCE { error.cause } else { Cause::Entered };
                Some(Expr::Constant(error.because(cause).into()))
            }
            TokenType::LeftBrace => self.array(),
            TokenType::LeftParenthesis => {
                let mut parts = self.arguments()?;
                if parts.len() > 1 { Some(Expr::Union(parts)) } else { parts.pop() }
            }
            TokenType::Ident(name) if self.accept(TokenType::LeftParenthesis) => self.call(&normalize(&name)),
            TokenType::Ident(name) => Some(self.name(&normalize(&name))),
            _ => None,
        }
    }

    fn name(&self, name: &str) -> Expr {
        if let Ok(value) = name.parse::<bool>() {
            return Expr::Constant(value.into());
        }
        let variable = self.variables.iter().rev().enumerate().find(|(_, variable)| variable.name == name);
        variable
            .map(|(distance, variable)| variable.alias_of.map_or(Expr::Variable(distance), Expr::Reference))
            .or_else(|| self.compiler.name(name).map(Expr::Name))
            .or_else(|| (self.compiler.find_function)(name.trim_start_matches("_xleta.")).map(Expr::Function))
            .unwrap_or(Expr::Invalid(Error::NAME))
    }

    /// Parses a call after its opening parenthesis.
    fn call(&mut self, name: &str) -> Option<Expr> {
        let outer_variables = self.variables.len();
        let is_user_defined = self.compiler.lambda_names.contains(name)
            || self.variables.iter().any(|variable| variable.name == name);
        let function = (self.compiler.find_function)(name);
        let expr = match (name, function.filter(|function| !(function.is_replaceable && is_user_defined))) {
            ("query", _) if !is_user_defined => return self.reject(Error::NAME.because(Cause::Query)),
            ("let", _) => self.let_arguments()?,
            ("lambda", _) => self.lambda_arguments()?,
            ("single", _) => Expr::ImplicitIntersection(Box::new(self.last_argument()?)),
            ("anchorarray", _) => Expr::SpillRange(Box::new(self.last_argument()?)),
            ("multiple.operations", _) => self.what_if_arguments()?,
            (_, Some(function)) => {
                let mut args = self.arguments()?;
                allow_rows_below_data(name, &mut args);
                if name == "filter" && args.len() > 3 {
                    return self.reject(Error::SYNTAX.because(Cause::SecondFilterCondition));
                }
                if !function.arity.contains(&args.len()) {
                    return self.reject(Error::SYNTAX.because(Cause::ArgumentCount(function.id)));
                }
                Expr::Call(function, args)
            }
            (_, None) => self.application(self.name(name))?,
        };
        self.variables.truncate(outer_variables);
        Some(expr)
    }

    fn application(&mut self, function: Expr) -> Option<Expr> {
        let mut parts = vec![function];
        parts.extend(self.arguments()?);
        Some(Expr::Apply(parts))
    }

    /// Parses a list and its closing parenthesis.
    fn arguments(&mut self) -> Option<Vec<Expr>> {
        let mut args = Vec::new();
        while !self.accept(TokenType::RightParenthesis) {
            if !args.is_empty() {
                self.require(TokenType::Comma)?;
            }
            let is_missing = matches!(self.peek(0), Some(TokenType::Comma | TokenType::RightParenthesis));
            args.push(if is_missing { Expr::Missing } else { self.expression()? });
        }
        Some(args)
    }

    fn last_argument(&mut self) -> Option<Expr> {
        let expr = self.expression()?;
        self.require(TokenType::RightParenthesis)?;
        Some(expr)
    }

    fn let_arguments(&mut self) -> Option<Expr> {
        let mut parts = Vec::new();
        while let Some(name) = self.declaration(TokenType::Comma) {
            let value = self.expression()?;
            self.require(TokenType::Comma)?;
            let alias_of = if let Expr::Reference(area) = value { Some(area) } else { None };
            self.variables.push(Variable { name, alias_of });
            parts.push(value);
        }
        parts.push(self.last_argument()?);
        (parts.len() > 1).then_some(Expr::Let(parts))
    }

    fn lambda_arguments(&mut self) -> Option<Expr> {
        let mut parameters = 0;
        let mut required_parameters = 0;
        loop {
            let name = if self.accept(TokenType::LeftBracket) {
                let name = self.declaration(TokenType::RightBracket)?;
                self.require(TokenType::Comma)?;
                name
            } else {
                let Some(name) = self.declaration(TokenType::Comma) else { break };
                // Files mark an optional parameter with a prefix instead of brackets.
                if !name.starts_with("_xlop.") {
                    required_parameters = parameters + 1;
                }
                name.trim_start_matches("_xlop.").to_owned()
            };
            self.variables.push(Variable { name, alias_of: None });
            parameters += 1;
        }
        Some(Expr::Lambda(Arc::new(Lambda { parameters, required_parameters, body: self.last_argument()? })))
    }

    /// Consumes a name and the given token after it. Consumes nothing if they are not next.
    fn declaration(&mut self, terminator: TokenType) -> Option<String> {
        let TokenType::Ident(name) = self.peek(0)? else { return None };
        if *self.peek(1)? != terminator {
            return None;
        }
        let name = normalize(name);
        self.tokens.truncate(self.tokens.len() - 2);
        Some(name)
    }

    fn what_if_arguments(&mut self) -> Option<Expr> {
        let cell = |arg| match arg {
            Expr::Reference(area) if area.is_cell() => Some(area),
            _ => None,
        };
        let cells: Vec<_> = self.arguments()?.into_iter().map(cell).collect::<Option<_>>()?;
        matches!(cells.len(), 3 | 5).then_some(Expr::WhatIf(cells))
    }

    /// Parses an array after its opening brace. As in Google Sheets, it can contain ranges and formulas.
    fn array(&mut self) -> Option<Expr> {
        let mut rows = vec![Vec::new()];
        loop {
            rows.last_mut()?.push(self.expression()?);
            if self.accept(TokenType::Semicolon) {
                rows.push(Vec::new());
            } else if !self.accept(TokenType::Comma) {
                break;
            }
        }
        self.require(TokenType::RightBrace)?;

        let constant = |element: &Expr| match element {
            Expr::Constant(Value::Error(error)) if error.is_fatal() => None,
            Expr::Constant(value) => Some(value.clone()),
            _ => None,
        };
        let Some(values) = rows.iter().flatten().map(constant).collect() else {
            let stack = |name, parts| Some(Expr::Call((self.compiler.find_function)(name)?, parts));
            return stack("vstack", rows.into_iter().map(|row| stack("hstack", row)).collect::<Option<_>>()?);
        };
        let shape = Shape::new(rows.len(), rows[0].len());
        let is_rectangular = rows.iter().all(|row| row.len() == shape.cols);
        is_rectangular.then(|| Expr::Array(Arc::new(Array::new(shape, values))))
    }

    fn peek(&self, ahead: usize) -> Option<&TokenType> {
        match self.tokens.iter().nth_back(ahead)? {
            Token::Other(token) => Some(token),
            Token::Reference(_) => None,
        }
    }

    fn accept(&mut self, token: TokenType) -> bool {
        self.tokens.pop_if(|next| *next == Token::Other(token)).is_some()
    }

    fn require(&mut self, token: TokenType) -> Option<()> {
        self.accept(token).then_some(())
    }
}

/// Extends the range in `INDEX(B2:B,n)`, `OFFSET(B2:B,0,n)` and `SUMIF(B2:B,"",C2)` to the end of the sheet.
/// These functions reach cells that the last value in column B says nothing about, and so does `PIVOTTABLE`.
fn allow_rows_below_data(function: &str, args: &mut [Expr]) {
    let [Expr::Reference(area), others @ ..] = args else { return };
    let reaches_further = match (function, others) {
        ("index", [number, ..]) | ("offset", [_, number, ..]) => {
            !matches!(number, Expr::Missing | Expr::Constant(Value::Number(0.0)))
        }
        ("pivottable", _) => true,
        ("sumif" | "averageif", [_, Expr::Reference(values)]) => !values.is_open_ended(),
        _ => false,
    };
    if reaches_further && area.is_open_ended() {
        area.extent = Extent::Rows;
    }
}

fn normalize(name: &str) -> String {
    fold_case(FILE_PREFIXES.iter().fold(name, |name, prefix| name.trim_start_matches(prefix)))
}

/// Returns a token's operator and its precedence.
fn binary_operator(token: &TokenType) -> Option<(Operator, u8)> {
    Some(match token {
        TokenType::Compare(operator) => {
            let comparison = match operator {
                OpCompare::Equal => Comparison::Equal,
                OpCompare::NonEqual => Comparison::NotEqual,
                OpCompare::LessThan => Comparison::Less,
                OpCompare::LessOrEqualThan => Comparison::LessOrEqual,
                OpCompare::GreaterThan => Comparison::Greater,
                OpCompare::GreaterOrEqualThan => Comparison::GreaterOrEqual,
            };
            (Operator::Compare(comparison), 1)
        }
        TokenType::And => (Operator::Concatenate, 2),
        TokenType::Addition(OpSum::Add) => (Operator::Add, 3),
        TokenType::Addition(OpSum::Minus) => (Operator::Subtract, 3),
        TokenType::Product(OpProduct::Times) => (Operator::Multiply, 4),
        TokenType::Product(OpProduct::Divide) => (Operator::Divide, 4),
        TokenType::Power => (Operator::Power, 5),
        _ => return None,
    })
}
