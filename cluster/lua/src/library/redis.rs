//! `redis` (alias `server`): the server API (Redis Lua API reference).

use sha1::{Digest, Sha1};
use shared::resp::Protocol;
use shared::resp::write::{self, Digits};

use crate::header::{self, ScriptFlags};
use crate::scope::{self, Function, RegisteredFunction, ScriptCommand, ScriptScope};
use crate::values::{Functions, LuaTable, Result, State, Val, Values, add_functions, number};
use crate::{heap, resp, sandbox};

/// The Redis version that scripting is compatible with.
const VERSION: (&str, usize) = ("7.2.0", 0x07_02_00);

/// The `set_repl` argument that propagates writes to both the log and the replicas.
const REPL_ALL: usize = 3;

/// Maximum `redis.log` message length in characters.
const LOGGED_MAX: usize = 1_024;

const RUNNING: Functions = &[
    ("call", |state| call(state, true)),
    ("pcall", |state| call(state, false)),
    ("acl_check_cmd", check_command),
    ("error_reply", error_reply),
    ("log", log),
    ("replicate_commands", |state| state.return_value(Val::Bool(true))),
    ("set_repl", set_replication),
    ("setresp", set_protocol),
    ("sha1hex", sha1),
    ("status_reply", status_reply),
];

const LOADING: Functions = &[("log", log), ("register_function", register)];

const CONSTANTS: [(&str, usize); 10] = [
    ("LOG_DEBUG", 0),
    ("LOG_VERBOSE", 1),
    ("LOG_NOTICE", 2),
    ("LOG_WARNING", 3),
    ("REDIS_VERSION_NUM", VERSION.1),
    ("REPL_NONE", 0),
    ("REPL_AOF", 1),
    ("REPL_REPLICA", 2),
    ("REPL_SLAVE", 2),
    ("REPL_ALL", REPL_ALL),
];

/// Returns the SHA-1 of `bytes` as lowercase hex.
pub fn sha1_hex(bytes: &[u8]) -> [u8; 40] {
    let digest = Sha1::digest(bytes);
    std::array::from_fn(|at| b"0123456789abcdef"[usize::from(digest[at / 2] >> (4 - at % 2 * 4) & 0xf)])
}

/// Creates the `redis` table that is exposed while a script is running or a library is loading.
pub(super) fn create_api(state: &mut State, is_loading: bool) -> Result<LuaTable> {
    let (api, version) = (state.table(0), state.string(VERSION.0));
    add_functions(state, api, if is_loading { LOADING } else { RUNNING })?;
    CONSTANTS.iter().try_for_each(|(name, value)| state.set_field(api, name, number(*value)))?;
    state.set_field(api, "REDIS_VERSION", version)?;
    if is_loading {
        sandbox::make_strict(state, api)?;
    }
    Ok(api)
}

fn error_table(state: &mut State, text: &str) -> Result<Val> {
    let text = state.string(text);
    state.record("err", text)
}

/// Raises an `ERR` error reply.
fn raise_error<T>(state: &mut State, message: &str) -> Result<T> {
    let error = error_table(state, &format!("ERR {message}"))?;
    Err(state.raise(error))
}

/// Encodes the arguments of the running function as a command.
fn encode(
    state: &State,
    ScriptCommand { request, arg_ranges }: &mut ScriptCommand,
) -> std::result::Result<(), &'static str> {
    if state.count() == 0 {
        return Err("Please specify at least one argument for this redis lib call");
    }
    request.clear();
    arg_ranges.clear();
    write::array(request, state.count());
    for index in 1..=state.count() {
        let mut append = |word: &[u8]| {
            write::bulk(request, word);
            arg_ranges.push(request.len() - 2 - word.len()..request.len() - 2);
        };
        match state.argument(index) {
            word @ Val::Str(_) => append(state.bytes(word)),
            Val::Num(value) if value.fract() == 0.0 && value.abs() < 9e18 => {
                append(Digits::new(value as i64).as_ref())
            }
            // The shortest representation that round-trips, as in Valkey.
            Val::Num(value) if (1e-7..1e21).contains(&value.abs()) => append(value.to_string().as_bytes()),
            Val::Num(value) => {
                append(format!("{value:e}").to_lowercase().replace('e', "e+").replace("+-", "-").as_bytes());
            }
            _ => return Err("Lua redis lib command arguments must be strings or integers"),
        }
        if request.len() > heap::HEAP_BYTES_MAX {
            return Err("The command called by the script is too long");
        }
    }
    Ok(())
}

