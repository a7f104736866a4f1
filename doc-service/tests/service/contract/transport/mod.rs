//! The ways in which a client can write without Yjs. Each sends a list of edits and collects their answers.

pub(super) mod http;
pub(super) mod redis;
pub(super) mod set;
pub(super) mod socket;

use parking_lot::FairMutex;
use rustidocs_runtime::time::Instant;
use serde_json::Value;

use super::edit::Edit;
use super::run::Run;
use super::{Clause, Participant, participants};

/// The error code for a write whose base the service cannot find.
pub(super) const UNKNOWN_BASE: &str = "unknown_base";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Transport {
    /// `POST /documents/ID/commands`.
    Commands,
    /// `PUT /documents/ID/content` with a base.
    Put,
    /// The MCP tool `edit_document`.
    Mcp,
    /// The JSON WebSocket.
    Socket,
    /// `PUBLISH doc:{ID}`.
    Publish,
    /// `XADD doc:{ID}:edits`.
    Stream,
    /// `PUBLISH docs:control`.
    Control,
    /// `SET doc:{ID}` with a base.
    Set,
}

/// Where a client sends its edits.
pub(super) struct Target<'a> {
    pub(super) run: &'a Run,
    pub(super) document: &'a str,
    pub(super) service: &'a str,
    /// Two random nodes, for pub/sub.
    pub(super) nodes: [&'a str; 2],
    pub(super) set_lock: &'a FairMutex<()>,
}

/// What a client learns about an edit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Answer {
    Applied,
    /// The cluster has saved a `SET`, and a service has merged it. Conflicts are reported in an event.
    Stored,
    /// The edit was rejected with this error code.
    Rejected(String),
    /// The edit was not applied, for this temporary reason.
    Unavailable(String),
    /// The connection broke, or the service could not confirm the edit.
    Unknown,
    /// No answer has arrived, although nothing explains why.
    Missing,
}

/// The error for a connection that has failed.
#[derive(Debug)]
pub(super) struct Broken;

impl Transport {
    pub(super) fn all() -> Vec<Transport> {
        Transport::with_origins().into_iter().map(|(transport, _)| transport).collect()
    }

    pub(super) fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }

    /// Returns the `origin` of the events that the transport causes.
    pub(super) fn origin(self) -> String {
        Transport::with_origins().into_iter().find(|(transport, _)| *transport == self).unwrap().1
    }

    /// Returns false if the transport only writes whole texts.
    pub(super) fn has_commands(self) -> bool {
        !matches!(self, Transport::Put | Transport::Set)
    }

    /// Sends edits on a new connection, without waiting in between. Returns an answer for each.
    pub(super) fn send(self, target: &Target<'_>, edits: &[Edit]) -> Vec<Answer> {
        let mut answers =
            Answers { target, edits, received: vec![None; edits.len()], progress_at: Instant::now() };
        let finished = match self {
            Transport::Commands => http::post_commands(&mut answers),
            Transport::Put => http::put_texts(&mut answers),
            Transport::Mcp => http::call_tools(&mut answers),
            Transport::Socket => socket::send(&mut answers),
            Transport::Publish => redis::publish(&mut answers),
            Transport::Stream => redis::add_to_stream(&mut answers),
            Transport::Control => redis::publish_on_control(&mut answers),
            Transport::Set => set::send(&mut answers),
        };
        let otherwise = if finished.is_ok() { Answer::Missing } else { Answer::Unknown };
        answers.received.into_iter().map(|answer| answer.unwrap_or(otherwise.clone())).collect()
    }

    fn with_origins() -> Vec<(Transport, String)> {
        let mut all = Vec::new();
        for (origin, participant) in participants() {
            if let Participant::Transports(transports) = participant {
                all.extend(transports.iter().map(|transport| (*transport, origin.clone())));
            }
        }
        all
    }
}

impl Answer {
    /// Interprets an error object, as described in `docs/building/errors.md`.
    fn from_error(error: &Value) -> Answer {
        let code = error["code"].as_str().map_or_else(|| error.to_string(), str::to_owned);
        match (code.as_str(), error["status"].as_u64()) {
            ("unconfirmed" | "in_progress", _) => Answer::Unknown,
            (_, Some(429 | 503)) => Answer::Unavailable(code),
            _ => Answer::Rejected(code),
        }
    }

    /// Interprets a message. Returns `None` for requests and events.
    fn from_message(message: &Value) -> Option<Answer> {
        match message["type"].as_str()? {
            "result" => Some(Answer::Applied),
            "error" => Some(Answer::from_error(message)),
            _ => None,
        }
    }
}

/// Edits to send, and the answers so far.
struct Answers<'a> {
    target: &'a Target<'a>,
    edits: &'a [Edit],
    received: Vec<Option<Answer>>,
    /// The time of sending, or of the latest answer.
    progress_at: Instant,
}

impl Answers<'_> {
    /// Returns true if an answer is missing, and may still arrive in time.
    fn is_waiting(&self) -> bool {
        self.received.contains(&None) && !self.target.run.is_overdue(self.progress_at)
    }

    fn set(&mut self, index: usize, answer: Answer) {
        self.received[index] = Some(answer);
        self.progress_at = Instant::now();
    }

    /// Records the answer to the first unanswered edit with this id, which may be null.
    fn record(&mut self, id: &Value, answer: Answer) {
        let is_unanswered = |index: &usize| {
            self.edits[*index].id.as_deref() == id.as_str() && self.received[*index].is_none()
        };
        match (0..self.edits.len()).find(is_unanswered) {
            Some(index) => self.set(index, answer),
            // After a fault, an answer may be repeated, because the service cannot know that it was sent.
            None if self.target.run.has_faults => {}
            None => {
                let detail = format!("the id {id} gets another answer: {answer:?}");
                self.target.run.report(Clause::Answered, self.target.document, detail);
            }
        }
    }
}
