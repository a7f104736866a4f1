//! Scripts that run for long.
//!
//! A worker hears nothing while it runs a script. So a slow script that has changed nothing is ended, and
//! runs again on a thread of its own. Requests of other clients wait meanwhile, as in Redis, and get BUSY
//! after `busy-reply-threshold`. But the workers are free, and hear SCRIPT KILL.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rustidocs_runtime::time::{Duration, Instant};

use crate::command::{Args, CommandError, CommandSpec};
use crate::config::Config;
use crate::node::Node;
use crate::node::scripts::SlowScript;
use crate::server::command::facts;

/// Time from which a script counts as slow.
const SLOW: Duration = Duration::from_millis(100);

/// Longest time of a script. What it has written by then stays, as after any error in a script.
const TIME_MAX: Duration = Duration::from_secs(60);

/// The record of a slow script in its node. It is removed when this is dropped.
pub struct Slow {
    node: Arc<Node>,
    script: Arc<SlowScript>,
}

impl Drop for Slow {
    fn drop(&mut self) {
        self.node.scripts.remove_slow(&self.script);
    }
}

/// Watches the time of one script.
pub(super) struct Timer<'t> {
    name: &'t str,
    /// The request, if it calls a function.
    call: Option<Args<'t>>,
    /// The time of the first check. Most scripts end before it.
    began: Option<Instant>,
    slow: Option<Slow>,
    /// True while the script may be ended to run again on a thread of its own.
    may_restart: bool,
    has_written: bool,
    /// The error with which it must end.
    ended: Option<String>,
}

impl<'t> Timer<'t> {
    /// Creates the timer of a script. `slow` is set if it runs again.
    pub(super) fn new(
        name: &'t str,
        call: Option<Args<'t>>,
        slow: Option<Slow>,
        may_restart: bool,
    ) -> Timer<'t> {
        let may_restart = may_restart && slow.is_none();
        Timer { name, call, began: None, slow, may_restart, has_written: false, ended: None }
    }

    /// Records that others can see what the script has done, so it must not run twice.
    pub(super) fn acts(&mut self) {
        self.may_restart = false;
    }

    /// Records that the script writes.
    pub(super) fn writes(&mut self) {
        (self.may_restart, self.has_written) = (false, true);
        self.slow.iter().for_each(|slow| slow.script.has_written.store(true, Ordering::SeqCst));
    }

    /// Returns true if the script has written.
    pub(super) fn has_written(&self) -> bool {
        self.has_written
    }

    /// Returns true if the script was told to end.
    pub(super) fn has_ended(&self) -> bool {
        self.ended.is_some()
    }

    /// Returns the record of the script, if it was ended to run again.
    pub(super) fn into_restart(self) -> Option<Slow> {
        self.slow.filter(|_| self.may_restart)
    }

    /// Checks that the script may go on.
    ///
    /// # Errors
    ///
    /// The error with which it must end.
    pub(super) fn check(&mut self, node: &Arc<Node>, config: &Config) -> Result<(), String> {
        let now = Instant::now();
        let began = *self.began.get_or_insert(now);
        if self.ended.is_none() && (self.slow.is_some() || now - began >= SLOW.min(busy_after(config))) {
            self.ended = self.reason_to_end(node, began);
        }
        self.ended.clone().map_or(Ok(()), Err)
    }

    #[cold]
    fn reason_to_end(&mut self, node: &Arc<Node>, began: Instant) -> Option<String> {
        let Slow { script, .. } = self.slow.get_or_insert_with(|| {
            let script = Arc::new(SlowScript {
                name: self.name.to_owned(),
                call: self.call.map(|args| args.from(0).map(<[u8]>::to_vec).collect()),
                began,
                has_written: AtomicBool::new(self.has_written),
                is_killed: AtomicBool::new(false),
            });
            node.scripts.add_slow(Arc::clone(&script));
            Slow { node: Arc::clone(node), script }
        });
        if self.may_restart {
            Some("ERR The script runs again on a thread of its own".into())
        } else if began.elapsed() >= TIME_MAX {
            tracing::warn!(
                name = self.name,
                has_written = self.has_written,
                "a script was ended for its time"
            );
            Some(format!("ERR The script was ended after {} seconds", TIME_MAX.as_secs()))
        } else if self.has_written {
            None
        } else if script.is_killed.load(Ordering::SeqCst) {
            tracing::warn!(name = self.name, "a script was killed");
            Some("ERR Script killed by user with SCRIPT KILL...".into())
        } else {
            node.workers.stopping().borrow().then(|| "ERR The node is stopping".into())
        }
    }
}

/// The time after which other clients get BUSY. The setting 0 turns that off.
fn busy_after(config: &Config) -> Duration {
    if config.busy_reply_ms == 0 { TIME_MAX } else { Duration::from_millis(config.busy_reply_ms) }
}

fn busy(script: &SlowScript) -> CommandError {
    let family = if script.call.is_some() { "FUNCTION" } else { "SCRIPT" };
    CommandError::owned(format!(
        "BUSY Redis is busy running a script. You can only call {family} KILL or SHUTDOWN NOSAVE."
    ))
}

/// Returns the time until which a request waits for a slow script, if it must.
///
/// # Errors
///
/// BUSY, if that time has passed.
#[cold]
pub fn holds_back(
    node: &Node,
    config: &Config,
    (spec, args): (&CommandSpec, &Args<'_>),
) -> Result<Option<Instant>, CommandError> {
    // A replica must be able to connect, or the writes of the script would have no copy.
    if spec.name == "replconf" || facts::has_flag(spec.name, args, "allow_busy") {
        return Ok(None);
    }
    // The script may have ended since the batch began. The request then runs in a new batch.
    let Some(script) = node.scripts.slow() else { return Ok(Some(Instant::now())) };
    let until = script.began + busy_after(config);
    if Instant::now() < until { Ok(Some(until)) } else { Err(busy(&script)) }
}

/// SCRIPT KILL, or FUNCTION KILL.
///
/// # Errors
///
/// Nothing of that kind is slow, or it has written.
pub(super) fn kill(node: &Node, is_function: bool) -> Result<(), CommandError> {
    let script =
        node.scripts.slow().ok_or(CommandError::text("NOTBUSY No scripts in execution right now."))?;
    if script.has_written.load(Ordering::SeqCst) {
        return Err(CommandError::owned(format!(
            "UNKILLABLE Sorry the script already executed write commands against the dataset. It is ended after {} \
             seconds at the latest.",
            TIME_MAX.as_secs()
        )));
    }
    if script.call.is_some() != is_function {
        return Err(busy(&script));
    }
    script.is_killed.store(true, Ordering::SeqCst);
    Ok(())
}
