//! Loads a request's cold values before it runs, so that neither a worker nor a lock waits for the disk.
//!
//! Correctness does not depend on this: a command that finds a value that is not loaded reads it directly.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use shared::slot::Slot;

use super::blocked::BlockReason;
use super::command::transaction::selected_database;
use super::dispatch::RequestBatch;
use super::session::Session;
use crate::command::{Args, CommandGroup, CommandSpec, KeySpec};
use crate::commit::route::Route;
use crate::keyspace::cold::{ColdString, Loaded};
use crate::keyspace::database::Database;

/// Maximum number of bytes that a worker itself copies from the page cache for one request.
const INLINE_BYTES_MAX: usize = 256 * 1024;

/// Maximum number of bytes that are loaded in advance for one request.
const LOADED_BYTES_MAX: usize = 512 * 1024 * 1024;

impl RequestBatch<'_> {
    /// Fills `loaded` with the request's cold values, or returns what the request has to wait for.
    #[inline]
    pub(super) fn load_cold_values(
        &self,
        (spec, args, route): (&CommandSpec, &Args<'_>, &Route),
        session: &Session,
        loaded: &mut Option<Vec<Loaded>>,
    ) -> Option<BlockReason> {
        let keyspace = &self.node.keyspace;
        let has_one_key = matches!(spec.keys, KeySpec::Span { first: 1, last: 1, .. });
        // A slow script has its own thread, and would start over if it waited here.
        if keyspace.cold.stats.bytes.load(Ordering::Relaxed) == 0
            || has_one_key && session.database == Database::FIRST && !self.prefetch.may_be_cold()
            || loaded.is_some()
            || session.slow_script.is_some()
        {
            return None;
        }
        let (mut values, mut bytes) = (Vec::<Arc<ColdString>>::new(), 0);
        let mut collect = |spec: &CommandSpec, args: &Args<'_>, database: Database| {
            if reads_strings(spec, args) {
                spec.keys.for_each_key(args, &mut |index| {
                    let key = database.stored_key(args.at(index));
                    let slot = if let Route::Slot(slot) = route { *slot } else { Slot::for_key(&key) };
                    if let Some(cold) = keyspace.find_cold(slot, &key).filter(|_| bytes < LOADED_BYTES_MAX) {
                        bytes += cold.len;
                        values.push(cold);
                    }
                });
            }
        };
        let mut database = session.database;
        collect(spec, args, database);
        if let Some(transaction) = session.transaction.as_ref().filter(|_| spec.name == "exec") {
            for (found, request) in &transaction.queue {
                database = selected_database(*found, &request.args(), &self.config).unwrap_or(database);
                collect(found.spec, &request.args(), database);
            }
        }
        if (1..=INLINE_BYTES_MAX).contains(&bytes) {
            *loaded = values.iter().map(|cold| cold.try_load()).collect();
        }
        (bytes > 0 && loaded.is_none()).then_some(BlockReason::ColdValues(values))
    }
}

/// Returns true if a request may need the contents of large strings. Counters are never large.
#[inline]
fn reads_strings(spec: &CommandSpec, args: &Args<'_>) -> bool {
    match spec.group {
        CommandGroup::String => match spec.name {
            "get" => true,
            "set" => (3..args.len()).any(|at| {
                ["get", "ifeq", "ifne", "ifdeq", "ifdne"].iter().any(|word| args.is_keyword(at, word))
            }),
            "setnx" | "setex" | "psetex" | "strlen" => false,
            name => !["incr", "decr", "mset"].iter().any(|prefix| name.starts_with(prefix)),
        },
        CommandGroup::Generic => matches!(spec.name, "copy" | "dump" | "migrate" | "rename" | "renamenx"),
        group => matches!(group, CommandGroup::Bitmap | CommandGroup::HyperLogLog | CommandGroup::Scripting),
    }
}
