//! A program whose output a test reads line by line.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, sync_channel};

use rustidocs_runtime::testing::wait;

/// A running program. It ends when this is dropped.
pub(crate) struct Lines {
    child: Child,
    lines: Receiver<String>,
}

impl Lines {
    /// Starts a program that uses no proxy.
    pub(crate) fn of(program: &str, arguments: &[&str]) -> Lines {
        let mut command = Command::new(program);
        let mut child = command.args(arguments).env("no_proxy", "*").stdout(Stdio::piped()).spawn().unwrap();
        let (output, (sender, lines)) = (BufReader::new(child.stdout.take().unwrap()), sync_channel(1_000));
        std::thread::spawn(move || {
            output.lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        Lines { child, lines }
    }

    /// Waits for the next line.
    #[track_caller]
    pub(crate) fn next(&self) -> String {
        self.lines.recv_timeout(wait::TIMEOUT).expect("the program prints a line")
    }
}

impl Drop for Lines {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
