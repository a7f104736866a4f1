//! `maxmemory`: which commands each policy rejects and which keys it evicts.

use crate::support::raw::RawClient;
use crate::support::server::TestServer;

/// Enough memory for a few thousand test keys.
const MAXMEMORY: &str = "2mb";

/// A key count that is small enough to stay well within the memory limit.
const KEPT: usize = 500;

fn start(policy: &str) -> TestServer {
    TestServer::start(&["--maxmemory", MAXMEMORY, "--maxmemory-policy", policy, "--maxmemory-samples", "10"])
}

/// Writes `count` keys named `NAMEnumber` in pipelined batches. Returns the number of rejected writes.
fn fill(client: &mut RawClient, name: &str, count: usize, more: &[&str]) -> usize {
    let value = "x".repeat(200);
    let keys: Vec<String> = (0..count).map(|number| format!("{name}{number}")).collect();
    let requests: Vec<_> = keys.iter().map(|key| [&["SET", key, &value], more].concat()).collect();
    requests.chunks(100).flat_map(|batch| client.call_all(batch)).filter(|reply| reply.kind == '-').count()
}

/// Counts how many of these keys exist, without touching them.
fn count_existing(client: &mut RawClient, name: &str, count: usize) -> usize {
    (0..count).for_each(|number| client.send_line(&format!("TTL {name}{number}")));
    (0..count).filter(|_| format!("{:?}", client.read()) != ":-2").count()
}

/// Reads the given keys in one pipeline, so that they count as more recently used than keys written earlier,
/// even on a slow machine.
fn touch(client: &mut RawClient, name: &str, count: usize) {
    (0..count).for_each(|number| client.send_line(&format!("GET {name}{number}")));
    (0..count).for_each(|_| drop(client.read()));
}

#[test]
fn noeviction_rejects_writes_instead_of_evicting() {
    let server = start("noeviction");
    let mut client = server.connect();
    let refused = fill(&mut client, "k", 20_000, &[]);
    let kept = 20_000 - refused;
    assert!(refused > 5_000 && kept > 3_000, "{refused} of 20,000 were refused");
    let oom = "-OOM command not allowed when used memory > 'maxmemory'.";
    for line in
        ["SET other v", "APPEND k0 v", "LPUSH l v", "SETRANGE k0 5 v", "INCR n", "MSET a 1 b 2", "COPY k0 l"]
    {
        assert_eq!(client.cmd(line), oom, "{line}");
    }
    assert_eq!(client.cmd("DBSIZE"), format!(":{kept}"));
    assert_eq!(client.cmd("STRLEN k0"), ":200");
    assert_eq!(client.cmd("MULTI"), "+OK");
    assert_eq!(client.cmd("SET other v"), oom);
    assert_eq!(client.cmd("EXEC"), "-EXECABORT Transaction discarded because of previous errors.");
    assert_eq!(server.info_number("stats", "evicted_keys"), 0);
    for number in 0..2_000 {
        assert_eq!(client.cmd(&format!("DEL k{number}")), ":1");
    }
    assert_eq!(client.cmd("SET other v"), "+OK", "there is room again");
}

#[test]
fn eviction_keeps_memory_near_limit_without_rejecting_writes() {
    for policy in [
        "allkeys-lru",
        "allkeys-lfu",
        "allkeys-random",
        "allkeys-sieve",
        "volatile-ttl",
        "volatile-lru",
        "volatile-random",
    ] {
        let server = start(policy);
        let mut client = server.connect();
        let more: &[&str] = if policy.starts_with("volatile") { &["EX", "10000"] } else { &[] };
        assert_eq!(fill(&mut client, "k", 20_000, more), 0, "{policy}");
        let used = server.info_number("memory", "used_memory");
        assert!((1_000_000..2_300_000).contains(&used), "{policy}: {used} bytes");
        let (size, evicted) = (client.cmd("DBSIZE"), server.info_number("stats", "evicted_keys"));
        assert_eq!(size, format!(":{}", 20_000 - evicted), "{policy}");
        assert!(evicted > 8_000, "{policy}: {evicted}");
    }
}

#[test]
fn volatile_policies_reject_writes_rather_than_evict_persistent_keys() {
    let server = start("volatile-random");
    let mut client = server.connect();
    assert_eq!(fill(&mut client, "keep", KEPT, &[]), 0);
    assert_eq!(fill(&mut client, "k", 10_000, &["EX", "10000"]), 0);
    assert_eq!(count_existing(&mut client, "keep", KEPT), KEPT);
    assert!(fill(&mut client, "more", 10_000, &[]) > 0, "keys without a TTL eventually fill memory");
    assert_eq!(count_existing(&mut client, "keep", KEPT), KEPT);
}

#[test]
fn lru_evicts_least_recently_used_keys() {
    let server = start("allkeys-lru");
    let mut client = server.connect();
    fill(&mut client, "old", KEPT, &[]);
    fill(&mut client, "used", KEPT, &[]);
    // Key access times have a resolution of one second. In each round, the touched keys are more recent than
    // all other keys.
    let idle = |client: &mut RawClient, key: &str, seconds: u64| {
        rustidocs_runtime::testing::wait::until("the other keys have been idle", || {
            touch(client, "used", KEPT);
            let reply = client.cmd(&format!("OBJECT IDLETIME {key}"));
            reply.trim_start_matches(':').parse::<u64>().is_ok_and(|found| found >= seconds)
        });
    };
    idle(&mut client, "old0", 3);
    let mut number = 0;
    while count_existing(&mut client, "old", KEPT) > KEPT / 5 {
        assert_eq!(fill(&mut client, &format!("new{number}-"), 1_500, &[]), 0);
        idle(&mut client, &format!("new{number}-1499"), 1);
        number += 1;
        assert!(number < 200);
    }
    let used = count_existing(&mut client, "used", KEPT);
    assert!(used > KEPT * 9 / 10, "{used} of {KEPT} recently used keys remain");
}

