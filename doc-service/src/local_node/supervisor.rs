//! Runs the process of the node. If it ends, it is started again.

use std::ffi::OsString;
use std::io;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::sync::{Arc, OnceLock};
use std::thread::{self, JoinHandle};

use rustidocs_runtime::time::{Duration, Instant};
use rustix::process::{Pid, Signal, kill_process};
use tokio::sync::oneshot;

/// The program of the node. It lies beside this one.
const PROGRAM: &str = "rustidocs-node";

/// Interval between two checks of the process.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// Waiting time before the process is started again. It doubles each time, until the process has run for
/// [`STEADY_AFTER`].
const AGAIN_AFTER: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(10));
const STEADY_AFTER: Duration = Duration::from_secs(30);

/// Time for the process to hand over, to write its log to disk and to end. After that, it is killed.
const STOP_DEADLINE: Duration = Duration::from_secs(15);

/// An order to restart the process. It is dropped when the old one has ended.
type Restart = oneshot::Sender<()>;

/// The thread that runs the process. The process is stopped when this is dropped.
#[derive(Debug)]
pub(super) struct Supervisor {
    /// Asks for restarts. Without it, the thread stops.
    orders: Option<SyncSender<Restart>>,
    thread: Option<JoinHandle<()>>,
    first_end: Arc<OnceLock<String>>,
}

impl Supervisor {
    /// Starts the program with these arguments.
    pub(super) fn start(arguments: Vec<OsString>) -> io::Result<Supervisor> {
        let (orders, ordered) = sync_channel(1);
        let first_end = Arc::new(OnceLock::new());
        let ends = first_end.clone();
        // The kernel stops the process when the thread that started it ends. So the thread lives as long as
        // the service.
        let thread = thread::Builder::new().name("node".into());
        let thread = thread.spawn(move || supervise(&ordered, &ends, || spawn(&arguments)))?;
        Ok(Supervisor { orders: Some(orders), thread: Some(thread), first_end })
    }

    /// Stops the process, and waits until it has ended. The next one is started at once.
    pub(super) async fn restart(&self) {
        let (restart, ended) = oneshot::channel();
        if self.orders.as_ref().is_some_and(|orders| orders.try_send(restart).is_ok()) {
            let _ = ended.await;
        }
    }

    /// The reason, in words, if the process has ended at least once.
    pub(super) fn first_end(&self) -> Option<String> {
        self.first_end.get().cloned()
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        drop(self.orders.take());
        if let Some(thread) = self.thread.take() {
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
        let how = match start().map(|mut child| until_ended(&mut child, orders)) {
            Ok(End::Stopped) => return,
            Ok(End::Restarted) => continue,
            Ok(End::Exited(status)) => status.to_string(),
            Err(error) => error.to_string(),
        };
        if started.elapsed() >= STEADY_AFTER {
            wait = AGAIN_AFTER.0;
        }
        tracing::error!("the node has ended ({how}); it is started again");
        let _ = first_end.set(how);
        if matches!(orders.recv_timeout(wait), Err(RecvTimeoutError::Disconnected)) {
            return;
        }
        wait = (wait * 2).min(AGAIN_AFTER.1);
    }
}

/// Reasons why the process has ended.
enum End {
    Exited(ExitStatus),
    Restarted,
    /// The service stops.
    Stopped,
}

/// Waits until the process has ended, by itself or by an order.
fn until_ended(child: &mut Child, orders: &Receiver<Restart>) -> End {
    loop {
        if let Ok(Some(status)) = child.try_wait() {
            return End::Exited(status);
        }
        let order = orders.recv_timeout(LOOK_EVERY);
        if !matches!(order, Err(RecvTimeoutError::Timeout)) {
            terminate(child);
            return if order.is_ok() { End::Restarted } else { End::Stopped };
        }
    }
}

fn terminate(child: &mut Child) {
    if let Some(pid) = i32::try_from(child.id()).ok().and_then(Pid::from_raw) {
        let _ = kill_process(pid, Signal::TERM);
    }
    let deadline = Instant::now() + STOP_DEADLINE;
    while matches!(child.try_wait(), Ok(None)) {
        if Instant::now() >= deadline {
            tracing::warn!("the node does not stop; it is killed");
            let _ = child.kill();
            let _ = child.wait();
            return;
        }
        thread::sleep(LOOK_EVERY);
    }
}

/// Starts the process. `setpriv` (util-linux) makes the kernel stop it if the service is killed. Ctrl+C in a
/// terminal reaches the service only, which first saves its documents.
fn spawn(arguments: &[OsString]) -> io::Result<Child> {
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "TERM", "--"]).arg(program()).args(arguments);
    command.process_group(0).spawn()
}

fn program() -> PathBuf {
    let beside = std::env::current_exe().ok().and_then(|own| Some(own.parent()?.join(PROGRAM)));
    beside.filter(|path| path.exists()).unwrap_or_else(|| PROGRAM.into())
}
