//! Multi-client scripts that must get the same replies from our node and from redis-server.
//!
//! Each line consists of a letter that identifies the client and a request whose reply is compared. An
//! optional modifier goes between the two:
//!
//! - `?`: compare only the reply type.
//! - `~`: the reply's pairs may be in any order.
//! - `+`: send without reading the reply yet.
//! - `!`: resend until the reply equals the line's last word.
//!
//! `a <` reads a reply without sending. `a gone` waits for the connection to close. `''` is an empty
//! argument.

use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{TestDir, TestNode, wait};
use std::collections::BTreeMap;

use super::redis_7_2::reword;
use crate::support::raw::RawClient;

/// Runs a script on both servers with these options, and compares every reply.
#[track_caller]
pub(crate) fn assert_matches_redis(options: &[&str], script: &str) {
    assert_each_matches_redis(options, &[script.to_owned()]);
}

/// Compares several scripts. Each starts with no keys and fresh clients.
#[track_caller]
pub(crate) fn assert_each_matches_redis(options: &[&str], scripts: &[String]) {
    let folder = TestDir::new("script");
    let [ours, redis] = [ServerBinary::Ours, ServerBinary::Redis].map(|program| {
        let node = TestNode::start_in(program, folder.path(), options);
        scripts.iter().flat_map(|script| replies(&node, script)).collect::<Vec<_>>()
    });
    let redis: Vec<_> = redis.into_iter().map(reword).collect();
    assert!(ours.len() == redis.len() && !ours.is_empty());
    let differences = ours.iter().zip(&redis).filter(|(ours, redis)| ours != redis);
    let reported: Vec<_> =
        differences.map(|(ours, redis)| format!("ours:  {ours}\nredis: {redis}")).collect();
    assert!(reported.is_empty(), "{}", reported.join("\n"));
}

/// Returns each line of the script together with its reply.
fn replies(node: &TestNode, script: &str) -> Vec<String> {
    node.connect().call(&["FLUSHALL"]);
    let mut clients = BTreeMap::new();
    let lines = script.lines().map(str::trim).filter(|line| !line.is_empty());
    lines
        .map(|line| {
            let mut argv: Vec<_> =
                line.split_whitespace().map(|word| if word == "''" { "" } else { word }).collect();
            let client =
                clients.entry(argv.remove(0)).or_insert_with(|| RawClient::connect(node.port(), false));
            format!("{line} → {}", step(client, &argv))
        })
        .collect()
}

fn step(client: &mut RawClient, argv: &[&str]) -> String {
    let reported =
        |client: &mut RawClient| client.try_read().map_or("closed".to_owned(), |frame| format!("{frame:?}"));
    match argv {
        ["<"] => reported(client),
        ["gone"] => {
            while client.try_read().is_some() {}
            "closed".to_owned()
        }
        ["+", argv @ ..] => {
            client.send(argv);
            "sent".to_owned()
        }
        ["?", argv @ ..] => client.call(argv).kind.to_string(),
        ["~", argv @ ..] => {
            let reply = client.call(argv);
            let mut pairs: Vec<_> = reply.items.chunks(2).map(|pair| format!("{pair:?}")).collect();
            pairs.sort();
            format!("{}{pairs:?}", reply.kind)
        }
        ["!", argv @ .., wanted] => {
            wait::until(wanted, || format!("{:?}", client.call(argv)) == *wanted);
            (*wanted).to_owned()
        }
        argv => {
            client.send(argv);
            reported(client)
        }
    }
}
