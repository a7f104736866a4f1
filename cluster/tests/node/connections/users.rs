//! ACL: user permissions on the client port, over HTTP and through the proxy.

use std::fs;

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{TestDir, cases, test_seed, wait};

use crate::clustering::proxy::{OPTIONS, raw_client, tag_in_shard};
use crate::conformance::scripts::assert_matches_redis;
use crate::connections::http::Http;
use crate::support::raw::RawClient;
use crate::support::server::TestServer;

#[path = "../../../fuzz/acl_body.rs"]
mod fuzz;

/// Sends each line and checks that the reply contains the text after ` → `. If a line has no arrow, the reply
/// must be `+OK`.
#[track_caller]
pub(crate) fn expect(client: &mut RawClient, script: &str) {
    for line in script.lines() {
        let (request, part) = line.split_once(" → ").unwrap_or((line, "+OK"));
        let reply = client.cmd(request);
        assert!(reply.contains(part), "{}: {reply}", line.trim());
    }
}

#[test]
fn rules_and_errors_match_redis() {
    assert_matches_redis(
        &[],
        "a ACL SETUSER ana on >one >two <one ~a* %R~b %W~c %R~c &news +get (+set ~z &*)
         a ACL LIST
         a ACL GETUSER ana
         a ACL GETUSER nobody
         a ACL USERS
         a ACL CAT
         a ACL CAT nosuch
         a ACL SETUSER ana off ~* ~a
         a ACL SETUSER ana &* &a
         a ACL SETUSER ana <nosuch
         a ACL SETUSER ana #short
         a ACL SETUSER ana -get|a
         a ACL SETUSER ana +config|nosuch
         a ACL SETUSER ana +config|get|a
         a ACL SETUSER ana +@nosuch
         a ACL SETUSER ana (+get
         a ACL SETUSER ana (on)
         a ACL SETUSER ana %X~a
         a ACL GENPASS 0
         a ACL DELUSER default
         b AUTH ana one
         b AUTH ana two
         b GET a1
         b GET z
         b SET z 1
         b PING
         b CONFIG GET port
         b RESET
         b ACL WHOAMI
         a ACL DELUSER ana ana nobody",
    );
}

#[test]
fn permissions_are_rechecked_at_exec() {
    assert_matches_redis(
        &[],
        "a ACL SETUSER ana on nopass +@all ~a* &news:*
         b AUTH ana any
         b MULTI
         b SET other 1
         b EXEC
         b MULTI
         b SET a1 1
         b INCR a1
         b SET a2 1
         a ACL SETUSER ana -incr resetkeys ~a1
         b EXEC
         c AUTH ana any
         c PSUBSCRIBE news:1*
         c SUBSCRIBE news:1
         a ACL SETUSER ana &more
         c PING
         a ACL SETUSER ana resetchannels
         c gone
         d AUTH ana any
         a CLIENT KILL USER nobody
         a CLIENT KILL USER ana
         d gone
         e AUTH ana any
         e + BLPOP a3 0
         e <
         a ACL DELUSER ana
         e gone
         a ACL SETUSER default off
         f PING
         a ACL SETUSER default on",
    );
}

/// Rules that Redis 7.0 also supports.
const RULES: &str = "+@all|-@all|+@read|+@write|-@string|-@dangerous|+@pubsub|+set|-get|+copy|+config|+@fast|~a*|%R~b*|\
    %W~b*|%W~c|~?|resetkeys|&a*|&b|resetchannels|clearselectors|(+@write ~b*)|(+@all %R~* &c)";

const REQUESTS: &str = "GET _|SET _ v|SET _ v GET|STRLEN _|MGET _ _|COPY _ _|RENAME _ _|LMOVE _ _ LEFT LEFT|DEL _ _|\
    BITFIELD _ GET u8 0|BITOP AND _ _ _|ZUNIONSTORE _ 2 _ _|XREAD STREAMS _ _ 0 0|OBJECT ENCODING _|MEMORY USAGE _|\
    BLPOP _ _ 0|LPUSH _ v|WATCH _|PUBLISH _ m|SSUBSCRIBE _|PSUBSCRIBE _|CONFIG GET _|CONFIG HELP|FLUSHALL|AUTH _|\
    MIGRATE h 1 _ 0 1";

#[test]
fn permissions_of_randomly_generated_users_match_redis() {
    let seed = test_seed();
    println!("seed {seed}");
    let mut rng = Rng::from_seed(seed);
    let mut pick = |list: &'static str| {
        let all: Vec<_> = list.split('|').collect();
        all[rng.below(all.len() as u64) as usize]
    };
    let mut script = String::new();
    for _ in 0..cases(150, 3_000) {
        script += &format!("a ACL SETUSER ana {}\n", pick(RULES));
        for _ in 0..10 {
            let argv = pick(REQUESTS)
                .split(' ')
                .map(|word| if word == "_" { pick("a|a1|a*|b|b1|c|dd") } else { word });
            script += &format!("a ACL DRYRUN ana {}\n", argv.collect::<Vec<_>>().join(" "));
        }
    }
    assert_matches_redis(&[], &script);
}

