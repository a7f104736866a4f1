//! Subscribers that rebuild a document's text from its events. They miss events on purpose, and must recover.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::atomic::Ordering;
use std::thread;

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::time::{Duration, Instant};
use serde_json::{Value, json};

use super::Clause;
use super::document::Document;
use super::edit::Base;
use super::run::{POLL_INTERVAL, Phase, Run, pick};
use super::transport::Broken;
use super::transport::redis::{Connection, Listener};
use super::transport::socket::JsonSocket;

pub(super) const SOCKET_SUBSCRIBER: &str = "WebSocket subscriber";
pub(super) const CHANNEL_SUBSCRIBER: &str = "Redis subscriber";
/// The name of the counter for words from API clients whose origin was checked.
pub(super) const CHECKED_EVENTS: &str = "checked origins";
/// Average number of events between two deliberate gaps.
const EVENTS_PER_GAP: u64 = 25;
/// How long a subscriber waits before it repeats a query, which pub/sub may have lost.
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// A subscriber's copy of the text.
struct Follower<'a> {
    run: &'a Run,
    document: &'a Document,
    name: &'static str,
    copy: Base,
    /// The revisions since the last full content.
    revisions: BTreeSet<String>,
    /// The words that the copy has contained.
    seen_words: BTreeSet<String>,
}

/// Follows the JSON WebSocket. After a disconnection, it resumes on either service.
pub(super) fn follow_socket(run: &Run, document: &Document, mut rng: Rng) {
    let mut follower = Follower::new(run, document, SOCKET_SUBSCRIBER);
    while run.phase() != Phase::Over {
        let service = pick(&mut rng, &run.services);
        let base = Some(follower.copy.revision.as_str()).filter(|revision| !revision.is_empty());
        if let Ok(socket) = JsonSocket::open(service, &document.id, base) {
            let _disconnected = follower.read_socket(socket, &mut rng);
            run.count("resumed sockets", &document.id, 1);
        }
        thread::sleep(POLL_INTERVAL);
    }
}

/// Follows the document's channel on any node. After a gap, it requests the changes that it has missed.
pub(super) fn follow_channel(run: &Run, document: &Document, mut rng: Rng) {
    let mut follower = Follower::new(run, document, CHANNEL_SUBSCRIBER);
    while run.phase() != Phase::Over {
        let node = pick(&mut rng, &run.nodes);
        let _disconnected = follower.read_channel(node, &mut rng);
        thread::sleep(POLL_INTERVAL);
    }
}

