//! Bytecode for expressions (Lua 5.1 manual, section 2.5).
//!
//! An *operand* is either a register or, with `BITRK` set, the index of one of the first 256 constants.

use rilua::compiler::ast::{BinOp, Expr, TableField, UnOp};
use rilua::vm::instructions::{BITRK, LFIELDS_PER_FLUSH, MAXARG_C, MAXINDEXRK, OpCode, index_k, is_k};
use rilua::vm::proto::VARARG_NEEDSARG;

use super::builder::{Builder, Result};
use crate::library::numbers;
use crate::scope;
use crate::values::{State, Val, Values, number};

/// The encoded count that means "all values up to the top of the stack".
pub(super) const ALL: u32 = 0;

/// Maximum number of strings concatenated by one instruction. Memory is checked only between instructions.
const JOINED_MAX: u32 = 4;

/// Maximum depth of constant arithmetic, such as `2 ^ 32 - 1`, that is evaluated during compilation.
const FOLDED_DEPTH_MAX: u32 = 4;

impl Builder<'_> {
    /// Evaluates an expression into `target`, which is either a local variable or the first unused register.
    /// A variable is written last, because the expression may read it.
    pub(super) fn evaluate(&mut self, expression: &Expr, target: u32) -> Result {
        check_stack()?;
        self.line = expression.span().line;
        let free = self.function.free;
        let result = match (self.literal(expression), expression) {
            (Some(value), _) => self.load(value, target),
            (_, Expr::Paren(inner, _)) => self.evaluate(inner, target),
            (_, Expr::FuncDef { body, .. }) => self.closure(body, false, target),
            (_, Expr::UnOp { op, operand, .. }) => self.unary(*op, operand, target),
            (_, Expr::BinOp { op, left, right, .. }) => match op {
                BinOp::Add => self.arithmetic(OpCode::Add, left, right, target),
                BinOp::Sub => self.arithmetic(OpCode::Sub, left, right, target),
                BinOp::Mul => self.arithmetic(OpCode::Mul, left, right, target),
                BinOp::Div => self.arithmetic(OpCode::Div, left, right, target),
                BinOp::Pow => self.arithmetic(OpCode::Pow, left, right, target),
                BinOp::Mod => self.modulo(left, right, target),
                BinOp::And | BinOp::Or => self.logical(*op == BinOp::Or, left, right, target),
                BinOp::Concat => self.concatenate(expression, target),
                BinOp::Eq | BinOp::Ne | BinOp::Lt | BinOp::Le | BinOp::Gt | BinOp::Ge => {
                    self.comparison(expression, target)
                }
            },
            (_, Expr::TableCtor { fields, .. }) => {
                self.push_table(fields).and_then(|()| self.copy(free, target))
            }
            _ if is_multiple(expression) => {
                self.multiple(expression, OpCode::Call, Some(1)).and_then(|()| self.copy(free, target))
            }
            _ => self.place(expression).and_then(|place| self.read(place, target)),
        };
        self.function.free = free;
        result
    }

    /// Evaluates an expression into a new register.
    pub(super) fn push(&mut self, expression: &Expr) -> Result<u32> {
        self.evaluate(expression, self.function.free)?;
        self.reserve(1)
    }

    /// Returns a register with the value of an expression. As in Redis, a local variable is not copied.
    pub(super) fn register(&mut self, mut expression: &Expr) -> Result<u32> {
        while let Expr::Paren(inner, _) = expression {
            expression = inner;
        }
        if let Expr::Name(name, span) = expression
            && let Some(register) = self.function.local(name)
        {
            self.line = span.line;
            return Ok(register);
        }
        self.push(expression)
    }

    pub(super) fn operand(&mut self, expression: &Expr) -> Result<u32> {
        self.line = expression.span().line;
        match self.literal(expression) {
            Some(value) => self.constant_operand(value),
            None => self.register(expression),
        }
    }

    pub(super) fn name_operand(&mut self, name: &str) -> Result<u32> {
        let name = self.state.string(name);
        self.constant_operand(name)
    }

    fn constant_operand(&mut self, value: Val) -> Result<u32> {
        let index = self.constant(value);
        if index <= MAXINDEXRK {
            return Ok(index | BITRK);
        }
        self.load(value, self.function.free)?;
        self.reserve(1)
    }

    fn literal(&mut self, expression: &Expr) -> Option<Val> {
        match expression {
            Expr::Nil(_) => Some(Val::Nil),
            Expr::True(_) => Some(Val::Bool(true)),
            Expr::False(_) => Some(Val::Bool(false)),
            Expr::Str(bytes, _) => Some(self.state.string(bytes)),
            _ => fold(expression, FOLDED_DEPTH_MAX).map(Val::Num),
        }
    }

    fn load(&mut self, value: Val, target: u32) -> Result {
        let index = self.constant(value);
        self.emit_indexed(OpCode::LoadK, target, index)
    }

    pub(super) fn copy(&mut self, operand: u32, target: u32) -> Result {
        if is_k(operand) {
            self.emit_indexed(OpCode::LoadK, target, index_k(operand))?;
        } else if operand != target {
            self.emit(OpCode::Move, target, operand, 0);
        }
        Ok(())
    }

    fn unary(&mut self, operator: UnOp, operand: &Expr, target: u32) -> Result {
        let code = match operator {
            UnOp::Neg => OpCode::Unm,
            UnOp::Not => OpCode::Not,
            UnOp::Len => OpCode::Len,
        };
        let operand = self.register(operand)?;
        self.emit(code, target, operand, 0);
        Ok(())
    }

    fn arithmetic(&mut self, code: OpCode, left: &Expr, right: &Expr, target: u32) -> Result {
        let (left, right) = (self.operand(left)?, self.operand(right)?);
        self.emit(code, target, left, right);
        Ok(())
    }

    /// rilua's `%` instruction rounds differently from Redis unless the divisor is a power of two. Other
    /// numbers go to [`numbers::modulo`], which leaves metamethods and errors to the instruction.
    fn modulo(&mut self, left: &Expr, right: &Expr, target: u32) -> Result {
        let is_exact = |divisor: f64| divisor.fract() == 0.0 && (divisor as u64).is_power_of_two();
        if fold(right, FOLDED_DEPTH_MAX).is_some_and(is_exact) {
            return self.arithmetic(OpCode::Mod, left, right, target);
        }
        let (left, right, call) = (self.operand(left)?, self.operand(right)?, self.reserve(3)?);
        let function = *self.modulo.get_or_insert_with(|| self.state.function(numbers::modulo, &[]));
        self.load(function, call)?;
        self.copy(left, call + 1)?;
        self.copy(right, call + 2)?;
        self.emit(OpCode::Call, call, 3, 2);
        self.emit(OpCode::Test, call, 0, 1);
        let done = self.jump();
        self.emit(OpCode::Mod, call, left, right);
        self.link_here(&[done])?;
        self.copy(call, target)
    }

    fn logical(&mut self, is_or: bool, left: &Expr, right: &Expr, target: u32) -> Result {
        let free = self.function.free;
        let left = self.register(left)?;
        self.emit(OpCode::TestSet, target, left, is_or.into());
        let done = self.jump();
        self.function.free = free;
        self.evaluate(right, target)?;
        self.link_here(&[done])
    }

    fn concatenate(&mut self, mut rest: &Expr, target: u32) -> Result {
        let first = self.function.free;
        while let Expr::BinOp { op: BinOp::Concat, left, right, .. } = rest {
            self.push(left)?;
            rest = right;
        }
        let mut last = self.push(rest)?;
        while last - first >= JOINED_MAX {
            let from = last + 1 - JOINED_MAX;
            self.emit(OpCode::Concat, from, from, last);
            last = from;
        }
        self.emit(OpCode::Concat, target, first, last);
        Ok(())
    }

    fn comparison(&mut self, comparison: &Expr, target: u32) -> Result {
        let jumps = self.jump_if(comparison, true)?;
        // Loads false, and skips the next instruction.
        self.emit(OpCode::LoadBool, target, 0, 1);
        self.link_here(&jumps)?;
        self.emit(OpCode::LoadBool, target, 1, 0);
        Ok(())
    }

    /// Evaluates a condition, and returns the jumps that are taken if its truth value is `expected`.
    pub(super) fn jump_if(&mut self, condition: &Expr, expected: bool) -> Result<Vec<usize>> {
        use BinOp::{And, Eq, Ge, Gt, Le, Lt, Ne, Or};
        check_stack()?;
        let free = self.function.free;
        match condition {
            Expr::Paren(inner, _) => return self.jump_if(inner, expected),
            Expr::UnOp { op: UnOp::Not, operand, .. } => return self.jump_if(operand, !expected),
            Expr::BinOp { op: op @ (And | Or), left, right, .. } => {
                let decisive = *op == Or;
                let (early, late) = (self.jump_if(left, decisive)?, self.jump_if(right, expected)?);
                if decisive == expected {
                    return Ok([early, late].concat());
                }
                return self.link_here(&early).map(|()| late);
            }
            Expr::BinOp { op: op @ (Eq | Ne | Lt | Le | Gt | Ge), left, right, .. } => {
                let (left, right) = (self.operand(left)?, self.operand(right)?);
                let (code, left, right) = match op {
                    Lt => (OpCode::Lt, left, right),
                    Le => (OpCode::Le, left, right),
                    Gt => (OpCode::Lt, right, left),
                    Ge => (OpCode::Le, right, left),
                    _ => (OpCode::Eq, left, right),
                };
                self.emit(code, (expected ^ (*op == Ne)).into(), left, right);
            }
            _ => {
                let value = self.register(condition)?;
                self.emit(OpCode::Test, value, 0, expected.into());
            }
        }
        self.function.free = free;
        Ok(vec![self.jump()])
    }

    /// Evaluates a call or `...` into `count` new registers. `None` leaves all values on the stack for the
    /// next instruction. `call` is the instruction to use for a call.
    pub(super) fn multiple(&mut self, expression: &Expr, call: OpCode, count: Option<u32>) -> Result {
        check_stack()?;
        let first = self.function.free;
        let arguments = match expression {
            Expr::Call { func, args, .. } => self.push(func).map(|_| Some(args))?,
            Expr::MethodCall { table, method, args, .. } => {
                self.push_method(table, method).map(|()| Some(args))?
            }
            _ => None,
        };
        let (line, mut size) = (self.line, ALL);
        if let Some(arguments) = arguments
            && self.push_all(arguments)?.is_some()
        {
            size = self.function.free - first;
        }
        self.function.free = first;
        self.reserve(count.unwrap_or(1))?;
        let results = count.map_or(ALL, |count| count + 1);
        if arguments.is_some() {
            let last_line = std::mem::replace(&mut self.line, line);
            self.emit(call, first, size, results);
            self.line = last_line;
        } else {
            self.function.proto.is_vararg &= !VARARG_NEEDSARG;
            self.emit(OpCode::VarArg, first, results, 0);
        }
        Ok(())
    }

    /// Pushes a method, followed by its object.
    fn push_method(&mut self, object: &Expr, name: &str) -> Result {
        let first = self.function.free;
        let object = self.register(object)?;
        self.function.free = first;
        self.reserve(2)?;
        let name = self.name_operand(name)?;
        self.emit(OpCode::OpSelf, first, object, name);
        self.function.free = first + 2;
        Ok(())
    }

    /// Pushes all values of a list, and returns their number if it is fixed.
    pub(super) fn push_all(&mut self, list: &[Expr]) -> Result<Option<u32>> {
        for (index, expression) in list.iter().enumerate() {
            if index + 1 == list.len() && is_multiple(expression) {
                return self.multiple(expression, OpCode::Call, None).map(|()| None);
            }
            self.push(expression)?;
        }
        Ok(Some(list.len() as u32))
    }

    /// Pushes a list, truncated or padded with nil to `count` values, and returns the first register.
    pub(super) fn push_exactly(&mut self, list: &[Expr], count: usize) -> Result<u32> {
        let first = self.function.free;
        for (index, expression) in list.iter().enumerate() {
            if index + 1 == list.len() && is_multiple(expression) {
                self.multiple(expression, OpCode::Call, Some(count.saturating_sub(index) as u32))?;
            } else {
                self.push(expression)?;
            }
        }
        let end = first + count as u32;
        if self.function.free < end {
            let missing = self.reserve(end - self.function.free)?;
            self.emit(OpCode::LoadNil, missing, end - 1, 0);
        }
        self.function.free = end;
        Ok(first)
    }

    /// The table starts with the same capacity as in Redis, because that decides `#` if it contains nil.
    fn push_table(&mut self, fields: &[TableField]) -> Result {
        let (fields, tail) = match fields {
            [rest @ .., TableField::ValueField { value, .. }] if is_multiple(value) => (rest, Some(value)),
            _ => (fields, None),
        };
        let listed = fields.iter().filter(|field| matches!(field, TableField::ValueField { .. })).count();
        let (table, mut batch) = (self.reserve(1)?, 1);
        self.emit(OpCode::NewTable, table, encode_capacity(listed), encode_capacity(fields.len() - listed));
        for field in fields {
            let free = self.function.free;
            let (key, value) = match field {
                TableField::NameField { name, value, .. } => (self.name_operand(name)?, self.operand(value)?),
                TableField::IndexField { key, value, .. } => (self.operand(key)?, self.operand(value)?),
                TableField::ValueField { value, .. } => {
                    if self.push(value)? == table + LFIELDS_PER_FLUSH {
                        self.store_batch(table, LFIELDS_PER_FLUSH, batch);
                        batch += 1;
                    }
                    continue;
                }
            };
            self.emit(OpCode::SetTable, table, key, value);
            self.function.free = free;
        }
        let has_computed_keys = fields.iter().any(
            |field| matches!(field, TableField::IndexField { key, .. } if !matches!(key, Expr::Str(..))),
        );
        if let Some(tail) = tail {
            if has_computed_keys {
                self.push_tail(table, listed, tail)?;
            } else {
                self.multiple(tail, OpCode::Call, None)?;
            }
            self.store_batch(table, ALL, batch);
        } else if self.function.free > table + 1 {
            self.store_batch(table, self.function.free - table - 1, batch);
        }
        Ok(())
    }

    /// Pushes the last values of a constructor, which follow `listed` elements, and clears their keys. A
    /// batch that grows the table would not replace its existing keys.
    fn push_tail(&mut self, table: u32, listed: usize, tail: &Expr) -> Result {
        let clear = |state: &mut State| {
            let (table, listed) = (state.table_argument(1)?, state.check_integer(2)? as usize);
            (3..=state.count()).try_for_each(|at| state.set(table, number(listed + at - 2), Val::Nil))?;
            Ok(state.count() as u32 - 2)
        };
        let (call, clear) = (self.reserve(3)?, self.state.function(clear, &[]));
        self.load(clear, call)?;
        self.copy(table, call + 1)?;
        self.load(number(listed), call + 2)?;
        self.multiple(tail, OpCode::Call, None)?;
        self.emit(OpCode::Call, call, ALL, ALL);
        Ok(())
    }

    /// Moves the values above a table into it. Batches are numbered from 1.
    fn store_batch(&mut self, table: u32, count: u32, batch: u32) {
        if batch <= MAXARG_C {
            self.emit(OpCode::SetList, table, count, batch);
        } else {
            self.emit(OpCode::SetList, table, count, 0);
            self.emit_word(batch);
        }
        self.function.free = table + 1;
    }
}

