//! A child process whose output is read line by line.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, sync_channel};

use rustidocs_runtime::testing::wait;

/// A running process that is stopped when this value is dropped.
pub(crate) struct ProcessLines {
    child: Child,
    lines: Receiver<String>,
}

impl ProcessLines {
    /// Spawns a program with proxies disabled.
    pub(crate) fn spawn(program: &str, arguments: &[&str]) -> ProcessLines {
        let mut command = Command::new(program);
        let mut child = command.args(arguments).env("no_proxy", "*").stdout(Stdio::piped()).spawn().unwrap();
        let (output, (sender, lines)) = (BufReader::new(child.stdout.take().unwrap()), sync_channel(1_000));
        std::thread::spawn(move || {
            output.lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        ProcessLines { child, lines }
    }

    /// Waits for the next line.
    #[track_caller]
    pub(crate) fn next(&self) -> String {
        self.lines.recv_timeout(wait::TIMEOUT).expect("the program should print a line")
    }
}

impl Drop for ProcessLines {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