#[test]
fn user_with_arbitrary_rules_round_trips() {
    let seed = test_seed();
    println!("seed {seed}");
    let more = "+select|0 +select|1 -select +@connection +client -client|id +client|id %RW~* %R~* %W~* >p <p nopass \
        db=3,1 resetdbs alldbs reset on &* ( ) \t ~ & % + - \0";
    let parts: Vec<_> = RULES.split('|').chain(more.split(' ')).collect();
    let (mut rng, mut accepted) = (Rng::from_seed(seed), 0);
    for _ in 0..cases(500, 20_000) {
        let mut bytes = Vec::new();
        for _ in 0..12 {
            bytes.extend(parts[rng.below(parts.len() as u64) as usize].bytes());
            bytes.extend(
                [&b""[..], b" ", &[rng.next_u64() as u8]]
                    .get(rng.below(12) as usize)
                    .unwrap_or(&&b"\n"[..])
                    .iter(),
            );
        }
        accepted += fuzz::fuzz_rules(&bytes);
    }
    assert!(accepted > 500, "{accepted}");
}

#[test]
fn acl_rules_cannot_be_bypassed_with_patterns_or_other_databases() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    expect(
        &mut client,
        "MSET mine:1 1 theirs:1 1
         ACL SETUSER ana on nopass +@all ~mine:* db=0,2
         ACL SETUSER default -@write
         AUTH ana any
         INVALIDATE START * → -NOPERM
         INVALIDATE START min* → -NOPERM
         DELMATCH mine:1 0 * → -NOPERM
         TAGDIGESTS 0 * → -NOPERM
         INVALIDATE START mine:?* → $
         SELECT 1 → -NOPERM No permissions to access database
         MOVE mine:2 1 → -NOPERM
         COPY mine:2 mine:3 DB 1 → -NOPERM
         SWAPDB 0 1 → -NOPERM
         FLUSHALL → -NOPERM
         CLUSTER FLUSHSLOT 1 → -NOPERM
         SELECT 2
         ACL SETUSER ana db=0
         GET mine:1 → -NOPERM
         DBSIZE → -NOPERM
         PING → +PONG
         SELECT 0",
    );
    let migrate = client.call(&["MIGRATE", "127.0.0.1", "1", "", "0", "1", "AUTH", "KEYS"]);
    assert!(migrate.text.starts_with(b"NOPERM"), "{migrate:?}");
    wait::until("only the user's own key is deleted", || {
        server.connect().cmd("MGET mine:1 theirs:1") == "*[$null, $1]"
    });
}

