//! The registers, constants, variables and jumps of the functions being compiled.
//!
//! Registers form a stack: local variable `n` is in register `n`, and temporary values are above the locals.

use std::collections::BTreeMap;

use rilua::vm::instructions::{Instruction, LUAI_MAXUPVALUES, MAXARG_BX, MAXARG_SBX, MAXSTACK, OpCode};
use rilua::vm::proto::{LocalVar, Proto};

use crate::values::{State, Val};

/// The result of a compilation step. The error is a message without a location.
pub(super) type Result<T = ()> = std::result::Result<T, &'static str>;

/// Generates the bytecode of one chunk. No garbage is collected meanwhile.
pub(super) struct Builder<'s> {
    pub(super) state: &'s mut State,
    /// The innermost function.
    pub(super) function: Function,
    /// The functions around it, outermost first.
    pub(super) enclosing: Vec<Function>,
    /// The source line of the next instruction.
    pub(super) line: u32,
    /// The function that computes `%`, created on first use.
    pub(super) modulo: Option<Val>,
}

/// A function being compiled.
pub(super) struct Function {
    pub(super) proto: Proto,
    /// The first unused register.
    pub(super) free: u32,
    /// Where the enclosing function has each of this function's upvalues.
    pub(super) upvalues: Vec<Variable>,
    /// The loops around the current statement, outermost first.
    pub(super) loops: Vec<Loop>,
    locals: Vec<Local>,
    /// The index of each constant, keyed by its type and identity.
    constants: BTreeMap<(&'static str, u64), u32>,
}

/// A loop being compiled.
pub(super) struct Loop {
    /// Number of local variables declared outside the loop.
    pub(super) level: u32,
    /// The jumps of its `break` statements.
    pub(super) breaks: Vec<usize>,
}

/// A local variable that is in scope.
struct Local {
    /// Position in [`Proto::local_vars`], which has the name.
    index: usize,
    is_captured: bool,
}

/// The location of a variable that is not global.
#[derive(Clone, Copy)]
pub(super) enum Variable {
    Register(u32),
    Upvalue(u32),
}

impl Function {
    pub(super) fn new(chunk_name: &str) -> Function {
        let (upvalues, loops, locals, constants) = Default::default();
        Function { proto: Proto::new(chunk_name), free: 0, upvalues, loops, locals, constants }
    }

    /// Returns the register of a local variable.
    pub(super) fn local(&self, name: &str) -> Option<u32> {
        let has_name = |local: &Local| self.proto.local_vars[local.index].name == name;
        self.locals.iter().rposition(has_name).map(|register| register as u32)
    }

