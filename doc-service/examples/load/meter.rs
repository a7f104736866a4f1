//! Processor time and memory of the server, as Linux tells them. Its child processes count too, such as the
//! node of `rustidocs-server --data`.

use std::fs;

use rustidocs_runtime::time::{Duration, sleep};

/// Time after the last edit by which a server has stored a document.
pub(crate) const STORED_AFTER: Duration = Duration::from_millis(3_500);

/// The unit of times in `/proc` (`USER_HZ`). `schedstat` is finer, but forgets the threads that have ended.
const TICK_MS: f64 = 10.0;

/// The processes of a server. Without any, there are no figures.
#[derive(Debug, Default)]
pub(crate) struct Meter {
    pids: Vec<u32>,
}

impl Meter {
    /// Adds a process and its children.
    pub(crate) fn watch(&mut self, pid: u32) {
        self.pids.push(pid);
        for thread in fs::read_dir(format!("/proc/{pid}/task")).expect("a running process").flatten() {
            let children = fs::read_to_string(thread.path().join("children")).unwrap_or_default();
            self.pids.extend(children.split_whitespace().flat_map(str::parse::<u32>));
        }
    }

    /// Returns the processor time so far, user and system, in milliseconds.
    pub(crate) fn cpu_ms(&self) -> Option<f64> {
        self.sum("stat", |stat| {
            // The values are fields 14 and 15 (proc(5)). The name in field 2 may have spaces.
            let fields = stat.rsplit(')').next()?.split_whitespace();
            fields.skip(11).take(2).map(|ticks| Some(ticks.parse::<f64>().ok()? * TICK_MS)).sum()
        })
    }

    /// Waits until the server has stored the edits. Returns the processor time since `before`.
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
        let read = |pid| fs::read_to_string(format!("/proc/{pid}/{file}")).expect("the server still runs");
        self.pids.iter().map(|pid| figure(&read(pid)).expect("a figure of the kernel")).reduce(|a, b| a + b)
    }
}