fn call(state: &mut State, raises: bool) -> Result<u32> {
    heap::reserve(state, 0)?;
    let (reply, has_failed) = scope::with_current(|ScriptScope { host, run }| {
        run.reply.clear();
        match encode(state, &mut run.command) {
            Ok(()) => host.call(&run.command, run.protocol, &mut run.reply),
            Err(message) => return (error_table(state, &format!("ERR {message}")), true),
        }
        (resp::read(state, &mut &run.reply[..]), run.reply.starts_with(b"-"))
    });
    if has_failed && raises { Err(state.raise(reply?)) } else { state.return_value(reply?) }
}

fn check_command(state: &mut State) -> Result<u32> {
    match scope::with_current(|ScriptScope { host, run }| {
        encode(state, &mut run.command).map(|()| host.is_allowed(&run.command))
    }) {
        Ok(Some(is_allowed)) => state.return_value(Val::Bool(is_allowed)),
        Ok(None) => raise_error(state, "Invalid command passed to redis.acl_check_cmd()"),
        Err(message) => raise_error(state, message),
    }
}

/// Returns the only argument, if it is a string.
fn single_string_argument(state: &State) -> Option<String> {
    state.text(state.argument(1)).filter(|_| state.count() == 1 && matches!(state.argument(1), Val::Str(_)))
}

fn error_reply(state: &mut State) -> Result<u32> {
    let text =
        single_string_argument(state).unwrap_or_else(|| "ERR wrong number or type of arguments".into());
    let text = text.strip_prefix('-').unwrap_or(&text);
    let (code, message) = text.split_once(' ').unwrap_or(("ERR", text));
    let error = error_table(state, &format!("{code} {}", message.trim_matches(['\r', '\n'])))?;
    state.return_value(error)
}

fn status_reply(state: &mut State) -> Result<u32> {
    let reply = match single_string_argument(state) {
        Some(_) => state.record("ok", state.argument(1))?,
        None => error_table(state, "ERR wrong number or type of arguments")?,
    };
    state.return_value(reply)
}

fn sha1(state: &mut State) -> Result<u32> {
    if state.count() != 1 {
        return raise_error(state, "wrong number of arguments");
    }
    let text = state.string_argument(1).unwrap_or(Val::Nil);
    state.return_string(sha1_hex(state.bytes(text)))
}

fn set_protocol(state: &mut State) -> Result<u32> {
    let protocol = match state.check_integer(1) {
        _ if state.count() != 1 => return raise_error(state, "redis.setresp() requires one argument."),
        Ok(2) => Protocol::Resp2,
        Ok(3) => Protocol::Resp3,
        _ => return raise_error(state, "RESP version must be 2 or 3."),
    };
    scope::with_current(|scope| scope.run.protocol = protocol);
    Ok(0)
}

/// Implements `set_repl`. Every write must be logged, because replicas replay the log and are checked against
/// their primary.
fn set_replication(state: &mut State) -> Result<u32> {
    match state.check_integer(1).map(usize::try_from) {
        _ if state.count() != 1 => raise_error(state, "redis.set_repl() requires one argument."),
        Ok(Ok(REPL_ALL)) => Ok(0),
        Ok(Ok(0..REPL_ALL)) => {
            raise_error(state, "Only REPL_ALL is supported: all writes are logged and replicated.")
        }
        _ => raise_error(
            state,
            "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.",
        ),
    }
}