impl<'a> Follower<'a> {
    fn new(run: &'a Run, document: &'a Document, name: &'static str) -> Follower<'a> {
        let copy = Base::default();
        Follower { run, document, name, copy, revisions: BTreeSet::new(), seen_words: BTreeSet::new() }
    }

    fn read_socket(&mut self, mut socket: JsonSocket, rng: &mut Rng) -> Result<(), Broken> {
        while self.run.phase() != Phase::Over {
            let Some(event) = socket.receive()? else { continue };
            if event["type"] == "change" && self.should_miss_event(rng) {
                break;
            }
            self.apply(&event);
        }
        Ok(())
    }

    fn read_channel(&mut self, node: &str, rng: &mut Rng) -> Result<(), Broken> {
        let channel = format!("doc:{{{}}}", self.document.id);
        let reply = format!("{channel}:subscriber");
        let mut listener = Listener::subscribe(node, &[&channel, &reply])?;
        let mut publisher = Connection::open(node)?;
        // The changes that do not follow the copy, and when the next query is due.
        let mut unapplied: Vec<Value> = Vec::new();
        let mut query_due = Some(Instant::now());

        while self.run.phase() != Phase::Over {
            if query_due.is_some_and(|due| due <= Instant::now()) {
                let query = match self.copy.revision.as_str() {
                    "" => json!({ "id": "", "get": "content", "reply": reply }),
                    base => json!({ "id": base, "get": "changes", "base": base, "reply": reply }),
                };
                publisher.call(&["PUBLISH", &channel, &query.to_string()])?;
                self.run.count("catch-up queries", &self.document.id, 1);
                query_due = Some(Instant::now() + QUERY_TIMEOUT);
            }

            let Some(message) = listener.receive()? else { continue };
            match message["type"].as_str() {
                Some("change") if self.should_miss_event(rng) => continue,
                Some("change") if query_due.is_some() => {
                    unapplied.push(message);
                    continue;
                }
                Some("change") => unapplied.push(message),
                Some("result") if query_due.is_some() && message["id"] == self.copy.revision => {
                    match message["events"].as_array() {
                        Some(events) => events.iter().for_each(|event| self.apply(event)),
                        None => self.replace_content(&message),
                    }
                }
                Some("content") => self.replace_content(&message),
                Some("conflict") => {
                    self.document.reported_conflicts.fetch_add(1, Ordering::Relaxed);
                    continue;
                }
                _ => continue,
            }

            for event in &unapplied {
                if event["previous"] == self.copy.revision {
                    self.apply(event);
                }
            }
            // Only the latest change tells whether the copy is still behind.
            let latest = unapplied.pop().filter(|event| !self.revisions.contains(&revision_of(event)));
            query_due = latest.is_some().then(|| Instant::now() + POLL_INTERVAL);
            unapplied = Vec::from_iter(latest);
        }
        Ok(())
    }

    fn should_miss_event(&self, rng: &mut Rng) -> bool {
        self.run.phase() < Phase::LastWords && rng.below(EVENTS_PER_GAP) == 0
    }

    fn apply(&mut self, event: &Value) {
        match event["type"].as_str() {
            Some("content") => self.replace_content(event),
            Some("change") => self.apply_change(event),
            _ => {}
        }
    }

    fn replace_content(&mut self, content: &Value) {
        let Some(text) = content["text"].as_str() else {
            return self.report(Clause::Events, format!("expected the text in {content}"));
        };
        self.copy.text = text.to_owned();
        self.revisions.clear();
        self.check_new_words(0..text.len(), None);
        self.advance_to(content);
    }

    fn apply_change(&mut self, event: &Value) {
        if event["previous"] != self.copy.revision {
            self.report(Clause::Events, format!("{event} does not follow {}", self.copy.revision));
        }
        match apply_delta(&mut self.copy.text, &event["delta"]) {
            Some(changed) => changed.into_iter().for_each(|range| self.check_new_words(range, Some(event))),
            None => self.report(Clause::Events, format!("{event} does not fit the text")),
        }
        self.advance_to(event);
    }

    fn advance_to(&mut self, event: &Value) {
        self.copy.revision = revision_of(event);
        if self.copy.revision.is_empty() {
            self.report(Clause::Events, format!("{event} has no revision"));
        }
        self.revisions.insert(self.copy.revision.clone());
        self.document.copies.lock().insert(self.name.to_owned(), self.copy.clone());
    }

    /// Checks that someone wrote the words that touch this range, and that the event names their origin.
    fn check_new_words(&mut self, range: Range<usize>, event: Option<&Value>) {
        let text = &self.copy.text;
        let start = text[..range.start].rfind([' ', '\n']).unwrap_or(0);
        let end = text[range.end..].find([' ', '\n']).map_or(text.len(), |length| range.end + length);

        for word in text[start..end].split_whitespace() {
            if self.seen_words.contains(word) {
                continue;
            }
            self.seen_words.insert(word.to_owned());
            let Some(origins) = self.document.oracle.lock().origins(word).cloned() else {
                self.report(Clause::NoInventedWords, format!("nobody wrote {word}"));
                continue;
            };

            let Some(event) = event.filter(|event| event["origin"] != "combined") else { continue };
            if !origins.iter().any(|origin| event["origin"] == *origin) {
                self.report(Clause::EventOrigin, format!("{word} is from {origins:?}, but came in {event}"));
            }
            if !origins.contains("editor") {
                self.run.count(CHECKED_EVENTS, &format!("{} {}", self.document.id, self.name), 1);
            }
        }
    }

    fn report(&self, clause: Clause, detail: String) {
        self.run.report(clause, &self.document.id, format!("{}: {detail}", self.name));
    }
}

/// Applies a delta, and returns the byte ranges where the new text differs. Returns `None` if the delta is
/// malformed, or reaches beyond the text.
pub(super) fn apply_delta(text: &mut String, delta: &Value) -> Option<Vec<Range<usize>>> {
    let mut changed = Vec::new();
    let mut at = 0;
    for step in delta.as_array()? {
        if let Some(inserted) = step["insert"].as_str() {
            text.insert_str(at, inserted);
            changed.push(at..at + inserted.len());
            at += inserted.len();
        } else if let Some(count) = step["delete"].as_u64() {
            text.replace_range(at..at + byte_length(&text[at..], count)?, "");
            changed.push(at..at);
        } else {
            at += byte_length(&text[at..], step["retain"].as_u64()?)?;
        }
    }
    Some(changed)
}

/// Returns the length of the first `count` characters.
fn byte_length(text: &str, count: u64) -> Option<usize> {
    let mut characters = text.chars();
    if count > 0 {
        characters.nth(count as usize - 1)?;
    }
    Some(text.len() - characters.as_str().len())
}

fn revision_of(event: &Value) -> String {
    event["revision"].as_str().unwrap_or_default().to_owned()
}