    /// Finds a variable, capturing it from an enclosing function if needed. Returns `None` for a global.
    pub(super) fn resolve(&mut self, name: &str, enclosing: &mut [Function]) -> Result<Option<Variable>> {
        if let Some(register) = self.local(name) {
            return Ok(Some(Variable::Register(register)));
        }
        if let Some(index) = self.proto.upvalue_names.iter().position(|known| known == name) {
            return Ok(Some(Variable::Upvalue(index as u32)));
        }
        let Some((parent, enclosing)) = enclosing.split_last_mut() else { return Ok(None) };
        let Some(variable) = parent.resolve(name, enclosing)? else { return Ok(None) };
        if let Variable::Register(register) = variable {
            parent.locals[register as usize].is_captured = true;
        }
        let index = self.upvalues.len() as u32;
        if index >= LUAI_MAXUPVALUES {
            return Err("too many upvalues");
        }
        self.upvalues.push(variable);
        self.proto.upvalue_names.push(name.into());
        self.proto.num_upvalues += 1;
        Ok(Some(Variable::Upvalue(index)))
    }
}

impl<'s> Builder<'s> {
    pub(super) fn new(state: &'s mut State, chunk_name: &str) -> Builder<'s> {
        Builder { state, function: Function::new(chunk_name), enclosing: Vec::new(), line: 1, modulo: None }
    }

    /// Returns the position of the next instruction.
    pub(super) fn here(&self) -> usize {
        self.function.proto.code.len()
    }

    pub(super) fn emit_word(&mut self, word: u32) {
        self.function.proto.code.push(word);
        self.function.proto.line_info.push(self.line);
    }

    pub(super) fn emit(&mut self, code: OpCode, a: u32, b: u32, c: u32) {
        self.emit_word(Instruction::abc(code, a, b, c).raw());
    }

    /// Emits an instruction that refers to a constant or a nested function.
    pub(super) fn emit_indexed(&mut self, code: OpCode, register: u32, index: u32) -> Result {
        if index > MAXARG_BX {
            return Err("constant table overflow");
        }
        self.emit_word(Instruction::a_bx(code, register, index).raw());
        Ok(())
    }

    /// Emits an instruction that jumps, and returns its position for [`Builder::link`].
    pub(super) fn emit_jump(&mut self, code: OpCode, register: u32) -> usize {
        self.emit_word(Instruction::a_sbx(code, register, 0).raw());
        self.here() - 1
    }

    /// Emits a plain jump. It is conditional if it follows a test or a comparison.
    pub(super) fn jump(&mut self) -> usize {
        self.emit_jump(OpCode::Jmp, 0)
    }

    /// Sets the destination of jumps.
    pub(super) fn link(&mut self, jumps: &[usize], destination: usize) -> Result {
        for &jump in jumps {
            let distance = destination as i32 - jump as i32 - 1;
            if distance.abs() > MAXARG_SBX {
                return Err("control structure too long");
            }
            let mut instruction = Instruction::from_raw(self.function.proto.code[jump]);
            instruction.set_sbx(distance);
            self.function.proto.code[jump] = instruction.raw();
        }
        Ok(())
    }

    pub(super) fn link_here(&mut self, jumps: &[usize]) -> Result {
        self.link(jumps, self.here())
    }

    /// Returns the index of a constant, adding it if needed.
    pub(super) fn constant(&mut self, value: Val) -> u32 {
        let identity = match value {
            Val::Num(number) => number.to_bits(),
            Val::Str(string) => string.index().into(),
            Val::Function(function) => function.index().into(),
            _ => value.is_truthy().into(),
        };
        let Function { constants, proto, .. } = &mut self.function;
        *constants.entry((value.type_name(), identity)).or_insert_with(|| {
            proto.constants.push(value);
            proto.constants.len() as u32 - 1
        })
    }

    /// Reserves registers, and returns the first.
    pub(super) fn reserve(&mut self, count: u32) -> Result<u32> {
        let Function { free, proto, .. } = &mut self.function;
        *free += count;
        if *free > MAXSTACK {
            return Err("function or expression too complex");
        }
        proto.max_stack_size = proto.max_stack_size.max(*free as u8);
        Ok(*free - count)
    }

    /// Returns the number of local variables in scope.
    pub(super) fn level(&self) -> u32 {
        self.function.locals.len() as u32
    }

    /// Declares local variables in the registers that follow the existing ones.
    pub(super) fn declare(&mut self, names: &[impl AsRef<str>]) -> Result {
        self.function.free = self.level();
        self.reserve(names.len() as u32)?;
        let start_pc = self.here() as u32;
        let Function { locals, proto, .. } = &mut self.function;
        for name in names {
            locals.push(Local { index: proto.local_vars.len(), is_captured: false });
            proto.local_vars.push(LocalVar { name: name.as_ref().into(), start_pc, end_pc: u32::MAX });
        }
        Ok(())
    }

    /// Detaches the captured variables from `level` upward from their registers. Every path that leaves a
    /// scope must do this, so that each iteration of a loop has its own variables.
    pub(super) fn close_upvalues(&mut self, level: u32) {
        if self.function.locals[level as usize..].iter().any(|local| local.is_captured) {
            self.emit(OpCode::Close, level, 0, 0);
        }
    }

    /// Ends the scope of the local variables from `level` upward.
    pub(super) fn end_scope(&mut self, level: u32) {
        self.close_upvalues(level);
        let end = self.here() as u32;
        for local in self.function.locals.drain(level as usize..) {
            self.function.proto.local_vars[local.index].end_pc = end;
        }
        self.function.free = level;
    }
}
