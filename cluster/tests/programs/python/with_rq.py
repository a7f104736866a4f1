"""RQ: a result, a job that depends on another, and a failure. The variant `scheduler`: jobs for later."""

from datetime import timedelta

from common import URL, VARIANT, finish, running, until
from redis import Redis
from rq import Queue, Repeat, Worker

queue = Queue(connection=Redis.from_url(URL))


def result(job):
    return until("a job is done", lambda: job.return_value(refresh=True))


if VARIANT == "scheduler":
    later = queue.enqueue_in(timedelta(seconds=1), "operator.add", 1, 2)
    assert queue.scheduled_job_registry.get_job_ids() == [later.id]
    repeated = queue.enqueue("operator.add", 2, 3, repeat=Repeat(times=2, interval=1))
    with running(f"rq.cli worker --with-scheduler --url {URL}"):
        assert result(later) == 3
        until("the job was repeated", lambda: len(repeated.results()) == 3)
else:
    first = queue.enqueue("operator.mul", 6, 7)
    second = queue.enqueue("operator.add", 1, 2, depends_on=first)
    hopeless = queue.enqueue("operator.truediv", 1, 0)
    assert second.is_deferred
    with running(f"rq.cli worker --url {URL}"):
        assert (result(first), result(second)) == (42, 3)
        assert "ZeroDivisionError" in until("the job fails", hopeless.latest_result).exc_string
        assert queue.failed_job_registry.get_job_ids() == [hopeless.id]
        assert Worker.count(queue=queue) == 1
finish()
