"""Shows the flights of the cluster in a sheet and on a map, and carries gates from the sheet back."""
import argparse
import json
import sys
import threading
import time
from http.client import HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import Request, urlopen

from cluster import Cluster

PAGE = Path(__file__).with_name("map.html")
HEADER = ["Flight", "From", "To", "Departs", "Gate", "Status", "Remark"]
FILLS = {"Delayed": "#fbd3d3", "Boarding": "#fdeeb3", "In the air": "#cfe5fb", "Landed": "#d5efd9"}
FIRST_EDITS = [
    {"do": "set_values", "range": "A1", "values": [HEADER], "raw": True},
    {"do": "format", "range": "A1:G1", "style": {"bold": True, "fill": "#12304a", "color": "#ffffff"}},
    {"do": "resize", "range": "A1:F1", "axis": "cols", "pixels": 104},
    {"do": "resize", "range": "G1", "axis": "cols", "pixels": 156},
    *({"do": "add_rule", "range": "F1:F99", "test": "equal", "operands": [status], "style": {"fill": fill}}
      for status, fill in FILLS.items())]


def ask(path, body=None, headers={}):
    """Returns the answer of the service, and its ETag."""
    request = Request(f"{options.service}/api/v1/documents{path}", body and json.dumps(body).encode(),
                      {"Content-Type": "application/json", **headers})
    with urlopen(request, timeout=30) as answer:
        return json.load(answer), answer.headers["ETag"]


def read_cluster():
    """Returns the plan, with the clock and with all that is known of each flight."""
    day = json.loads(quorum.call("GET", "flights:plan") or '{"airports": {}, "flights": []}')
    for flight in day["flights"]:
        flight |= quorum.call("HGETALL", f"flight:{flight['id']}")
        if flight.get("status") == "In the air":
            flight["at"] = json.loads(one.call("GET", f"position:{flight['id']}") or "null")
    return day | {"clock": float(quorum.call("GET", "flights:clock") or 0)}


def update_sheet(flights):
    sheet, revision = ask("/flights/values/A:G?as=shown")
    rows = [[cell or "" for cell in row] + [""] * (len(HEADER) - len(row)) for row in sheet["values"]]
    edits = [] if any(map(any, rows)) else [*FIRST_EDITS]
    if not edits and rows[0] != HEADER:
        return print("Waiting for this first row:", *HEADER, file=sys.stderr)
    # Users can sort the sheet, so look up flights by name.
    found = {row[0]: (number, row) for number, row in enumerate(rows, 1)}
    for flight in flights:
        remark = f"New gate: {flight['announced']}" if "announced" in flight else ""
        news = [flight.get("status", ""), remark]
        if flight["id"] not in found:
            departs = "%02d:%02d" % divmod(flight["departs"], 60)
            row = [flight["id"], flight["from"], flight["to"], departs, flight["gate"], *news]
            edits.append({"do": "append_rows", "values": [row], "raw": True})
            continue
        number, row = found[flight["id"]]
        # Gates sync only from the sheet to the cluster, so a stale gate never overwrites user input.
        if row[4] and row[4] != flight["gate"]:
            quorum.call("HSET", f"flight:{flight['id']}", "gate", row[4])
        if row[5:] != news:
            edits.append({"do": "set_values", "range": f"F{number}", "values": [news], "raw": True})
    if edits:
        # The service rejects this if the sheet has changed since the read, as rows may have moved.
        ask("/flights/commands", {"commands": edits}, {"If-Match": revision})


class Map(BaseHTTPRequestHandler):
    def do_GET(self):
        is_data = self.path == "/day.json"
        self.send_response(200)
        self.send_header("Content-Type", "application/json" if is_data else "text/html; charset=utf-8")
        self.end_headers()
        self.wfile.write(json.dumps(day).encode() if is_data else PAGE.read_bytes())

    def log_message(self, *_):
        pass


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("service", metavar="URL")
parser.add_argument("nodes", nargs="+", metavar="HOST:PORT")
parser.add_argument("--port", type=int, default=0, help="port of the map (default: a free one)")
options = parser.parse_args()
quorum, one = Cluster(options.nodes, "QUORUM"), Cluster(options.nodes, "ONE")
day = read_cluster()
server = ThreadingHTTPServer(("127.0.0.1", options.port), Map)
threading.Thread(target=server.serve_forever, daemon=True).start()
print(f"Sheet: {options.service}/d/flights\nMap: http://127.0.0.1:{server.server_port}", flush=True)
is_missing = False
while True:
    day = read_cluster()
    try:
        if is_missing:
            ask("", {"kind": "sheet", "id": "flights", "title": "Flight board"})
        update_sheet(day["flights"])
        is_missing = False
    except (OSError, HTTPException) as error:
        status = error.code if isinstance(error, HTTPError) else None
        is_missing = status == 404
        if status not in (404, 412):
            print(f"Waiting for the service: {error}", file=sys.stderr)
    time.sleep(0.25)
