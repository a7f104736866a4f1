//! Tests that each command keeps the consistency level that it was sent under, whatever the rest of the
//! pipeline does. The primary is cut off from its replica but keeps its lease, so it can reply at ONE and
//! never at QUORUM.

use std::time::Duration;

use rustidocs_runtime::testing::machines::{MultiHostCluster, RemoteServer, run_isolated};
use shared::resp::write;

use super::{raw_client, tag};
use crate::support::raw::RawClient;

/// How long to wait for each client before concluding that no reply is coming.
const SILENCE: Duration = Duration::from_millis(50);

/// Commands are separated by semicolons. `{t}` stands for a hash tag of the isolated primary.
#[derive(Debug)]
struct Case {
    /// Commands that are sent first, one at a time.
    setup: &'static str,
    /// Commands that are sent in a single write.
    pipeline: &'static str,
    /// The replies that do not need the replica.
    immediate: &'static [&'static str],
    /// The replies that must wait for the replica.
    delayed: &'static [&'static str],
}

const CASES: &[Case] = &[
    Case {
        setup: "",
        pipeline: "CLIENT CONSISTENCY QUORUM; SET {t}a 1; CLIENT CONSISTENCY ONE; GET {t}a",
        immediate: &["+OK"],
        delayed: &["+OK", "+OK", "$1"],
    },
    Case {
        setup: "CLIENT CONSISTENCY ALL",
        pipeline: "SET {t}a 1; RESET",
        immediate: &[],
        delayed: &["+OK", "+RESET"],
    },
    Case {
        setup: "CLIENT CONSISTENCY QUORUM",
        pipeline: "GET {t}missing; CLIENT CONSISTENCY ONE",
        immediate: &[],
        delayed: &["$null", "+OK"],
    },
    Case {
        setup: "",
        pipeline: "SET {t}a 1; CLIENT CONSISTENCY QUORUM; SET {t}a 1",
        immediate: &["+OK", "+OK"],
        delayed: &["+OK"],
    },
    Case {
        setup: "CLIENT CONSISTENCY QUORUM",
        pipeline: "CLIENT CONSISTENCY ONE; SET {t}a 1; CLIENT CONSISTENCY QUORUM",
        immediate: &["+OK", "+OK", "+OK"],
        delayed: &[],
    },
    Case {
        setup: "CLIENT CONSISTENCY QUORUM",
        pipeline: "EVAL return(redis.call('SET',KEYS[1],1)) 1 {t}a; RESET",
        immediate: &[],
        delayed: &["+OK", "+RESET"],
    },
    Case {
        setup: "CLIENT CONSISTENCY QUORUM",
        pipeline: "BLMOVE {t}queue {t}done LEFT LEFT 0; CLIENT CONSISTENCY ONE",
        immediate: &[],
        delayed: &["$job", "+OK"],
    },
    Case {
        setup: "CLIENT CONSISTENCY QUORUM; MULTI; SET {t}a 1",
        pipeline: "EXEC; CLIENT CONSISTENCY ONE",
        immediate: &[],
        delayed: &["*[+OK]", "+OK"],
    },
    Case {
        setup: "WATCH {t}watched; CLIENT CONSISTENCY QUORUM; MULTI; SET {t}a 1",
        pipeline: "EXEC",
        immediate: &[],
        delayed: &["*[+OK]"],
    },
    // This case changes the default for all clients, so it comes last.
    Case {
        setup: "",
        pipeline: "CONFIG SET consistency quorum; SET {t}a 1; CONFIG SET consistency one",
        immediate: &["+OK"],
        delayed: &["+OK", "+OK"],
    },
];

/// Transactions that change the level. They cannot be forwarded.
const TRANSACTIONS: &[Case] = &[
    Case {
        setup: "CLIENT CONSISTENCY QUORUM; MULTI; SET {t}a 1; CLIENT CONSISTENCY ONE",
        pipeline: "EXEC",
        immediate: &[],
        delayed: &["*[+OK, +OK]"],
    },
    Case {
        setup: "MULTI; CLIENT CONSISTENCY QUORUM; SET {t}a 1; CLIENT CONSISTENCY ONE",
        pipeline: "EXEC",
        immediate: &[],
        delayed: &["*[+OK, +OK, +OK]"],
    },
];

#[test]
fn commands_keep_the_level_that_they_were_sent_under() {
    run_isolated(|| {
        let cluster = cluster_without_failover();
        cluster.machines.disconnect(0);

        let cases = TRANSACTIONS.iter().chain(CASES);
        check(&cluster.nodes[0], cases, || cluster.machines.reconnect(0));
    });
}

#[test]
fn forwarded_commands_keep_the_level_that_they_were_sent_under() {
    run_isolated(|| {
        // The primary is on machine 0, the proxy on machine 1, and the replica on machine 2.
        let cluster = cluster_without_failover();
        let proxy = &cluster.nodes[1];
        assert_eq!(raw_client(proxy).cmd("CONFIG SET cluster-proxy yes"), "+OK");
        cluster.machines.block_traffic(0, 2);

        check(proxy, CASES.iter(), || cluster.machines.unblock_traffic(0, 2));
    });
}

/// Starts a cluster whose node timeout outlasts the test.
fn cluster_without_failover() -> MultiHostCluster {
    let cluster = MultiHostCluster::new(5_000);
    for node in &cluster.nodes {
        assert_eq!(raw_client(node).cmd("CONFIG SET cluster-node-timeout 120000"), "+OK");
    }
    cluster
}

/// Runs each case on its own connection, and checks which replies arrive before and after `reconnect`.
fn check(node: &RemoteServer, cases: impl Iterator<Item = &'static Case>, reconnect: impl FnOnce()) {
    let mut producer = raw_client(node);
    assert_eq!(producer.cmd("CLIENT CONSISTENCY ONE"), "+OK");
    let mut clients: Vec<_> = cases.map(|case| (start(node, case), case)).collect();
    assert_eq!(producer.cmd(&with_tag("RPUSH {t}queue job")), ":1");

    for (client, case) in &mut clients {
        assert!(client.is_silent_for(SILENCE), "a reply did not wait for the replica: {case:?}");
    }

    reconnect();
    for (client, case) in &mut clients {
        assert_eq!(read_replies(client, case.delayed.len()), case.delayed, "{case:?}");
    }
}

/// Sends a case's commands, and checks the immediate replies.
fn start(node: &RemoteServer, case: &Case) -> RawClient {
    let mut client = raw_client(node);
    for command in with_tag(case.setup).split_terminator("; ") {
        let reply = client.cmd(command);
        assert!(reply.starts_with('+'), "{command}: {reply}");
    }

    let mut pipeline = Vec::new();
    for command in with_tag(case.pipeline).split("; ") {
        write::request(&mut pipeline, &command.split(' ').collect::<Vec<_>>());
    }
    assert!(client.send_bytes(&pipeline));
    assert_eq!(read_replies(&mut client, case.immediate.len()), case.immediate, "{case:?}");
    client
}

fn with_tag(commands: &str) -> String {
    commands.replace("{t}", &format!("{{{}}}", tag()))
}

fn read_replies(client: &mut RawClient, count: usize) -> Vec<String> {
    (0..count).map(|_| format!("{:?}", client.read())).collect()
}
