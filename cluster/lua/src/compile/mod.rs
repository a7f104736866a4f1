//! Compiles Lua source code and enforces compilation limits. External bytecode is never loaded.
//!
//! rilua parses the source, but the bytecode is generated here, because rilua's own generator miscompiles
//! valid programs (docs/decisions/lua.md). Ours never revises an instruction to optimize it.
//!
//! - [`builder`]: registers, constants, variables and jumps.
//! - [`statements`], [`expressions`]: the code for each kind of syntax.

mod builder;
mod expressions;
mod statements;

use rilua::ProtoRef;
use rilua::compiler::lexer::Lexer;
use rilua::compiler::parser;
use rilua::compiler::token::Token;
use rilua::error::chunkid;
use rilua::vm::closure::{Closure, LuaClosure};

use self::builder::Builder;
use crate::values::{LuaTable, Result, State, Val, fail};

/// Maximum source size in bytes.
const SOURCE_BYTES_MAX: usize = 4 << 20;

/// Maximum expression depth, counting operators, calls and indexing. Each of these adds a level of recursion
/// in the compiler.
const DEPTH_MAX: usize = 500;

/// Compiles a chunk into a function with the given globals.
pub(crate) fn compile(state: &mut State, source: &[u8], name: &str, globals: LuaTable) -> Result<Val> {
    if source.len() > SOURCE_BYTES_MAX {
        return fail(format!("the script must be at most {SOURCE_BYTES_MAX} bytes"));
    }
    // The leading space stops rilua from skipping a first line that starts with `#`.
    let source = [b" ", source].concat();
    check_depth(&source, name)?;
    let block = parser::parse(&source, name)?;
    let mut builder = Builder::new(state, name);
    if let Err(message) = builder.chunk(&block) {
        return fail(format!("{}:{}: {message}", chunkid(name), builder.line));
    }
    let closure = LuaClosure::new(ProtoRef::new(builder.function.proto), globals);
    Ok(Val::Function(state.gc.alloc_closure(Closure::Lua(closure))))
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
