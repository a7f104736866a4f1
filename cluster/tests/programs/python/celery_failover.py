"""Celery while its primary is killed. `tests/node/programs/failover.rs` makes the faults, and tells the rules.

The variant is the port of the replica. Celery tries both addresses in turn.
"""

import itertools
import threading
import time
from pathlib import Path

import redis
from celery import Celery
from common import HOST, URL, VARIANT, finish, running, until

app = Celery("celery_failover", broker=[URL, f"redis://{HOST}:{VARIANT}"])
app.conf.task_acks_late = True
app.conf.broker_transport_options = {
    "global_keyprefix": "{b}",
    # With the default settings, an interrupted job would not be reassigned to another worker for an hour.
    "visibility_timeout": 10,
    "unacked_restore_interval": 2,
    "unacked_restore_throttle": 1,
    "unacked_mutex_expire": 10,
}
DONE, DRAINING = Path("done"), Path("draining")


@app.task
def job(number, _text):
    if not DRAINING.exists():
        time.sleep(0.02)
    with DONE.open("a") as done:
        print(number, file=done)


def produce(numbers, accepted):
    while not DRAINING.exists():
        number = next(numbers)
        try:
            job.delay(number, "x" * 10_000)
            accepted.add(number)
        except Exception:  # The job was not accepted, so nothing is promised.
            time.sleep(0.1)
        time.sleep(0.004)


def is_empty():
    return redis.Redis(HOST, int(VARIANT)).exists("{b}celery", "{b}unacked") == 0


if __name__ == "__main__":
    DONE.touch()
    numbers, accepted = itertools.count(), set()
    producers = [threading.Thread(target=produce, args=(numbers, accepted), daemon=True) for _ in range(4)]
    worker = "celery -A celery_failover worker --concurrency 1 --without-mingle --without-gossip"
    # A worker may exit with an error when the node it is connected to goes down.
    with running(worker, restarts=True):
        job.delay(-1, "")
        until("the worker is ready", DONE.read_text)
        for producer in producers:
            producer.start()
        until("jobs are accepted", lambda: len(accepted) >= 200)
        print("under load", flush=True)
        until("the shard has a primary again", Path("recovered").exists)
        before = len(accepted)
        until("jobs are accepted again", lambda: len(accepted) >= before + 100)
        DRAINING.touch()
        for producer in producers:
            producer.join()
        until("the queue is empty", is_empty)
    runs = [int(number) for number in DONE.read_text().split()]
    print("counts:", len(accepted), len(accepted - set(runs)), len(runs) - len(set(runs)))
    finish()
