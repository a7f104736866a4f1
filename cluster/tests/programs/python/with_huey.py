"""huey: a result, a job for later, and a pipeline."""

from common import PATIENCE_SECONDS, URL, finish, running
from huey import RedisHuey

huey = RedisHuey("sums", url=URL)


@huey.task()
def add(a, b):
    return a + b


if __name__ == "__main__":
    # huey names a task after its module, and that must not be `__main__`.
    from with_huey import add, huey

    with running("huey.bin.huey_consumer with_huey.huey"):
        assert add(40, 2).get(blocking=True, timeout=PATIENCE_SECONDS) == 42
        assert add.schedule((1, 2), delay=1).get(blocking=True, timeout=PATIENCE_SECONDS) == 3
        pipeline = huey.enqueue(add.s(1, 2).then(add, 4))
        assert pipeline.get(blocking=True, timeout=PATIENCE_SECONDS) == [3, 7]
        assert (huey.pending_count(), huey.scheduled_count()) == (0, 0)
    finish()
