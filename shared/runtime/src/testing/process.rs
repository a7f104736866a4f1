//! Spawns child processes, captures their logs and sends them signals.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread;

use rustix::process::{Pid, Resource, Rlimit, Signal, getrlimit, kill_process, prlimit};

use super::wait;
use crate::fs::{OpenOptions, read_dir, read_to_string};

/// A running child process, killed on drop. If the test panicked, the tail of its log is printed.
#[derive(Debug)]
pub struct Process {
    child: Child,
    name: String,
    log: PathBuf,
}

impl Process {
    /// Spawns a program, appending all its output to the file `log`.
    pub fn spawn<A: AsRef<OsStr>>(program: &Path, args: &[A], log: &Path) -> Process {
        Process::spawn_with(program, args, log, |command| command)
    }

    /// Like [`Process::spawn`], but ignores SIGXFSZ, so hitting the file size limit
    /// ([`Process::limit_file_size`]) fails the write instead of killing the process.
    pub fn spawn_without_sigxfsz(program: &Path, args: &[String], log: &Path) -> Process {
        let shell = ["-c", "trap '' XFSZ; exec \"$0\" \"$@\""].map(OsStr::new);
        let args: Vec<&OsStr> =
            shell.into_iter().chain([program.as_os_str()]).chain(args.iter().map(OsStr::new)).collect();
        Process::spawn(Path::new("/bin/sh"), &args, log)
    }

    /// Like [`Process::spawn`], but `prepare` can set the environment and working directory.
    pub fn spawn_with<A: AsRef<OsStr>>(
        program: &Path,
        args: &[A],
        log: &Path,
        prepare: impl FnOnce(&mut Command) -> &mut Command,
    ) -> Process {
        let out =
            OpenOptions::new().create(true).append(true).open(log).expect("failed to clone the log handle");
        let err = out.try_clone().expect("failed to clone the log handle");
        let mut command = Command::new(program);
        command.args(args).stdin(Stdio::null()).stdout(out).stderr(err);
        let name = program.file_name().unwrap_or_default().to_string_lossy().into_owned();
        match prepare(&mut command).spawn() {
            Ok(child) => Process { child, name, log: log.to_owned() },
            Err(error) => panic!("{} does not start: {error}", program.display()),
        }
    }

    /// The process id.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// The process's output so far.
    pub fn log(&self) -> String {
        read_to_string(&self.log).unwrap_or_default()
    }

    /// Returns true if the process is still running.
    pub fn is_running(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
    }

    /// Kills the process with SIGKILL and waits for it to exit.
    pub fn kill(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }

    /// Stops the process with SIGTERM and waits for it to exit.
    pub fn terminate(&mut self) -> ExitStatus {
        // The process may have already exited.
        if self.is_running() {
            self.signal(Signal::TERM);
        }
        self.wait()
    }

    /// Sends SIGINT, like Ctrl-C.
    pub fn interrupt(&self) {
        self.signal(Signal::INT);
    }

    /// Waits for the process to exit.
    pub fn wait(&mut self) -> ExitStatus {
        wait::until_some(&format!("{} ends", self.name), || self.child.try_wait().ok().flatten())
    }

    /// Pauses the process with SIGSTOP and waits until all its threads have stopped. Its sockets stay open.
    pub fn pause(&self) {
        self.signal(Signal::STOP);
        wait::until(&format!("{} stands still", self.name), || {
            let threads =
                read_dir(format!("/proc/{}/task", self.id())).expect("failed to list the process's threads");
            threads.filter_map(Result::ok).all(|thread| {
                // A thread that just exited has no state.
                read_to_string(thread.path().join("stat")).map_or(true, |stat| stat.contains(") T "))
            })
        });
    }

    /// Resumes the process with SIGCONT.
    pub fn resume(&self) {
        self.signal(Signal::CONT);
    }

    /// Sets the process's file size limit in bytes, or removes it with `None`. If the process ignores
    /// SIGXFSZ, as with [`Process::spawn_without_sigxfsz`], this simulates a full disk.
    pub fn limit_file_size(&self, bytes: Option<u64>) {
        let known = getrlimit(Resource::Fsize);
        let limit = Rlimit { current: bytes, maximum: known.maximum };
        prlimit(Some(self.pid()), Resource::Fsize, limit)
            .unwrap_or_else(|error| panic!("the files of {} are not limited: {error}", self.name));
    }

    /// Blocks until `ready` returns true. Panics with the log if the process exits first.
    pub fn wait_ready(&mut self, mut ready: impl FnMut() -> bool) {
        let what = format!("{} is ready", self.name);
        wait::until(&what, || {
            if let Ok(Some(status)) = self.child.try_wait() {
                panic!("{} ended with {status} before it was ready:\n{}", self.name, self.log());
            }
            ready()
        });
    }

    fn pid(&self) -> Pid {
        i32::try_from(self.child.id()).ok().and_then(Pid::from_raw).expect("the process ID should be valid")
    }

    fn signal(&self, signal: Signal) {
        kill_process(self.pid(), signal)
            .unwrap_or_else(|error| panic!("{signal:?} to {}: {error}", self.name));
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
        if thread::panicking() {
            const SHOWN_LINES: usize = 40;
            let log = self.log();
            let lines: Vec<&str> = log.lines().collect();
            eprintln!("--- the end of {} ---", self.log.display());
            lines[lines.len().saturating_sub(SHOWN_LINES)..].iter().for_each(|line| eprintln!("{line}"));
        }
    }
}
