//! Tests that services agree on who handles each message.

use super::*;
use crate::api::control::request::ControlMessage;

const SECOND: Duration = Duration::from_secs(1);

fn received(message: &'static str, not_before: Instant) -> Received {
    let request = match ControlMessage::read(message.as_bytes()) {
        ControlMessage::Request(request) if request.op.is_ok() => Request::Control(request),
        _ => Request::Document("notes".parse().unwrap(), message.into()),
    };
    let digest = digest(b"", message.as_bytes());
    Received { request, digest, not_before, is_overtaken: false, _permits: Vec::new() }
}

fn backlog(messages: &[&'static str], not_before: Instant) -> Backlog {
    let mut backlog = Backlog::new("we".into());
    backlog.receive(messages.iter().map(|message| received(message, not_before)));
    backlog
}

fn claim(service: &str, messages: &[&str], made_at: Instant) -> Claim {
    let digests = messages.iter().map(|message| digest(b"", message.as_bytes())).collect();
    Claim { id: LogId::START, made_at, service: service.into(), digests, is_running: false }
}

fn proposal(backlog: &mut Backlog, now: Instant) -> Proposal {
    match backlog.next_step(now) {
        Step::Claim(proposal) => proposal,
        other => panic!("expected a claim: {other:?}"),
    }
}

#[test]
fn each_claimed_digest_cancels_one_copy_and_the_rest_is_taken_over() {
    let start = Instant::now();
    let mut backlog = backlog(&["a", "a", "b", "a"], start);
    backlog.record(claim("they", &["a", "a"], start));
    assert!(matches!(backlog.next_step(start), Step::Wait));
    assert_eq!(proposal(&mut backlog, start + GRACE_PERIOD).edits, ["b", "a"]);

    // A claim whose outcome is unknown is retried until it appears in the stream.
    assert_eq!(proposal(&mut backlog, start + GRACE_PERIOD).edits, ["b", "a"]);
    backlog.record(claim("we", &["b", "a"], start + GRACE_PERIOD));
    assert!(matches!(backlog.next_step(start + GRACE_PERIOD), Step::Idle));
}

#[test]
fn claim_can_arrive_before_its_message() {
    let start = Instant::now();
    let mut backlog = backlog(&[], start);
    backlog.record(claim("they", &["a"], start));
    backlog.receive([received("a", start), received("a", start)]);
    assert_eq!(proposal(&mut backlog, start + GRACE_PERIOD).edits, ["a"]);
}

#[test]
fn claim_from_before_the_subscription_cancels_nothing() {
    let start = Instant::now();
    let mut backlog = backlog(&["a"], start + SECOND);
    backlog.record(claim("they", &["a"], start));
    assert_eq!(proposal(&mut backlog, start + 2 * SECOND).edits, ["a"]);
}

#[test]
fn edit_that_was_overtaken_is_not_applied_out_of_order() {
    let start = Instant::now();
    let mut backlog = backlog(&["a", "b", "c"], start);
    backlog.record(claim("they", &["b"], start));
    let first = proposal(&mut backlog, start + GRACE_PERIOD);
    assert_eq!(first, Proposal { digests: vec![digest(b"", b"a")], edits: Vec::new(), is_running: true });

    backlog.record(Claim { is_running: true, ..claim("we", &["a"], start) });
    assert!(matches!(backlog.next_step(start), Step::Execute(requests, _) if requests[0].is_overtaken));
    assert_eq!(proposal(&mut backlog, start).edits, ["c"]);
}

#[test]
fn request_is_abandoned_only_if_its_service_falls_silent() {
    const LIST: &str = r#"{"op":"list"}"#;
    let start = Instant::now();
    for (next, is_finished) in [("they", true), ("we", false), ("restarted", false)] {
        let mut backlog = backlog(&[LIST], start);
        backlog.record(Claim { is_running: true, ..claim("they", &[LIST], start) });
        backlog.record(Claim { is_running: true, ..claim("they", &[], start + SECOND) });
        assert!(matches!(backlog.next_step(start + HEARTBEAT_TIMEOUT), Step::Wait));

        let later = start + SECOND + HEARTBEAT_TIMEOUT;
        assert_eq!(proposal(&mut backlog, later), Proposal::default());
        backlog.record(claim(next, &[], later));
        assert_eq!(matches!(backlog.next_step(later), Step::Abandon(_)), !is_finished);
        assert!(matches!(backlog.next_step(later), Step::Idle));
    }
}
