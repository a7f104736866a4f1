"""Measures a service with many documents: `measure.py DIRECTORY_OF_PROGRAMS COUNT [--rounds N] [--no-backup]`.

Prints each measurement to stderr as it is taken, and finally their medians as one JSON object. Times are the
CPU time of the service, the node and the backup command. The data goes to $TMPDIR.
"""
import argparse, http.client, itertools, json, os, random, socket, statistics, subprocess, sys, tempfile, time
from contextlib import contextmanager
from pathlib import Path

MEMBERS, TEMPLATES, DOCUMENT_BYTES, CHANGED, PAGE = 100, 199, 10_000, 100, 1_000
figures = {}


def record(name, figure):
    figures.setdefault(name, []).append(figure)
    print(f"{name}: {figure:.2f}", file=sys.stderr)


def cpu_s(process):
    # The clock that clock_getcpuclockid(3) returns.
    return time.clock_gettime(~process.pid << 3 | 2)


def memory_mb(process):
    return int(Path(f"/proc/{process.pid}/status").read_text().partition("RssAnon:")[2].split()[0]) * 1024 / 1e6


def free_port():
    """Returns a free port that is low enough for a node, whose bus port is 10,000 higher."""
    with retry(lambda: socket.create_server(("127.0.0.1", random.randrange(10_000, 20_000)))) as free:
        return free.getsockname()[1]


def retry(action, seconds=60):
    deadline = time.monotonic() + seconds
    while True:
        try:
            return action()
        except OSError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.01)


@contextmanager
def running(*command):
    process = subprocess.Popen(list(map(str, command)), stdout=subprocess.DEVNULL)
    try:
        yield process
    finally:
        process.terminate()
        process.wait()


def encode(*words):
    words = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%b\r\n" % (len(word), word) for word in words)


class Redis:
    def __init__(self, port):
        self.socket = retry(lambda: socket.create_connection(("127.0.0.1", port), timeout=300))
        self.replies = self.socket.makefile("rb")

    def read(self):
        line = self.replies.readline()
        if line[:1] in b"-":
            raise OSError(line)
        if line[:1] == b"*":
            return [self.read() for _ in range(int(line[1:]))]
        return self.replies.read(int(line[1:]) + 2)[:-2] if line[:1] == b"$" else line[1:-2]

    def call(self, *words):
        self.socket.sendall(encode(*words))
        return self.read()


def request(token, method, path, body=None):
    connection = http.client.HTTPConnection("127.0.0.1", http_port, timeout=300)
    data = body if body is None or isinstance(body, bytes) else json.dumps(body)
    connection.request(method, f"/api/v1{path}", data, {"Content-Type": "application/json", "Authorization": f"Bearer {token}"})
    response = connection.getresponse()
    text = response.read()
    if response.status == 503:
        raise OSError(text)
    assert response.status < 300, (path, response.status, text)
    return json.loads(text)


def import_templates(admin):
    """Returns the members' ids, the first one's token, and the vocabulary, most frequent word first."""
    chance = random.Random(1)
    words = ["".join(chance.choices("etaoinshrdlucmfwypvb", k=chance.randint(2, 9))) for _ in range(30_000)]
    weights = list(itertools.accumulate(1 / rank for rank in range(1, len(words) + 1)))
    invite = lambda: request(admin, "POST", "/members", {"name": f"Member {chance.random()}", "role": "write"})
    invited = [retry(invite) for _ in range(MEMBERS)]
    session = request(admin, "POST", "/session", {"invitation": invited[0]["address"].partition("#join=")[2]})
    for number in range(TEMPLATES):
        text = "\n\n".join(" ".join(chance.choices(words, cum_weights=weights, k=50)) for _ in range(50))
        path = f"/imports?name={'+'.join(chance.choices(words, k=3))}.md&id=template-{number}"
        request(admin, "POST", path, text[:DOCUMENT_BYTES].encode())
    return [it["member"]["id"] for it in invited], session["token"], words


def clone_templates(redis, members, count):
    """Copies all keys of the templates. Each copy is private, and was modified 30 s before the next."""
    templates = []
    for number in range(TEMPLATES):
        commands, prefix = [], b"doc:{template-%d}" % number
        for key in redis.call("KEYS", prefix + b"*"):
            kind, copy = redis.call("TYPE", key), b"doc:{@@@@@@@@@@@@@@@@}" + key[len(prefix):]
            if kind == b"string":
                commands.append(encode("SET", copy, redis.call("GET", key)))
            elif kind == b"hash":
                commands.append(encode("HSET", copy, *redis.call("HGETALL", key)))
            else:
                commands.append(encode("RESTORE", copy, 0, redis.call("DUMP", key)))
            redis.call("DEL", key)
        templates.append((b"".join(commands).split(b"@" * 16), len(commands) + 1))
    redis.call("DEL", "docs:{default}")
    sharing = [json.dumps({"owner": it, "workspace": None, "people": {}}, separators=(",", ":")) for it in members]
    start = int(time.time() * 1000) - 30_000 * count - 3_600_000
    for first in range(0, count, 200):
        batch, listed, replies = [], [], 1
        for number in range(first, min(first + 200, count)):
            (parts, commands), name, modified = templates[number % TEMPLATES], document(number), start + 30_000 * number
            batch.append(name.encode().join(parts))
            batch.append(encode("HSET", f"doc:{{{name}}}:meta", "modified", modified, "sharing", sharing[number % MEMBERS]))
            listed += [modified, name]
            replies += commands
        redis.socket.sendall(b"".join(batch) + encode("ZADD", "docs:{default}", *listed))
        for _ in range(replies):
            redis.read()