#[test]
fn acl_change_disconnects_waiting_clients_only_if_they_lose_access() {
    let server = TestServer::start(&[]);
    let [mut admin, mut keeps, mut loses, mut monitor] = [(); 4].map(|()| server.connect());
    expect(&mut admin, "ACL SETUSER ana on nopass +@all ~a ~b");
    for (client, key) in [(&mut keeps, "a"), (&mut loses, "b")] {
        expect(client, "AUTH ana any");
        client.send(&["BLPOP", key, "0"]);
    }
    wait::until("both clients are blocked", || server.info_number("clients", "blocked_clients") == 2);
    expect(&mut monitor, "AUTH ana any\nMONITOR");
    expect(&mut admin, "ACL SETUSER ana resetkeys ~a -monitor");
    assert!(loses.try_read().is_none());
    wait::until("both clients are disconnected", || {
        admin.cmd("CLIENT LIST").matches("user=ana").count() == 1
    });
    expect(&mut admin, "RPUSH a 1 → :1\nRPUSH b 1 → :1\nLLEN b → :1");
    assert_eq!(keeps.try_read().unwrap().items.len(), 2);
}

#[test]
fn read_only_user_cannot_modify_keys() {
    let server = TestServer::start(&[]);
    expect(
        &mut server.connect(),
        "HSET h f 1 → :1
         ACL SETUSER ana on nopass +@all %R~* %W~w
         AUTH ana any
         HGETEX h PXAT 1 FIELDS 1 f → -NOPERM
         MSETEX 2 w 1 h 1 → -NOPERM
         BITFIELD h GET u8 0 SET u8 0 1 → -NOPERM
         GEORADIUS store 0 0 1 km STORE h → -NOPERM
         GEORADIUS g 0 0 1 km STORE w STOREDIST h → -NOPERM
         GEORADIUS g 0 0 1 km STORE w → :0
         HGET h f → $1",
    );
}

#[test]
fn acl_log_groups_identical_denials_and_has_a_size_limit() {
    let server = TestServer::start(&["--acllog-max-len", "2", "--acl-pubsub-default", "allchannels"]);
    expect(
        &mut server.connect(),
        "ACL SETUSER ana on >secret +acl +get +publish +client
         AUTH ana wrong → -WRONGPASS
         ACL LOG → $reason, $auth, $context, $toplevel, $object, $AUTH, $username, $ana
         AUTH ana secret
         CLIENT INFO → user=ana
         PUBLISH any m → :0
         GET k → -NOPERM
         PING → -NOPERM
         GET k → -NOPERM
         ACL LOG 1 → $count, :2, $reason, $key, $context, $toplevel, $object, $k,",
    );
    assert_eq!(server.connect().call(&["ACL", "LOG"]).items.len(), 2);
    assert_eq!(server.info_number("stats", "acl_access_denied_key"), 2);
}

#[test]
fn valid_acl_file_is_loaded_and_invalid_file_has_no_effect() {
    let folder = TestDir::new("users");
    let file = folder.path().join("users.acl");
    fs::write(&file, "# The team\nuser ana on >one ~a* +@all (+get ~b)\nuser ben on nopass\n").unwrap();
    let options = ["--aclfile", file.to_str().unwrap(), "--requirepass", "secret", "--appendonly", "yes"];
    let mut server = TestServer::start(&options);
    let mut client = server.connect();
    expect(
        &mut client,
        "PING → -NOAUTH\nAUTH ana one\nGET b → $null\nACL DELUSER ben → :1\nACL SETUSER cleo",
    );
    server.node.terminate();
    server.node.start();
    let mut client = server.connect();
    expect(&mut client, "AUTH ana one\nACL USERS → *[$ana, $cleo, $default]");
    assert!(
        fs::read_to_string(server.node.log_path())
            .unwrap()
            .contains("override the configuration for this user")
    );
    expect(
        &mut client,
        "ACL LOAD\nACL USERS → *[$ana, $ben, $default]\nACL SETUSER cleo &x\nACL SAVE\nACL LOAD",
    );
    let saved = fs::read_to_string(&file).unwrap();
    assert!(saved.contains("user cleo off resetchannels &x -@all\n") && !saved.contains("secret"), "{saved}");
    fs::write(&file, "user dan on\nuser eve +nosuch\n").unwrap();
    expect(
        &mut client,
        "ACL LOAD → users.acl:2: Error in the rule '+nosuch'\nACL USERS → *[$ana, $ben, $cleo, $default]",
    );
}

