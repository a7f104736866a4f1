//! Child processes that are terminated when xtask exits.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};

/// The result of a command. The error is a user-facing message.
pub(crate) type TaskResult = Result<(), String>;

/// Grace period for a process to exit before it is killed.
const STOP_DEADLINE: Duration = Duration::from_secs(10);

/// Minimum expected process lifetime. An earlier exit indicates a problem.
const LIVES_AT_LEAST: Duration = Duration::from_secs(5);

/// Creates a cargo command without the package environment variables inherited from `cargo xtask`. The build
/// script of the ring crate depends on these variables, so switching between `cargo xtask` and cargo would
/// otherwise rebuild everything that uses ring.
pub(crate) fn cargo_command() -> Command {
    let mut cargo = Command::new("cargo");
    for (name, _) in std::env::vars_os() {
        let is_ours = |start: &&str| name.to_string_lossy().starts_with(*start);
        if ["CARGO_MANIFEST_", "CARGO_PKG_"].iter().any(is_ours) {
            cargo.env_remove(&name);
        }
    }
    cargo
}

/// Runs a command to completion.
pub(crate) fn run_to_completion(mut command: Command) -> TaskResult {
    match command.status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("{}: {status}", display_command(&command))),
        Err(error) => Err(format!("{}: {error}", display_command(&command))),
    }
}

/// Runs a command to completion and returns its output.
pub(crate) fn output(mut command: Command) -> Result<String, String> {
    match command.stderr(Stdio::inherit()).output() {
        Ok(output) if output.status.success() => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        Ok(output) => Err(format!("{}: {}", display_command(&command), output.status)),
        Err(error) => Err(format!("{}: {error}", display_command(&command))),
    }
}

/// Formats the command as a user would type it.
fn display_command(command: &Command) -> String {
    let arguments = command.get_args().map(|a| a.to_string_lossy());
    std::iter::once(command.get_program().to_string_lossy()).chain(arguments).collect::<Vec<_>>().join(" ")
}

fn spawn(program: &Path, arguments: &[String]) -> Result<Child, String> {
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "TERM", "--"]).arg(program).args(arguments);
    command.spawn().map_err(|error| format!("{}: {error}", display_command(&command)))
}

/// A process that is stopped on drop. If xtask is killed, the kernel stops it.
pub(crate) struct Service {
    name: &'static str,
    program: PathBuf,
    arguments: Vec<String>,
    child: Child,
    started: Instant,
}

impl Service {
    /// Starts a process. `setpriv` (util-linux) makes the kernel terminate it when xtask exits for any
    /// reason.
    pub(crate) fn start(name: &'static str, program: &Path, arguments: &[&str]) -> Result<Service, String> {
        let arguments: Vec<String> = arguments.iter().map(|argument| (*argument).to_owned()).collect();
        let child = spawn(program, &arguments)?;
        Ok(Service { name, program: program.to_owned(), arguments, child, started: Instant::now() })
    }

    /// Restarts the process if it has exited, and prints a notice.
    ///
    /// # Errors
    /// Fails if the process exited soon after starting, since a restart would not help.
    pub(crate) fn restart_if_exited(&mut self) -> TaskResult {
        let Some(how) = self.exit_reason() else { return Ok(()) };
        if self.started.elapsed() < LIVES_AT_LEAST {
            return Err(how);
        }
        self.child = spawn(&self.program, &self.arguments)?;
        eprintln!("xtask: {how}; restarted it with pid {}", self.pid());
        self.started = Instant::now();
        Ok(())
    }

    /// Returns the reason the process exited, or `None` if it is still running.
    pub(crate) fn exit_reason(&mut self) -> Option<String> {
        match self.child.try_wait() {
            Ok(None) => None,
            Ok(Some(status)) => Some(format!("{} exited: {status}", self.name)),
            Err(error) => Some(format!("{}: {error}", self.name)),
        }
    }

    /// The process id.
    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Stops the process and waits for it to exit.
    pub(crate) fn stop(&mut self) {
        if self.exit_reason().is_some() {
            return;
        }
        if let Some(pid) = i32::try_from(self.child.id()).ok().and_then(Pid::from_raw) {
            let _ = kill_process(pid, Signal::TERM);
        }
        let deadline = Instant::now() + STOP_DEADLINE;
        while self.exit_reason().is_none() {
            if Instant::now() > deadline {
                eprintln!("xtask: {} did not stop in time; killing it", self.name);
                let _ = self.child.kill();
                let _ = self.child.wait();
                return;
            }
            thread::sleep(Duration::from_millis(20));
        }
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        self.stop();
    }
}
