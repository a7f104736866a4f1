"""Celery: a result, a countdown, a chord, a failure, and a broadcast to the workers."""

from celery import Celery, chord
from common import IS_CLUSTER, PATIENCE_SECONDS, URL, finish, running, until

app = Celery("with_celery", broker=URL, backend=URL)
if IS_CLUSTER:
    # Celery is not cluster-aware. The node forwards its commands, and the prefix keeps them in one slot.
    app.conf.broker_transport_options = {"global_keyprefix": "{celery}"}
    app.conf.result_backend_transport_options = {"global_keyprefix": "{celery}"}


@app.task
def divide(a, b):
    return a // b


@app.task
def total(numbers):
    return sum(numbers)


if __name__ == "__main__":
    with running("celery -A with_celery worker --concurrency 1 --without-mingle"):
        assert divide.delay(84, 2).get(PATIENCE_SECONDS) == 42
        assert divide.apply_async((9, 3), countdown=0.3).get(PATIENCE_SECONDS) == 3
        assert chord(divide.s(12, n) for n in (1, 2, 3))(total.s()).get(PATIENCE_SECONDS) == 22
        assert isinstance(divide.delay(1, 0).get(PATIENCE_SECONDS, propagate=False), ZeroDivisionError)
        until("the worker answers a ping", app.control.ping)
    finish()
