//! Imports Redis or Valkey data from snapshots, append-only files or a replication stream. The data is
//! applied and logged like client writes, even on a node that rejects writes.
//!
//! Imported commands have already run on the source and must produce the same result here. Keys therefore
//! never expire while these commands run; instead, the source sends an explicit deletion. If any command
//! fails, the entire import fails.

use rustidocs_runtime::time;
use shared::limits::QUERY_BUFFER_BYTES_MAX;
use shared::resp::Protocol;
use shared::slot::Slot;

use super::route::Route;
use super::{Transaction, finish, lock, remove_all_keys, slot_of};
use crate::command::pending_effects::PendingEffects;
use crate::command::{Args, Clock, CommandError, KeysCommand, OwnedRequest, Reply, flag, table};
use crate::keyspace::database::Database;
use crate::keyspace::entry::KeyEntry;
use crate::keyspace::globals::{GLOBAL_BYTES_MAX, Global};
use crate::keyspace::{Partitions, dump};
use crate::node::Node;
use crate::rdb::file::{Snapshot, quoted};
use crate::rdb::libraries;

/// The timestamp used for most imported commands, in Unix milliseconds. It is earlier than any expiry, but
/// nonzero because 0 indicates log replay.
const EARLIEST_MS: u64 = 1;

/// A queued command from the source.
struct ImportCommand {
    /// The command table entry, if this is a key command.
    command: Option<&'static KeysCommand>,
    database: Database,
    /// The request, with key names converted to their stored form.
    request: OwnedRequest,
}

/// Imports data from Redis or Valkey. Error messages are intended for operators and include the affected key.
pub struct Import<'n> {
    node: &'n Node,
    effects: PendingEffects,
    database: Database,
    /// The database that was selected when MULTI was received, or `None` outside a transaction.
    transaction: Option<Database>,
    queue: Vec<ImportCommand>,
    queued_bytes: usize,
}

