//! The server's CPU time and memory, as reported by Linux. Includes child processes, such as the node started
//! by `rustidocs-server --data`.

use std::fs;

use rustidocs_runtime::time::{Duration, sleep};

/// Time a server needs to store a document after the last edit.
pub(crate) const STORED_AFTER: Duration = Duration::from_millis(3_500);

/// The time unit in `/proc` (`USER_HZ`). `schedstat` is more precise, but omits threads that have exited.
const TICK_MS: f64 = 10.0;

/// The server's processes. If empty, nothing is measured.
#[derive(Debug, Default)]
pub(crate) struct Meter {
    pids: Vec<u32>,
}

impl Meter {
    /// Adds a process and its children.
    pub(crate) fn watch(&mut self, pid: u32) {
        self.pids.push(pid);
        for thread in
            fs::read_dir(format!("/proc/{pid}/task")).expect("the process should be running").flatten()
        {
            let children = fs::read_to_string(thread.path().join("children")).unwrap_or_default();
            self.pids.extend(children.split_whitespace().flat_map(str::parse::<u32>));
        }
    }

    /// Returns the total user and system CPU time, in milliseconds.
    pub(crate) fn cpu_ms(&self) -> Option<f64> {
        self.sum("stat", |stat| {
            // The values are fields 14 and 15 (proc(5)). The name in field 2 may contain spaces.
            let fields = stat.rsplit(')').next()?.split_whitespace();
            fields.skip(11).take(2).map(|ticks| Some(ticks.parse::<f64>().ok()? * TICK_MS)).sum()
        })
    }

    /// Waits until the server has stored the edits. Returns the CPU time since `before`.
    pub(crate) async fn cpu_ms_until_stored(&self, before: Option<f64>) -> Option<f64> {
        let before = before?;
        sleep(STORED_AFTER).await;
        Some(self.cpu_ms()? - before)
    }

    /// Returns the resident memory, in KiB.
    pub(crate) fn resident_kib(&self) -> Option<f64> {
        self.sum("status", |status| status.split_once("VmRSS:")?.1.split_whitespace().next()?.parse().ok())
    }

    fn sum(&self, file: &str, figure: impl Fn(&str) -> Option<f64>) -> Option<f64> {
        let read = |pid| {
            fs::read_to_string(format!("/proc/{pid}/{file}")).expect("the server should still be running")
        };
        self.pids
            .iter()
            .map(|pid| figure(&read(pid)).expect("failed to read a kernel counter"))
            .reduce(|a, b| a + b)
    }
}
