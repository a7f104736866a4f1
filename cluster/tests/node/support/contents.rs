//! Reads a node's full dataset so that tests can compare nodes.

use std::collections::BTreeMap;

use crate::support::raw::{RawClient, RawFrame};

/// Every key with its type, expiry and value. Unordered values are sorted. Keys that expire during the call
/// are omitted.
pub(crate) fn contents(client: &mut RawClient) -> BTreeMap<Vec<u8>, Vec<RawFrame>> {
    let keys: Vec<Vec<u8>> = client.call(&["KEYS", "*"]).items.into_iter().map(|key| key.text).collect();
    let kinds = client.call_all(&keys.iter().map(|key| [&b"TYPE"[..], key]).collect::<Vec<_>>());
    let kinds = kinds.into_iter().map(|kind| String::from_utf8_lossy(&kind.text).into_owned());
    let keys: Vec<(Vec<u8>, String)> =
        keys.into_iter().zip(kinds).filter(|(_, kind)| kind != "none").collect();
    let requests: Vec<Vec<&[u8]>> = keys.iter().flat_map(|(key, kind)| read_requests(key, kind)).collect();
    let mut replies = client.call_all(&requests).into_iter();
    let contents = keys.iter().map(|(key, kind)| {
        let replies = replies.by_ref().take(read_requests(key, kind).len());
        let type_reply = RawFrame { kind: '+', text: kind.clone().into_bytes(), items: vec![] };
        (
            key.clone(),
            [type_reply].into_iter().chain(replies.map(|reply| normalize(kind, reply))).collect::<Vec<_>>(),
        )
    });
    contents.filter(|(_, replies)| replies[1].text != b"-2").collect()
}

/// The requests that read a key's expiry and value.
fn read_requests<'k>(key: &'k [u8], kind: &str) -> Vec<Vec<&'k [u8]>> {
    let questions: &[&str] = match kind {
        "string" => &["GET K"],
        "hash" => &["HGETALL K"],
        "list" => &["LRANGE K 0 -1"],
        "set" => &["SMEMBERS K"],
        "zset" => &["ZRANGE K 0 -1 WITHSCORES"],
        "stream" => &["XRANGE K - +", "XINFO STREAM K"],
        other => panic!("unexpected key type {other}"),
    };
    let word = |word: &'static str| if word == "K" { key } else { word.as_bytes() };
    let all = ["PEXPIRETIME K"].iter().chain(questions);
    all.map(|question| question.split(' ').map(word).collect()).collect()
}

/// Sorts unordered replies and strips node-specific parts.
fn normalize(kind: &str, mut reply: RawFrame) -> RawFrame {
    match kind {
        "hash" => sort(&mut reply, 2),
        "set" => sort(&mut reply, 1),
        // From XINFO, compare the last id, the number of entries ever added, and the highest deleted id.
        "stream" if reply.items.first().is_some_and(|item| item.text == b"length") => {
            let counted = reply.items.into_iter().filter(|item| item.kind != '*');
            let counted = counted.skip_while(|item| item.text != b"last-generated-id");
            reply.items = counted.take(8).collect();
        }
        _ => {}
    }
    reply
}

fn sort(frame: &mut RawFrame, step: usize) {
    let mut groups: Vec<Vec<RawFrame>> = frame.items.chunks(step).map(<[RawFrame]>::to_vec).collect();
    groups.sort_by(|a, b| a[0].text.cmp(&b[0].text));
    frame.items = groups.concat();
}
