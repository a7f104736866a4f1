"""Flies one day of an invented airline. It speaks only the Redis protocol, and knows no sheet."""
import argparse
import json
import math
import time

from cluster import Cluster

AIRPORTS = {"Aldmoor": (170, 190), "Brisay": (500, 110), "Corvik": (820, 230), "Dunholm": (470, 450),
            "Eskerry": (140, 600), "Fennick": (850, 620), "Galloa": (380, 860), "Hestray": (730, 890)}
MORNING = 5 * 60
TICK_SECONDS = 0.25


def timetable():
    """Yields the flights. Times are minutes since midnight."""
    names = list(AIRPORTS)
    for n in range(24):
        start, end = names[n * 3 % 8], names[(n * 3 + (3, 2, 4)[n // 8]) % 8]
        departs, delay = 6 * 60 + n * 25, 45 if n % 5 == 4 else 0
        minutes = 60 + round(math.dist(AIRPORTS[start], AIRPORTS[end]) / 15) * 5
        yield {"id": f"RD{101 + n}", "from": start, "to": end, "gate": f"{start[0]}{n * 5 % 9 + 1}",
               "departs": departs, "leaves": departs + delay, "lands": departs + delay + minutes}


def status_at(flight, now):
    if now >= flight["leaves"]:
        return "Landed" if now >= flight["lands"] else "In the air"
    if now >= flight["leaves"] - 40:
        return "Boarding"
    is_late = flight["leaves"] > flight["departs"]
    return "Delayed" if is_late and now >= flight["departs"] - 120 else "Scheduled"


def position_at(flight, now):
    (x0, y0), (x1, y1) = AIRPORTS[flight["from"]], AIRPORTS[flight["to"]]
    part = (now - flight["leaves"]) / (flight["lands"] - flight["leaves"])
    return [round(x0 + (x1 - x0) * part, 1), round(y0 + (y1 - y0) * part, 1)]


def advance(flight, now):
    key, status = f"flight:{flight['id']}", status_at(flight, now)
    stored = quorum.call("HGETALL", key)
    if status == "In the air":
        # The next tick overwrites the position, so losing it in a failover is fine.
        one.call("SET", f"position:{flight['id']}", json.dumps(position_at(flight, now)), "EX", 60)
    if status != stored.get("status"):
        # Users rely on the flight status, so a failover must not roll it back.
        quorum.call("HSET", key, "status", status)
        print(flight["id"], status, flush=True)
    # The gate field is edited by users. The simulator responds in a separate field so that it never
    # overwrites their input.
    if stored["gate"] != stored.get("announced", flight["gate"]):
        quorum.call("HSET", key, "announced", stored["gate"])
        print(flight["id"], "moves to gate", stored["gate"], flush=True)


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("nodes", nargs="+", metavar="HOST:PORT")
parser.add_argument("--speed", type=float, default=4, help="minutes of the day in a second (default: 4)")
options = parser.parse_args()
quorum, one = Cluster(options.nodes, "QUORUM"), Cluster(options.nodes, "ONE")
flights = list(timetable())
for flight in flights:
    quorum.call("HSETNX", f"flight:{flight['id']}", "gate", flight["gate"])
quorum.call("SET", "flights:plan", json.dumps({"airports": AIRPORTS, "flights": flights}))

now, evening = float(quorum.call("GET", "flights:clock") or MORNING), max(it["lands"] for it in flights)
if now >= evening:
    now = MORNING
while now < evening:
    next_tick = time.monotonic() + TICK_SECONDS
    # The clock pauses during a cluster outage, so flights do not jump.
    now += options.speed * TICK_SECONDS
    # Save the clock first, so that after a restart the simulated time is never behind a saved flight status.
    quorum.call("SET", "flights:clock", now)
    for flight in flights:
        advance(flight, now)
    time.sleep(max(0, next_tick - time.monotonic()))
