//! Keeps a command that is run with `sudo` from creating files that the service cannot open.

use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;

/// Restarts this program as the owner of the first of these paths that exists. Does nothing unless this
/// process is running as root and the owner is another user. Call it before anything is written.
///
/// # Errors
///
/// Fails with a message for the terminal if the program cannot be run as that user.
pub fn run_as_owner(paths: &[PathBuf]) -> Result<(), String> {
    if !rustix::process::geteuid().is_root() {
        return Ok(());
    }
    let existing = paths.iter().find_map(|path| Some((path, path.metadata().ok()?)));
    let Some((path, metadata)) = existing.filter(|(_, metadata)| metadata.uid() != 0) else { return Ok(()) };

    let owner = format!("user {}, who owns {}", metadata.uid(), path.display());
    let failed = |error| format!("cannot run as {owner}: {error}");
    let mut command = Command::new(std::env::current_exe().map_err(failed)?);
    command.args(std::env::args_os().skip(1)).uid(metadata.uid()).gid(metadata.gid());
    eprintln!("Running as {owner}.");
    Err(failed(command.exec()))
}
