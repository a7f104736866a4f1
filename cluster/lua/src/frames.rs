//! Inspection of the frames on the call stack.

use rilua::error::chunkid;
use rilua::vm::callinfo::CallInfo;
use rilua::vm::instructions::{Instruction, OpCode};
use rilua::vm::proto::Proto;

use crate::values::{State, Val};

/// Returns the current line of a Lua function, such as `user_script:3`.
pub(crate) fn location(state: &State, frame: &CallInfo) -> Option<String> {
    let proto = proto(state, frame)?;
    let line = proto.line_info.get(frame.saved_pc.saturating_sub(1))?;
    Some(format!("{}:{line}", chunkid(&proto.source)))
}

/// Returns true for a Lua function that is waiting for an ordinary call, not a metamethod or an iterator.
pub(crate) fn is_calling(state: &State, frame: &CallInfo) -> bool {
    let word = proto(state, frame).and_then(|proto| proto.code.get(frame.saved_pc.checked_sub(1)?));
    word.is_some_and(|word| matches!(Instruction::from_raw(*word).opcode(), OpCode::Call | OpCode::TailCall))
}

fn proto<'s>(state: &'s State, frame: &CallInfo) -> Option<&'s Proto> {
    let Val::Function(function) = state.stack_get(frame.func) else { return None };
    Some(&state.gc.closures.get(function)?.as_lua()?.proto)
}
