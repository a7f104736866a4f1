//! Logging to standard error, and the spans that name the document of each line.

use std::fmt::Display;
use std::io::{IsTerminal, stderr};

use parking_lot::Mutex;
use rustidocs_runtime::time::{Duration, Instant};
use shared::limits::{STRANGER_LOG_LINE_BYTES_MAX, STRANGER_LOG_LINES_MAX};
use shared::names::DocumentId;
use tracing::{Span, field};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::LevelFilter;

use super::bad_settings::SettingsError;

/// Rate limit window for [`STRANGER_LOG_LINES_MAX`].
const PERIOD: Duration = Duration::from_secs(60);

/// The format of log lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum LogFormat {
    /// Plain text, for reading in a terminal.
    Text,
    /// One JSON object per line, for log collectors.
    Json,
}

/// Starts logging with a filter such as `info` or `info,doc_service::room::save=debug`.
///
/// # Errors
///
/// Returns [`SettingsError`] if the filter is malformed, or logging has already started.
pub fn start(rules: &str, format: LogFormat) -> Result<(), SettingsError> {
    let bad = |why: String| SettingsError { name: "--log", value: rules.to_owned(), why };
    // The filter would treat any other word as a module name, and log nothing.
    if let Some(word) =
        rules.split(',').find(|rule| !rule.contains('=') && rule.parse::<LevelFilter>().is_err())
    {
        return Err(bad(format!("unknown log level {word}: use error, warn, info, debug or trace")));
    }
    let filter = EnvFilter::try_new(rules).map_err(|why| bad(why.to_string()))?;
    let subscriber = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(stderr)
        // Otherwise the subscriber reports write errors on standard error, which panics if the log disk is
        // full.
        .log_internal_errors(false);
    let started = match format {
        LogFormat::Text => subscriber.with_ansi(stderr().is_terminal()).try_init(),
        LogFormat::Json => subscriber.json().flatten_event(true).with_span_list(false).try_init(),
    };
    started.map_err(|why| bad(why.to_string()))
}

// The spans below outlive the request that starts them, so they have no parent. Their level is `error`, so
// that they add context to every line that is logged.

/// Creates the span of a document's room.
pub fn room_span(document: &DocumentId) -> Span {
    tracing::error_span!(parent: None, "room", %document)
}

/// Creates the span of a document's replica.
pub fn replica_span(document: &DocumentId) -> Span {
    tracing::error_span!(parent: None, "replica", %document)
}

/// Creates the span of a WebSocket, or of one document on a Hocuspocus socket. The document is added by
/// [`record_socket_document`], once it is known.
pub fn socket_span() -> Span {
    tracing::error_span!(parent: None, "socket", document = field::Empty)
}

/// Adds the document to the current [`socket_span`], if there is one.
pub fn record_socket_document(document: &DocumentId) {
    Span::current().record("document", field::display(document));
}

/// Logs events that unauthenticated clients can trigger. The number and length of lines are limited, so that
/// an attacker cannot fill the disk.
#[derive(Debug, Default)]
pub struct UnauthenticatedLog {
    /// The start of the current period, and the number of events in it.
    period: Mutex<Option<(Instant, usize)>>,
}

impl UnauthenticatedLog {
    /// Logs an event and its reason, unless the per-minute rate limit has been reached.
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
            tracing::info!("suppressing messages about unauthenticated clients for up to a minute");
        }
    }
}
