"""dramatiq: a result, a delay, and a retry."""

import dramatiq
from common import PATIENCE_SECONDS, URL, finish, running
from dramatiq.brokers.redis import RedisBroker
from dramatiq.results import Results
from dramatiq.results.backends import RedisBackend

broker = RedisBroker(url=URL)
broker.add_middleware(Results(backend=RedisBackend(url=URL)))
dramatiq.set_broker(broker)


@dramatiq.actor(store_results=True)
def add(a, b):
    return a + b


@dramatiq.actor(store_results=True, min_backoff=50, max_backoff=100)
def flaky():
    tries = broker.client.incr("tries")
    if tries == 1:
        raise RuntimeError("no luck")
    return tries


if __name__ == "__main__":
    with running("dramatiq with_dramatiq --processes 1 --threads 2"):
        messages = [add.send(40, 2), add.send_with_options(args=(1, 2), delay=200), flaky.send()]
        results = [message.get_result(block=True, timeout=PATIENCE_SECONDS * 1000) for message in messages]
        assert results == [42, 3, 2], results
        broker.join("default", timeout=PATIENCE_SECONDS * 1000)
    finish()
