"""taskiq: results and a failure. Variants: `list`, and `stream` with a consumer group."""

import asyncio

import taskiq_redis as tr
from common import IS_CLUSTER, PATIENCE_SECONDS, URL, VARIANT, finish, running

if IS_CLUSTER:
    brokers = {"list": tr.ListQueueClusterBroker, "stream": tr.RedisStreamClusterBroker}
    results = tr.RedisAsyncClusterResultBackend(URL)
else:
    brokers = {"list": tr.ListQueueBroker, "stream": tr.RedisStreamBroker}
    results = tr.RedisAsyncResultBackend(URL)
broker = brokers[VARIANT](URL).with_result_backend(results)


@broker.task(task_name="divide")
async def divide(a, b):
    return a // b


async def main():
    await broker.startup()
    tasks = [await divide.kiq(12, n) for n in (1, 2, 3, 0)]
    *good, bad = [await task.wait_result(timeout=PATIENCE_SECONDS) for task in tasks]
    assert [result.return_value for result in good] == [12, 6, 4]
    assert isinstance(bad.error, ZeroDivisionError)
    await broker.shutdown()


if __name__ == "__main__":
    with running("taskiq worker with_taskiq:broker --workers 1 --max-fails 1"):
        asyncio.run(main())
    finish()
