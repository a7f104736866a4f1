//! Wrappers for the `coroutine` library, which apply the script's limits and correct rilua's results.

use rilua::stdlib::coroutine;
use rilua::vm::callinfo::LUA_MULTRET;

use super::standard::raise_at;
use crate::values::{Functions, Result, State, Val, Values, fail};
use crate::{frames, heap};

/// Maximum coroutine nesting depth.
const COROUTINES_NESTED_MAX: usize = 32;

pub(super) const FUNCTIONS: Functions = &[
    ("resume", resume),
    ("running", |state| state.return_value(state.current_thread.map_or(Val::Nil, Val::Thread))),
    ("status", status),
    ("wrap", wrap),
    ("yield", suspend),
];

/// `coroutine.resume`. The coroutine inherits its caller's hook and depth, so the limits still apply.
fn resume(state: &mut State) -> Result<u32> {
    heap::tick(state)?;
    if state.saved_threads.len() >= COROUTINES_NESTED_MAX {
        return fail("C stack overflow");
    }
    let Val::Thread(thread) = state.argument(1) else { return Err(state.arg_error(1, "coroutine expected")) };
    let size = |state: &State| state.gc.threads.get(thread).map_or(0, heap::stack_bytes);
    let before = size(state);
    if let Some(thread) = state.gc.threads.get_mut(thread) {
        (thread.hook, thread.call_depth) = (state.hook.clone(), state.call_depth);
    }
    let results = heap::call_catching(state, coroutine::co_resume);
    state.gc.gc_state.total_bytes += size(state).saturating_sub(before);
    results
}

fn wrap(state: &mut State) -> Result<u32> {
    let resume_it = |state: &mut State| {
        let thread = state.upvalues().first().copied().unwrap_or(Val::Nil);
        state.push(thread);
        state.stack[state.base..state.top].rotate_right(1);
        let results = resume(state)?;
        if state.argument(1).is_truthy() { Ok(results - 1) } else { raise_at(state, state.argument(2), 1) }
    };
    coroutine::co_create(state)?;
    let wrapped = state.function(resume_it, &[state.stack_get(state.top - 1)]);
    state.return_value(wrapped)
}

/// `coroutine.status`. rilua reports a coroutine that has resumed another as still running.
fn status(state: &mut State) -> Result<u32> {
    let is_current = state.current_thread.map(Val::Thread) == Some(state.argument(1));
    coroutine::co_status(state)?;
    let is_waiting = !is_current && state.bytes(state.stack_get(state.top - 1)) == b"running";
    if is_waiting { state.return_string("normal") } else { Ok(1) }
}

/// `coroutine.yield`.
///
/// When a resumed function returns, rilua leaves the top of the stack just above its results, so the next
/// hook or metamethod overwrites the caller's registers. To prevent that, every pending call is made to
/// return enough values to fill its caller's frame.
fn suspend(state: &mut State) -> Result<u32> {
    let is_calling = |frame| frames::is_calling(state, frame);
    if state.current_thread.is_none() || !state.call_stack[1..state.ci].iter().all(is_calling) {
        return fail("attempt to yield across metamethod/C-call boundary");
    }
    for index in 2..state.ci {
        let (top, frame) = (state.call_stack[index - 1].top, &mut state.call_stack[index]);
        if frame.num_results != LUA_MULTRET {
            frame.num_results = (top - frame.func) as i32;
        }
    }
    coroutine::co_yield(state)
}
