"""limits: each of its three strategies lets three of five requests pass."""

from common import HOST, IS_CLUSTER, PORT, URL, finish
from limits import parse, storage, strategies

store = storage.storage_from_string(f"redis+cluster://{HOST}:{PORT}" if IS_CLUSTER else URL)
limit = parse("3/day")
for name, strategy in strategies.STRATEGIES.items():
    limiter = strategy(store)
    for person in ("ada", "bob", "cyd"):
        assert [limiter.hit(limit, name, person) for _ in range(5)] == [True] * 3 + [False] * 2, name
        assert limiter.get_window_stats(limit, name, person).remaining == 0
    limiter.clear(limit, name, "ada")
    assert limiter.hit(limit, name, "ada")
assert store.reset() >= 9
finish()
