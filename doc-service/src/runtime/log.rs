//! The log: lines on standard error.

use std::fmt::Display;
use std::io::{IsTerminal, stderr};

use parking_lot::Mutex;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{STRANGER_LOG_LINE_BYTES_MAX, STRANGER_LOG_LINES_MAX};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::LevelFilter;

/// Time in which [`STRANGER_LOG_LINES_MAX`] lines are written.
const PERIOD: Duration = Duration::from_secs(60);

/// Log rules that cannot be parsed.
#[derive(Debug, thiserror::Error)]
#[error("--log {rules}: {why}")]
pub struct BadLog {
    rules: String,
    why: String,
}

/// Starts logging by rules such as `info` or `info,doc_service::room::save=debug`.
///
/// # Errors
///
/// [`BadLog`] if the rules are malformed, or logging was started before.
pub fn start(rules: &str) -> Result<(), BadLog> {
    let bad = |why: String| BadLog { rules: rules.to_owned(), why };
    // The filter would take any other word for the name of a module, and then log nothing at all.
    if let Some(word) =
        rules.split(',').find(|rule| !rule.contains('=') && rule.parse::<LevelFilter>().is_err())
    {
        return Err(bad(format!("{word} is not a level: use error, warn, info, debug or trace")));
    }
    let filter = EnvFilter::try_new(rules).map_err(|why| bad(why.to_string()))?;
    tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(stderr)
        // Otherwise the subscriber reports write errors on standard error. That panics if the disk of the log
        // is full.
        .log_internal_errors(false)
        .with_ansi(stderr().is_terminal())
        .try_init()
        .map_err(|why| bad(why.to_string()))
}

/// Logs what anybody can cause without a token. The lines are few and short, so nobody fills the disk.
#[derive(Debug, Default)]
pub struct StrangerLog {
    /// The start of the current period, and the number of events in it.
    period: Mutex<Option<(Instant, usize)>>,
}

impl StrangerLog {
    /// Logs an event with its reason, unless there were too many in this minute.
    pub fn write(&self, what: &str, why: &dyn Display) {
        let events = {
            let mut period = self.period.lock();
            period.take_if(|(since, _)| since.elapsed() >= PERIOD);
            let (_, events) = period.get_or_insert_with(|| (Instant::now(), 0));
            *events += 1;
            *events
        };
        if events < STRANGER_LOG_LINES_MAX {
            let mut why = why.to_string();
            why.truncate(why.floor_char_boundary(STRANGER_LOG_LINE_BYTES_MAX));
            tracing::info!(why, "{what}");
        } else if events == STRANGER_LOG_LINES_MAX {
            tracing::info!("further lines about strangers are left out for up to a minute");
        }
    }
}
