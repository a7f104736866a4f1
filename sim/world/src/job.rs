//! A script that writes five keys atomically, using several command families. The first key is a stream that
//! records which runs took effect. If the other keys are inconsistent with the stream, a run was only
//! partially applied.

use std::time::Duration;

use shared::resp::value::Value;

use crate::link::NodeConnection;
use crate::load::number;

const TIMEOUT: Duration = Duration::from_secs(2);

/// The script's source code. It leaves odd-numbered entries pending and creates short-lived fields that
/// expire during the run. The digests verify that these fields also expire on the replicas.
const SOURCE: &str = "
    local stream, hash, counter, places, sorted = unpack(KEYS)
    local n = tonumber(ARGV[1])
    local id = redis.call('XADD', stream, '*', 'n', n)
    redis.pcall('XGROUP', 'CREATE', stream, 'group', '0')
    redis.call('XREADGROUP', 'GROUP', 'group', 'reader' .. n % 3, 'STREAMS', stream, '>')
    if n % 2 == 0 then
        redis.call('XACK', stream, 'group', id)
        redis.call('XAUTOCLAIM', stream, 'group', 'claimer', 100, '0', 'COUNT', 2)
    end
    redis.call('HSETEX', hash, 'EX', 100000000, 'FIELDS', 1, n, n)
    redis.call('HSETEX', hash, 'PX', 300, 'FIELDS', 1, 'brief' .. n, n)
    redis.call('PFADD', counter, n)
    redis.call('GEOADD', places, n % 180, n % 80, n)
    return redis.call('SORT', places, 'STORE', sorted)";

/// Returns the other keys that the script writes, which are in the same slot as the stream.
fn companion_keys(stream: &str) -> [String; 4] {
    ["hash", "counter", "places", "sorted"].map(|name| format!("{{{stream}}}{name}"))
}

/// Builds the request that runs the script for a given write number.
pub(crate) fn request(stream: &str, write: &str) -> Vec<String> {
    let first = ["EVAL", SOURCE, "5", stream].map(str::to_owned);
    first.into_iter().chain(companion_keys(stream)).chain([write.to_owned()]).collect()
}

/// Checks that a node's data reflects exactly these writes.
///
/// # Errors
/// Reports the first inconsistent key.
pub(crate) async fn check(
    link: &mut NodeConnection,
    stream: &str,
    mut writes: Vec<u64>,
) -> Result<(), String> {
    writes.sort_unstable();
    let [hash, counter, places, sorted] = companion_keys(stream);
    let mut ask = async |argv: &[&str]| match link.request(argv, TIMEOUT).await {
        Ok(Value::Error(error)) => Err(format!("{argv:?} was rejected: {error}")),
        answer => answer.map_err(|_| format!("no reply to {argv:?}")),
    };
    for argv in [&["HKEYS", &hash][..], &["ZRANGE", &places, "0", "-1"], &["LRANGE", &sorted, "0", "-1"]] {
        let mut held = numbers(&ask(argv).await?);
        if argv[1] != sorted {
            held.sort_unstable();
        }
        if held != writes {
            return Err(format!("{} has {held:?}, but its stream has {writes:?}", argv[1]));
        }
    }
    // A HyperLogLog count is approximate.
    let (count, counted) = (writes.len() as u64, number(&ask(&["PFCOUNT", &counter]).await?));
    if counted.is_none_or(|counted| counted.abs_diff(count) > count.div_ceil(10)) {
        return Err(format!("{counter} is {counted:?}, but its stream has {count} entries"));
    }
    let Some(last) = writes.last() else { return Ok(()) };
    let left = numbers(&ask(&["HTTL", &hash, "FIELDS", "1", &last.to_string()]).await?);
    if left.is_empty() {
        return Err(format!("field {last} of {hash} has lost its TTL"));
    }
    let odd = writes.iter().filter(|write| *write % 2 == 1).count() as u64;
    let pending = ask(&["XPENDING", stream, "group"]).await?;
    if pending.elements().and_then(|summary| number(summary.first()?)) != Some(odd) {
        return Err(format!("{stream} should have {odd} pending entries: {pending:?}"));
    }
    Ok(())
}

/// The non-negative numbers in a reply.
fn numbers(value: &Value) -> Vec<u64> {
    value.elements().unwrap_or_default().iter().filter_map(number).collect()
}
