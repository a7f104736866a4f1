"""Opens and edits typical large workbooks: `workbooks.py PATH/rustidocs-server ROUNDS [MODEL…]`.

Each model is a list of orders, with one customer for every ten. Prints one JSON object for each round and
model, with CPU times in seconds and memory in MB.
"""
import json
import sys
import tempfile
from pathlib import Path

from openpyxl import Workbook

from formulas import libreoffice
from measure import started

ROWS = 50_000
MODELS = ["lookups", "report", "countif", "sumifs", "double", "running", "arrays"]


def add_formulas(sheet, model, rows):
    last, last_customer = rows + 1, rows // 10 + 1

    def column(letter):
        return f"${letter}$2:${letter}${last}"

    def fill(letter, end, formula):
        for row in range(2, end + 1):
            sheet[f"{letter}{row}"] = formula.replace("#", str(row))

    if model in ("lookups", "report"):
        fill("E", last, f"=VLOOKUP(C#,$H$2:$I${last_customer},2,FALSE)")
    if model == "report":
        fill("F", last, "=MONTH(B#)")
        for at in range(240):
            conditions = f'{column("E")},"Region {at % 20}",{column("F")},{at // 20 + 1}'
            sheet[f"K{at + 2}"] = f"=SUMIFS({column('D')},{conditions})"
    elif model == "countif":
        fill("E", last, f"=COUNTIF({column('C')},C#)")
    elif model == "sumifs":
        fill("J", last_customer, f"=SUMIFS({column('D')},{column('C')},H#)")
    elif model == "double":
        fill("E", last, "=D#*2")
    elif model == "running":
        fill("E", last, "=SUM(D$2:D#)")
    elif model == "arrays":
        first_orders = f"{column('A')}<={last_customer}"
        for letter, end, formula in [
            ("K", last, f"=_xlfn._xlws.SORT({column('D')})"),
            ("L", last_customer, f"=_xlfn.UNIQUE({column('C')})"),
            ("M", last_customer, f"=_xlfn._xlws.FILTER({column('D')},{first_orders})"),
        ]:
            sheet[f"{letter}2"] = formula
            sheet.formula_attributes[f"{letter}2"] = {"t": "array", "ref": f"{letter}2:{letter}{end}"}


def write_workbook(directory, model, rows):
    """Writes an xlsx file without cached values, and returns its path."""
    book = Workbook()
    sheet = book.active
    customers = rows // 10
    sheet.append(['="seen"&" here"'])
    for row in range(2, rows + 2):
        order = [row, 45292 + row % 360, f"C{row * 7919 % customers}", row * 37 % 9999 / 100]
        customer = [None, None, None, f"C{row - 2}", f"Region {row % 20}"]
        sheet.append(order + customer if row < customers + 2 else order)
    add_formulas(sheet, model, rows)

    path = directory / f"{model}-{rows}.xlsx"
    book.save(path)
    return path


def edit_s(service, browser, number, command):
    """Returns the CPU time until a browser's command is calculated, and that of the save that follows."""
    before = service.cpu_s()
    message = json.dumps({"n": number, "sheet": "s0", **command}).encode()
    browser.sendall(bytes([0x81, 0x80 | len(message), 0, 0, 0, 0]) + message)
    heard = b""
    while f'"done":{number}'.encode() not in heard:
        more = browser.recv(65536)
        assert more, "the service closed the connection"
        heard += more
    service.ask("GET", "/documents/orders/values/A1")
    return service.cpu_s() - before, service.cost_s(lambda: None)


def measure(path, edits):
    """Returns the figures for one file, and the values in its third row."""
    with started() as service:
        before = service.cpu_s()
        service.ask("POST", "/imports?id=orders", path.read_bytes())
        with service.show("orders") as browser:
            # This includes loading the engine for the first edit.
            service.cost_s(lambda: None)
            figures = {"open": service.cpu_s() - before, "memory": service.memory_mb(with_node=True)}
            [values] = json.loads(service.ask("GET", "/documents/orders/values/A3:M3"))["values"]
            for number, (name, command) in enumerate(edits.items(), 1):
                figures[name], figures[f"save_{name}"] = edit_s(service, browser, number, command)
            if edits:
                figures["memory_after_edits"] = service.memory_mb(with_node=True)
                assert b"[[0,1]]" in service.ask("GET", f"/documents/orders/values/A{ROWS + 3}:B{ROWS + 3}")
            # An export loads the document's room, which would make the first edit look cheaper.
            exported = service.ask("GET", "/documents/orders/content?as=csv")
            # The file's arrays have a fixed size, so they show #N/A for the added rows.
            assert b"#" not in (exported.replace(b"#N/A", b"") if edits else exported), "a formula has failed"
    return figures, values


EDITS = {
    "edit": {"do": "type", "cell": f"D{ROWS // 2}", "text": "7"},
    "append": {"do": "append_rows", "values": [[0, 1, "C1", 2]]},
    "insert": {"do": "insert", "range": f"A{ROWS // 2}", "axis": "rows"},
}


def run_round(directory, small, large):
    figures, ours = measure(large, EDITS)
    figures["small"] = measure(small, {})[0]["open"]

    peer_s = libreoffice(directory, "--convert-to", "csv", large.name)
    theirs = large.with_suffix(".csv").read_bytes()
    # Before version 24.8, LibreOffice lacks SORT, UNIQUE and FILTER.
    if b"#NAME?" not in theirs:
        row = ",".join("" if value is None else str(value) for value in ours)
        assert row.rstrip(",") == theirs.decode().splitlines()[2].rstrip(","), "the values differ"
        figures["libreoffice"] = peer_s
    return figures


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        libreoffice(folder, "--terminate_after_init")
        for name in sys.argv[3:] or MODELS:
            files = [write_workbook(folder, name, rows) for rows in (ROWS // 10, ROWS)]
            for _ in range(int(sys.argv[2])):
                result = {what: round(figure, 2) for what, figure in run_round(folder, *files).items()}
                print(json.dumps({"model": name, **result}), flush=True)
