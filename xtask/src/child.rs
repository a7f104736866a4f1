//! Child processes that are terminated when xtask exits.

use std::net::TcpStream;
use std::num::NonZero;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};
use std::{io, thread};

use rustix::process::{Pid, Signal, kill_process};

use crate::repository::root;

/// The result of a command. The error is a user-facing message.
pub(crate) type TaskResult = Result<(), String>;

/// Maximum time for a server to start.
pub(crate) const START_DEADLINE: Duration = Duration::from_secs(30);

/// Grace period for a process to exit before it is killed.
const STOP_DEADLINE: Duration = Duration::from_secs(10);

/// Minimum expected process lifetime. An earlier exit indicates a problem.
const LIVES_AT_LEAST: Duration = Duration::from_secs(5);

/// The number of CPU cores that child processes can use.
pub(crate) fn cores() -> usize {
    thread::available_parallelism().map_or(1, NonZero::get)
}

/// Creates a cargo command without the package environment variables inherited from `cargo xtask`. The build
/// script of the ring crate depends on these variables, so switching between `cargo xtask` and cargo would
/// otherwise rebuild everything that uses ring.
pub(crate) fn cargo_command(arguments: &str) -> Command {
    let mut cargo = command(&format!("cargo {arguments}"));
    cargo.current_dir(root());
    for (name, _) in std::env::vars_os() {
        let is_ours = |start: &&str| name.to_string_lossy().starts_with(*start);
        if ["CARGO_MANIFEST_", "CARGO_PKG_"].iter().any(is_ours) {
            cargo.env_remove(&name);
        }
    }
    cargo
}

/// Creates a command from a program and its arguments, separated by spaces.
pub(crate) fn command(line: &str) -> Command {
    let mut arguments = line.split(' ');
    let mut command = Command::new(arguments.next().unwrap_or_default());
    command.args(arguments);
    command
}

/// Runs a command to completion. If it fails, the error includes the command line.
pub(crate) trait Run {
    /// Runs the command.
    fn run(&mut self) -> TaskResult;
    /// Runs the command and returns its standard output.
    fn read(&mut self) -> Result<String, String>;
}

impl Run for Command {
    fn run(&mut self) -> TaskResult {
        check(self.status(), self, |status| *status).map(drop)
    }

    fn read(&mut self) -> Result<String, String> {
        let output = check(self.stderr(Stdio::inherit()).output(), self, |output| output.status)?;
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }
}

fn check<T>(result: io::Result<T>, command: &Command, status: fn(&T) -> ExitStatus) -> Result<T, String> {
    match result {
        Ok(ended) if status(&ended).success() => Ok(ended),
        Ok(ended) => Err(format!("{}: {}", display_command(command), status(&ended))),
        Err(error) => Err(format!("{}: {error}", display_command(command))),
    }
}

/// Polls `condition` until it holds. Fails after [`START_DEADLINE`].
pub(crate) fn wait_until(what: &str, mut condition: impl FnMut() -> Result<bool, String>) -> TaskResult {
    let deadline = Instant::now() + START_DEADLINE;
    while !condition()? {
        if Instant::now() > deadline {
            return Err(format!("timed out after {} s waiting until {what}", START_DEADLINE.as_secs()));
        }
        thread::sleep(Duration::from_millis(50));
    }
    Ok(())
}

/// Formats the command as a user would type it.
fn display_command(command: &Command) -> String {
    let arguments = command.get_args().map(|a| a.to_string_lossy());
    std::iter::once(command.get_program().to_string_lossy()).chain(arguments).collect::<Vec<_>>().join(" ")
}

fn spawn(command: &mut Command) -> Result<Child, String> {
    command.spawn().map_err(|error| format!("{}: {error}", display_command(command)))
}

/// A process that is stopped on drop. If xtask is killed, the kernel stops it.
pub(crate) struct Service {
    name: &'static str,
    command: Command,
    child: Child,
    started: Instant,
}

impl Service {
    /// Starts a process. `setpriv` (util-linux) makes the kernel terminate it when xtask exits for any
    /// reason.
    pub(crate) fn start(name: &'static str, program: &Path, arguments: &[&str]) -> Result<Service, String> {
        Service::start_with_output(name, program, arguments, Stdio::inherit())
    }

    /// Starts a program that receives SIGTERM when xtask exits, and redirects its standard output.
    pub(crate) fn start_with_output(
        name: &'static str,
        program: &Path,
        arguments: &[&str],
        output: Stdio,
    ) -> Result<Service, String> {
        let mut command = command("setpriv --pdeathsig TERM --");
        let child = spawn(command.arg(program).args(arguments).stdout(output))?;
        Ok(Service { name, command, child, started: Instant::now() })
    }

    /// Waits until the process accepts connections on a local port. Fails if it exits first.
    pub(crate) fn wait_until_listening(&mut self, port: u16) -> TaskResult {
        wait_until(&format!("{} is listening on port {port}", self.name), || {
            self.exit_reason().map_or_else(|| Ok(TcpStream::connect(("127.0.0.1", port)).is_ok()), Err)
        })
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
        self.child = spawn(&mut self.command)?;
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
