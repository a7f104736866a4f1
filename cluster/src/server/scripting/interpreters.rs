//! Per-thread interpreters, one for scripts and one for functions. Each compiles on demand, so no lock is
//! held while Lua runs.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use rustidocs_lua::{Function, Interpreter, RegisteredFunction, ScriptCommand, ScriptHost, header};
use rustidocs_runtime::rng;
use rustidocs_runtime::time::{Duration, Instant};
use shared::resp::Protocol;

use crate::command::{CommandError, Result};
use crate::keyspace::globals::Global;
use crate::node::Node;
use crate::node::scripts::Script;
use crate::rdb::libraries;

/// Maximum number of scripts per interpreter. Scripts cannot be unloaded individually, so a full interpreter
/// is replaced.
const COMPILED_MAX: usize = 2_000;

/// Maximum total size of script source code per interpreter, in bytes.
const COMPILED_BYTES_MAX: usize = 8 << 20;

/// Time limit for a new library to register its functions, as in Redis.
const LOAD_TIME_MAX: Duration = Duration::from_millis(500);

/// Time limit for reloading a library that was already accepted. Reloading must not fail just because the
/// machine is busy.
const RELOAD_TIME_MAX: Duration = Duration::from_secs(5);

thread_local! {
    static SCRIPTS: RefCell<Option<CompiledScripts>> = const { RefCell::new(None) };
    static LIBRARIES: RefCell<Option<Libraries>> = const { RefCell::new(None) };
}

/// Adds an error code to an interpreter error.
pub(super) fn error(text: String) -> CommandError {
    CommandError::owned(format!("ERR {text}"))
}

fn interpreter() -> Result<Interpreter> {
    Interpreter::new(rng::random_u64()).map_err(error)
}

/// The host used while loading code. It provides no commands and aborts loading at the given deadline.
struct LoadHost(Instant);

impl ScriptHost for LoadHost {
    fn call(&mut self, _: &ScriptCommand, _: Protocol, reply: &mut Vec<u8>) {
        reply.extend_from_slice(b"-ERR commands cannot be called while a library is loading\r\n");
    }

    fn is_allowed(&mut self, _: &ScriptCommand) -> Option<bool> {
        Some(false)
    }

    fn check(&mut self) -> Result<(), String> {
        if Instant::now() < self.0 { Ok(()) } else { Err("ERR FUNCTION LOAD timeout".into()) }
    }
}

/// An interpreter and its scripts, keyed by SHA-1.
struct CompiledScripts {
    interpreter: Interpreter,
    scripts: BTreeMap<String, Function>,
    bytes: usize,
}

/// Ensures that the given script is compiled, then runs `work` on the script interpreter.
///
/// # Errors
///
/// Fails if the script cannot be compiled or `work` returns an error.
pub(super) fn with_script<T>(
    script: &Script,
    work: impl FnOnce(&mut Interpreter, Function) -> Result<T>,
) -> Result<T> {
    SCRIPTS.with_borrow_mut(|kept| {
        if let Some(CompiledScripts { interpreter, scripts, .. }) = kept
            && let Some(function) = scripts.get(&script.sha)
        {
            let result = work(interpreter, *function);
            kept.take_if(|kept| kept.interpreter.needs_replacement());
            return result;
        }
        let has_room =
            |kept: &CompiledScripts| kept.scripts.len() < COMPILED_MAX && kept.bytes < COMPILED_BYTES_MAX;
        let mut compiled = match kept.take().filter(has_room) {
            Some(compiled) => compiled,
            None => CompiledScripts { interpreter: interpreter()?, scripts: BTreeMap::new(), bytes: 0 },
        };
        let function =
            compiled.interpreter.compile(&script.source, &mut LoadHost(Instant::now() + RELOAD_TIME_MAX));
        let result = function.map_err(error).and_then(|function| {
            compiled.scripts.insert(script.sha.clone(), function);
            compiled.bytes += script.source.len();
            work(&mut compiled.interpreter, function)
        });
        *kept = Some(compiled).filter(|compiled| !compiled.interpreter.needs_replacement());
        result
    })
}

/// A loaded library.
pub(super) struct Library {
    pub(super) name: String,
    pub(super) source: Box<[u8]>,
    pub(super) functions: Vec<RegisteredFunction>,
}

/// An interpreter that has all of the shard's function libraries loaded.
pub(super) struct Libraries {
    /// The value of [`Global::Functions`] that was loaded.
    stored: Arc<[u8]>,
    pub(super) interpreter: Interpreter,
    pub(super) loaded: Vec<Library>,
    /// Each function's position in `loaded`, keyed by lowercase name.
    places: BTreeMap<Vec<u8>, (usize, usize)>,
    /// Set if a stored library failed to load, which can happen with imported libraries.
    pub(super) failure: Option<CommandError>,
}

impl Libraries {
    /// Loads stored libraries, skipping any that fail.
    ///
    /// # Errors
    ///
    /// Fails if no interpreter is available.
    pub(super) fn load(stored: Arc<[u8]>) -> Result<Libraries> {
        let (loaded, places) = Default::default();
        let mut all = Libraries {
            stored: Arc::clone(&stored),
            interpreter: interpreter()?,
            loaded,
            places,
            failure: None,
        };
        for source in libraries::split(&stored) {
            if let Err(why) = all.add_with_timeout(source, RELOAD_TIME_MAX) {
                let name = libraries::name(source).unwrap_or_default().escape_ascii();
                all.failure = Some(error(format!("The library '{name}' cannot be loaded: {why}")));
            }
        }
        Ok(all)
    }

    /// Loads an additional library.
    ///
    /// # Errors
    ///
    /// Fails if the library is malformed, raises an error, or reuses an existing function name.
    pub(super) fn add(&mut self, source: &[u8]) -> Result {
        self.add_with_timeout(source, LOAD_TIME_MAX).map_err(error)
    }

    fn add_with_timeout(&mut self, source: &[u8], time: Duration) -> Result<(), String> {
        let name = header::library_name(source)?;
        let functions = self.interpreter.load(source, &mut LoadHost(Instant::now() + time))?;
        if let Some(known) = functions.iter().find(|function| self.find(function.name.as_bytes()).is_some()) {
            return Err(format!("Function {} already exists", known.name));
        }
        for (index, function) in functions.iter().enumerate() {
            self.places.insert(function.name.to_ascii_lowercase().into_bytes(), (self.loaded.len(), index));
        }
        self.loaded.push(Library { name, source: source.into(), functions });
        Ok(())
    }

    /// Looks up a function by name, ignoring case.
    pub(super) fn find(&self, name: &[u8]) -> Option<&RegisteredFunction> {
        let &(library, function) = self.places.get(&name.to_ascii_lowercase())?;
        self.loaded.get(library)?.functions.get(function)
    }
}

/// Runs `work` with the node's libraries.
///
/// # Errors
///
/// Fails if no interpreter is available or `work` returns an error.
pub(super) fn with_libraries<T>(node: &Node, work: impl FnOnce(&mut Libraries) -> Result<T>) -> Result<T> {
    let stored = node.keyspace.globals.get(Global::Functions);
    LIBRARIES.with_borrow_mut(|kept| {
        kept.take_if(|kept| !Arc::ptr_eq(&kept.stored, &stored));
        let libraries = match kept {
            Some(libraries) => libraries,
            None => kept.insert(Libraries::load(stored)?),
        };
        let result = work(libraries);
        kept.take_if(|kept| kept.interpreter.needs_replacement());
        result
    })
}
