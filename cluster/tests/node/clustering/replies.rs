//! Tests that CLUSTER replies have the same structure as in redis-server, so that Redis clients can parse
//! them.

use std::collections::BTreeSet;

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;

use crate::support::raw::{RawClient, RawFrame};

/// A reply's shape: its types, common sizes and field names. The values differ between the servers.
fn shape(frame: &RawFrame) -> String {
    let inside = match frame.kind {
        '%' => {
            let fields = frame.items.chunks(2).map(|pair| format!("{:?} {}", pair[0], shape(&pair[1])));
            // Clients look up fields by name, so order does not matter.
            fields.collect::<BTreeSet<_>>().into_iter().collect::<Vec<_>>()
        }
        _ => {
            let mut items: Vec<String> = frame.items.iter().map(shape).collect();
            // Repeated items collapse into one.
            items.dedup();
            items
        }
    };
    if inside.is_empty() { frame.kind.to_string() } else { format!("{}{inside:?}", frame.kind) }
}

fn names(frame: &RawFrame) -> BTreeSet<String> {
    let text = String::from_utf8_lossy(&frame.text).into_owned();
    text.lines().filter_map(|line| line.split_once(':')).map(|(name, _)| name.to_owned()).collect()
}

#[test]
fn cluster_replies_match_redis_format() {
    let theirs = Cluster::with_options(ServerBinary::Redis, 3, 0, &[]);
    let ours = Cluster::with_options(ServerBinary::Ours, 3, 0, &[]);
    for resp3 in [false, true] {
        let mut raws = [&theirs, &ours].map(|cluster| RawClient::connect(cluster.node(0).port(), resp3));
        let mut ask = |argv: &[&str]| raws.each_mut().map(|raw| raw.call(argv));
        for asked in ["SHARDS", "SLOTS", "LINKS", "MYID", "INFO", "NODES", "COUNT-FAILURE-REPORTS"] {
            let mut argv = vec!["CLUSTER", asked];
            let id = "0".repeat(40);
            if asked == "COUNT-FAILURE-REPORTS" {
                argv.push(&id);
            }
            let [redis, own] = ask(&argv);
            assert_eq!(shape(&own), shape(&redis), "{asked}, RESP3 {resp3}: {own:?}\nredis: {redis:?}");
        }
        let [redis, own] = ask(&["CLUSTER", "INFO"]).map(|frame| names(&frame));
        // Message types that have not been sent yet have no line.
        let fixed = |names: &BTreeSet<String>| -> BTreeSet<String> {
            names.iter().filter(|name| !name.starts_with("cluster_stats_messages_")).cloned().collect()
        };
        assert_eq!(fixed(&own), fixed(&redis));

        let [redis, own] = ask(&["CLUSTER", "NODES"]).map(|frame| {
            let text = String::from_utf8_lossy(&frame.text).into_owned();
            text.lines().map(|line| line.split(' ').count()).collect::<BTreeSet<_>>()
        });
        assert_eq!(own, redis, "fields of a line");
    }
}
