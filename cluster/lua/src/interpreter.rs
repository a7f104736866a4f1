//! The interpreter, which compiles scripts and libraries and runs them one at a time.

use std::panic::{AssertUnwindSafe, catch_unwind};

use rilua::LuaError;
use rilua::vm::state::{HookState, MASK_COUNT};
use shared::resp::Protocol;

use crate::compile::compile;
use crate::library::{self, Globals, json};
use crate::resp::{COUNTED, ReplyWriter};
use crate::scope::{self, Function, RegisteredFunction, ScriptCommand, ScriptHost, ScriptScope, ScriptState};
use crate::values::{self, State, Val, Values, number};
use crate::{frames, header, heap, sandbox};

/// Buffers that grow to this capacity, in bytes, are not reused for the next script.
const KEPT_BYTES_MAX: usize = 1 << 20;

/// An invocation of a script or function.
pub struct ScriptCall<'c, Strings> {
    /// The compiled code.
    pub function: Function,
    /// The script's SHA-1 or the function's name, for error messages.
    pub name: &'c str,
    /// The key arguments.
    pub keys: Strings,
    /// The non-key arguments.
    pub arguments: Strings,
    /// The client's protocol.
    pub protocol: Protocol,
}

/// The error that terminated a script.
#[derive(Debug, PartialEq, Eq)]
pub struct ScriptError {
    /// The error reply, starting with its code.
    pub text: String,
    /// True if the error was returned by a command that the host executed.
    pub is_of_command: bool,
    /// True if the script exceeded the memory limit or the interpreter failed.
    pub is_abort: bool,
}

/// A Lua interpreter, owned by a single thread.
pub struct Interpreter {
    state: State,
    globals: Globals,
    run: ScriptState,
    is_broken: bool,
}

impl Interpreter {
    /// Creates an interpreter, using `seed` to initialize `math.random`.
    ///
    /// # Errors
    ///
    /// Fails if the Lua libraries cannot be initialized.
    pub fn new(seed: u64) -> Result<Interpreter, String> {
        let mut state = State::new();
        (state.gc.gc_state.gc_threshold, state.gc.gc_state.alloc_limit) = (usize::MAX, heap::HEAP_BYTES_MAX);
        state.rng_state = seed;
        let globals = library::open(&mut state).map_err(|error| error.to_string())?;
        state.hook = HookState {
            hook_func: state.function(heap::tick, &[]),
            hook_mask: MASK_COUNT,
            ..HookState::new()
        };
        state.hook.base_hook_count = heap::TICK_INSTRUCTIONS_MAX;
        let run = ScriptState {
            protocol: Protocol::Resp2,
            json: json::DEFAULTS,
            command: ScriptCommand::default(),
            reply: Vec::new(),
            registered: None,
            collect_at: heap::GARBAGE_BYTES_MIN,
            compiled: 0,
            stack_start: 0,
            visits: 0,
            was_large: false,
        };
        Ok(Interpreter { state, globals, run, is_broken: false })
    }

    /// Returns true if the interpreter has failed or holds a lot of unused memory, and should be replaced.
    pub fn needs_replacement(&self) -> bool {
        self.is_broken || self.run.was_large
    }

    /// Returns the heap size in bytes, including garbage.
    pub fn memory(&self) -> usize {
        self.state.gc.total_alloc()
    }

    /// Compiles a script. The compiled code remains valid for the lifetime of the interpreter.
    ///
    /// # Errors
    ///
    /// Fails if the script has a syntax error, is too long, or is too deeply nested.
    pub fn compile(&mut self, source: &[u8], host: &mut dyn ScriptHost) -> Result<Function, String> {
        let compiled = self.run_protected(host, |state, globals| {
            let value = compile(state, header::strip_header(source), "@user_script", globals.proxy)?;
            Function::anchor(state, value, true)
        });
        compiled
            .map_err(|(error, _)| format!("Error compiling script (new function): {}", bare_message(&error)))
    }

    /// Runs a library's source and returns the functions it registers.
    ///
    /// # Errors
    ///
    /// Fails if the source does not compile, raises an error, or registers no functions.
    pub fn load(
        &mut self,
        source: &[u8],
        host: &mut dyn ScriptHost,
    ) -> Result<Vec<RegisteredFunction>, String> {
        let mut is_compiled = false;
        self.run.registered = Some(Vec::new());
        let loaded = self.run_protected(host, |state, globals| {
            let library = compile(state, header::strip_header(source), "@user_function", globals.proxy)?;
            is_compiled = true;
            sandbox::set_proxy_target(state, globals.proxy, globals.loading)?;
            let loaded = state.call(library, &[]);
            sandbox::set_proxy_target(state, globals.proxy, globals.running).and(loaded)
        });
        match (loaded, self.run.registered.take().unwrap_or_default()) {
            (Err((error, _)), _) if is_compiled => {
                Err(format!("Error registering functions: {}", error.text))
            }
            (Err((error, _)), _) => Err(format!("Error compiling function: {}", bare_message(&error))),
            (Ok(_), registered) if registered.is_empty() => Err("No functions registered".into()),
            (Ok(_), registered) => Ok(registered),
        }
    }

