//! Replies that changed between Redis 7.0, which the other tests compare with, and 7.2, which we report. The
//! expected replies are those of Redis 7.2.11 and Valkey 9.1.

use crate::connections::users::expect;
use crate::support::server::TestServer;

/// Phrases of Redis 7.0 and their replacements.
const REWORDED: &[(&str, &str)] = &[
    (
        "this user has no permissions to access one of the keys used as arguments",
        "No permissions to access a key",
    ),
    (
        "this user has no permissions to access one of the channels used as arguments",
        "No permissions to access a channel",
    ),
    ("this user has", "User ana has"),
    ("This user has", "User ana has"),
];

/// Rewrites the ACL errors in a Redis 7.0 reply as in 7.2. The tests deny permissions only to the user `ana`.
pub(super) fn reword(reply: String) -> String {
    REWORDED.iter().fold(reply, |reply, (old, new)| reply.replace(old, new))
}

#[test]
fn replies_follow_redis_7_2_where_7_0_differs() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    expect(
        &mut client,
        "RPUSH list a → :1
         OBJECT ENCODING list → $listpack
         SADD set a → :1
         OBJECT ENCODING set → $listpack
         ZADD zset 1e17 a → :1
         ZSCORE zset a → $100000000000000000
         ZRANK zset a x → -ERR syntax error
         ZRANK zset a WITHSCORE x → -ERR wrong number of arguments
         XADD stream 5-1 f v → $5-1
         XDEL stream 5-1 → :1
         XSETID stream 3-1 → -ERR The ID specified in XSETID is smaller than current max_deleted_entry_id
         XREAD STREAMS a b 0 → -ERR Unbalanced 'xread' list of streams: for each stream key an ID or '$'
         XREADGROUP GROUP g c STREAMS a b > → 'xreadgroup' list of streams: for each stream key an ID or '>'
         COMMAND GETKEYS PING → -ERR The command has no key arguments
         COMMAND GETKEYSANDFLAGS GET → -ERR Invalid number of arguments specified for command
         EVAL return(redis.call('wait',1,0)) 0 → :0
         ACL SETUSER ana on nopass +eval +get
         AUTH ana any
         EVAL redis.call('get','k') 0 → -ERR ACL failure in script: No permissions to access a key",
    );
}