def document(number):
    return f"{(number + 1) * 0x9E3779B97F4A7C15 % 2**64:016x}"


def measure(data, node, node_port):
    program, redis, secret = options.programs / "rustidocs-server", Redis(node_port), data / "secret"
    storage = ["--cluster", f"redis://127.0.0.1:{node_port}", "--objects", data / "objects"]
    serve = [program, *storage, "--listen", f"127.0.0.1:{http_port}", "--secret-file", secret, "--log", "error"]
    secret.write_text(os.urandom(32).hex())
    admin = [program, "token", "--everything", "--role", "admin", "--secret-file", secret]
    admin = subprocess.check_output(admin, text=True).strip()
    retry(lambda: redis.call("DEL", "ready"))
    # Log rewrites would otherwise overlap with the measurements.
    redis.call("CONFIG", "SET", "auto-aof-rewrite-percentage", 0)
    # The default depends on the machine's memory, and would keep all documents in it on a large machine.
    redis.call("CONFIG", "SET", "cold-values-threshold", "64mb")
    for _ in range(3):
        with running(*serve) as service:
            retry(lambda: request(admin, "GET", "/documents"))
            record("empty_start_ms", cpu_s(service) * 1e3)
    with running(*serve):
        members, member, words = import_templates(admin)
    clone_templates(redis, members, options.count)
    record("seeding_s", cpu_s(node) + time.process_time())

    def find(query):
        return retry(lambda: request(member, "GET", f"/documents?limit={PAGE}&{query}"), 7_200)["data"]

    @contextmanager
    def restarted():
        """Yields the service, and a function for the CPU time since it was launched or since the last call."""
        # Work that the service does on startup counts, except for what an empty service does too.
        marks = [cpu_s(node) + min(figures["empty_start_ms"]) / 1e3]
        with running(*serve, "--index", data / "index") as service:
            yield service, lambda: marks.append(cpu_s(node) + cpu_s(service)) or marks[-1] - marks[-2]

    def backup(name, number):
        since = ["--since", data / f"{number - 1}.zip"] if number else []
        before = cpu_s(node)
        process = subprocess.Popen([program, "backup", data / f"{number}.zip", *since, *storage], stdout=sys.stderr)
        _, status, usage = os.wait4(process.pid, 0)
        assert status == 0
        record(f"{name}_s", cpu_s(node) - before + usage.ru_utime + usage.ru_stime)
        record(f"{name}_mb", (data / f"{number}.zip").stat().st_size / 1e6)
        record(f"{name}_peak_memory_mb", usage.ru_maxrss * 1024 / 1e6)

    search = f"search={words[20]}+{words[200]}"
    with restarted() as (_, lap):
        find("")
        record("build_list_index_s", lap())
        find(search)
        record("build_text_index_s", lap())
    record("index_mb", sum(file.stat().st_size for file in (data / "index").glob("*/*")) / 1e6)
    if not options.no_backup:
        backup("full_backup", 0)
    for turn in range(1, options.rounds + 1):
        with restarted() as (service, lap):
            assert len(find("")) == min(PAGE, -(-options.count // MEMBERS))
            record("first_list_ms", lap() * 1e3)
            find("")
            record("next_list_ms", lap() * 1e3)
            # Lets the service write its indexes to disk, as it does a second after starting.
            time.sleep(2)
        with restarted() as (service, lap):
            assert find(search)
            record("first_search_s", lap())
            find(search)
            record("next_search_ms", lap() * 1e3)
            record("service_mb", memory_mb(service))
            record("node_mb", memory_mb(node))
            for number in random.Random(turn).sample(range(options.count), CHANGED):
                request(admin, "POST", f"/documents/{document(number)}/commands", {"commands": [{"do": "append", "text": " more"}]})
        if not options.no_backup:
            backup("incremental_backup", turn)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path)
    parser.add_argument("count", type=int)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--no-backup", action="store_true")
    options, http_port, port = parser.parse_args(), free_port(), free_port()
    with tempfile.TemporaryDirectory() as directory:
        local = ["local", "--nodes", 1, "--port", port, "--dir", f"{directory}/cluster", "--loglevel", "warning"]
        with running(options.programs / "rustidocs-node", *local) as started:
            measure(Path(directory), started, port)
    medians = {name: round(statistics.median(values), 2) for name, values in figures.items()}
    print(json.dumps(medians, separators=(",", ":")))
