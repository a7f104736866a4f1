"""Measures what large sheets and many sheets cost a service: `measure.py PATH/rustidocs-server ROUNDS`.

Prints one object of JSON. CPU time is that of the service, its node and all its helper processes.
Memory is that of the service with its helpers, without the node (proportional set size).
"""
import http.client, json, os, random, resource, socket, statistics, subprocess, sys, tempfile, time
from contextlib import contextmanager
from pathlib import Path

ROWS, SHEETS, APPENDS, UPDATES = 50_000, 2_000, 300, 3_000
ROUNDS = int(sys.argv[2])


class Service:
    def __init__(self, pid, port):
        self.pid, self.port = pid, port

    def ask(self, method, path, body=None):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=120)
        data = body if body is None or isinstance(body, bytes) else json.dumps(body)
        connection.request(method, path if path == "/healthz" else f"/api/v1{path}", data, {"Content-Type": "application/json"})
        answer = connection.getresponse()
        text = answer.read()
        assert answer.status < 300, (path, answer.status, text)
        return text

    def show(self, sheet):
        """Opens a sheet as a browser does. Returns the socket, or None if the service closes it."""
        browser = socket.create_connection(("127.0.0.1", self.port), timeout=120)
        browser.sendall(f"GET /api/v1/documents/{sheet}/view HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\n"
                        "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                        "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n".encode())
        heard = b""
        while b"seen here" not in heard:
            more = browser.recv(65536)
            heard += more
            if not more or b"too many" in heard:
                return None
        return browser

    def processes(self):
        lists = Path(f"/proc/{self.pid}/task").glob("*/children")
        return [self.pid] + [pid for children in lists for pid in read(children).split()]

    def cpu_s(self):
        # Fields 14 to 17 in proc(5) include exited children.
        fields = (read(f"/proc/{pid}/stat").rpartition(")")[2].split()[11:15] for pid in self.processes())
        return sum(int(ticks) for some in fields for ticks in some) / os.sysconf("SC_CLK_TCK")

    def memory_mb(self, with_node=False):
        own = (pid for pid in self.processes() if with_node or "rustidocs-node" not in read(f"/proc/{pid}/cmdline"))
        lines = (line for pid in own for line in read(f"/proc/{pid}/smaps_rollup").splitlines())
        return sum(int(line.split()[1]) for line in lines if line.startswith("Pss:")) / 1024

    def peak_mb(self):
        return int(read(f"/proc/{self.pid}/status").partition("VmHWM:")[2].split()[0]) / 1024

    def cost_s(self, work):
        """Returns the CPU time of some work, with the saves that follow it."""
        before = self.cpu_s()
        work()
        done = self.cpu_s()
        while time.sleep(4) or self.cpu_s() - done > 0.05:
            done = self.cpu_s()
        return self.cpu_s() - before


def read(path):
    try:
        return Path(path).read_text()
    except OSError:
        return ""


@contextmanager
def started():
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    with tempfile.TemporaryDirectory() as data:
        command = [sys.argv[1], "--data", data, "--listen", f"127.0.0.1:{port}", "--log", "error"]
        process = subprocess.Popen(command, stdout=subprocess.DEVNULL)
        try:
            service = Service(process.pid, port)
            for _ in range(200):
                try:
                    service.ask("GET", "/healthz")
                    break
                except (OSError, AssertionError):
                    time.sleep(0.1)
            yield service
        finally:
            process.terminate()
            process.wait()


def orders():
    chance = random.Random(1)
    row = lambda at: (f"{at},2026-{at % 12 + 1:02}-{at % 28 + 1:02},Customer {chance.randrange(5000)},"
                      f"Item {chance.randrange(300)},{chance.randrange(50)},{chance.randrange(9999) / 100},"
                      f"{chance.choice(['open', 'paid', 'sent'])}\n")
    return "".join(map(row, range(ROWS))).encode()


def append_ms(service, sheet):
    """Returns the CPU time of appending one row to an open spreadsheet."""
    command = {"do": "append_rows", "values": [[1, "tea", 3, 4.5]]}
    append = lambda: service.ask("POST", f"/documents/{sheet}/commands", {"commands": [command]})
    # The first row loads the document.
    service.cost_s(append)
    return service.cost_s(lambda: [append() for _ in range(APPENDS)]) * 1e3 / APPENDS


def large_sheet(service):
    file, figures = orders(), {}
    figures["import_s"] = service.cost_s(lambda: service.ask("POST", "/imports?id=large", file))
    figures["import_mb"] = service.peak_mb()
    figures["export_s"] = service.cost_s(lambda: service.ask("GET", "/documents/large/content?as=xlsx"))
    figures["export_mb"] = service.peak_mb()
    for number in range(ROUNDS):
        service.ask("POST", "/documents", {"kind": "sheet", "id": f"empty-{number}"})
    rounds = [(append_ms(service, f"empty-{number}"), append_ms(service, "large")) for number in range(ROUNDS)]
    figures["append_empty_ms"], figures["append_large_ms"] = map(statistics.median, zip(*rounds))
    figures["append_ratio"] = statistics.median(large / empty for empty, large in rounds)
    figures["loaded_mb"] = service.peak_mb()
    return figures


def records(service):
    lines, figures = orders().splitlines(keepends=True), {}
    for sheet, count in (("short", 10), ("long", ROWS)):
        service.ask("POST", f"/imports?id={sheet}", b"".join([b"id,day,customer,item,count,price,state\n", *lines[:count]]))
        service.ask("POST", f"/documents/{sheet}/commands", {"commands": [{"do": "make_table", "range": f"A1:G{count + 1}"}]})
        path = f"/documents/{sheet}/tables/Table1/records"
        ids = [record["id"] for record in json.loads(service.ask("GET", f"{path}?limit=1000"))["data"]]
        update = lambda at: service.ask("PATCH", path, {"records": [{"id": ids[at % len(ids)], "fields": {"count": at}}]})
        service.cost_s(lambda: update(0))
        figures[f"update_{sheet}_ms"] = service.cost_s(lambda: list(map(update, range(UPDATES)))) * 1e3 / UPDATES
    return figures


def many_sheets(service):
    service.ask("POST", "/documents", {"kind": "sheet", "id": "model"})
    service.ask("PUT", "/documents/model/values/A1", {"values": [['="seen "&"here"']]})
    file, browsers = service.ask("GET", "/documents/model/content?as=xlsx"), []
    for number in range(SHEETS):
        service.ask("POST", f"/imports?id=sheet-{number}", file)
    while len(browsers) < SHEETS and (browser := service.show(f"sheet-{len(browsers)}")):
        browsers.append(browser)
    return {"sheets": len(browsers), "sheets_mb": service.memory_mb(), "processes": len(service.processes()) - 2}


if __name__ == "__main__":
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    result = {}
    for part in (large_sheet, records, many_sheets):
        with started() as fresh:
            result |= part(fresh)
    print(json.dumps({name: round(figure, 2) for name, figure in result.items()}, separators=(",", ":")))