    /// Runs a script or function, and appends its reply to `out`.
    ///
    /// # Errors
    ///
    /// Fails if the script raises or returns an error, or is aborted by the host. In that case, `out` is left
    /// unchanged.
    pub fn run<'w, Strings: ExactSizeIterator<Item = &'w [u8]>>(
        &mut self,
        call: ScriptCall<'_, Strings>,
        host: &mut dyn ScriptHost,
        out: &mut Vec<u8>,
    ) -> Result<(), ScriptError> {
        let ScriptCall { function, name, keys, arguments, protocol } = call;
        let start = out.len();
        let result = self.run_protected(host, |state, globals| {
            heap::reserve(state, 0)?;
            let lists = [string_array(state, keys)?, string_array(state, arguments)?];
            let (as_globals, as_arguments) =
                if function.is_script { (lists, &[][..]) } else { ([Val::Nil; 2], &lists[..]) };
            globals.set_arguments(state, as_globals)?;
            let result = state.call(function.value, as_arguments)?;
            if let Some(failure) = error_reply(state, result) {
                return Ok(Err(failure));
            }
            let has_booleans = scope::with_current(|scope| scope.run.protocol) == Protocol::Resp3;
            ReplyWriter { state, out, start, protocol, has_booleans }.write_value(result, 0).map(Ok)
        });
        result.unwrap_or_else(|(mut failure, place)| {
            out.truncate(start);
            failure.text.extend(place.map(|place| format!(" script: {name}, on {place}.")));
            Err(failure)
        })
    }

    /// Runs a Lua operation and cleans up on failure. Errors include the location in the script where they
    /// occurred.
    fn run_protected<T>(
        &mut self,
        host: &mut dyn ScriptHost,
        work: impl FnOnce(&mut State, &Globals) -> values::Result<T>,
    ) -> Result<T, (ScriptError, Option<String>)> {
        let Interpreter { state, globals, run, is_broken } = self;
        (run.protocol, run.compiled, run.stack_start) = (Protocol::Resp2, 0, scope::stack_position());
        run.json = json::DEFAULTS;
        state.hook.hook_count = state.hook.base_hook_count;
        let bottom = state.top;
        let result = scope::enter(ScriptScope { host, run }, || {
            catch_unwind(AssertUnwindSafe(|| work(state, globals)))
        });
        if run.reply.capacity().max(run.command.request.capacity()) > KEPT_BYTES_MAX {
            (run.reply, run.command) = Default::default();
        }
        if scope::IS_OUT_OF_MEMORY.take() || matches!(result, Ok(Err(LuaError::Memory))) {
            *is_broken = true;
            return Err((abort_error(scope::OUT_OF_MEMORY), source_location(state)));
        }
        let error = match result {
            Ok(Ok(value)) => return Ok(value),
            Ok(Err(error)) => error,
            Err(_) => {
                *is_broken = true;
                return Err((abort_error("ERR the Lua interpreter has failed"), None));
            }
        };
        let failure = match state.error_object.take() {
            Some(value) => error_reply(state, value).unwrap_or_else(|| {
                script_error(&state.text(value).unwrap_or_else(|| "unknown error".into()))
            }),
            None => script_error(&error.to_string()),
        };
        let place = source_location(state);
        state.close_upvalues(bottom);
        (state.ci, state.top, state.base, state.ci_overflow) = (0, bottom, state.call_stack[0].base, false);
        state.hook.base_hook_count = heap::TICK_INSTRUCTIONS_MAX;
        Err((failure, place))
    }
}

fn string_array<'w>(
    state: &mut State,
    strings: impl ExactSizeIterator<Item = &'w [u8]>,
) -> values::Result<Val> {
    let table = state.table(strings.len());
    for (index, word) in strings.enumerate() {
        heap::check_capacity(state, word.len())?;
        let word = state.string(word);
        state.set(table, number(index + 1), word)?;
    }
    Ok(Val::Table(table))
}

/// Converts an `{err = …}` table to an error.
fn error_reply(state: &mut State, value: Val) -> Option<ScriptError> {
    let Val::Table(table) = value else { return None };
    let text @ Val::Str(_) = state.field(table, "err") else { return None };
    let is_of_command = state.field(table, COUNTED).is_truthy();
    Some(ScriptError { text: state.text(text)?, is_of_command, is_abort: false })
}

fn script_error(message: &str) -> ScriptError {
    ScriptError { text: format!("ERR {message}"), is_of_command: false, is_abort: false }
}

fn abort_error(text: &str) -> ScriptError {
    ScriptError { text: text.into(), is_of_command: false, is_abort: true }
}

fn bare_message(failure: &ScriptError) -> &str {
    failure.text.strip_prefix("ERR ").unwrap_or(&failure.text)
}

/// Returns the innermost line of Lua code on the call stack, such as `@user_script:3`.
fn source_location(state: &State) -> Option<String> {
    let mut calls = state.call_stack.get(1..=state.ci)?.iter().rev();
    Some(format!("@{}", calls.find_map(|frame| frames::location(state, frame))?))
}
