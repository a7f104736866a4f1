//! LATENCY, INFO latencystats and COMMANDLOG.

use crate::conformance::scripts::assert_matches_redis;
use crate::support::raw::RawFrame;
use crate::support::server::TestServer;

fn number(frame: &RawFrame) -> u64 {
    String::from_utf8_lossy(&frame.text).parse().unwrap()
}

#[test]
fn empty_latency_reports_match_redis() {
    assert_matches_redis(
        &[],
        "a LATENCY LATEST
         a LATENCY HISTORY command
         a LATENCY GRAPH command
         a LATENCY RESET
         a LATENCY HISTOGRAM get nosuch
         a ? LATENCY DOCTOR
         a MODULE LIST
         a CONFIG SET latency-tracking-info-percentiles 50.0
         a CONFIG GET latency-tracking-info-percentiles
         a ? CONFIG SET latency-tracking-info-percentiles 101",
    );
}

#[test]
fn histograms_record_each_command_and_subcommand_call() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    client.call_all(&[["SET", "k", "v"]; 100]);
    client.call_all(&[&["MULTI"][..], &["SET", "k", "v"], &["CLIENT", "ID"], &["EXEC"]]);
    client.cmd("CONFIG SET latency-tracking no");
    client.cmd("SET k v");
    client.cmd("CONFIG SET latency-tracking yes");
    let histograms = client.call(&["LATENCY", "HISTOGRAM", "SET", "client"]).items;
    assert_eq!(format!("{:?} {:?} {}", histograms[0], histograms[2], histograms.len()), "$set $client|id 4");
    let (calls, buckets) = (&histograms[1].items[1], &histograms[1].items[3].items);
    assert_eq!((number(calls), number(buckets.last().unwrap())), (101, 101));
    assert!(server.info("commandstats", "cmdstat_set").starts_with("calls=102,"));

    client.call(&["CONFIG", "SET", "latency-tracking-info-percentiles", "0 100"]);
    let line = server.info("latencystats", "latency_percentiles_usec_set");
    let (least, most) = line.strip_prefix("p0=").unwrap().split_once(",p100=").unwrap();
    let (least, most): (f64, f64) = (least.parse().unwrap(), most.parse().unwrap());
    assert!(
        0.0 < least && least <= most && most < number(&buckets[buckets.len() - 2]) as f64 + 1.0,
        "{line}"
    );
    client.cmd("CONFIG RESETSTAT");
    assert_eq!(client.cmd("LATENCY HISTOGRAM set"), "*[]");
}

#[test]
fn latency_monitor_keeps_spikes_until_reset() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    let text = "ab".repeat(700);
    client.call(&["MSET", "a", &text, "b", &text]);
    client.cmd("LCS a b LEN");
    assert_eq!(client.cmd("LATENCY LATEST"), "*[]", "latency monitoring is off");
    client.cmd("CONFIG SET latency-monitor-threshold 1");
    client.cmd("LCS a b LEN");
    client.cmd("CONFIG SET latency-monitor-threshold 0");
    let spikes = client.call(&["LATENCY", "HISTORY", "command"]).items;
    assert!(number(&spikes[0].items[1]) >= 1);
    assert!(client.cmd("LATENCY LATEST").starts_with("*[*[$command, :"));
    assert!(client.cmd("LATENCY GRAPH command").contains("##"));
    assert!(client.cmd("LATENCY DOCTOR").contains("SLOWLOG GET"));
    assert_eq!([client.cmd("LATENCY RESET nosuch"), client.cmd("LATENCY RESET command")], [":0", ":1"]);
    assert_eq!(client.cmd("LATENCY HISTORY command"), "*[]");
}

#[test]
fn large_requests_and_replies_have_separate_logs() {
    let server = TestServer::start(&[
        "--commandlog-request-larger-than",
        "200",
        "--commandlog-reply-larger-than",
        "200",
    ]);
    let mut client = server.connect();
    client.cmd("CONFIG SET commandlog-large-request-max-len 1 commandlog-large-reply-max-len 2");
    let value = "v".repeat(300);
    // The large requests and replies are pipelined together with short commands.
    client.call_all(&[["SET", "a", &value], ["SET", "b", &value], ["SET", "c", "v"]]);
    client.call_all(&[["GET", "c"], ["GET", "a"], ["GET", "c"]]);
    let [requests, replies] = ["large-request", "large-reply"].map(|log| {
        let entries = client.call(&["COMMANDLOG", "GET", "-1", log]).items;
        let shown = |entry: &RawFrame| format!("{:?} {:?}", entry.items[2], entry.items[3].items[1]);
        entries.iter().map(shown).collect::<Vec<_>>()
    });
    assert_eq!((requests, &*replies[replies.len() - 1]), (vec![":328 $b".to_owned()], ":308 $a"));
    assert_eq!(client.cmd("COMMANDLOG RESET large-request"), "+OK");
    assert_eq!(client.cmd("COMMANDLOG LEN large-request"), ":0");
    assert!(client.cmd("COMMANDLOG LEN other").starts_with("-ERR type should be"));
}

#[test]
fn slow_log_redacts_passwords() {
    let server = TestServer::start(&["--slowlog-log-slower-than", "0"]);
    let mut client = server.connect();
    for line in [
        "AUTH secret",
        "HELLO 2 AUTH ana secret",
        "MIGRATE localhost 1 no 0 9 AUTH secret",
        "CONFIG SET timeout 0 PRIMARYAUTH secret metrics-token secret",
        "ACL SETUSER ana >secret",
    ] {
        client.cmd(line);
        let entry = client.cmd("COMMANDLOG GET 1 slow");
        assert!(entry.contains("(redacted)") && !entry.contains("secret"), "{entry}");
    }
}
