//! Compiles Lua source code and enforces compilation limits. External bytecode is never loaded.

use rilua::compiler::lexer::Lexer;
use rilua::compiler::token::Token;
use rilua::vm::closure::Closure;
use rilua::vm::instructions::{Instruction, MAXARG_SBX, OpCode};
use rilua::vm::proto::Proto;
use rilua::{LuaApiMut, ProtoRef};

use crate::values::{LuaTable, Result, State, Val, fail};

/// Maximum source size in bytes.
const SOURCE_BYTES_MAX: usize = 4 << 20;

/// Maximum expression depth, counting operators, calls and indexing. Each of these adds a level of recursion
/// in the compiler.
const DEPTH_MAX: usize = 500;

/// Maximum number of strings concatenated by one instruction. Memory is checked only between instructions.
const JOINED_MAX: u32 = 4;

/// Compiles a chunk into a function with the given globals.
pub(crate) fn compile(state: &mut State, source: &[u8], name: &str, globals: LuaTable) -> Result<Val> {
    if source.len() > SOURCE_BYTES_MAX {
        return fail(format!("the script must be at most {SOURCE_BYTES_MAX} bytes"));
    }
    // The leading space stops rilua from detecting bytecode or skipping the first line.
    let source = [b" ", source].concat();
    check_depth(&source, name)?;
    let function = state.load_bytes(&source, name)?.gc_ref();
    let Some(closure) = state.gc.closures.get_mut(function).and_then(Closure::as_lua_mut) else {
        return fail("invalid function");
    };
    closure.env = globals;
    split_concats(ProtoRef::make_mut(&mut closure.proto))?;
    Ok(Val::Function(function))
}

/// Expression depth within one pair of brackets or one block.
#[derive(Default)]
struct NestingLevel {
    /// Number of operators, calls and index operations in the current expression.
    chain: usize,
    /// Depth of the deepest subexpression of the current expression.
    inner: usize,
    /// Depth of the deepest completed expression.
    deepest: usize,
}

impl NestingLevel {
    fn depth(&self) -> usize {
        self.deepest.max(self.chain + self.inner)
    }
}

/// Rejects source code whose syntax tree could be deeper than [`DEPTH_MAX`]. The parser's own limit applies
/// only to explicit nesting.
fn check_depth(source: &[u8], name: &str) -> Result<()> {
    let (mut lexer, mut outer, mut level) = (Lexer::new(source, name), Vec::new(), NestingLevel::default());
    let mut after_value = false;
    // Lexer errors are left for the parser to report.
    while let Ok((token, _)) = lexer.next() {
        use Token::{
            Char, Do, Else, ElseIf, End, Eos, Function, If, Local, Name, Repeat, Return, Then, Until,
        };
        let ends_value =
            matches!(token, Name(_) | Token::Number(_) | Token::Str(_) | Char(b')' | b']' | b'}') | End);
        let begins_anew = matches!(token, Name(_)) && after_value
            || matches!(
                token,
                Char(b',' | b';' | b'=') | Local | Return | Then | Else | ElseIf | Do | If | Repeat
            );
        if begins_anew {
            level = NestingLevel { deepest: level.depth(), ..NestingLevel::default() };
        }
        match token {
            Eos => break,
            Char(b'(' | b'[' | b'{') | Function | Do | If | Repeat => {
                level.chain += 1;
                outer.push(std::mem::take(&mut level));
            }
            Char(b')' | b']' | b'}') | End | Until => {
                let depth = level.depth();
                level = outer.pop().unwrap_or_default();
                level.inner = level.inner.max(depth);
            }
            Token::Str(_) => level.chain += usize::from(after_value),
            Name(_) | Token::Number(_) | Token::Nil | Token::True | Token::False => {}
            _ => level.chain += 1,
        }
        after_value = ends_value;
        if level.depth() + outer.len() > DEPTH_MAX {
            let name = name.get(1..).unwrap_or_default();
            return fail(format!("{name}:{}: chunk has too many syntax levels", lexer.line()));
        }
    }
    Ok(())
}

/// Replaces each concatenation (`..`) of more than [`JOINED_MAX`] values with a jump to a sequence of shorter
/// concatenations.
fn split_concats(proto: &mut Proto) -> Result<()> {
    proto.protos.iter_mut().try_for_each(|inner| split_concats(ProtoRef::make_mut(inner)))?;
    let mut is_data = false;
    for at in 0..proto.code.len() {
        // In a large table constructor, the word after SETLIST is an operand rather than an instruction.
        if std::mem::take(&mut is_data) {
            continue;
        }
        let instruction = Instruction::from_raw(proto.code[at]);
        let (target, first, mut last) = (instruction.a(), instruction.b(), instruction.c());
        is_data = instruction.opcode() == OpCode::SetList && last == 0;
        if instruction.opcode() != OpCode::Concat || last - first < JOINED_MAX {
            continue;
        }
        proto.code[at] = jump(at, proto.code.len())?;
        while last - first >= JOINED_MAX {
            let from = last + 1 - JOINED_MAX;
            proto.code.push(Instruction::abc(OpCode::Concat, from, from, last).raw());
            last = from;
        }
        proto.code.push(Instruction::abc(OpCode::Concat, target, first, last).raw());
        proto.code.push(jump(proto.code.len(), at + 1)?);
        proto.line_info.resize(proto.code.len(), proto.line_info.get(at).copied().unwrap_or(0));
    }
    Ok(())
}

fn jump(from: usize, to: usize) -> Result<u32> {
    match i32::try_from(to as i64 - from as i64 - 1) {
        Ok(distance) if distance.abs() <= MAXARG_SBX => {
            Ok(Instruction::a_sbx(OpCode::Jmp, 0, distance).raw())
        }
        _ => fail("control structure too long"),
    }
}