fn log(state: &mut State) -> Result<u32> {
    let parts = (2..=state.count()).filter_map(|index| state.text(state.argument(index)));
    let parts = parts.map(|word| word.chars().take(LOGGED_MAX).collect::<String>());
    let text = parts.collect::<Vec<_>>().join(" ").chars().take(LOGGED_MAX).collect::<String>();
    match state.check_integer(1) {
        _ if state.count() < 2 => return raise_error(state, "redis.log() requires two arguments or more."),
        Ok(0) => tracing::trace!(?text, "script log message"),
        Ok(1) => tracing::debug!(?text, "script log message"),
        Ok(2) => tracing::info!(?text, "script log message"),
        Ok(3) => tracing::warn!(?text, "script log message"),
        Ok(_) => return raise_error(state, "Invalid debug level."),
        Err(_) => return raise_error(state, "First argument must be a number (log level)."),
    }
    Ok(0)
}

fn register(state: &mut State) -> Result<u32> {
    let registration = Registration::read(state).and_then(|registration| {
        let name = registration.name.ok_or("redis.register_function must get a function name argument")?;
        let callback = registration.callback.ok_or("redis.register_function must get a callback argument")?;
        Ok((header::validate_name(name.as_bytes())?, callback, registration.description, registration.flags))
    });
    let (name, callback, description, flags) = registration.or_else(|message| raise_error(state, message))?;
    let function = Function::anchor(state, callback, false)?;
    let added = scope::with_current(|scope| match &mut scope.run.registered {
        None => Err("redis.register_function can only be called on FUNCTION LOAD command"),
        Some(all) if all.iter().any(|other| other.name.eq_ignore_ascii_case(&name)) => {
            Err("Function already exists in the library")
        }
        Some(all) => {
            all.push(RegisteredFunction { name, description, flags, function });
            Ok(0)
        }
    });
    added.or_else(|message| raise_error(state, message))
}

/// The arguments of `register_function`.
#[derive(Default)]
struct Registration {
    name: Option<String>,
    description: Option<String>,
    callback: Option<Val>,
    flags: ScriptFlags,
}

impl Registration {
    fn read(state: &State) -> std::result::Result<Registration, &'static str> {
        match (state.count(), state.argument(1), state.argument(2)) {
            (1, Val::Table(named), _) => Registration::from_table(state, named),
            (1, ..) => {
                Err("calling redis.register_function with a single argument is only applicable to Lua table \
                            (representing named arguments).")
            }
            (2, name, callback) => {
                let name =
                    state.text(name).ok_or("first argument to redis.register_function must be a string")?;
                let Val::Function(_) = callback else {
                    return Err("second argument to redis.register_function must be a function");
                };
                Ok(Registration { name: Some(name), callback: Some(callback), ..Registration::default() })
            }
            _ => Err("wrong number of arguments to redis.register_function"),
        }
    }

    fn from_table(state: &State, table: LuaTable) -> std::result::Result<Registration, &'static str> {
        let mut found = Registration::default();
        for (key, value) in state.entries(table).unwrap_or_default() {
            let key = state
                .text(key)
                .ok_or("named argument key given to redis.register_function is not a string")?;
            match (&key.to_ascii_lowercase()[..], value) {
                ("function_name", _) => {
                    let wrong = "function_name argument given to redis.register_function must be a string";
                    found.name = Some(state.text(value).ok_or(wrong)?);
                }
                ("description", _) => {
                    let wrong = "description argument given to redis.register_function must be a string";
                    found.description = Some(state.text(value).ok_or(wrong)?);
                }
                ("callback", Val::Function(_)) => found.callback = Some(value),
                ("callback", _) => {
                    return Err("callback argument given to redis.register_function must be a function");
                }
                ("flags", Val::Table(names)) => {
                    for (_, name) in state.entries(names).unwrap_or_default() {
                        found.flags = found.flags.with_flag(state.bytes(name)).ok_or("unknown flag given")?;
                    }
                }
                ("flags", _) => {
                    return Err(
                        "flags argument to redis.register_function must be a table representing function flags",
                    );
                }
                _ => return Err("unknown argument given to redis.register_function"),
            }
        }
        Ok(found)
    }
}
