//! Re-executes this test binary as a child process to run a single job on a store directory.

use std::io::{BufRead, BufReader, Write};
use std::process::{ChildStdout, Command, Stdio};

use persistence::{Error, Fsync};

use crate::model::{Keyspace, block_on, on_demand_config, open, slot};
use crate::test_dir::TestDir;

/// Opens the store, prints `open`, and keeps the store open until it is killed.
pub(crate) const KEEP_OPEN: &str = "keep-open";
/// Appends 1, 2, 3… forever, printing each number once it is durable.
pub(crate) const APPEND_DURABLY: &str = "append-durably";
/// Appends until the store rejects a write, and prints the reason. Files are limited to 64 KiB.
pub(crate) const FILL_THE_DISK: &str = "fill-the-disk";
/// Rewrites range 0 with the base file limited to 64 KiB, and prints the error. Then appends once more and
/// prints `durable`.
pub(crate) const REWRITE_ON_FULL_DISK: &str = "rewrite-on-full-disk";
/// Opens the store with the file size limit set to zero, and prints how many numbers the store contains.
pub(crate) const OPEN_ON_FULL_DISK: &str = "open-on-full-disk";

const JOB: &str = "PERSISTENCE_CHILD_JOB";
const DIR: &str = "PERSISTENCE_CHILD_DIR";

pub(crate) struct Child {
    child: std::process::Child,
    output: BufReader<ChildStdout>,
}

impl Child {
    pub(crate) fn start(job: &str, folder: &TestDir) -> Child {
        // Use a shell for two things that std cannot set without unsafe code: the file size limit (in
        // 512-byte blocks, as in dash and POSIX), and EFBIG instead of the signal.
        let blocks = match job {
            FILL_THE_DISK | REWRITE_ON_FULL_DISK => "128",
            OPEN_ON_FULL_DISK => "0",
            _ => "unlimited",
        };
        let shell = format!("trap '' XFSZ; ulimit -f {blocks}; exec \"$0\" \"$@\"");
        let mut child = Command::new("sh")
            .args(["-c", &shell])
            .arg(std::env::current_exe().unwrap())
            .args(["--exact", "child::child_process_entry_point", "--nocapture"])
            .env(JOB, job)
            .env(DIR, folder.path())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let output = BufReader::new(child.stdout.take().unwrap());
        Child { child, output }
    }

    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }

    /// Returns the job's next line of output, skipping output from the test harness. Returns an empty string
    /// at EOF.
    pub(crate) fn read_line(&mut self) -> String {
        loop {
            let mut line = String::new();
            self.output.read_line(&mut line).unwrap();
            if line.is_empty() {
                return line;
            }
            // The test harness prints `test NAME ... ` with no trailing newline before the job's first line
            // of output.
            if let Some((_, output)) = line.split_once("child says ") {
                return output.trim_end().to_owned();
            }
        }
    }

    /// Kills the process with SIGKILL.
    pub(crate) fn kill(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn report(what: impl std::fmt::Display) {
    let mut output = std::io::stdout().lock();
    writeln!(output, "child says {what}").unwrap();
    output.flush().unwrap();
}

/// Entry point for the child process's job. Does nothing in the parent process. It is declared as a test
/// because a test binary can only run tests.
#[test]
fn child_process_entry_point() {
    let (Ok(job), Some(dir)) = (std::env::var(JOB), std::env::var_os(DIR)) else { return };
    let folder = TestDir::existing(dir.into());
    let (store, keyspace, _) = open(&on_demand_config(&folder)).unwrap();
    store.start().unwrap();
    match job.as_str() {
        KEEP_OPEN => {
            report("open");
            loop {
                std::thread::park();
            }
        }
        APPEND_DURABLY => append_durably(&store, &keyspace),
        FILL_THE_DISK => fill_the_disk(&store, &keyspace),
        REWRITE_ON_FULL_DISK => rewrite_on_full_disk(&store, &keyspace),
        OPEN_ON_FULL_DISK => report(keyspace.state().values().map(Vec::len).sum::<usize>()),
        other => panic!("no such job: {other}"),
    }
}

fn append_durably(store: &persistence::Store, keyspace: &Keyspace) {
    store.set_fsync(Fsync::EverySecond);
    block_on(async {
        for number in 1..=u64::MAX {
            let mut last = keyspace.add(store, slot(0), number).unwrap().generation;
            for other in 1..40 {
                last = last.max(keyspace.add(store, slot(other * 400), number).unwrap().generation);
            }
            store.wait_durable(last).await.unwrap();
            report(number);
        }
    });
}

fn fill_the_disk(store: &persistence::Store, keyspace: &Keyspace) {
    for number in 1.. {
        let appended = keyspace.add(store, slot(0), number);
        let saved = appended.and_then(|appended| store.wait_durable_blocking(appended.generation));
        match saved {
            Ok(()) => report(number),
            Err(error) => {
                assert!(matches!(error, Error::Poisoned { .. }));
                report(format!("refused: {error}"));
                return;
            }
        }
    }
}

fn rewrite_on_full_disk(store: &persistence::Store, keyspace: &Keyspace) {
    keyspace.add(store, slot(0), 1).unwrap();
    let rewritten = store.rewrite(0, |slot, dump| {
        let mut entries = dump.begin();
        entries.push(|bytes| bytes.resize(bytes.len() + 4_096, slot.number() as u8));
    });
    report(rewritten.unwrap_err());
    let last = keyspace.add(store, slot(0), 2).unwrap().generation;
    store.wait_durable_blocking(last).unwrap();
    report("durable");
}
