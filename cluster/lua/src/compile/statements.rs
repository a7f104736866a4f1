//! Bytecode for statements and function bodies (Lua 5.1 manual, section 2.4).

use rilua::ProtoRef;
use rilua::compiler::ast::{Block, Expr, FuncBody, FuncName, Stat};
use rilua::vm::instructions::OpCode;
use rilua::vm::proto::{VARARG_HASARG, VARARG_ISVARARG, VARARG_NEEDSARG};

use super::builder::{Builder, Function, Loop, Result, Variable};
use super::expressions::{ALL, check_stack};
use crate::values::Values;

/// A location that can be read or assigned.
#[derive(Clone, Copy)]
pub(super) enum Place {
    Variable(Variable),
    /// `name` is the index of a constant.
    Global {
        name: u32,
    },
    /// `table` is a register, and `key` is an operand.
    Element {
        table: u32,
        key: u32,
    },
}

impl Builder<'_> {
    /// Compiles the outermost function.
    pub(super) fn chunk(&mut self, body: &Block) -> Result {
        self.function.proto.is_vararg = VARARG_ISVARARG;
        self.statements(body)?;
        self.return_values(&[])
    }

    /// Compiles a nested function, and creates its closure in `target`.
    pub(super) fn closure(&mut self, body: &FuncBody, is_method: bool, target: u32) -> Result {
        let inner = Function::new(&self.function.proto.source);
        self.enclosing.push(std::mem::replace(&mut self.function, inner));
        if is_method {
            self.declare(&["self"])?;
        }
        self.declare(&body.params)?;
        self.function.proto.num_params = self.level() as u8;
        if body.has_varargs {
            // A function that never uses `...` receives its extra arguments in the table `arg`.
            self.function.proto.is_vararg = VARARG_ISVARARG | VARARG_HASARG | VARARG_NEEDSARG;
            self.declare(&["arg"])?;
        }
        self.statements(&body.body)?;
        self.line = body.end_line;
        self.return_values(&[])?;
        self.end_closure(target)
    }

    fn end_closure(&mut self, target: u32) -> Result {
        let outer = self.enclosing.pop().ok_or("no enclosing function")?;
        let inner = std::mem::replace(&mut self.function, outer);
        self.emit_indexed(OpCode::Closure, target, self.function.proto.protos.len() as u32)?;
        self.function.proto.protos.push(ProtoRef::new(inner.proto));
        // These words are not executed. They list the variables to capture.
        for variable in inner.upvalues {
            match variable {
                Variable::Register(register) => self.emit(OpCode::Move, 0, register, 0),
                Variable::Upvalue(index) => self.emit(OpCode::GetUpval, 0, index, 0),
            }
        }
        Ok(())
    }

    /// Compiles a block in a new scope, which starts with the given variables.
    fn block(&mut self, variables: &[String], body: &Block) -> Result {
        let level = self.level();
        self.declare(variables)?;
        self.statements(body)?;
        self.end_scope(level);
        Ok(())
    }

    fn statements(&mut self, body: &Block) -> Result {
        check_stack()?;
        for statement in body {
            self.line = statement.span().line;
            self.statement(statement)?;
            self.function.free = self.level();
        }
        Ok(())
    }

    fn statement(&mut self, statement: &Stat) -> Result {
        match statement {
            Stat::Assign { targets, values, .. } => self.assign(targets, values),
            Stat::LocalDecl { names, values, .. } => {
                self.push_exactly(values, names.len())?;
                self.declare(names)
            }
            Stat::LocalFunc { name, body, .. } => {
                self.declare(&[name])?;
                self.closure(body, false, self.level() - 1)
            }
            Stat::FuncDecl { name, body, .. } => self.define_function(name, body),
            Stat::ExprStat { expr, .. } => self.multiple(expr, OpCode::Call, Some(0)),
            Stat::Return { values, .. } => self.return_values(values),
            Stat::Do { body, .. } => self.block(&[], body),
            Stat::If { conditions, bodies, else_body, .. } => {
                self.if_chain(conditions, bodies, else_body.as_ref())
            }
            Stat::While { condition, body, .. } => self.in_loop(|this| this.while_loop(condition, body)),
            Stat::Repeat { body, condition, .. } => self.in_loop(|this| this.repeat_loop(body, condition)),
            Stat::NumericFor { name, start, stop, step, body, span, .. } => {
                let one = Expr::Number(1.0, *span);
                self.in_loop(|this| {
                    this.numeric_for(name, [start, stop, step.as_ref().unwrap_or(&one)], body)
                })
            }
            Stat::GenericFor { names, iterators, body, .. } => {
                self.in_loop(|this| this.generic_for(names, iterators, body))
            }
            Stat::Break { .. } => {
                let mut innermost = self.function.loops.pop().ok_or("no loop to break")?;
                self.close_upvalues(innermost.level);
                innermost.breaks.push(self.jump());
                self.function.loops.push(innermost);
                Ok(())
            }
        }
    }

    /// Evaluates a variable or an index expression as far as its location.
    pub(super) fn place(&mut self, expression: &Expr) -> Result<Place> {
        match expression {
            Expr::Name(name, _) => self.variable(name),
            Expr::Index { table, key, .. } => {
                Ok(Place::Element { table: self.register(table)?, key: self.operand(key)? })
            }
            Expr::Field { table, field, .. } => {
                Ok(Place::Element { table: self.register(table)?, key: self.name_operand(field)? })
            }
            _ => Err("invalid assignment target"),
        }
    }

    fn variable(&mut self, name: &str) -> Result<Place> {
        if let Some(variable) = self.function.resolve(name, &mut self.enclosing)? {
            return Ok(Place::Variable(variable));
        }
        let name = self.state.string(name);
        Ok(Place::Global { name: self.constant(name) })
    }

    pub(super) fn read(&mut self, place: Place, target: u32) -> Result {
        match place {
            Place::Variable(Variable::Register(register)) => self.copy(register, target)?,
            Place::Variable(Variable::Upvalue(index)) => self.emit(OpCode::GetUpval, target, index, 0),
            Place::Global { name } => self.emit_indexed(OpCode::GetGlobal, target, name)?,
            Place::Element { table, key } => self.emit(OpCode::GetTable, target, table, key),
        }
        Ok(())
    }

    /// Assigns a register. An element can be assigned any operand.
    fn write(&mut self, place: Place, value: u32) -> Result {
        match place {
            Place::Variable(Variable::Register(register)) => self.copy(value, register)?,
            Place::Variable(Variable::Upvalue(index)) => self.emit(OpCode::SetUpval, value, index, 0),
            Place::Global { name } => self.emit_indexed(OpCode::SetGlobal, value, name)?,
            Place::Element { table, key } => self.emit(OpCode::SetTable, table, key, value),
        }
        Ok(())
    }

    fn assign(&mut self, targets: &[Expr], values: &[Expr]) -> Result {
        if let ([target], [value]) = (targets, values) {
            let place = self.place(target)?;
            let value = match place {
                Place::Variable(Variable::Register(register)) => return self.evaluate(value, register),
                Place::Element { .. } => self.operand(value)?,
                _ => self.register(value)?,
            };
            return self.write(place, value);
        }
        if targets.len() > usize::from(u8::MAX) {
            return Err("too many variables in assignment");
        }
        let mut places = Vec::new();
        for target in targets {
            let place = self.place(target)?;
            if let Place::Variable(Variable::Register(register)) = place {
                self.preserve(register, &mut places)?;
            }
            places.push(place);
        }
        let first = self.push_exactly(values, places.len())?;
        for (index, place) in places.into_iter().enumerate().rev() {
            self.write(place, first + index as u32)?;
        }
        Ok(())
    }

    /// Makes places use a copy of a register. In `t[i], i = 1, 2`, the variable `i` is assigned first.
    fn preserve(&mut self, register: u32, places: &mut [Place]) -> Result {
        for place in places {
            let Place::Element { table, key } = place else { continue };
            for operand in [table, key].into_iter().filter(|operand| **operand == register) {
                *operand = self.reserve(1)?;
                self.copy(register, *operand)?;
            }
        }
        Ok(())
    }

    /// Compiles `function a.b:c() … end`.
    fn define_function(&mut self, name: &FuncName, body: &FuncBody) -> Result {
        let (first, fields) = name.parts.split_first().ok_or("the function has no name")?;
        let (mut place, table) = (self.variable(first)?, self.reserve(1)?);
        for field in fields.iter().chain(&name.method) {
            self.read(place, table)?;
            self.function.free = table + 1;
            place = Place::Element { table, key: self.name_operand(field)? };
        }
        let value = self.reserve(1)?;
        self.closure(body, name.method.is_some(), value)?;
        self.line = body.span.line;
        self.write(place, value)
    }

    fn return_values(&mut self, values: &[Expr]) -> Result {
        let first = self.function.free;
        let count = match values {
            [call @ (Expr::Call { .. } | Expr::MethodCall { .. })] => {
                self.multiple(call, OpCode::TailCall, None)?;
                None
            }
            _ => self.push_all(values)?,
        };
        self.emit(OpCode::Return, first, count.map_or(ALL, |count| count + 1), 0);
        Ok(())
    }

    fn if_chain(&mut self, conditions: &[Expr], bodies: &[Block], otherwise: Option<&Block>) -> Result {
        let mut exits = Vec::new();
        for (index, (condition, body)) in conditions.iter().zip(bodies).enumerate() {
            let skips = self.jump_if(condition, false)?;
            self.block(&[], body)?;
            if index + 1 < bodies.len() || otherwise.is_some() {
                exits.push(self.jump());
            }
            self.link_here(&skips)?;
        }
        if let Some(body) = otherwise {
            self.block(&[], body)?;
        }
        self.link_here(&exits)
    }

    /// Compiles a loop in a new scope, which `break` leaves.
    fn in_loop(&mut self, compile: impl FnOnce(&mut Self) -> Result) -> Result {
        let level = self.level();
        self.function.loops.push(Loop { level, breaks: Vec::new() });
        compile(self)?;
        self.end_scope(level);
        let finished = self.function.loops.pop().ok_or("not inside a loop")?;
        self.link_here(&finished.breaks)
    }

    fn jump_back(&mut self, destination: usize) -> Result {
        let jump = self.jump();
        self.link(&[jump], destination)
    }

    fn while_loop(&mut self, condition: &Expr, body: &Block) -> Result {
        let start = self.here();
        let exits = self.jump_if(condition, false)?;
        self.block(&[], body)?;
        self.jump_back(start)?;
        self.link_here(&exits)
    }

    /// The condition is within the scope of the body.
    fn repeat_loop(&mut self, body: &Block, condition: &Expr) -> Result {
        let (start, level) = (self.here(), self.level());
        self.statements(body)?;
        let exits = self.jump_if(condition, true)?;
        self.close_upvalues(level);
        self.jump_back(start)?;
        self.link_here(&exits)
    }

    fn numeric_for(&mut self, name: &str, range: [&Expr; 3], body: &Block) -> Result {
        let control = self.level();
        for value in range {
            self.push(value)?;
        }
        self.declare(&["(for index)", "(for limit)", "(for step)"])?;
        let entry = self.emit_jump(OpCode::ForPrep, control);
        self.block(&[name.into()], body)?;
        self.link_here(&[entry])?;
        let next = self.emit_jump(OpCode::ForLoop, control);
        self.link(&[next], entry + 1)
    }

    fn generic_for(&mut self, names: &[String], iterators: &[Expr], body: &Block) -> Result {
        let line = iterators.first().map_or(self.line, |first| first.span().line);
        let control = self.push_exactly(iterators, 3)?;
        self.declare(&["(for generator)", "(for state)", "(for control)"])?;
        // The iterator is called with a copy of these three values.
        self.reserve(3)?;
        let entry = self.jump();
        self.block(names, body)?;
        self.link_here(&[entry])?;
        self.line = line;
        self.emit(OpCode::TForLoop, control, 0, names.len() as u32);
        self.jump_back(entry + 1)
    }
}