#[test]
fn requirepass_changes_only_default_user_password() {
    let mut server = TestServer::start(&[
        "--appendonly",
        "yes",
        "--requirepass",
        "one",
        "--user",
        "ana",
        "on",
        ">a",
        "+ping",
    ]);
    expect(
        &mut server.connect(),
        "AUTH ana a
         AUTH one
         ACL SETUSER default >more -flushall
         AUTH more
         CONFIG SET requirepass two
         AUTH more → -WRONGPASS
         CONFIG SET requirepass one
         AUTH more → -WRONGPASS",
    );
    server.node.terminate();
    server.node.add_options(&["--requirepass", "three"]);
    server.node.start();
    expect(&mut server.connect(), "AUTH one → -WRONGPASS\nAUTH three\nFLUSHALL → -NOPERM");
    server.node.terminate();
    server.node.add_options(&["--requirepass", ""]);
    server.node.start();
    expect(&mut server.connect(), "PING → -NOAUTH\nAUTH one\nCONFIG SET timeout 0");
}

#[test]
fn http_requests_run_with_user_permissions() {
    let (server, http) = Http::start(&[]);
    let mut admin = server.connect();
    expect(
        &mut admin,
        "ACL SETUSER ana on >a:b +get +set ~a*\nACL SETUSER ben on nopass +@all ~*\nACL SETUSER default -set",
    );
    let [ana, wrong, ben] = ["ana:a:b", "ana:c", "ben:any"].map(|token| ["--oauth2-bearer", token]);
    http.expect(403, "PUT /keys/a1", &[]);
    http.expect(204, "PUT /keys/a1", &ana);
    for request in ["GET /keys/b", "DELETE /keys/a1", "GET /metrics", "POST /invalidations?pattern=*"] {
        http.expect(403, request, &ana);
    }
    http.expect(401, "GET /keys/a1", &wrong);
    http.expect(401, "GET /keys/a1", &ben);
    http.expect(200, "GET /keys/a1", &[]);
    expect(&mut admin, "ACL SETUSER default off");
    http.expect(401, "GET /keys/a1", &[]);
}

#[test]
fn forwarding_does_not_escalate_permissions() {
    let cluster = Cluster::with_options(ServerBinary::Ours, 2, 0, &OPTIONS);
    let (mut admin, mut ana) = (raw_client(cluster.node(0)), raw_client(cluster.node(0)));
    let there = |script: &str| script.replace('_', &format!("{{{}}}", tag_in_shard(&cluster, 1)));
    expect(&mut admin, "ACL SETUSER ana on nopass +@all ~a*");
    let script = "AUTH ana any\nSET a_ 1\nSET b_ 1 → -NOPERM\nMSET a 1 b_ 1 → -NOPERM\nBLPOP b_ 0 → -NOPERM\n\
        WATCH b_ → -NOPERM\nMULTI\nINCR a_ → +QUEUED";
    expect(&mut ana, &there(script));
    expect(&mut admin, "ACL SETUSER ana -incr");
    expect(&mut ana, "EXEC → -EXECABORT");
    expect(&mut admin, &there("MGET a_ b_ → *[$1, $null]"));
}

#[test]
fn nodes_authenticate_as_dedicated_user_when_default_user_is_disabled() {
    let login = ["--masteruser", "node", "--masterauth", "secret"];
    let user = ["--user", "node", "on", ">secret", "~*", "&*", "+@all"];
    let cluster = Cluster::with_options(ServerBinary::Ours, 2, 0, &[&OPTIONS[..], &login, &user].concat());
    let key = format!("a{{{}}}", tag_in_shard(&cluster, 1));
    for node in cluster.nodes() {
        expect(&mut raw_client(node), "ACL SETUSER ana on >a +@string ~a*\nACL SETUSER default off");
    }
    let script = format!("GET {key} → -NOAUTH\nAUTH ana a\nSET {key} 1\nGET {key} → $1");
    expect(&mut raw_client(cluster.node(0)), &script);
}