impl<'n> Import<'n> {
    /// Prepares an import into this node.
    pub fn new(node: &'n Node) -> Import<'n> {
        let effects = PendingEffects::default();
        let database = Database::FIRST;
        Import { node, effects, database, transaction: None, queue: Vec::new(), queued_bytes: 0 }
    }

    /// Checks that this node can hold the entire snapshot.
    ///
    /// # Errors
    ///
    /// Fails if a key's database number is out of range.
    pub fn check(&self, snapshot: &Snapshot) -> Result<(), String> {
        let count = self.databases();
        let mut keys = snapshot.entries.iter().map(|entry| Database::split(entry.key()));
        match keys.find(|(database, _)| database.number() >= count) {
            None => Ok(()),
            Some((database, name)) => Err(key_error(database, name, &database_count_error(count))),
        }
    }

    fn databases(&self) -> usize {
        self.node.config().databases
    }

    /// Removes all existing keys and loads the snapshot's functions. Use [`Import::insert`] to add the
    /// snapshot's keys.
    ///
    /// # Errors
    ///
    /// Fails if the functions are too large or cannot be logged.
    pub fn begin(&mut self, snapshot: &Snapshot) -> Result<(), String> {
        self.abandon_transaction();
        self.database = snapshot.selected;
        remove_all_keys(self.node);
        self.set_libraries(&snapshot.libraries).map_err(|error| error.to_string())
    }

    /// Inserts a key from the snapshot. Blocks if disk writes cannot keep up.
    ///
    /// # Errors
    ///
    /// Fails if the key already exists or cannot be logged.
    pub fn insert(&mut self, mut entry: KeyEntry) -> Result<(), String> {
        let node = self.node;
        let slot = Slot::for_key(entry.key());
        let mut partition = node.keyspace.lock(slot.partition());
        if partition.find(slot, entry.key()).is_some() {
            let (database, name) = Database::split(entry.key());
            return Err(key_error(database, name, "duplicate key in the snapshot"));
        }
        if node.log.store().is_some() {
            self.effects.start(false);
            dump::write_restore(&entry, &mut self.effects.payload).map_err(|error| error.to_string())?;
            let appended = node.log.append(slot, &self.effects.payload).map_err(|error| error.to_string())?;
            self.effects.record_append(appended);
        }
        entry.compress(node.config().compress_from_bytes);
        partition.notify_changed(slot, entry.key());
        partition.insert(slot, entry);
        drop(partition);
        self.wait_for_disk()
    }

    fn wait_for_disk(&mut self) -> Result<(), String> {
        match (self.effects.appended.take(), self.node.log.store()) {
            (Some(appended), Some(store)) if appended.backpressure => {
                store.wait_written_blocking(appended.generation).map_err(|error| error.to_string())
            }
            _ => Ok(()),
        }
    }

    /// Returns true between MULTI and EXEC, while the transaction is still queued.
    pub fn in_transaction(&self) -> bool {
        self.transaction.is_some()
    }

    /// Discards an incomplete transaction.
    pub fn abandon_transaction(&mut self) {
        self.database = self.transaction.take().unwrap_or(self.database);
        self.queue = Vec::new();
        self.queued_bytes = 0;
    }

    /// Runs the next command from the source, or queues it until EXEC. Blocks if disk writes cannot keep up.
    ///
    /// # Errors
    ///
    /// Fails if the command or its database does not exist on this node, the command returns an error, or its
    /// writes cannot be logged.
    pub fn apply_command(&mut self, args: Args<'_>) -> Result<(), String> {
        match &args.at(0).to_ascii_lowercase()[..] {
            b"ping" | b"replconf" => {}
            b"multi" => self.transaction = Some(self.database),
            b"exec" => self.transaction = None,
            b"select" if args.len() == 2 => {
                let number = args.int(1).ok().and_then(|number| usize::try_from(number).ok());
                let unknown = || format!("database {} is out of range on this node", quoted(args.at(1)));
                self.database = number.and_then(Database::new).ok_or_else(unknown)?;
            }
            _ => {
                let step = self.prepare_command(args)?;
                self.queued_bytes += step.request.memory_bytes();
                self.queue.push(step);
                if self.queued_bytes > QUERY_BUFFER_BYTES_MAX {
                    return Err(format!("a transaction exceeds {QUERY_BUFFER_BYTES_MAX} bytes"));
                }
            }
        }
        if self.in_transaction() || self.queue.is_empty() {
            return Ok(());
        }
        let steps = std::mem::take(&mut self.queue);
        self.queued_bytes = 0;
        self.run_key_commands(&steps)?;
        for step in steps.iter().filter(|step| step.command.is_none()) {
            self.run_non_key_command(step.request.args()).map_err(|error| step.describe_error(&error))?;
        }
        self.wait_for_disk()
    }

    fn prepare_command(&self, args: Args<'_>) -> Result<ImportCommand, String> {
        let database = self.database;
        let command = table::find(args.at(0));
        let refused = |why: &str| {
            let name = quoted(args.at(0)).to_uppercase();
            let key = args.get(1).unwrap_or_default();
            key_error(database, key, &format!("{name}: {why}"))
        };
        let request = match command {
            None if ["function", "publish", "spublish"].iter().any(|name| args.is_keyword(0, name))
                && args.len() > 1 =>
            {
                OwnedRequest::copy(&args)
            }
            None => return Err(refused("unsupported command")),
            Some(command) if !command.spec.accepts_arity(args.len()) => {
                return Err(refused("wrong number of arguments"));
            }
            Some(command) if database.number() >= self.databases() && command.spec.name != "flushall" => {
                return Err(refused(&database_count_error(self.databases())));
            }
            Some(command) => {
                let request = strip_noop_options(&args);
                database.stored_request(&command.spec, &request.args()).unwrap_or(request)
            }
        };
        Ok(ImportCommand { command, database, request })
    }

    /// Executes the key commands as a single atomic write.
    fn run_key_commands(&mut self, steps: &[ImportCommand]) -> Result<(), String> {
        let node = self.node;
        let effects = &mut self.effects;
        let Some(route) = route(steps) else { return Ok(()) };
        let locks = lock(&node.keyspace, &route);
        let slot = slot_of(&route);
        let clock = Clock::at(time::now_ms(), &node.config());
        let used_now = clock.initial_access_clock();
        effects.start(slot.is_none());
        let mut running = Transaction { node, locks, effects, slot, clock, served: None, moving: None };
        let outcome = steps.iter().try_for_each(|step| {
            let Some(command) = step.command else { return Ok(()) };
            let args = step.request.args();
            let now_ms = if depends_on_current_time(command, &args) {
                effective_time_ms(command, &args, &mut running.locks)
            } else {
                EARLIEST_MS
            };
            running.clock = Clock { now_ms, database: step.database, ..clock };
            running
                .run(
                    (&command.spec, command.handler, args),
                    &mut Reply::new(&mut Vec::new(), Protocol::Resp2),
                )
                .map_err(|error| step.describe_error(&error))?;
            // Otherwise, eviction would treat the command's artificial timestamp as the keys' last access
            // time.
            for_each_entry(command, &args, &mut running.locks, |entry| entry.set_clock(used_now));
            Ok(())
        });
        let Transaction { mut locks, effects, .. } = running;
        effects.next_command();
        let finished = finish(node, &mut locks, effects, slot, None, clock);
        drop(locks);
        effects.removed.clear();
        outcome.and(finished.map_err(|error| error.to_string()))
    }

    /// Runs PUBLISH, SPUBLISH or FUNCTION.
    fn run_non_key_command(&mut self, args: Args<'_>) -> Result<(), CommandError> {
        if !args.is_keyword(0, "function") {
            let pubsub = &self.node.pubsub;
            let message = args.get(2).ok_or(CommandError::Syntax)?;
            match args.is_keyword(0, "publish") {
                true => pubsub.deliver(args.at(1), message),
                false => pubsub.deliver_sharded(args.at(1), message),
            };
            return Ok(());
        }
        let global = self.node.keyspace.globals.get(Global::Functions);
        let mut kept: Vec<&[u8]> = libraries::split(&global).collect();
        let mut added = Vec::new();
        match (&args.at(1).to_ascii_lowercase()[..], args.len()) {
            (b"flush", _) => kept.clear(),
            (b"delete", 3) => kept.retain(|source| libraries::name(source) != Some(args.at(2))),
            (b"load", 3..) => added.push(args.at(args.len() - 1).to_vec()),
            (b"restore", 3..) => {
                added =
                    libraries::restore(args.at(2)).map_err(|error| CommandError::owned(error.to_string()))?;
                kept.retain(|_| !(args.len() > 3 && args.is_keyword(3, "flush")));
            }
            _ => return Err(CommandError::Syntax),
        }
        kept.retain(|old| added.iter().all(|new| libraries::name(new) != libraries::name(old)));
        kept.extend(added.iter().map(Vec::as_slice));
        self.set_libraries(&kept)
    }

    fn set_libraries(&mut self, sources: &[impl AsRef<[u8]>]) -> Result<(), CommandError> {
        let globals = &self.node.keyspace.globals;
        let value = libraries::join(sources);
        if value.len() > GLOBAL_BYTES_MAX {
            return Err(CommandError::owned(format!("the functions exceed {GLOBAL_BYTES_MAX} bytes")));
        }
        let _changing = globals.lock();
        if *globals.get(Global::Functions) != *value {
            self.effects
                .record_append(self.node.log.append(Global::slot(), &Global::Functions.effect(&value))?);
            globals.set(Global::Functions, &value);
        }
        Ok(())
    }
}

impl ImportCommand {
    /// Formats an error message for a failed command. The message includes the command's first key.
    fn describe_error(&self, error: &CommandError) -> String {
        let args = self.request.args();
        let mut first = None;
        if let Some(command) = self.command {
            command.spec.keys.for_each_key(&args, &mut |index| first = first.or(Some(index)));
        }
        let why = format!("{}: {error}", quoted(args.at(0)).to_uppercase());
        first.map_or(why.clone(), |index| key_error(self.database, Database::split(args.at(index)).1, &why))
    }
}

fn key_error(database: Database, name: &[u8], why: &str) -> String {
    format!("key '{}' in database {}: {why}", quoted(name), database.number())
}

fn database_count_error(count: usize) -> String {
    format!("this node is configured with only {count} databases")
}

/// Copies a request, stripping two no-op options from XADD and XTRIM. `KEEPREF` is added by Redis 8 but is
/// already the default. `LIMIT` is left over when the source converts an approximate trim to an exact trim.
fn strip_noop_options(args: &Args<'_>) -> OwnedRequest {
    if !args.is_keyword(0, "xadd") && !args.is_keyword(0, "xtrim") {
        return OwnedRequest::copy(args);
    }
    let mut kept = vec![args.at(0), args.at(1)];
    let mut at = 2;
    while at < args.len() {
        let (argv, is_kept) = match &args.at(at).to_ascii_lowercase()[..] {
            b"keepref" => (1, false),
            b"limit" => (2, false),
            b"nomkstream" => (1, true),
            b"maxlen" | b"minid" => (if matches!(args.get(at + 1), Some(b"=" | b"~")) { 3 } else { 2 }, true),
            // This is the ID; fields follow.
            _ => (args.len(), true),
        };
        kept.extend(args.from(at).take(argv).filter(|_| is_kept));
        at += argv;
    }
    OwnedRequest::from_argv(kept.into_iter())
}

/// Returns the locks for the key commands, if any.
fn route(steps: &[ImportCommand]) -> Option<Route> {
    let mut slots = Vec::new();
    for (command, args) in steps.iter().filter_map(|step| Some((step.command?, step.request.args()))) {
        let before = slots.len();
        command.spec.keys.for_each_key(&args, &mut |index| slots.push(Slot::for_key(args.at(index))));
        // SORT may read undeclared keys.
        if slots.len() == before || command.spec.flags & (flag::WHOLE | flag::KEY_PATTERNS) != 0 {
            return Some(Route::All);
        }
    }
    slots.sort_unstable_by_key(|slot| slot.number());
    slots.dedup();
    let mut partitions: Vec<_> = slots.iter().map(|slot| slot.partition()).collect();
    partitions.dedup();
    Some(if slots.len() > 1 { Route::Several(partitions) } else { Route::Slot(*slots.first()?) })
}

/// Returns true if a command stores the current time or a time relative to it. Since Redis 7, only RESTORE
/// and consumer group commands are propagated this way.
fn depends_on_current_time(command: &KeysCommand, args: &Args<'_>) -> bool {
    let has = |from: usize, option: &str| (from..args.len()).any(|at| args.is_keyword(at, option));
    match command.spec.name {
        "xadd" | "xautoclaim" | "xclaim" | "xgroup" | "xreadgroup" | "expire" | "pexpire" | "setex"
        | "psetex" => true,
        "set" => has(3, "ex") || has(3, "px"),
        "restore" | "restore-asking" => !has(4, "absttl"),
        _ => false,
    }
}

/// Returns the current time or the earliest expiry among the command's keys, whichever is earlier.
fn effective_time_ms(command: &KeysCommand, args: &Args<'_>, locks: &mut dyn Partitions) -> u64 {
    let mut now_ms = time::now_ms();
    for_each_entry(command, args, locks, |entry| now_ms = now_ms.min(entry.expiry()));
    now_ms
}

/// Visits the entries for a command's keys, including expired ones.
fn for_each_entry(
    command: &KeysCommand,
    args: &Args<'_>,
    locks: &mut dyn Partitions,
    mut visit: impl FnMut(&mut KeyEntry),
) {
    command.spec.keys.for_each_key(args, &mut |index| {
        let key = args.at(index);
        let slot = Slot::for_key(args.at(index));
        let partition = locks.partition(slot.partition());
        if let Some(entry) = partition.find(slot, key).and_then(|position| partition.at_mut(slot, position)) {
            visit(entry);
        }
    });
}