#[test]
fn lfu_evicts_least_frequently_used_keys() {
    let server = start("allkeys-lfu");
    let mut client = server.connect();
    fill(&mut client, "often", KEPT, &[]);
    for _ in 0..60 {
        touch(&mut client, "often", KEPT);
    }
    fill(&mut client, "seldom", 20_000, &[]);
    let (often, seldom) =
        (count_existing(&mut client, "often", KEPT), count_existing(&mut client, "seldom", KEPT));
    assert!(often > KEPT * 9 / 10, "{often} of {KEPT} frequently used keys remain");
    assert!(seldom < KEPT / 2, "{seldom} of the first {KEPT} rarely used keys remain");
}

#[test]
fn sieve_eviction_keeps_hot_keys_during_a_long_scan() {
    let server = start("allkeys-sieve");
    let mut client = server.connect();
    for name in ["used", "{used}"] {
        fill(&mut client, name, KEPT, &[]);
        touch(&mut client, name, KEPT);
    }
    assert_eq!(fill(&mut client, "scan", 30_000, &[]), 0);
    for name in ["used", "{used}"] {
        let left = count_existing(&mut client, name, KEPT);
        assert!(left > KEPT * 9 / 10, "{left} of {KEPT} {name} keys remain");
    }
    client.cmd("SET last v");
    assert!(client.cmd("OBJECT IDLETIME last").contains("idle time not tracked"));
}

#[test]
fn volatile_ttl_evicts_keys_closest_to_expiring() {
    let server = start("volatile-ttl");
    let mut client = server.connect();
    fill(&mut client, "far", KEPT, &["EX", "100000"]);
    fill(&mut client, "near", KEPT, &["EX", "1000"]);
    fill(&mut client, "k", 14_000, &["EX", "50000"]);
    let (far, near) = (count_existing(&mut client, "far", KEPT), count_existing(&mut client, "near", KEPT));
    assert!(
        far > KEPT * 9 / 10 && near < KEPT / 5,
        "{far} long-TTL and {near} short-TTL keys of {KEPT} remain"
    );
}

#[test]
fn volatile_ttl_eviction_compares_keys_across_sparse_partitions() {
    // With a few large values, hardly any partition has two keys with a TTL.
    let server = start("volatile-ttl");
    let mut client = server.connect();
    let value = "x".repeat(10_000);
    for number in 0..100 {
        assert_eq!(client.call(&["SET", &format!("far{number}"), &value, "EX", "100000"]).kind, '+');
        assert_eq!(client.call(&["SET", &format!("near{number}"), &value, "EX", "1000"]).kind, '+');
    }
    for number in 0..70 {
        assert_eq!(client.call(&["SET", &format!("k{number}"), &value]).kind, '+', "k{number}");
    }
    let (far, near) = (count_existing(&mut client, "far", 100), count_existing(&mut client, "near", 100));
    assert!(far >= 95 && near < 70, "{far} long-TTL and {near} short-TTL keys of 100 remain");
}

#[test]
fn lowering_maxmemory_evicts_keys_immediately() {
    let options = ["--appendonly", "yes", "--maxmemory-policy", "allkeys-random"];
    let mut server = TestServer::start(&options);
    let mut client = server.connect();
    fill(&mut client, "k", 5_000, &[]);
    assert_eq!(client.cmd("CONFIG SET maxmemory 500000"), "+OK");
    assert!(server.info_number("stats", "evicted_keys") > 0);
    rustidocs_runtime::testing::wait::until("memory is freed", || {
        client.cmd("SET k0 v");
        server.info_number("memory", "used_memory") < 600_000
    });
    let size = client.cmd("DBSIZE");
    assert_eq!(client.cmd("WAITAOF 1 0 0"), "*[:1, :0]");
    server.node.kill();
    server.node.start();
    assert_eq!(server.connect().cmd("DBSIZE"), size);
}

#[test]
fn deletes_are_allowed_when_out_of_memory() {
    let deleting = [
        "LPOP l",
        "BRPOP l none 0",
        "LREM l 1 c",
        "LTRIM l 0 0",
        "LMPOP 1 l LEFT",
        "SREM s a",
        "SPOP s",
        "HDEL h f",
        "ZREM z a",
        "ZPOPMIN z",
        "ZREMRANGEBYRANK z 0 0",
        "XDEL x 1-1",
        "XTRIM x MAXLEN 0",
        "GETDEL a",
        "UNLINK b",
        "EXPIRE c 0",
        "DEL d x",
        "FLUSHDB",
        "FLUSHALL",
    ];
    for in_transaction in [false, true] {
        let server = start("noeviction");
        let mut client = server.connect();
        let keys =
            ["RPUSH l a b c d e f", "SADD s a b", "HSET h f v", "ZADD z 1 a 2 b 3 c", "XADD x 1-1 f v"];
        for line in keys.into_iter().chain(["MSET a 1 b 1 c 1 d 1", "CONFIG SET maxmemory 1"]) {
            client.cmd(line);
        }
        assert!(client.cmd("SET k v").starts_with("-OOM"));
        let (begin, end) = if in_transaction { ("MULTI", "EXEC") } else { ("PING", "PING") };
        for line in [begin].into_iter().chain(deleting).chain([end]) {
            let reply = client.cmd(line);
            assert!(!reply.starts_with('-') && !reply.contains("OOM"), "{line}: {reply}");
        }
        assert_eq!(client.cmd("DBSIZE"), ":0");
    }
}
