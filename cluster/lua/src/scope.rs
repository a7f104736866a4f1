//! The host and the state of the running script. Functions of rilua cannot capture anything, so they find
//! both here.

use std::ops::Range;

use scoped_tls_hkt::{ReborrowMut, scoped_thread_local};
use shared::resp::Protocol;

use crate::header::Flags;
use crate::values::{Result, State, Val, Values, fail};

/// Most of the thread's stack that a script may use, bytes. A thread has 2 MiB. The rest is for the callers,
/// and for recursions that have a small bound of their own.
const NATIVE_STACK_BYTES_MAX: usize = 1 << 20;

/// Number of values that Rust code visits between two checks by the host.
const VISITS_PER_CHECK: u32 = 256;

/// A command of a script.
#[derive(Default)]
pub struct Command {
    /// The command as a RESP array.
    pub request: Vec<u8>,
    /// Positions of its words in `request`. There is at least one.
    pub words: Vec<Range<usize>>,
}

/// The server, as a script sees it.
pub trait Host {
    /// Runs a command, and appends its reply. An error is a reply too.
    fn call(&mut self, command: &Command, protocol: Protocol, reply: &mut Vec<u8>);

    /// Returns true if the user may run a command, or `None` if there is no such command.
    fn is_allowed(&mut self, command: &Command) -> Option<bool>;

    /// Is called many times in a millisecond while a script computes.
    ///
    /// # Errors
    ///
    /// The reason why the script must end, with its code first. All later calls must return it too.
    fn check(&mut self) -> std::result::Result<(), String>;
}

/// A compiled script or function. It is valid only in the interpreter that made it.
#[derive(Clone, Copy)]
pub struct Function {
    pub(crate) value: Val,
    /// True if it takes its arguments from `KEYS` and `ARGV`.
    pub(crate) is_script: bool,
}

impl Function {
    /// Protects a function from the garbage collector.
    pub(crate) fn keep(state: &mut State, value: Val, is_script: bool) -> Result<Function> {
        state.set(state.registry, value, Val::Bool(true))?;
        Ok(Function { value, is_script })
    }
}

/// A function that a library has registered.
#[derive(Clone)]
pub struct Registered {
    /// Its name for `FCALL`.
    pub name: String,
    /// Its description for `FUNCTION LIST`.
    pub description: Option<String>,
    /// Its flags.
    pub flags: Flags,
    /// The function in the interpreter that loaded the library.
    pub function: Function,
}

/// The settings of `cjson`.
#[derive(Clone, Copy)]
pub(crate) struct JsonSettings {
    pub(crate) encode_depth: usize,
    pub(crate) decode_depth: usize,
    /// NaN and infinities are refused (`off`), or written as they are (`on`) or as `null`.
    pub(crate) invalid_numbers: &'static str,
    /// It changes no result in CJSON either. No buffer is kept here.
    pub(crate) keep_buffer: &'static str,
}

/// The state of the running script. Its buffers serve the next one again.
pub(crate) struct Run {
    /// The protocol of `redis.call`, as `redis.setresp` has set it.
    pub(crate) protocol: Protocol,
    pub(crate) json: JsonSettings,
    pub(crate) command: Command,
    pub(crate) reply: Vec<u8>,
    /// The functions so far, while a library is loaded.
    pub(crate) registered: Option<Vec<Registered>>,
    /// Size of the heap at which garbage is collected next, bytes.
    pub(crate) collect_at: usize,
    /// Memory of code that this script has compiled, bytes.
    pub(crate) compiled: usize,
    /// The address in the thread's stack at which the script began.
    pub(crate) stack_start: usize,
    /// Number of calls of [`visit`].
    pub(crate) visits: u32,
    /// True if the heap was large once. Its arenas never shrink.
    pub(crate) was_large: bool,
}

/// The host and the state of the running script.
pub(crate) struct Scope<'s> {
    pub(crate) host: &'s mut (dyn Host + 's),
    pub(crate) run: &'s mut Run,
}

impl<'s> ReborrowMut<'s> for Scope<'_> {
    type Result = Scope<'s>;

    fn reborrow_mut(&'s mut self) -> Scope<'s> {
        Scope { host: self.host, run: self.run }
    }
}

scoped_thread_local!(static mut SCOPE: for<'s> Scope<'s>);

/// Makes a scope the current one while `work` runs.
pub(crate) fn enter<T>(scope: Scope<'_>, work: impl FnOnce() -> T) -> T {
    SCOPE.set(scope, work)
}

/// Lends the current scope. `work` must not run Lua code.
pub(crate) fn with<T>(work: impl FnOnce(Scope<'_>) -> T) -> T {
    SCOPE.with(work)
}

/// Returns the present address in the thread's stack.
#[inline]
pub(crate) fn stack_position() -> usize {
    let here = 0_u8;
    std::hint::black_box(&raw const here).addr()
}

/// Bounds the depth and the time of Rust code that walks a value. Call it for each value. Tables that are
/// shared make a walk far longer than the value is large, and the size of a stack frame depends on the build.
#[inline]
pub(crate) fn visit(state: &mut State) -> Result<()> {
    let (visits, start) = with(|scope| {
        scope.run.visits = scope.run.visits.wrapping_add(1);
        (scope.run.visits, scope.run.stack_start)
    });
    if visits % VISITS_PER_CHECK == 0 { check(state) } else { check_stack(start) }
}

#[inline]
fn check_stack(start: usize) -> Result<()> {
    if start.abs_diff(stack_position()) > NATIVE_STACK_BYTES_MAX {
        return fail("stack overflow (too many nested calls or tables)");
    }
    Ok(())
}

/// Checks that the script may go on: it has stack left, and the host agrees.
pub(crate) fn check(state: &mut State) -> Result<()> {
    let (agrees, start) = with(|scope| (scope.host.check(), scope.run.stack_start));
    let Err(reason) = agrees else { return check_stack(start) };
    // The script may catch the error. Then its next instruction fails too.
    (state.hook.base_hook_count, state.hook.hook_count) = (1, 1);
    let reason = state.string(reason);
    let error = state.record("err", reason)?;
    Err(state.raise(error))
}