/// Limits recursion. A script can call `loadstring` when little native stack is left.
pub(super) fn check_stack() -> Result {
    if scope::has_stack_space() { Ok(()) } else { Err("chunk has too many syntax levels") }
}

/// Returns true if the expression can have any number of values.
fn is_multiple(expression: &Expr) -> bool {
    matches!(expression, Expr::Call { .. } | Expr::MethodCall { .. } | Expr::VarArg(_))
}

/// Returns the value of constant arithmetic.
fn fold(expression: &Expr, depth: u32) -> Option<f64> {
    let value = |inner| fold(inner, depth.checked_sub(1)?);
    match expression {
        Expr::Number(number, _) => Some(*number),
        Expr::Paren(inner, _) => value(inner),
        Expr::UnOp { op: UnOp::Neg, operand, .. } => Some(-value(operand)?),
        Expr::BinOp { op: BinOp::Add, left, right, .. } => Some(value(left)? + value(right)?),
        Expr::BinOp { op: BinOp::Sub, left, right, .. } => Some(value(left)? - value(right)?),
        Expr::BinOp { op: BinOp::Mul, left, right, .. } => Some(value(left)? * value(right)?),
        Expr::BinOp { op: BinOp::Pow, left, right, .. } => Some(value(left)?.powf(value(right)?)),
        _ => None,
    }
}

/// Rounds a capacity up to the format of `NEWTABLE`: an exponent, followed by three bits of mantissa.
fn encode_capacity(count: usize) -> u32 {
    let shift = count.max(8).ilog2() - 3;
    8 * shift + count.div_ceil(1 << shift) as u32
}
