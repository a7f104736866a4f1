//! Node.js scripts controlled by a test: one JSON request per line on stdin, one JSON response per line on
//! stdout.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use serde_json::Value;

use super::npm;

/// A running script.
#[derive(Debug)]
pub struct Script {
    child: Child,
    requests: ChildStdin,
    answers: BufReader<ChildStdout>,
}

impl Script {
    /// Installs the npm packages in a directory, then runs a script in that directory with the given
    /// arguments. The script trusts the CAs in the `authorities` file, which may be empty.
    pub fn run(folder: &Path, arguments: &[&str], authorities: &str) -> Script {
        npm::install(folder);
        let mut child = Command::new("node")
            .args(arguments)
            .env("NODE_EXTRA_CA_CERTS", authorities)
            .current_dir(folder)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("failed to run node (install Node.js 26 or later)");
        let requests = child.stdin.take().expect("stdin should be piped");
        let answers = BufReader::new(child.stdout.take().expect("stdout should be piped"));
        Script { child, requests, answers }
    }

    /// Sends a request and returns the response. Panics on an error response.
    #[track_caller]
    pub fn call(&mut self, op: &str, mut request: Value) -> Value {
        request["op"] = op.into();
        writeln!(self.requests, "{request}").expect("failed to read from the script");
        let mut line = String::new();
        self.answers.read_line(&mut line).expect("failed to read from the script");
        let mut answer: Value =
            serde_json::from_str(&line).unwrap_or_else(|_| panic!("{op}: answer {line:?}"));
        assert!(answer["error"].is_null(), "{op}: {answer}");
        answer["ok"].take()
    }
}

impl Drop for Script {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
