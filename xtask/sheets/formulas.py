"""Compares opening 90,000 formulas with LibreOffice: `formulas.py PATH/rustidocs-server ROUNDS`.

Prints one JSON object per round, with CPU times in seconds.
"""
import json, resource, subprocess, sys, tempfile
from pathlib import Path

from measure import started

ROWS = 10_000
FORMULAS = ["=B#*C#", "=ROUND(D#*0.19,2)", "=D#+E#", '=IF(F#>500,"large","small")', "=SUM(D#:F#)", "=MAX(B#,C#)",
            "=F#/B#", "=K^+B#", '=A#&" here"']
ALWAYS_RECALCULATE = """<oor:items xmlns:oor="http://openoffice.org/2001/registry">
<item oor:path="/org.openoffice.Office.Calc/Formula/Load"><prop oor:name="OOXMLRecalcMode"><value>0</value></prop></item>
</oor:items>"""


def libreoffice(directory, *arguments):
    """Runs LibreOffice and returns its CPU time."""
    used = lambda: sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    before = used()
    subprocess.run(["soffice", f"-env:UserInstallation=file://{directory}", "--headless", *arguments],
                   cwd=directory, check=True, capture_output=True, timeout=600)
    return used() - before


def workbook(directory):
    """Writes orders.xlsx with cached values. This also initializes LibreOffice's profile."""
    (directory / "user").mkdir()
    (directory / "user/registrymodifications.xcu").write_text(ALWAYS_RECALCULATE)
    row = lambda at: "\t".join(["seen", str(at % 50 + 1), str(at * 37 % 9999 / 100), *FORMULAS]) \
        .replace("#", str(at)).replace("^", str(at - 1))
    (directory / "orders.csv").write_text("\n".join(["Orders", *map(row, range(2, ROWS + 2))]))
    libreoffice(directory, "--infilter=CSV:9,,76", "--convert-to", "xlsx", "orders.csv")
    return (directory / "orders.xlsx").read_bytes()


def run_round(directory, file):
    times = {"libreoffice": libreoffice(directory, "--convert-to", "csv", "orders.xlsx")}
    with started() as service:
        before = service.cpu_s()
        service.ask("POST", "/imports?id=orders", file)
        times["import"] = service.cpu_s() - before
        with service.show("orders"):
            times["show"] = service.cpu_s() - before
        ours, theirs = service.ask("GET", "/documents/orders/content?as=csv"), (directory / "orders.csv").read_bytes()
        assert ours.splitlines()[-1] == theirs.splitlines()[-1], "the last rows differ"
    return times


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        orders = workbook(Path(temporary))
        for _ in range(int(sys.argv[2])):
            print(json.dumps({name: round(time, 2) for name, time in run_round(Path(temporary), orders).items()}))
