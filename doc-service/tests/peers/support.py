"""Starts the services and the Node.js clients that the tests use."""

import json
import re
import socket
import subprocess
import tempfile
import time
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import httpx

HERE = Path(__file__).resolve().parent
WAIT_SECONDS_MAX = 30


class Services:
    """Two services that share one node."""

    def __init__(self, server, directory, stack):
        self.server, self.directory, self.stack = server, directory, stack
        data = directory / "data"
        first = self.start("--data", data)
        port = next((data / "cluster").glob("[0-9]*")).name
        password = re.search(r'^requirepass "?([^"\s]+)', (data / "node.conf").read_text(), re.M)[1]
        cluster = ["--cluster", f"redis://127.0.0.1:{port}", "--password", password]
        self.urls = [first, self.start(*cluster, "--objects", data / "objects")]
        self.admin = self.token("Admin", "admin", "--everything")

    def start(self, *storage):
        with socket.create_server(("127.0.0.1", 0)) as listener:
            address = f"127.0.0.1:{listener.getsockname()[1]}"
        flags = ["--listen", address, "--secret-file", self.directory / "secret", "--log", "warn"]
        log = self.stack.enter_context(open(self.directory / "log", "a"))
        service = self.stack.enter_context(process(self.server, *storage, *flags, stdout=log, stderr=log))

        def is_ready():
            assert service.poll() is None, "the service exited"
            with suppress(httpx.TransportError):
                return httpx.get(f"http://{address}/healthz").is_success

        eventually(is_ready, True)
        return f"http://{address}"

    def token(self, name, role, *scope):
        claims = ["--name", name, "--id", name.lower(), "--role", role, *scope]
        return run(self.server, "token", "--secret-file", self.directory / "secret", *claims).stdout.strip()


@contextmanager
def start_services(server):
    with tempfile.TemporaryDirectory(prefix="rustidocs-peers-") as directory, ExitStack() as stack:
        try:
            yield Services(server, Path(directory), stack)
        except Exception as error:
            error.add_note("Service log:\n" + Path(directory, "log").read_text()[-2000:])
            raise


@contextmanager
def process(*command, **options):
    with subprocess.Popen(command, cwd=HERE, text=True, **options) as child:
        try:
            yield child
        finally:
            child.terminate()


@contextmanager
def node_client(*arguments):
    """Starts a client from `clients.mjs`, and yields a function that calls its methods."""
    with process("node", "clients.mjs", *arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:

        def call(*request):
            print(json.dumps(request), file=child.stdin, flush=True)
            reply = child.stdout.readline()
            assert reply, f"the client exited during {request}"
            return json.loads(reply)

        yield call


def run(*command):
    result = subprocess.run(command, cwd=HERE, text=True, capture_output=True)
    assert result.returncode == 0, f"{command[0]} failed:\n{result.stdout}{result.stderr}"
    return result


def equal(actual, expected):
    assert actual == expected, f"expected {expected!r}, got {actual!r}"


def eventually(read, expected):
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while (actual := read()) != expected and time.monotonic() < deadline:
        time.sleep(0.05)
    equal(actual, expected)
