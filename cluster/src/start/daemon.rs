//! `daemonize yes` and `supervised systemd`: reports readiness to the parent process.

use std::ffi::OsStr;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::process::{Command, Stdio};

/// An environment variable that marks the process as the daemon.
pub const MARK: &str = "RUSTIDOCS_NODE_IN_BACKGROUND";

/// The line the daemon prints to stdout once its node accepts clients.
const READY: &str = "rustidocs-node is ready to accept connections";

/// Relaunches this binary in the background with the same arguments and waits until it accepts clients.
///
/// # Errors
/// Fails if the node exits before it is ready. The error includes the node's final output.
pub fn start() -> Result<(), String> {
    let program = std::env::current_exe().map_err(|error| error.to_string())?;
    let mut command = Command::new(program);
    command.args(std::env::args_os().skip(1)).env(MARK, "1");
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().map_err(|error| format!("cannot run in the background: {error}"))?;
    let lines = child.stdout.take().into_iter().flat_map(|output| BufReader::new(output).lines());
    if lines.map_while(Result::ok).any(|line| line == READY) {
        return Ok(());
    }
    let mut why = String::new();
    if let Some(mut errors) = child.stderr.take() {
        errors.read_to_string(&mut why).map_err(|error| error.to_string())?;
    }
    Err(why.trim().trim_start_matches("rustidocs-node: ").to_owned())
}

/// Detaches from the controlling terminal.
///
/// # Errors
/// Returns the OS error message on failure.
pub fn detach_terminal() -> Result<(), String> {
    rustix::process::setsid().map(drop).map_err(|error| format!("cannot detach from the terminal: {error}"))
}

/// Notifies the parent process that is waiting in [`start`]. The parent then exits, so any later output is
/// not read.
pub fn notify_ready() {
    if let Err(error) = writeln!(io::stdout(), "{READY}") {
        tracing::debug!(%error, "no process is waiting for the readiness notification");
    }
}

/// Reports a state to the service manager (`sd_notify`). `socket` is the value of NOTIFY_SOCKET.
pub fn notify_service_manager(socket: &OsStr, state: &str) {
    let bytes = socket.as_bytes();
    let address = match bytes.strip_prefix(b"@") {
        Some(name) => SocketAddr::from_abstract_name(name),
        None => SocketAddr::from_pathname(socket),
    };
    let sent = address.and_then(|address| UnixDatagram::unbound()?.send_to_addr(state.as_bytes(), &address));
    if let Err(error) = sent {
        tracing::warn!(%error, "cannot notify the service manager that the node is {state}");
    }
}
