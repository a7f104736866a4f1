//! Runs the node process and restarts it when it exits.

use std::ffi::OsString;
use std::io;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, TryRecvError, sync_channel};
use std::sync::{Arc, OnceLock};
use std::thread::{self, JoinHandle};

use rustidocs_runtime::time::{Duration, Instant};
use rustix::io::retry_on_intr;
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};
use tokio::sync::oneshot;

/// The node binary, located in the same directory as the current executable.
const PROGRAM: &str = "rustidocs-node";

/// Process polling interval.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// The delay before a restart. It doubles after each restart and is reset once the process has run for
/// [`STEADY_AFTER`].
const AGAIN_AFTER: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(10));
const STEADY_AFTER: Duration = Duration::from_secs(30);

/// Time allowed for the process to hand off, flush its log and exit before it is killed.
const STOP_DEADLINE: Duration = Duration::from_secs(15);

/// A restart request. It is dropped once the old process has exited.
type Restart = oneshot::Sender<()>;

/// The thread that supervises the process. Stops the process on drop.
#[derive(Debug)]
pub(super) struct Supervisor {
    /// Sends restart requests. Dropping it stops the thread.
    orders: Option<SyncSender<Restart>>,
    thread: Option<JoinHandle<()>>,
    first_end: Arc<OnceLock<String>>,
}

impl Supervisor {
    /// Starts the binary with these arguments.
    pub(super) fn start(arguments: Vec<OsString>) -> io::Result<Supervisor> {
        let (orders, ordered) = sync_channel(1);
        let first_end = Arc::new(OnceLock::new());
        let ends = first_end.clone();
        // The kernel stops the process when its parent thread exits, so this thread lives as long as the
        // service.
        let thread = thread::Builder::new().name("node".into());
        let thread = thread.spawn(move || supervise(&ordered, &ends, || spawn(&arguments)))?;
        Ok(Supervisor { orders: Some(orders), thread: Some(thread), first_end })
    }

    /// Stops the process and waits for it to exit. A new process is started immediately.
    pub(super) async fn restart(&self) {
        let (restart, ended) = oneshot::channel();
        if self.orders.as_ref().is_some_and(|orders| orders.try_send(restart).is_ok()) {
            self.thread.iter().for_each(|thread| thread.thread().unpark());
            let _ = ended.await;
        }
    }

    /// Returns the reason for the process's first exit, or `None` if it has never exited.
    pub(super) fn first_exit(&self) -> Option<String> {
        self.first_end.get().cloned()
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        drop(self.orders.take());
        if let Some(thread) = self.thread.take() {
            thread.thread().unpark();
            let _ = thread.join();
        }
    }
}

fn supervise(
    orders: &Receiver<Restart>,
    first_end: &OnceLock<String>,
    start: impl Fn() -> io::Result<Child>,
) {
    let mut wait = AGAIN_AFTER.0;
    loop {
        let started = Instant::now();
        let how = match start().map(|mut child| wait_for_exit(&mut child, orders)) {
            Ok(ExitReason::Stopped) => return,
            Ok(ExitReason::Restarted) => continue,
            Ok(ExitReason::Exited(status)) => status.to_string(),
            Err(error) => error.to_string(),
        };
        if started.elapsed() >= STEADY_AFTER {
            wait = AGAIN_AFTER.0;
        }
        tracing::error!("the node exited ({how}); restarting it");
        let _ = first_end.set(how);
        if matches!(orders.recv_timeout(wait), Err(RecvTimeoutError::Disconnected)) {
            return;
        }
        wait = (wait * 2).min(AGAIN_AFTER.1);
    }
}

/// Reasons why the process exited.
enum ExitReason {
    Exited(ExitStatus),
    Restarted,
    /// The service is shutting down.
    Stopped,
}

/// Waits until the process exits, on its own or on request.
fn wait_for_exit(child: &mut Child, orders: &Receiver<Restart>) -> ExitReason {
    let supervisor = thread::current();
    let pid = Pid::from_child(child);
    // Only the supervisor reaps the process, so that it never signals an id that has been reused.
    let watcher = thread::Builder::new().name("node-exit".into()).spawn(move || {
        let _ = retry_on_intr(|| waitid(WaitId::Pid(pid), WaitIdOptions::EXITED | WaitIdOptions::NOWAIT));
        supervisor.unpark();
    });
    loop {
        if let Ok(Some(status)) = child.try_wait() {
            return ExitReason::Exited(status);
        }
        let order = orders.try_recv();
        if !matches!(order, Err(TryRecvError::Empty)) {
            terminate(child);
            return if order.is_ok() { ExitReason::Restarted } else { ExitReason::Stopped };
        }
        if watcher.is_ok() {
            thread::park();
        } else {
            thread::park_timeout(LOOK_EVERY);
        }
    }
}

fn terminate(child: &mut Child) {
    let _ = kill_process(Pid::from_child(child), Signal::TERM);
    let deadline = Instant::now() + STOP_DEADLINE;
    while matches!(child.try_wait(), Ok(None)) {
        if Instant::now() >= deadline {
            tracing::warn!("the node did not stop in time; killing it");
            let _ = child.kill();
            let _ = child.wait();
            return;
        }
        thread::sleep(LOOK_EVERY);
    }
}

/// Starts the process under `setpriv` (from util-linux), so that the kernel stops it if the service is
/// killed. Pressing Ctrl+C in a terminal only signals the service, which saves its documents before stopping
/// the node.
fn spawn(arguments: &[OsString]) -> io::Result<Child> {
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "TERM", "--"]).arg(binary_path()).args(arguments);
    command.process_group(0).spawn()
}

fn binary_path() -> PathBuf {
    let beside = std::env::current_exe().ok().and_then(|own| Some(own.parent()?.join(PROGRAM)));
    beside.filter(|path| path.exists()).unwrap_or_else(|| PROGRAM.into())
}
