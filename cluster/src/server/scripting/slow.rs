//! Long-running scripts.
//!
//! A worker is unresponsive while running a script, so a slow script is rolled back and rerun on a dedicated
//! thread. As in Redis, other clients' requests block and get BUSY after `busy-reply-threshold`, but the
//! workers stay free to handle SCRIPT KILL and SHUTDOWN.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{LOCK_STALL_MS, SCRIPT_WRITES_BYTES_MAX};

use crate::command::{Args, CommandError, CommandSpec, Result, ensure};
use crate::commit::Transaction;
use crate::config::Config;
use crate::node::Node;
use crate::node::scripts::SlowScript;
use crate::server::command::metadata;

/// Threshold at which a script counts as slow.
const SLOW: Duration = Duration::from_millis(100);

/// Maximum time that a script can run.
const TIME_MAX: Duration = Duration::from_secs(60);

/// A guard that keeps a slow script registered with the node until the guard is dropped.
pub struct SlowScriptGuard {
    node: Arc<Node>,
    script: Arc<SlowScript>,
}

impl Drop for SlowScriptGuard {
    fn drop(&mut self) {
        self.node.scripts.remove_slow(&self.script);
    }
}

/// Tracks a script's run time.
pub(super) struct Timer<'t> {
    name: &'t str,
    /// The request, if it calls a function.
    call: Option<Args<'t>>,
    /// Time of the first timer check. Most scripts finish before they are ever checked.
    began: Option<Instant>,
    /// The script's registration, if it is being rerun on a dedicated thread.
    rerun: Option<Arc<SlowScript>>,
    /// The script's registration, if it became slow on a worker.
    slow: Option<SlowScriptGuard>,
    /// True if the script can be rolled back and rerun on a dedicated thread.
    may_restart: bool,
    /// The error to abort the script with.
    ended: Option<String>,
}

impl<'t> Timer<'t> {
    /// Creates a timer for a script. `rerun` is set when the script is on a dedicated thread.
    pub(super) fn new(
        name: &'t str,
        call: Option<Args<'t>>,
        rerun: Option<&SlowScriptGuard>,
        may_restart: bool,
    ) -> Timer<'t> {
        let rerun = rerun.map(|guard| Arc::clone(&guard.script));
        let may_restart = may_restart && rerun.is_none();
        Timer { name, call, began: None, rerun, slow: None, may_restart, ended: None }
    }

    /// Returns the error that the script was aborted with, if any.
    pub(super) fn abort_error(&self) -> Option<&str> {
        self.ended.as_deref()
    }

    /// Returns the script's registration if the script was aborted in order to be rerun.
    pub(super) fn into_restart(self) -> Option<SlowScriptGuard> {
        self.slow.filter(|_| self.may_restart)
    }

    /// Aborts the script if its writes are too large.
    pub(super) fn check_size(&mut self, running: &Transaction<'_>) {
        if self.ended.is_none() && running.pending_bytes() > SCRIPT_WRITES_BYTES_MAX {
            self.ended = Some(format!("ERR The script wrote more than {SCRIPT_WRITES_BYTES_MAX} bytes"));
        }
    }

    /// Checks that the script can continue.
    ///
    /// # Errors
    ///
    /// Fails if the script must be aborted.
    pub(super) fn check(
        &mut self,
        node: &Arc<Node>,
        config: &Config,
        holds_locks: bool,
    ) -> Result<(), String> {
        let now = Instant::now();
        let began = *self.began.get_or_insert(now);
        let threshold = busy_threshold(config);
        if self.ended.is_none() && (self.rerun.is_some() || now - began >= SLOW.min(threshold)) {
            self.ended = self.abort_reason(node, began, threshold, holds_locks);
            if let (Some(reason), false) = (&self.ended, self.may_restart) {
                tracing::warn!(name = self.name, reason, "aborted a script");
            }
        }
        self.ended.clone().map_or(Ok(()), Err)
    }

    #[cold]
    fn abort_reason(
        &mut self,
        node: &Arc<Node>,
        began: Instant,
        threshold: Duration,
        holds_locks: bool,
    ) -> Option<String> {
        let register = || {
            let script = Arc::new(SlowScript {
                name: self.name.to_owned(),
                call: self.call.map(|args| args.from(0).map(<[u8]>::to_vec).collect()),
                began,
                is_killed: AtomicBool::new(false),
            });
            node.scripts.add_slow(Arc::clone(&script));
            SlowScriptGuard { node: Arc::clone(node), script }
        };
        let script = self.rerun.as_ref().unwrap_or_else(|| &self.slow.get_or_insert_with(register).script);
        let elapsed = began.elapsed();
        // Past this point, the node owes its clients BUSY replies, which a blocked worker cannot send.
        let is_overdue = elapsed >= threshold.max(Duration::from_millis(LOCK_STALL_MS));
        Some(if self.may_restart {
            "ERR The script is being restarted on a dedicated thread".into()
        } else if elapsed >= TIME_MAX {
            format!("ERR The script was terminated after {} seconds", TIME_MAX.as_secs())
        } else if script.is_killed.load(Ordering::SeqCst) {
            "ERR Script killed by user with SCRIPT KILL...".into()
        } else if *node.workers.shutdown_signal().borrow() {
            "ERR The node is stopping".into()
        } else if is_overdue && (self.rerun.is_none() || holds_locks && node.keyspace.has_stalled_thread()) {
            "ERR The script exceeded busy-reply-threshold and was terminated to keep the node responsive. \
             Split it into shorter scripts, or raise the threshold."
                .into()
        } else {
            return None;
        })
    }
}

/// Returns how long other clients wait for a script before they receive a BUSY error. A setting of 0 disables
/// the error.
fn busy_threshold(config: &Config) -> Duration {
    if config.busy_reply_ms == 0 { TIME_MAX } else { Duration::from_millis(config.busy_reply_ms) }
}

fn busy_error(script: &SlowScript) -> CommandError {
    let family = if script.call.is_some() { "FUNCTION" } else { "SCRIPT" };
    CommandError::owned(format!(
        "BUSY Redis is busy running a script. You can only call {family} KILL or SHUTDOWN NOSAVE."
    ))
}

/// Returns the deadline if a request must wait for a slow script.
///
/// # Errors
///
/// Returns BUSY if the deadline has passed.
#[cold]
pub fn blocked_until(
    node: &Node,
    config: &Config,
    (spec, args): (&CommandSpec, &Args<'_>),
) -> Result<Option<Instant>> {
    // Replicas must be able to connect, or the script's writes would go unreplicated.
    // WATCH has to wait, because it needs a lock that the script may be holding.
    if spec.name == "replconf" || spec.name != "watch" && metadata::has_flag(spec.name, args, "allow_busy") {
        return Ok(None);
    }
    // The script may have finished since the batch started. If so, the request runs in a new batch.
    let Some(script) = node.scripts.oldest_slow_script() else { return Ok(Some(Instant::now())) };
    let until = script.began + busy_threshold(config);
    if Instant::now() < until { Ok(Some(until)) } else { Err(busy_error(&script)) }
}

/// Handles SCRIPT KILL and FUNCTION KILL.
///
/// # Errors
///
/// Fails if no slow script of the given kind is running.
pub(super) fn kill(node: &Node, is_function: bool) -> Result {
    let script = node
        .scripts
        .oldest_slow_script()
        .ok_or(CommandError::from_static("NOTBUSY No scripts in execution right now."))?;
    ensure!(script.call.is_some() == is_function, busy_error(&script));
    script.is_killed.store(true, Ordering::SeqCst);
    Ok(())
}
