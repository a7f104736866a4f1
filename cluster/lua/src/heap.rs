//! Collects garbage, and bounds the memory of scripts.
//!
//! rilua's own schedule is off. Its incremental collector frees values that are still in use, and forgets
//! the sizes of strings and tables. Here each collection runs to its end, and the heap is measured after it.

use rilua::LuaError;
use rilua::vm::callinfo::CallInfo;

use crate::scope;
use crate::values::{Result, State, Val, fail};

/// Largest heap of an interpreter, bytes. Each worker has one.
pub(crate) const HEAP_BYTES_MAX: usize = 256 << 20;

/// Most values on the stack of a script or coroutine.
const STACK_VALUES_MAX: usize = 200_000;

/// Least garbage for which a collection is made, bytes.
pub(crate) const GARBAGE_BYTES_MIN: usize = 256 << 10;

/// Size of a heap from which its interpreter is not used again, bytes.
const LARGE_BYTES: usize = 32 << 20;

/// Most instructions between two calls of [`tick`].
pub(crate) const TICK_INSTRUCTIONS_MAX: i32 = 250;

/// Runs between instructions: ends a script that must end, and collects garbage.
pub(crate) fn tick(state: &mut State) -> Result<u32> {
    scope::check(state)?;
    if state.top > STACK_VALUES_MAX {
        return fail("stack overflow");
    }
    reserve(state, 0).map(|()| 0)
}

/// Makes sure that this many more bytes fit. All values in use must be on the stack.
#[inline]
pub(crate) fn reserve(state: &mut State, bytes: usize) -> Result<()> {
    if state.gc.total_alloc().saturating_add(bytes) >= scope::with(|scope| scope.run.collect_at) {
        collect(state)?;
    }
    fits(state, bytes)
}

/// Returns an error if this many more bytes do not fit. It collects nothing.
#[inline]
pub(crate) fn fits(state: &State, bytes: usize) -> Result<()> {
    if state.gc.total_alloc().saturating_add(bytes) > HEAP_BYTES_MAX { Err(LuaError::Memory) } else { Ok(()) }
}

/// Collects all garbage, and measures what is left.
#[cold]
pub(crate) fn collect(state: &mut State) -> Result<()> {
    let before = state.gc.total_alloc();
    state.gc_step(i64::MAX)?;
    let gc = &mut state.gc;
    let (mut live, mut longest) = (gc.estimate_memory(), 1);
    for (_, string, _) in gc.string_arena.iter() {
        (live, longest) = (live + string.len(), longest.max(string.len()));
    }
    live += gc.tables.iter().map(|(_, table, _)| table.estimated_memory()).sum::<usize>();
    live += gc.threads.iter().map(|(_, thread, _)| stack_bytes(thread)).sum::<usize>();
    (gc.gc_state.total_bytes, gc.gc_state.gc_threshold) = (live, usize::MAX);
    // Each instruction may copy the longest string, and the garbage until the next tick must fit.
    let instructions = (HEAP_BYTES_MAX / 4 / longest).clamp(1, TICK_INSTRUCTIONS_MAX as usize) as i32;
    state.hook.base_hook_count = instructions;
    state.hook.hook_count = state.hook.hook_count.min(instructions);
    scope::with(|scope| {
        let room = HEAP_BYTES_MAX.saturating_sub(live);
        scope.run.collect_at = live + live.min(room / 2).max(GARBAGE_BYTES_MIN);
        scope.run.was_large |= before > LARGE_BYTES;
    });
    Ok(())
}

/// Returns the memory of a coroutine's stacks, bytes.
pub(crate) fn stack_bytes(thread: &rilua::vm::state::LuaThread) -> usize {
    thread.stack.len() * size_of::<Val>() + thread.call_stack.len() * size_of::<CallInfo>()
}
