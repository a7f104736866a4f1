//! A run's trace: all events in order. The same seed must produce the same bytes.

use std::cell::{Cell, RefCell};
use std::fmt;
use std::io::{self, Write};
use std::path::Path;
use std::time::Duration;

use rustidocs_runtime::sim::SimHost;
use tracing_subscriber::filter::EnvFilter;
use tracing_subscriber::fmt::MakeWriter;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::FormatTime;

thread_local! {
    static LINES: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
    static NOW: Cell<Duration> = const { Cell::new(Duration::ZERO) };
}

/// Starts capturing log messages from all nodes.
pub(crate) fn start() {
    // At level `info`, turmoil opens a span for every host and tick, which takes a third of the run time.
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| {
        EnvFilter::new(
            "cluster=debug,persistence=info,rustidocs_runtime=info,doc_service=info,desktop_client=info,turmoil=warn",
        )
    });
    let subscriber = tracing_subscriber::fmt()
        .with_ansi(false)
        .with_target(false)
        .with_timer(Prefix)
        .with_env_filter(filter)
        .with_writer(TraceWriter);
    // This fails only if a subscriber is already set, in which case that one is used.
    let _ = subscriber.try_init();
}

/// Sets the simulation time.
pub(crate) fn set_now(now: Duration) {
    NOW.set(now);
}

/// The simulation time, to the millisecond.
pub(crate) fn now() -> Duration {
    NOW.get()
}

/// Records an event or observation.
pub(crate) fn record(who: &str, what: fmt::Arguments<'_>) {
    LINES.with_borrow_mut(|lines| {
        // Writing to a vector cannot fail.
        let _ = writeln!(lines, "{:>6} {who}: {what}", NOW.get().as_millis());
    });
}

/// Writes the trace to a file.
pub(crate) fn save(path: &Path) -> io::Result<()> {
    LINES.with_borrow(|lines| std::fs::write(path, lines))
}

/// A hash of the entire trace. Runs with different hashes have different traces.
pub(crate) fn digest() -> u64 {
    LINES.with_borrow(|lines| {
        lines.iter().fold(0xCBF2_9CE4_8422_2325, |hash: u64, byte| {
            (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01B3)
        })
    })
}

/// Returns the last lines of the trace.
pub(crate) fn last_lines(count: usize) -> String {
    LINES.with_borrow(|lines| {
        let text = String::from_utf8_lossy(lines);
        let skipped = text.lines().count().saturating_sub(count);
        text.lines().skip(skipped).collect::<Vec<_>>().join("\n")
    })
}

/// Starts each log line with the time and the machine.
struct Prefix;

impl FormatTime for Prefix {
    fn format_time(&self, to: &mut Writer<'_>) -> fmt::Result {
        let host = SimHost::current();
        write!(to, "{:>6} {}:", NOW.get().as_millis(), host.as_ref().and_then(SimHost::name).unwrap_or("-"))
    }
}

struct TraceWriter;

impl<'a> MakeWriter<'a> for TraceWriter {
    type Writer = TraceWriter;

    fn make_writer(&'a self) -> TraceWriter {
        TraceWriter
    }
}

impl Write for TraceWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        LINES.with_borrow_mut(|lines| lines.extend_from_slice(bytes));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
