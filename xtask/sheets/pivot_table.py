"""Times an edit under a pivot table of 50,000 rows: `pivot_table.py PATH/rustidocs-server ROUNDS`.

Prints one JSON object for each round, with the CPU seconds for an edit and for LibreOffice's refresh of the
same pivot table. Needs the Debian package python3-uno.
"""
import json
import os
import subprocess
import tempfile
import time
from pathlib import Path

import uno
from com.sun.star.beans import PropertyValue
from com.sun.star.connection import NoConnectException

from formulas import libreoffice
from measure import ROUNDS, read, started

ROWS = 50_000
EDITS = 20
PIVOT_TABLE = {
    "do": "insert_pivot_table",
    "range": "A1",
    "rows": [{"column": "Region"}],
    "columns": [{"column": "Product"}],
    "values": [{"column": "Amount"}],
}


def orders():
    line = lambda row: f"{row},Region {row % 20},Product {row * 7 % 13},{row * 37 % 9999 / 100}"
    return "\n".join(["Order,Region,Product,Amount", *map(line, range(ROWS))]).encode()


def edit(service, amount):
    """Changes one amount, and returns the pivot table's cells."""
    service.ask("PUT", f"/documents/orders/values/D{ROWS // 2}", {"values": [[amount]]})
    return json.loads(service.ask("GET", "/documents/orders/values/Sheet2!A1:O23"))["values"]


def connect(pipe):
    local = uno.getComponentContext()
    resolver = local.ServiceManager.createInstanceWithContext("com.sun.star.bridge.UnoUrlResolver", local)
    for _ in range(120):
        try:
            context = resolver.resolve(f"uno:{pipe}StarOffice.ComponentContext")
            return context.ServiceManager.createInstanceWithContext("com.sun.star.frame.Desktop", context)
        except NoConnectException:
            time.sleep(0.5)
    raise TimeoutError("LibreOffice did not start")


def refresh_s(office, document, grand_total):
    """Returns the CPU time of one refresh, and checks its result."""
    ticks = lambda: sum(map(int, read(f"/proc/{office.pid}/stat").rpartition(")")[2].split()[11:13]))
    data, summary = document.Sheets
    table = summary.DataPilotTables.getByIndex(0)
    before = ticks()
    for amount in range(EDITS):
        data.getCellRangeByName(f"D{ROWS // 2}").Value = amount
        table.refresh()
    seconds = (ticks() - before) / os.sysconf("SC_CLK_TCK") / EDITS
    assert abs(summary.getCellRangeByName("O23").Value - grand_total) < 0.001, "the totals differ"
    return seconds


with tempfile.TemporaryDirectory() as directory, started() as service:
    service.ask("POST", "/imports?id=orders", orders())
    service.ask("POST", "/documents/orders/commands", {"commands": [PIVOT_TABLE]})
    path = Path(directory) / "orders.xlsx"
    path.write_bytes(service.ask("GET", "/documents/orders/content?as=xlsx"))

    libreoffice(directory, "--terminate_after_init")
    pipe = f"pipe,name=rustidocs{os.getpid()};urp;"
    program = ["/usr/lib/libreoffice/program/soffice.bin", f"-env:UserInstallation=file://{directory}"]
    office = subprocess.Popen([*program, "--headless", f"--accept={pipe}"])
    try:
        hidden = PropertyValue("Hidden", 0, True, 0)
        document = connect(pipe).loadComponentFromURL(path.as_uri(), "_blank", 0, (hidden,))
        for _ in range(ROUNDS):
            service.cost_s(lambda: edit(service, -1))
            before = service.cpu_s()
            for amount in range(EDITS):
                cells = edit(service, amount)
            ours = (service.cpu_s() - before) / EDITS
            theirs = refresh_s(office, document, cells[-1][-1])
            print(json.dumps({"edit": round(ours, 3), "libreoffice": round(theirs, 3)}), flush=True)
    finally:
        office.terminate()
