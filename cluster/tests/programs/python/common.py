"""What all programs share. Their arguments: the port of a node, `node` or `cluster`, and maybe a variant.

A program with a worker is also the module of its tasks. The worker has other arguments, so it
finds those of the program in its environment.
"""

import contextlib
import os
import signal
import subprocess
import sys
import time

_arguments = os.environ.setdefault("PROGRAM_ARGUMENTS", " ".join(sys.argv[1:])).split()
os.environ["PYTHONPATH"] = os.path.dirname(os.path.abspath(__file__))

HOST = "127.0.0.1"
PORT = int(_arguments[0])
URL = f"redis://{HOST}:{PORT}"
IS_CLUSTER = _arguments[1] == "cluster"
VARIANT = _arguments[2] if len(_arguments) > 2 else None
PATIENCE_SECONDS = 90


def until(what, find):
    """Waits until `find` gives something true, and returns that."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (found := find()):
        assert time.monotonic() < deadline, f"not within {PATIENCE_SECONDS} s: {what}"
        time.sleep(0.05)
    return found


@contextlib.contextmanager
def running(command, restarts=False):
    """Runs the command line of a library's own worker. It may end by itself only with `restarts`."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    supervisor = ["sh", "-c", 'while :; do "$@"; done', "sh"] if restarts else []
    # Some worker children outlive their parent, so use a process group to kill them all together.
    worker = subprocess.Popen([*supervisor, sys.executable, "-m", *command.split()], start_new_session=True)
    try:
        yield
        assert worker.poll() is None, f"{command} has ended"
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(worker.pid, signal.SIGKILL)


def finish():
    print("all well", flush=True)
