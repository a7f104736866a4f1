//! Configures the destination, format and level of the process's event log. This is separate from the
//! append-only data log.

use std::io;
use std::path::Path;
use std::sync::{Arc, OnceLock};

use rustidocs_runtime::fs::OpenOptions;
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::fmt::writer::BoxMakeWriter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Layer, Registry, reload};

use crate::config::Config;

static LEVEL: OnceLock<reload::Handle<LevelFilter, Registry>> = OnceLock::new();

/// Starts logging with a node's settings. There is one event log per process, so later calls do nothing.
///
/// # Errors
///
/// Fails if the log file cannot be opened.
pub fn start(config: &Config) -> io::Result<()> {
    let writer = if config.logfile.is_empty() {
        BoxMakeWriter::new(io::stdout)
    } else {
        let path = config.dir.join(Path::new(&config.logfile));
        BoxMakeWriter::new(Arc::new(OpenOptions::new().create(true).append(true).open(path)?))
    };
    let (filter, handle) = reload::Layer::new(level(&config.loglevel));
    let format = tracing_subscriber::fmt::layer().with_ansi(false).with_target(false).with_writer(writer);
    // Otherwise the library reports errors to stderr and panics if that fails too, e.g. on a full disk.
    let format = format.log_internal_errors(false);
    let format = if config.logs_json {
        format.json().flatten_event(true).with_span_list(false).boxed()
    } else {
        format.boxed()
    };
    if tracing_subscriber::registry().with(filter).with(format).try_init().is_ok() {
        let _first = LEVEL.set(handle);
    }
    Ok(())
}

/// Sets the log level (CONFIG SET loglevel).
pub fn set_level(name: &str) {
    if let Some(Err(error)) = LEVEL.get().map(|handle| handle.reload(level(name))) {
        tracing::warn!(%error, "cannot change loglevel");
    }
}

/// Maps a redis-server level name to a filter.
fn level(name: &str) -> LevelFilter {
    match name {
        "debug" => LevelFilter::TRACE,
        "verbose" => LevelFilter::DEBUG,
        "warning" => LevelFilter::WARN,
        "nothing" => LevelFilter::OFF,
        _ => LevelFilter::INFO,
    }
}
