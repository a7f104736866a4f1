//! The interpreters of a thread: one for scripts and one for functions. Each compiles what it needs, so no
//! lock is held while Lua runs.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use rustidocs_lua::{Command, Function, Host, Interpreter, Registered, header};
use rustidocs_runtime::rng;
use rustidocs_runtime::time::{Duration, Instant};
use shared::resp::Protocol;

use crate::command::CommandError;
use crate::keyspace::globals::Global;
use crate::node::Node;
use crate::node::scripts::Script;
use crate::rdb::libraries;

/// Most scripts in an interpreter. It cannot drop single ones, so it is replaced then.
const COMPILED_MAX: usize = 2_000;

/// Most source text of the scripts in an interpreter, bytes.
const COMPILED_BYTES_MAX: usize = 8 << 20;

/// Longest time for which a new library may run to register its functions. It is that of Redis.
const LOAD_TIME_MAX: Duration = Duration::from_millis(500);

/// The same for a library that was accepted before. A busy machine must not lose it.
const RELOAD_TIME_MAX: Duration = Duration::from_secs(5);

thread_local! {
    static SCRIPTS: RefCell<Option<Compiled>> = const { RefCell::new(None) };
    static LIBRARIES: RefCell<Option<Libraries>> = const { RefCell::new(None) };
}

/// Gives an error of the interpreter its code.
pub(super) fn error(text: String) -> CommandError {
    CommandError::owned(format!("ERR {text}"))
}

fn interpreter() -> Result<Interpreter, CommandError> {
    Interpreter::new(rng::random_u64()).map_err(error)
}

/// The host of code that is being loaded, which has no commands. It ends the code at this time.
struct Loading(Instant);

impl Host for Loading {
    fn call(&mut self, _: &Command, _: Protocol, reply: &mut Vec<u8>) {
        reply.extend_from_slice(b"-ERR commands cannot be called while a library is loaded\r\n");
    }

    fn is_allowed(&mut self, _: &Command) -> Option<bool> {
        Some(false)
    }

    fn check(&mut self) -> Result<(), String> {
        if Instant::now() < self.0 { Ok(()) } else { Err("ERR FUNCTION LOAD timeout".into()) }
    }
}

/// An interpreter with its scripts, by SHA-1.
struct Compiled {
    interpreter: Interpreter,
    scripts: BTreeMap<String, Function>,
    bytes: usize,
}

/// Lends the interpreter for scripts, with this script compiled.
///
/// # Errors
///
/// The script cannot be compiled, or `work` fails.
pub(super) fn with_script<T>(
    script: &Script,
    work: impl FnOnce(&mut Interpreter, Function) -> Result<T, CommandError>,
) -> Result<T, CommandError> {
    SCRIPTS.with_borrow_mut(|kept| {
        if let Some(Compiled { interpreter, scripts, .. }) = kept
            && let Some(function) = scripts.get(&script.sha)
        {
            let result = work(interpreter, *function);
            kept.take_if(|kept| kept.interpreter.is_spent());
            return result;
        }
        let has_room = |kept: &Compiled| kept.scripts.len() < COMPILED_MAX && kept.bytes < COMPILED_BYTES_MAX;
        let mut compiled = match kept.take().filter(has_room) {
            Some(compiled) => compiled,
            None => Compiled { interpreter: interpreter()?, scripts: BTreeMap::new(), bytes: 0 },
        };
        let function =
            compiled.interpreter.compile(&script.source, &mut Loading(Instant::now() + RELOAD_TIME_MAX));
        let result = function.map_err(error).and_then(|function| {
            compiled.scripts.insert(script.sha.clone(), function);
            compiled.bytes += script.source.len();
            work(&mut compiled.interpreter, function)
        });
        *kept = Some(compiled).filter(|compiled| !compiled.interpreter.is_spent());
        result
    })
}

/// A loaded library.
pub(super) struct Library {
    pub(super) name: String,
    pub(super) source: Box<[u8]>,
    pub(super) functions: Vec<Registered>,
}

/// An interpreter with all libraries of a shard.
pub(super) struct Libraries {
    /// The value of [`Global::Functions`] that was loaded.
    stored: Arc<[u8]>,
    pub(super) interpreter: Interpreter,
    pub(super) loaded: Vec<Library>,
    /// The place of each function in `loaded`, by its name in lower case.
    places: BTreeMap<Vec<u8>, (usize, usize)>,
    /// Set if a stored library could not be loaded. An import may have brought it.
    pub(super) failure: Option<CommandError>,
}

impl Libraries {
    /// Loads stored libraries. Those that fail are left out.
    ///
    /// # Errors
    ///
    /// There is no interpreter.
    pub(super) fn load(stored: Arc<[u8]>) -> Result<Libraries, CommandError> {
        let (loaded, places) = Default::default();
        let mut all = Libraries {
            stored: Arc::clone(&stored),
            interpreter: interpreter()?,
            loaded,
            places,
            failure: None,
        };
        for source in libraries::split(&stored) {
            if let Err(why) = all.add_within(source, RELOAD_TIME_MAX) {
                let name = libraries::name(source).unwrap_or_default().escape_ascii();
                all.failure = Some(error(format!("The library '{name}' cannot be loaded: {why}")));
            }
        }
        Ok(all)
    }

    /// Loads one more library.
    ///
    /// # Errors
    ///
    /// It is malformed, fails, or has the name of a function that exists.
    pub(super) fn add(&mut self, source: &[u8]) -> Result<(), CommandError> {
        self.add_within(source, LOAD_TIME_MAX).map_err(error)
    }

    fn add_within(&mut self, source: &[u8], time: Duration) -> Result<(), String> {
        let name = header::of_library(source)?;
        let functions = self.interpreter.load(source, &mut Loading(Instant::now() + time))?;
        if let Some(known) = functions.iter().find(|function| self.find(function.name.as_bytes()).is_some()) {
            return Err(format!("Function {} already exists", known.name));
        }
        for (index, function) in functions.iter().enumerate() {
            self.places.insert(function.name.to_ascii_lowercase().into_bytes(), (self.loaded.len(), index));
        }
        self.loaded.push(Library { name, source: source.into(), functions });
        Ok(())
    }

    /// Returns the function with this name, in upper or lower case.
    pub(super) fn find(&self, name: &[u8]) -> Option<&Registered> {
        let &(library, function) = self.places.get(&name.to_ascii_lowercase())?;
        self.loaded.get(library)?.functions.get(function)
    }
}

/// Lends the libraries of a node.
///
/// # Errors
///
/// There is no interpreter, or `work` fails.
pub(super) fn with_libraries<T>(
    node: &Node,
    work: impl FnOnce(&mut Libraries) -> Result<T, CommandError>,
) -> Result<T, CommandError> {
    let stored = node.keyspace.globals.get(Global::Functions);
    LIBRARIES.with_borrow_mut(|kept| {
        kept.take_if(|kept| !Arc::ptr_eq(&kept.stored, &stored));
        let libraries = match kept {
            Some(libraries) => libraries,
            None => kept.insert(Libraries::load(stored)?),
        };
        let result = work(libraries);
        kept.take_if(|kept| kept.interpreter.is_spent());
        result
    })
}
