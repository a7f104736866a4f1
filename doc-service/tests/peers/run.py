"""Tests the service against real editors, the official MCP clients and generated API clients.

    npm ci && pip install -r requirements.txt
    python run.py PATH/TO/rustidocs-server [PART_OF_A_TEST_NAME ...]
"""

import os
import signal
import sys
import time
import traceback
from functools import partial

import generated_clients
import mcp_clients
from support import run, start_services

TEST_SECONDS_MAX = 300


def editor(name, services):
    run("node", "editors.mjs", name, services.admin, *services.urls)


TESTS = {
    **{f"editors-{name}": partial(editor, name) for name in ["tiptap", "blocknote", "lexical"]},
    "editors-yjs14": lambda services: run("node", "yjs14.mjs", services.admin, services.urls[0]),
    **{
        f"mcp-{client.__name__}-{revision}": partial(mcp_clients.test, client, revision)
        for client in [mcp_clients.python, mcp_clients.typescript]
        for revision in mcp_clients.MODES
    },
    "openapi-python": partial(generated_clients.test, generated_clients.python),
    "openapi-typescript": partial(generated_clients.test, generated_clients.typescript),
}


def passes(name, server):
    started, failure = time.monotonic(), ""
    signal.alarm(TEST_SECONDS_MAX)
    try:
        with start_services(server) as services:
            TESTS[name](services)
    except Exception:
        failure = "\n" + traceback.format_exc()
    print(f"{'FAIL' if failure else 'ok  '} {name} ({time.monotonic() - started:.1f} s){failure}", flush=True)
    return not failure


def time_out(*_):
    raise TimeoutError(f"the test took more than {TEST_SECONDS_MAX} s")


if __name__ == "__main__":
    selected = [name for name in TESTS if any(part in name for part in sys.argv[2:] or [""])]
    if len(sys.argv) < 2 or not selected:
        sys.exit(f"{__doc__}\nTests: {', '.join(TESTS)}")
    os.environ["no_proxy"] = "*"
    # openapi-python-client runs ruff, which is in the same virtual environment.
    os.environ["PATH"] = os.path.dirname(sys.executable) + os.pathsep + os.environ["PATH"]
    signal.signal(signal.SIGALRM, time_out)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    results = [passes(name, os.path.abspath(sys.argv[1])) for name in selected]
    sys.exit(0 if all(results) else 1)
