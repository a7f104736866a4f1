//! The running script's host and state. They are stored here because rilua functions cannot capture
//! variables.

use std::cell::Cell;
use std::ops::Range;

use scoped_tls_hkt::{ReborrowMut, scoped_thread_local};
use shared::resp::Protocol;

use crate::header::ScriptFlags;
use crate::values::{Result, State, Val, Values, fail};

/// Maximum amount of native stack that a script can use, in bytes. The rest of the thread's 2 MiB stack is
/// reserved for callers and for recursive code that has its own low depth limit.
const NATIVE_STACK_BYTES_MAX: usize = 1 << 20;

/// Number of values that Rust code can traverse before polling the host again.
const VISITS_PER_CHECK: u32 = 256;

/// The error for a script that exceeds the memory limit.
pub(crate) const OUT_OF_MEMORY: &str = "ERR not enough memory: the script exceeded its memory limit";

/// A command issued by a script.
#[derive(Default)]
pub struct ScriptCommand {
    /// The command as a RESP array.
    pub request: Vec<u8>,
    /// Argument ranges within `request`. Never empty.
    pub arg_ranges: Vec<Range<usize>>,
}

/// A script's interface to the server.
pub trait ScriptHost {
    /// Runs a command and appends its reply, which may be an error.
    fn call(&mut self, command: &ScriptCommand, protocol: Protocol, reply: &mut Vec<u8>);

    /// Returns whether the user can run a command, or `None` if the command is unknown.
    fn is_allowed(&mut self, command: &ScriptCommand) -> Option<bool>;

    /// Called many times per millisecond while a script is running.
    ///
    /// # Errors
    ///
    /// Returns the reason for aborting the script, prefixed with an error code. All subsequent calls must
    /// return the same error.
    fn check(&mut self) -> std::result::Result<(), String>;
}

/// A compiled script or function, valid only in the interpreter that created it.
#[derive(Clone, Copy)]
pub struct Function {
    pub(crate) value: Val,
    /// True if the code takes its arguments from `KEYS` and `ARGV`.
    pub(crate) is_script: bool,
}

impl Function {
    /// Protects a function from the garbage collector.
    pub(crate) fn anchor(state: &mut State, value: Val, is_script: bool) -> Result<Function> {
        state.set(state.registry, value, Val::Bool(true))?;
        Ok(Function { value, is_script })
    }
}

/// A function registered by a library.
#[derive(Clone)]
pub struct RegisteredFunction {
    /// Name used by `FCALL`.
    pub name: String,
    /// Description shown by `FUNCTION LIST`.
    pub description: Option<String>,
    /// Declared flags.
    pub flags: ScriptFlags,
    /// A handle to the function, valid in the interpreter that loaded the library.
    pub function: Function,
}

/// `cjson` settings.
#[derive(Clone, Copy)]
pub(crate) struct JsonSettings {
    pub(crate) encode_depth: usize,
    pub(crate) decode_depth: usize,
    /// Whether NaN and infinities are rejected (`off`), written as is (`on`), or written as `null`.
    pub(crate) invalid_numbers: &'static str,
    /// As in CJSON, this setting does not affect the output. This implementation never retains a buffer.
    pub(crate) keep_buffer: &'static str,
}

/// State of the running script. Buffers are reused across scripts.
pub(crate) struct ScriptState {
    /// Protocol for `redis.call`, as set by `redis.setresp`.
    pub(crate) protocol: Protocol,
    pub(crate) json: JsonSettings,
    pub(crate) command: ScriptCommand,
    pub(crate) reply: Vec<u8>,
    /// Functions registered so far, while loading a library.
    pub(crate) registered: Option<Vec<RegisteredFunction>>,
    /// Heap size that triggers the next collection, in bytes.
    pub(crate) collect_at: usize,
    /// Size of the code compiled by this script, in bytes.
    pub(crate) compiled: usize,
    /// Native stack address at the start of the script.
    pub(crate) stack_start: usize,
    /// Number of calls to [`check_traversal_limits`].
    pub(crate) visits: u32,
    /// True if the heap has grown large at any point. This matters because its arenas never shrink.
    pub(crate) was_large: bool,
}

/// The running script's host and state.
pub(crate) struct ScriptScope<'s> {
    pub(crate) host: &'s mut (dyn ScriptHost + 's),
    pub(crate) run: &'s mut ScriptState,
}

impl<'s> ReborrowMut<'s> for ScriptScope<'_> {
    type Result = ScriptScope<'s>;

    fn reborrow_mut(&'s mut self) -> ScriptScope<'s> {
        ScriptScope { host: self.host, run: self.run }
    }
}

scoped_thread_local!(static mut SCOPE: for<'s> ScriptScope<'s>);

thread_local! {
    /// True if the running script has exceeded the memory limit. It is aborted even if it catches the error.
    /// This is not part of the scope because it can be set while the scope is borrowed.
    pub(crate) static IS_OUT_OF_MEMORY: Cell<bool> = const { Cell::new(false) };
}

/// Sets the current scope for the duration of `work`.
pub(crate) fn enter<T>(scope: ScriptScope<'_>, work: impl FnOnce() -> T) -> T {
    SCOPE.set(scope, work)
}

/// Borrows the current scope. `work` must not run Lua code.
pub(crate) fn with_current<T>(work: impl FnOnce(ScriptScope<'_>) -> T) -> T {
    SCOPE.with(work)
}

/// Returns the current native stack address.
#[inline]
pub(crate) fn stack_position() -> usize {
    let here = 0_u8;
    std::hint::black_box(&raw const here).addr()
}

/// Limits the depth and duration of a value traversal in Rust. Call it once per value. Shared tables can make
/// a traversal far longer than the value's size suggests, and stack frame sizes vary by build.
#[inline]
pub(crate) fn check_traversal_limits(state: &mut State) -> Result<()> {
    let (visits, start) = with_current(|scope| {
        scope.run.visits = scope.run.visits.wrapping_add(1);
        (scope.run.visits, scope.run.stack_start)
    });
    if visits % VISITS_PER_CHECK == 0 { check_can_continue(state) } else { check_stack(start) }
}

/// Returns whether there is enough native stack left to recurse.
pub(crate) fn has_stack_space() -> bool {
    check_stack(with_current(|scope| scope.run.stack_start)).is_ok()
}

#[inline]
fn check_stack(start: usize) -> Result<()> {
    if start.abs_diff(stack_position()) > NATIVE_STACK_BYTES_MAX {
        return fail("stack overflow (too many nested calls or tables)");
    }
    Ok(())
}

/// Checks that the script has stack space left and has not been aborted by the host.
pub(crate) fn check_can_continue(state: &mut State) -> Result<()> {
    let (agrees, start) = with_current(|scope| {
        let agrees = if IS_OUT_OF_MEMORY.get() { Err(OUT_OF_MEMORY.into()) } else { scope.host.check() };
        (agrees, scope.run.stack_start)
    });
    let Err(reason) = agrees else { return check_stack(start) };
    // If the script catches the error, its next instruction fails too.
    (state.hook.base_hook_count, state.hook.hook_count) = (1, 1);
    let reason = state.string(reason);
    let error = state.record("err", reason)?;
    Err(state.raise(error))
}
