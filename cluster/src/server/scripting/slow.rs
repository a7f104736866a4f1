//! Long-running scripts.
//!
//! A worker is unresponsive while running a script, so a slow script that has made no changes is aborted and
//! rerun on a dedicated thread. As in Redis, other clients' requests block and get BUSY after
//! `busy-reply-threshold`, but the workers stay free to handle SCRIPT KILL.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rustidocs_runtime::time::{Duration, Instant};

use crate::command::{Args, CommandError, CommandSpec};
use crate::config::Config;
use crate::node::Node;
use crate::node::scripts::SlowScript;
use crate::server::command::metadata;

/// Threshold at which a script counts as slow.
const SLOW: Duration = Duration::from_millis(100);

/// Maximum time that a script can run. If the script is aborted, its earlier writes are not rolled back, as
/// with any other script error.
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
    slow: Option<SlowScriptGuard>,
    /// True while the script can be aborted and rerun on a dedicated thread.
    may_restart: bool,
    has_written: bool,
    /// The error to abort the script with.
    ended: Option<String>,
}

impl<'t> Timer<'t> {
    /// Creates a timer for a script. `slow` is set when the script is being rerun.
    pub(super) fn new(
        name: &'t str,
        call: Option<Args<'t>>,
        slow: Option<SlowScriptGuard>,
        may_restart: bool,
    ) -> Timer<'t> {
        let may_restart = may_restart && slow.is_none();
        Timer { name, call, began: None, slow, may_restart, has_written: false, ended: None }
    }

    /// Records that the script has visible side effects and must not run twice.
    pub(super) fn mark_side_effect(&mut self) {
        self.may_restart = false;
    }

    /// Records a write by the script.
    pub(super) fn mark_write(&mut self) {
        (self.may_restart, self.has_written) = (false, true);
        self.slow.iter().for_each(|slow| slow.script.has_written.store(true, Ordering::SeqCst));
    }

    /// Returns true if the script has performed a write.
    pub(super) fn has_written(&self) -> bool {
        self.has_written
    }

    /// Returns true if the script was aborted.
    pub(super) fn is_aborted(&self) -> bool {
        self.ended.is_some()
    }

    /// Returns the script's registration if the script was aborted in order to be rerun.
    pub(super) fn into_restart(self) -> Option<SlowScriptGuard> {
        self.slow.filter(|_| self.may_restart)
    }

    /// Checks that the script can continue.
    ///
    /// # Errors
    ///
    /// Fails if the script must be aborted.
    pub(super) fn check(&mut self, node: &Arc<Node>, config: &Config) -> Result<(), String> {
        let now = Instant::now();
        let began = *self.began.get_or_insert(now);
        if self.ended.is_none() && (self.slow.is_some() || now - began >= SLOW.min(busy_threshold(config))) {
            self.ended = self.abort_reason(node, began);
        }
        self.ended.clone().map_or(Ok(()), Err)
    }

    #[cold]
    fn abort_reason(&mut self, node: &Arc<Node>, began: Instant) -> Option<String> {
        let SlowScriptGuard { script, .. } = self.slow.get_or_insert_with(|| {
            let script = Arc::new(SlowScript {
                name: self.name.to_owned(),
                call: self.call.map(|args| args.from(0).map(<[u8]>::to_vec).collect()),
                began,
                has_written: AtomicBool::new(self.has_written),
                is_killed: AtomicBool::new(false),
            });
            node.scripts.add_slow(Arc::clone(&script));
            SlowScriptGuard { node: Arc::clone(node), script }
        });
        if self.may_restart {
            Some("ERR The script is being restarted on a dedicated thread".into())
        } else if began.elapsed() >= TIME_MAX {
            tracing::warn!(
                name = self.name,
                has_written = self.has_written,
                "a script exceeded its time limit and was terminated"
            );
            Some(format!("ERR The script was terminated after {} seconds", TIME_MAX.as_secs()))
        } else if self.has_written {
            None
        } else if script.is_killed.load(Ordering::SeqCst) {
            tracing::warn!(name = self.name, "a script was killed");
            Some("ERR Script killed by user with SCRIPT KILL...".into())
        } else {
            node.workers.shutdown_signal().borrow().then(|| "ERR The node is stopping".into())
        }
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
) -> Result<Option<Instant>, CommandError> {
    // Replicas must be able to connect, or the script's writes would go unreplicated.
    if spec.name == "replconf" || metadata::has_flag(spec.name, args, "allow_busy") {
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
/// Fails if no slow script of the given kind is running, or if the script has already performed a write.
pub(super) fn kill(node: &Node, is_function: bool) -> Result<(), CommandError> {
    let script = node
        .scripts
        .oldest_slow_script()
        .ok_or(CommandError::from_static("NOTBUSY No scripts in execution right now."))?;
    if script.has_written.load(Ordering::SeqCst) {
        return Err(CommandError::owned(format!(
            "UNKILLABLE Sorry the script already executed write commands against the dataset. It will be \
             terminated after {} seconds at the latest.",
            TIME_MAX.as_secs()
        )));
    }
    if script.call.is_some() != is_function {
        return Err(busy_error(&script));
    }
    script.is_killed.store(true, Ordering::SeqCst);
    Ok(())
}
