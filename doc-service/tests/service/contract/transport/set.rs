//! `SET` with a named base. It has no answer, so the client waits until a service has merged the value.

use rustidocs_runtime::time::Instant;
use sha1::{Digest, Sha1};
use shared::resp::Value as Reply;

use super::redis::Connection;
use super::{Answer, Answers, Broken, UNKNOWN_BASE};
use crate::contract::Clause;
use crate::contract::edit::{Base, Change, Edit};
use crate::contract::run::Run;

/// Reads the snapshot and its revision. Fails while the key holds a client's value instead.
pub(crate) fn read_snapshot(run: &Run, document: &str) -> Result<Base, String> {
    let value = Connection::open_primary(run, document).and_then(|mut primary| read(&mut primary, document));
    match value {
        Ok((base, true)) => Ok(base),
        Ok((_, false)) => Err("the key does not hold a snapshot".to_owned()),
        Err(Broken) => Err("the primary is unavailable".to_owned()),
    }
}

pub(super) fn send(answers: &mut Answers<'_>) -> Result<(), Broken> {
    let target = answers.target;
    let _only_writer = target.set_lock.lock();
    answers.progress_at = Instant::now();
    let written = write_all(answers);

    if target.run.poll(Clause::Answered, || read_snapshot(target.run, target.document)).is_err() {
        answers.received.fill(None);
        return Ok(());
    }
    // The values are valid text, so the service can only object to their base.
    if answers.received == [Some(Answer::Stored)] && was_rejected(target.run, target.document) {
        answers.set(0, Answer::Rejected(UNKNOWN_BASE.to_owned()));
    }
    written
}

/// Returns true if the service has set the latest value aside instead of merging it.
fn was_rejected(run: &Run, document: &str) -> bool {
    let key = format!("doc:{{{document}}}:refused");
    let exists = run.poll(Clause::Answered, || {
        let reply =
            Connection::open_primary(run, document).and_then(|mut primary| primary.call(&["EXISTS", &key]));
        reply.map_err(|Broken| "the primary is unavailable".to_owned())
    });
    exists.is_ok_and(|count| count.as_int() == Some(1))
}

/// Writes the edits like a script's loop, which does not wait for the service in between.
fn write_all(answers: &mut Answers<'_>) -> Result<(), Broken> {
    let document = answers.target.document;
    let mut primary = Connection::open_primary(answers.target.run, document)?;

    for (edit, answer) in answers.edits.iter().zip(&mut answers.received) {
        while !try_write(&mut primary, document, edit)? {
            if answers.target.run.is_overdue(answers.progress_at) {
                return Ok(());
            }
        }
        *answer = Some(if primary.wait_until_saved()? { Answer::Stored } else { Answer::Unknown });
        answers.progress_at = Instant::now();
    }
    Ok(())
}

/// Returns false if the key has changed since it was read.
fn try_write(primary: &mut Connection, document: &str, edit: &Edit) -> Result<bool, Broken> {
    let key = format!("doc:{{{document}}}");
    let base_key = format!("{key}:base");
    // Each append reads the key again, because it would otherwise overwrite the previous one.
    let base = match edit.change {
        Change::Append(_) => {
            primary.call(&["WATCH", &key])?;
            let replies = primary.pipeline(&read_commands(&key, &base_key, &format!("{key}:meta")))?;
            parse(&replies)?.0
        }
        _ => edit.base.clone(),
    };

    let text = edit.change.apply_to(&base.text);
    let replies = primary.pipeline(&[
        vec!["MULTI"],
        vec!["DEL", &format!("{key}:refused")],
        vec!["SET", &base_key, &base.revision],
        vec!["SET", &key, &text],
        vec!["EXEC"],
    ])?;
    Ok(replies.last().and_then(Reply::elements).is_some())
}

/// Reads the key and its base atomically. Also returns whether the service wrote the value.
fn read(primary: &mut Connection, document: &str) -> Result<(Base, bool), Broken> {
    let key = format!("doc:{{{document}}}");
    let base_key = format!("{key}:base");
    let meta_key = format!("{key}:meta");
    let [values, fields] = read_commands(&key, &base_key, &meta_key);
    let replies = primary.pipeline(&[vec!["MULTI"], values, fields, vec!["EXEC"]])?;
    parse(replies.last().and_then(Reply::elements).ok_or(Broken)?)
}

fn read_commands<'a>(key: &'a str, base_key: &'a str, meta_key: &'a str) -> [Vec<&'a str>; 2] {
    [vec!["MGET", key, base_key], vec!["HMGET", meta_key, "revision", "snapshot"]]
}

/// Interprets the replies to [`read_commands`] as the guide describes.
fn parse(replies: &[Reply]) -> Result<(Base, bool), Broken> {
    let values = replies.iter().filter_map(Reply::elements).flatten();
    let values = Vec::from_iter(values.map(|value| value.as_str().unwrap_or_default().to_owned()));
    let [text, named_base, revision, hash] = <[String; 4]>::try_from(values).map_err(|_| Broken)?;

    let digest: String = Sha1::digest(&text).iter().map(|byte| format!("{byte:02x}")).collect();
    let is_snapshot = digest == hash;
    Ok((Base { text, revision: if is_snapshot { revision } else { named_base }, read_at: None }, is_snapshot))
}
