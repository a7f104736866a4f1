"""The `Lock` of redis-py: it has one holder, can be extended, and only its holder releases it."""

from common import IS_CLUSTER, PATIENCE_SECONDS, URL, finish
from redis import Redis, RedisCluster
from redis.exceptions import LockNotOwnedError

client = (RedisCluster if IS_CLUSTER else Redis).from_url(URL)
for name in ("printer", "door", "budget"):
    first, second = client.lock(name, timeout=100), client.lock(name, timeout=100)
    assert first.acquire(blocking=False) and not second.acquire(blocking=False)
    assert first.extend(500) and client.ttl(name) > 100
    client.pexpire(name, 50)
    assert second.acquire(blocking_timeout=PATIENCE_SECONDS)
    try:
        first.release()
        raise AssertionError("the lock of another was released")
    except LockNotOwnedError:
        assert second.owned()
    second.release()
    assert not second.locked()
finish()
