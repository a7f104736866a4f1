//! Garbage collection and script memory limits.
//!
//! rilua's automatic collection is disabled: its incremental collector frees live values and loses track of
//! string and table sizes. Instead, each collection runs to completion and the heap is then measured.

use rilua::vm::callinfo::CallInfo;
use rilua::{LuaError, RustFn};

use crate::scope;
use crate::values::{Result, State, Val, fail};

/// Maximum heap size per interpreter, in bytes. Each worker has its own interpreter.
pub(crate) const HEAP_BYTES_MAX: usize = 256 << 20;

/// Maximum number of values on a script or coroutine stack.
const STACK_VALUES_MAX: usize = 200_000;

/// Minimum amount of garbage needed to trigger a collection, in bytes.
pub(crate) const GARBAGE_BYTES_MIN: usize = 256 << 10;

/// Heap size at which an interpreter is no longer reused, in bytes.
const LARGE_BYTES: usize = 32 << 20;

/// Maximum number of instructions between calls to [`tick`].
pub(crate) const TICK_INSTRUCTIONS_MAX: i32 = 250;

/// Runs between instructions to abort the script if needed and collect garbage.
pub(crate) fn tick(state: &mut State) -> Result<u32> {
    scope::check_can_continue(state)?;
    if state.top > STACK_VALUES_MAX {
        return fail("stack overflow");
    }
    reserve(state, 0).map(|()| 0)
}

/// Ensures that the heap has room for an allocation of size `bytes`. All live values must be on the stack.
#[inline]
pub(crate) fn reserve(state: &mut State, bytes: usize) -> Result<()> {
    if state.gc.total_alloc().saturating_add(bytes) >= scope::with_current(|scope| scope.run.collect_at) {
        collect(state)?;
    }
    check_capacity(state, bytes)
}

/// Fails if the heap has no room for an allocation of size `bytes`. Does not collect garbage.
#[inline]
pub(crate) fn check_capacity(state: &State, bytes: usize) -> Result<()> {
    if state.gc.total_alloc().saturating_add(bytes) > HEAP_BYTES_MAX { out_of_memory() } else { Ok(()) }
}

/// Aborts the script because it has exceeded a memory limit.
#[cold]
pub(crate) fn out_of_memory<T>() -> Result<T> {
    scope::IS_OUT_OF_MEMORY.set(true);
    Err(LuaError::Memory)
}

/// Calls a function that catches errors, and prevents it from hiding a failure of rilua's own memory check.
pub(crate) fn call_catching(state: &mut State, function: RustFn) -> Result<u32> {
    let results = function(state)?;
    let has_failed = results > 0 && !state.stack_get(state.top - results as usize).is_truthy();
    if has_failed { check_capacity(state, 0).map(|()| results) } else { Ok(results) }
}

/// Runs a full collection and measures the live heap.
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
    // Any instruction may copy the longest string, so leave room for the garbage created before the next
    // tick.
    let instructions = (HEAP_BYTES_MAX / 4 / longest).clamp(1, TICK_INSTRUCTIONS_MAX as usize) as i32;
    state.hook.base_hook_count = instructions;
    state.hook.hook_count = state.hook.hook_count.min(instructions);
    scope::with_current(|scope| {
        let room = HEAP_BYTES_MAX.saturating_sub(live);
        scope.run.collect_at = live + live.min(room / 2).max(GARBAGE_BYTES_MIN);
        scope.run.was_large |= before > LARGE_BYTES;
    });
    Ok(())
}

/// Returns the size of a coroutine's stacks in bytes.
pub(crate) fn stack_bytes(thread: &rilua::vm::state::LuaThread) -> usize {
    thread.stack.len() * size_of::<Val>() + thread.call_stack.len() * size_of::<CallInfo>()
}
